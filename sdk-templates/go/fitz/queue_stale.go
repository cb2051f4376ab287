package fitz

import (
	"sync"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// staleMessages are received messages of an ended session that the program has finished with or never saw. The broker
// still holds those with a group, a unique key or a concurrency limit, so the next session releases them
//
type staleMessages struct {
	mu      sync.Mutex
	waiting []*delivery
}

// releaseIfStale follows a failed outcome of a received message, which shows that the program has finished with it.
func (d *delivery) releaseIfStale() {
	if !d.session.hasEnded() || d.givenUp.Swap(true) {
		return
	}
	releaseLater(d.session.engine, []*delivery{d})
}

// releaseLater releases the messages of an ended session in the live one, or else in the next.
func releaseLater(c *engine, deliveries []*delivery) {
	stale := serviceOf[*QueueClient](c).stale
	stale.mu.Lock()
	stale.waiting = append(stale.waiting, deliveries...)
	stale.mu.Unlock()
	stale.release(c.live())
}

// release sends the releases in a session, unless that is nil or has ended.
func (stale *staleMessages) release(s *session) {
	if s == nil || s.hasEnded() {
		return
	}
	stale.mu.Lock()
	waiting := stale.waiting
	stale.waiting = nil
	stale.mu.Unlock()
	s.postReleases(waiting, func(d *delivery) wire.QueueSettlement {
		return d.settlement(wire.QueueOutcomeRelease, "")
	})
}
