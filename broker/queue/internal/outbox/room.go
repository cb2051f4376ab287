package outbox

import (
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/store"
)

const (
	// checkRoomEvery is the time between two measurements while storage stays full.
	checkRoomEvery = time.Second
	// quotaExcessDivisor lets endings move until the family is a quarter beyond its quota. Pending
	// endings count for the quota themselves, so waiting at the quota could last forever.
	quotaExcessDivisor = 4
)

// noRoom returns why storage takes no endings into their streams, or the empty string. It may read the
// disk, so the caller holds no lock.
func noRoom(s store.Tenant) string {
	if s.Refusal(store.Adding) == "" {
		return ""
	}
	inQuota, refusal := s.BeyondQuota()
	if refusal == "" && inQuota <= -s.Quota()/quotaExcessDivisor {
		return s.TextQuota()
	}
	return refusal
}

// roomWait has the relays that wait for room in storage. It is a timer.Task, so that a family
// measures once for all its queues, and reads no row meanwhile. While it has relays, it either has its
// timer or is measuring.
type roomWait struct {
	timer.Deadline
	outbox *Outbox
	relays []*relay
	full   bool          // at the last check, unless an append has succeeded since
	warnAt clock.Instant // from when the wait is logged again
}

// add suspends a relay. The first check comes early, because the store may only have been behind.
func (w *roomWait) add(r *relay) {
	w.relays = append(w.relays, r)
	if len(w.relays) == 1 {
		w.checkAfter(retryAfter)
	}
}

func (w *roomWait) checkAfter(d time.Duration) {
	env := &w.outbox.env
	env.Wheel.Set(w, env.Family.Clock.Now().Add(d))
}

// Expire measures the room once the lock is released.
func (w *roomWait) Expire() {
	f := w.outbox.env.Family
	f.Then(func() {
		reason := noRoom(f.Store)
		f.Do(func() { w.resume(reason) })
	})
}

// resume restarts every relay if there is room, and otherwise those that must drop endings.
func (w *roomWait) resume(reason string) {
	o := w.outbox
	w.full = reason != ""
	if !w.full || o.pending > o.env.Family.Limits.QueuePendingEndingsMax {
		w.relays = slices.DeleteFunc(w.relays, func(r *relay) bool {
			due := !w.full || r.excess() > 0
			if due {
				o.env.Wheel.Set(r, 0)
			}
			return due
		})
	}
	if len(w.relays) > 0 {
		w.checkAfter(checkRoomEvery)
		w.warn(reason)
	}
}

func (w *roomWait) warn(reason string) {
	f, pending := w.outbox.env.Family, w.outbox.pending
	if now := f.Clock.Now(); now >= w.warnAt {
		w.warnAt = now.Add(warnEvery)
		f.Then(func() {
			f.Log.Warn("endings of jobs wait for room in storage", "family", f.Number, "count", pending, "reason", reason)
		})
	}
}
