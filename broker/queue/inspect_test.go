package queue_test

import (
	"fmt"
	"testing"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func TestLimitIsReachedWhenSendsAreRejected(t *testing.T) {
	const bytes = 10*bounds.QueueMessageOverhead + 1 // no sum of empty messages
	for name, limits := range map[string]func(*bounds.Limits){
		"queue_depth_max":       func(l *bounds.Limits) { l.QueueDepthMax = 3 },
		"queue_bytes_max":       func(l *bounds.Limits) { l.QueueBytesMax = bytes },
		"queue_index_bytes_max": func(l *bounds.Limits) { l.QueueIndexBytesMax = 10 * bytes },
	} {
		t.Run(name, func(t *testing.T) {
			w := inMemory(t, limits)
			s := w.session()
			s.enqueue(mail, "")
			for full := false; !full; {
				reached := false
				w.Queue().Usage(1, func(of string, used, limit int64) { reached = reached || of == name && used >= limit })
				code := s.try(jobs, "", 0)
				full = code != 0
				equal(t, reached, code == wire.CodeQueueFull)
			}
		})
	}
}

func TestParkedReceivesCountAgainstTheSliceOfAListing(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueParkedPerSessionMax = bounds.StorageSliceMax })
	s := w.session()
	for i := range 3 {
		equal(t, s.try(numbered(i), "later", 60), 0)
	}
	for range bounds.StorageSliceMax / 2 {
		s.reserve(every, 1, 30)
	}
	var consumers []uint64
	equal(t, w.Queue().Admin().Queues(t.Context(), &admindispatch.Queues{Family: 1, Selector: selectorOf(every)}, func(q adminapi.Queue) bool {
		if consumers == nil { // only later slices can see this consumer
			w.session().reserve(every, 1, 30).waits()
		}
		consumers = append(consumers, q.Consumers)
		return true
	}), nil)
	equal(t, fmt.Sprint(consumers), "[1 1 2]")
}
