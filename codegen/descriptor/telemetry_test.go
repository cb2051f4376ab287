package descriptor

import (
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/model"
)

func TestInconsistentTelemetryIsRejected(t *testing.T) {
	spec := project(t)
	valid := spec.SDK.Telemetry
	for want, change := range map[string]func(*model.Telemetry){
		"queue.sned, which does not exist": func(m *model.Telemetry) { m.Batches = []string{"queue.sned"} },
		"queue.send twice": func(m *model.Telemetry) {
			m.SpanKinds = append(slices.Clone(m.SpanKinds), model.KeyValue{Key: "queue.send", Value: "server"})
		},
		"second is not the one counter of send": func(m *model.Telemetry) {
			second := &model.TelemetryName{Text: "second", Kind: "counter", Counts: []string{"send"}}
			m.Metrics = append(slices.Clone(m.Metrics), second)
		},
		"bucket 0.5 must be a decimal number above 1": func(m *model.Telemetry) { m.Buckets = []string{"1", "0.5"} },
	} {
		spec.SDK.Telemetry = valid
		change(&spec.SDK.Telemetry)
		if _, err := New(spec); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
