package runner

import (
	"sync"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// heldJobs follows the jobs of a sink's consumer. It implements sdk.JobObserver.
type heldJobs struct {
	sequencer
	bodyMax uint64 // a larger body cannot be sent, and is not fetched: a window of them would exceed the limits
	window  int    // of an at-most-once sink, or else 0

	jobs   sync.Map        // *heldJob by *fitz.QueueMessage
	latest []chan struct{} // heldJob.ended of the last window of jobs; only Started uses it
}

type heldJob struct {
	turn
	unfetched uint64 // the size of a body that was not fetched, or 0
	// Only for an at-most-once sink: closed when this job has ended, and the one a window before it, which may be nil.
	ended, windowAhead chan struct{}
}

// Started gives a job its place in the order.
func (h *heldJobs) Started(message any, largeBody uint64) (fetch bool) {
	j := &heldJob{}
	h.add(&j.turn)
	if largeBody > h.bodyMax {
		j.unfetched = largeBody
	}
	if h.window > 0 {
		j.ended = make(chan struct{})
		if h.latest = append(h.latest, j.ended); len(h.latest) > h.window {
			j.windowAhead, h.latest = h.latest[0], h.latest[1:]
		}
	}
	h.jobs.Store(message, j)
	return j.unfetched == 0
}

// Ended forgets a job, and ends its turn if its handler has not.
func (h *heldJobs) Ended(message any) {
	found, _ := h.jobs.LoadAndDelete(message)
	j := found.(*heldJob)
	h.pass(&j.turn)
	if h.window > 0 {
		close(j.ended)
	}
}

func (h *heldJobs) of(m *fitz.QueueMessage) *heldJob {
	j, _ := h.jobs.Load(m)
	return j.(*heldJob)
}
