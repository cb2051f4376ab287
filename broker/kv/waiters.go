package kv

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// waiter is a CHANGES or HOLD that may park. Its functions are called with the family lock.
type waiter struct {
	session  peer.Session
	call     peer.Call
	deadline clock.Instant
	bytes    int // that it keeps while it is parked

	// One that keepsPlace stays in its line for placeKept after its deadline, as answered. It counts
	// for the limits of parked requests meanwhile.
	keepsPlace, answered bool

	leave   func() // takes it out of the line in which it waits
	timeOut func() // answers it at its deadline, before leave

	domain.WheelLinks[*waiter]
}

// placeKept is the time in which a client can continue a wait that kv_wait_ms_max has ended.
const placeKept = 5 * time.Second

func (w *waiter) Due() clock.Instant { return w.deadline }

func (w *waiter) charge() int64 { return int64(w.bytes) + domain.CommandOverhead }

// waiters are the parked ones of a family.
type waiters struct {
	sessions map[uint64]map[*waiter]struct{} // by session number
	wheel    domain.Wheel[*waiter]
	bytes    int64
	answered int // of those in the wheel
}

// await parks a waiter that is in its line. One without a wait, or without room, is answered and leaves.
func (f *family) await(w *waiter) {
	t, session := &f.waiters, w.session.Number()
	switch {
	case w.deadline <= f.Clock.Now():
		w.timeOut()
		f.dismiss(w)
	case int64(len(t.sessions[session])) >= f.Limits.KVParkedPerSessionMax:
		f.fail(w, wire.CodeKVBusy, "kv_parked_per_session_max is reached")
	case t.bytes+w.charge() > f.Limits.KVParkedBytesMax:
		f.fail(w, wire.CodeKVBusy, "kv_parked_bytes_max is reached")
	default:
		if t.sessions[session] == nil {
			t.sessions[session] = map[*waiter]struct{}{}
		}
		w.call = w.session.Park(w.session.Hold(w.call))
		t.sessions[session][w] = struct{}{}
		t.wheel.Add(w)
		t.bytes += w.charge()
	}
}

// dismiss ends a wait. It does not answer.
func (f *family) dismiss(w *waiter) {
	t, session := &f.waiters, w.session.Number()
	if _, parked := t.sessions[session][w]; parked {
		delete(t.sessions[session], w)
		if len(t.sessions[session]) == 0 {
			delete(t.sessions, session)
		}
		t.wheel.Remove(w)
		t.bytes -= w.charge()
		if w.answered {
			t.answered--
		}
	}
	w.leave()
}

func (f *family) fail(w *waiter, code wire.Code, text string) {
	if !w.answered {
		f.ReplyError(w.session, w.call, code, text)
	}
	f.dismiss(w)
}

func (f *family) expireWaiters(now clock.Instant) {
	for w := range f.waiters.wheel.Expired(now, bounds.StorageSliceMax) {
		if !w.answered {
			w.timeOut()
		}
		if w.answered || !w.keepsPlace {
			f.dismiss(w)
			continue
		}
		w.answered, w.deadline = true, now.Add(placeKept)
		f.waiters.answered++
		f.waiters.wheel.Add(w)
	}
}

// cancelWaiter fails the waiter of a call as cancelled, and reports whether there was one.
func (f *family) cancelWaiter(s peer.Session, call peer.Call) bool {
	for w := range f.waiters.sessions[s.Number()] {
		if w.call.Label == call.Label && !w.answered {
			f.fail(w, wire.CodeRequestCancelled, wire.TextCancelled)
			return true
		}
	}
	return false
}
