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

func TestOlderFormatRejectsACapabilityByName(t *testing.T) {
	for _, c := range []struct {
		needs wire.Capabilities
		first uint64
		text  string
	}{
		{wire.CapJobControl, store.FirstFormatWithJobControl, queue.TextOldFormat},
		{wire.CapJobEndings, store.FirstFormatWithJobEndings, "job endings are unavailable until every node of the cluster is upgraded"},
		{wire.CapJobControl | wire.CapJobSteering, store.FirstFormatWithJobSteering, queue.TextCannotSteer},
		{wire.CapFlows, store.FirstFormatWithFlows, queue.TextNoFlows},
	} {
		format := c.first - 1
		d := &queue.Domain{Format: func() uint64 { return format }}
		equal(t, d.Require(c.needs).Text, c.text)
		format = c.first
		equal(t, d.Require(c.needs) == nil, true)
	}
}
