package lease

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/store"
)

// horizon is the longest time for which a holder in one family may trust a lease without an answer.
// It is stored before any grant relies on it, and the next lifetime waits for that long (CL-08,
// CL-09). It belongs to the family lock.
type horizon struct {
	store   *store.Store
	disk    *localDisk // nil in a cluster
	mailbox *mailbox
	family  uint32

	needed    time.Duration // by the requests of this lifetime
	submitted time.Duration // the latest value that was loaded or submitted
	safe      time.Duration // neither the stored value nor a pending one is lower
	pending   chan struct{} // closed when submitted is committed; nil afterwards
	kept      bool          // a holder may have outlasted the drain, so the horizon stays for the next lifetime

	// inherited is true until the horizon of earlier lifetimes has been lowered, which is due at until.
	inherited bool
	until     clock.Instant
	lines     map[string]*lease // placeholders of the routes that have waiters meanwhile
}

// inherit takes the stored horizon, whose holders may trust their leases until an instant.
func (h *horizon) inherit(length time.Duration, until clock.Instant) {
	h.submitted, h.safe = length, length
	h.inherited, h.until, h.lines = true, until, map[string]*lease{}
}

// withholds reports whether a holder of an earlier lifetime may still trust its lease. h may be nil.
func (h *horizon) withholds(now clock.Instant) bool { return h != nil && h.inherited && now < h.until }

// covers reports whether the stored horizon is at least a length.
func (h *horizon) covers(length time.Duration) bool { return length <= h.safe }

// cover raises the horizon to a length. It returns nil if that is committed, and otherwise a
// channel that closes with the commit.
func (h *horizon) cover(length time.Duration) <-chan struct{} {
	h.needed = max(h.needed, length)
	if h.covers(length) {
		return nil
	}
	if length > h.submitted {
		h.write(length)
	}
	return h.pending
}

// due returns when lower has something to do. h may be nil.
func (h *horizon) due() clock.Instant {
	if h == nil || !h.inherited {
		return clock.Never
	}
	return h.until
}

// lower replaces an inherited horizon that has passed with what this lifetime needs. h may be nil.
func (h *horizon) lower(now clock.Instant) {
	if h.due() > now {
		return
	}
	h.inherited = false
	if h.needed < h.submitted && h.disk.trouble() == "" {
		h.write(h.needed)
	}
}

// clear removes the horizon of a family that has neither holders nor waiters. It leaves a pending
// one, for which a grant may be waiting.
func (h *horizon) clear(now clock.Instant) {
	if !h.kept && !h.withholds(now) && h.submitted > 0 && h.pending == nil && h.disk.trouble() == "" {
		h.needed = 0
		h.write(0)
	}
}

func (h *horizon) write(length time.Duration) {
	var batch store.Batch
	if length == 0 {
		batch.Delete(horizonKey(h.family))
	} else {
		batch.Set(horizonKey(h.family), store.AppendNumbers(nil, uint64(length.Milliseconds())))
	}
	done := make(chan struct{})
	h.submitted, h.safe, h.pending = length, min(h.safe, length), done
	h.store.Submit(store.Change{Batch: batch, Done: func() {
		h.mailbox.Do(func() {
			if h.pending == done {
				h.safe, h.pending = length, nil
			}
		})
		close(done)
	}})
}
