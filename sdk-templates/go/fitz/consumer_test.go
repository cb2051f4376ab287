package fitz

import (
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// a consumer counts the failures of a bounded number of messages, and forgets one that succeeds.
func TestFailuresAreBounded(t *testing.T) {
	k := &QueueConsumer{failures: map[uint64]int{}}
	for id := range uint64(bounds.SDKQueueFailuresMax + 1) {
		for want := range 2 {
			if before := k.count(id, true); before != want {
				t.Fatalf("message %d has failed %d times, want %d", id, before, want)
			}
		}
	}
	if len(k.failures) != bounds.SDKQueueFailuresMax {
		t.Errorf("%d messages are remembered", len(k.failures))
	}
	if k.count(bounds.SDKQueueFailuresMax, false); k.count(bounds.SDKQueueFailuresMax, true) != 0 {
		t.Error("a message that has succeeded is remembered")
	}
}
