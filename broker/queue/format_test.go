package queue_test

import (
	"testing"

	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func TestEveryCapabilityNamesAnExistingFormat(t *testing.T) {
	if missing := wire.AnnouncedCapabilities.Beyond(uint64(store.Formats().Latest())); missing != 0 {
		t.Errorf("%v need a format that store.Formats lacks", missing.Names())
	}
}

// These capabilities stand in for those of the next format.
func TestOlderFormatRejectsACapabilityByName(t *testing.T) {
	for needs, name := range map[wire.Capabilities]string{
		wire.CapJobHistory:                      "job history is",
		wire.CapJobStates:                       "job states are",
		wire.CapJobControl | wire.CapJobHistory: "job history is",
	} {
		format := uint64(13)
		d := &queue.Domain{Format: func() uint64 { return format }}
		equal(t, d.Stores(needs), false)
		equal(t, d.Require(needs).Text, name+" unavailable until every node of the cluster is upgraded")
		format++
		equal(t, d.Stores(needs) && d.Require(needs) == nil, true)
	}
}

//
func TestSettingWaitsForTheFormatOfItsCapability(t *testing.T) {
	w, format := inMemory(t, nil), uint64(13)
	w.Queue().Format = func() uint64 { return format }
	s, limited := w.session(), settings{GroupMaxWaiting: 1, HasGroupMaxWaiting: true}
	equal(t, s.tryConfigure(limited), wire.CodeQueueFull)
	equal(t, len(w.queues(every)), 0)
	format++
	equal(t, s.tryConfigure(limited), 0)
}
