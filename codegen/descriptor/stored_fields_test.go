package descriptor

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/model"
)

func TestFieldThatARowCouldNotKeepIsRejected(t *testing.T) {
	add := func(typ, needs, bound string) func(*model.Spec) {
		return func(spec *model.Spec) {
			job := spec.Domain("queue").StoredFields[0]
			job.Fields = append(job.Fields, &model.Field{
				Named: model.Named{Name: "extra"}, Type: typ, Needs: needs, Bound: bound,
				Presence: model.Presence{Kind: model.TailFlagged},
			})
		}
	}
	for want, change := range map[string]func(*model.Spec){
		"job_control has no format, so the broker would forget priority": func(spec *model.Spec) {
			spec.Capability("job_control").Format = 0
		},
		"older nodes could not read the stored field extra": add("u32", "lifecycle", ""),
		"a row cannot hold the type of extra":               add("bytes", "flows", "queue_group_bytes_max"),
		"an operator could lower the limit of extra":        add("string", "flows", "queue_bytes_max"),
	} {
		spec := project(t)
		change(spec)
		if _, err := New(spec); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
