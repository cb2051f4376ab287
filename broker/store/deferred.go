package store

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
)

// deferral counts the submitted changes that wait for another one. It belongs to the store's lock.
type deferral struct {
	count int
	due   clock.Instant // of the oldest
	timer clock.Timer   // nil unless it runs; it may be set for an earlier change, because stopping it costs more
}

// Defer gives a batch the next place in the one order, and writes it with the next other change. Without one, it is
// flushed within storage_flush_ms (ST-03). It is for a batch that nobody reads or waits for. In a cluster, Submit would
// flush it at once, and the change that follows would wait for two flushes.
func (s *Store) Defer(batch Batch) {
	s.countPending(batch)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changes = append(s.changes, Change{Batch: batch, Within: Buffered})
	s.submitted++
	d := &s.deferred
	d.count++
	if d.count == 1 { // half of the time is left to the disk
		d.due = s.clock.Now().Add(time.Duration(s.limits.StorageFlushMs) * time.Millisecond / 2)
	}
	if d.timer == nil && !s.ending {
		d.timer = clock.At(s.clock, d.due, s.flushDeferred)
	}
}

// flushDeferred is the timer's function.
func (s *Store) flushDeferred() {
	s.mu.Lock()
	d := &s.deferred
	d.timer = nil
	waiting := d.count > 0 && !s.ending
	due := waiting && d.due <= s.clock.Now()
	if waiting && !due {
		d.timer = clock.At(s.clock, d.due, s.flushDeferred)
	}
	s.mu.Unlock()
	if due {
		s.Submit(Change{})
	}
}

// prompt returns how many of the queued changes are not deferred. The lock is held.
func (s *Store) prompt() int { return len(s.changes) - s.deferred.count }
