package fitz

import (
	"context"
	"sync/atomic"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

// window counts the bytes that may still be on their way to the broker: publishes, calls and answers, which have no
// reply, and large requests (N-12). It belongs to the lock of the session.
type window struct {
	sent, confirmed     int64         // of messages without a reply, which only a barrier confirms
	requested, received int64         // of large requests, which most replies to later requests confirm too
	waiting             atomic.Int64  // senders; needs no lock
	turn                chan struct{} // holds something for the first of them
	room                chan struct{} // holds something when the first should try again
	shut                bool          // the session is closing
	barrier             chan struct{} // closed when the barrier under way is answered; nil: there is none
}

func (w *window) used() int64 { return w.sent - w.confirmed + w.requested - w.received }

// send sends a message as soon as the window has room, and then calls sent with the lock.
func (s *session) send(ctx context.Context, message []byte, sent func()) error {
	try := func() (bool, error) { return s.trySend(message, sent) }
	if s.window.waiting.Load() == 0 { // else a loop of sends would starve those that wait
		if full, err := try(); !full {
			return err
		}
	}
	overdue, stop := after(s.engine.clock, s.engine.options.limits.RequestTimeout)
	defer stop()
	return s.engine.whileQueued(len(message), func() {}, func() error { return s.awaitRoom(ctx, overdue, try) })
}

// submitLarge sends a request that has its slot as soon as the window has room. The slots limit how many wait here, so
// they do not count for the client's queue.
func (s *session) submitLarge(ctx context.Context, r *request, overdue <-chan struct{}) (err error) {
	try := func() (bool, error) { return s.tryPost(r) }
	full := true
	if s.window.waiting.Load() == 0 {
		full, err = try()
	}
	if full {
		s.count(1)
		defer s.count(-1)
		err = s.awaitRoom(ctx, overdue, try)
	}
	if err != nil || r.polls() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.vacate(r)
	}
	return err
}

// awaitRoom calls try, after the senders that came earlier, until it does not find the window full.
func (s *session) awaitRoom(ctx context.Context, overdue <-chan struct{}, try func() (full bool, err error)) error {
	w := &s.window
	w.waiting.Add(1)
	defer w.waiting.Add(-1)
	var room <-chan struct{}
	for turn := w.turn; ; {
		select {
		case turn <- struct{}{}:
			turn, room = nil, w.room
			defer func() { <-w.turn }()
		case <-room:
		case <-s.done:
		case <-ctx.Done():
		case <-overdue:
			return local(sdk.CodeRequestTimeout, "earlier messages are not confirmed", nil).but(sdk.OutcomeRejected)
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if full, err := try(); !full {
			return err
		}
	}
}

// trySend sends a message, unless the window is full.
func (s *session) trySend(message []byte, sent func()) (full bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.accepts(message); err != nil {
		return false, err
	}
	if s.window.shut {
		return false, errOver
	}
	if s.checkFull() {
		return true, nil
	}
	s.charge(message)
	sent()
	return false, nil
}

// tryPost sends a large request, unless the window is full.
func (s *session) tryPost(r *request) (full bool, err error) {
	s.endIfSilent(s.engine.clock.Now())
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil && s.checkFull() {
		return true, nil
	}
	if err := s.post(r); err != nil {
		return false, err
	}
	s.confirmEarly()
	return false, nil
}

// checkFull reports whether the window is full, and then makes sure that a barrier will free it. The lock is held.
func (s *session) checkFull() bool {
	full := s.window.used() >= bounds.SDKPublishWindowBytes
	if full {
		s.barrier()
	}
	return full
}

// charge sends a message and counts it. The lock is held.
func (s *session) charge(message []byte) {
	s.enqueue(message)
	s.window.sent += int64(len(message)) + bounds.SDKPublishOverhead
	s.confirmEarly()
}

// confirmEarly sends a barrier at half the window, so that a fast link never finds it full. The lock is held.
func (s *session) confirmEarly() {
	if s.window.used() >= bounds.SDKPublishWindowBytes/2 {
		s.barrier()
	}
}

// barrier returns the barrier that is under way, or sends one (N-10). Any reply will do. The lock is held.
func (s *session) barrier() <-chan struct{} {
	w := &s.window
	if w.barrier == nil {
		sent := w.sent
		w.barrier = make(chan struct{})
		value, _ := s.engine.barrier.message.AppendValue(nil) // a constant
		// It fails only in a session that has ended, which those that wait look for.
		_ = s.post(&request{typ: s.engine.barrier.typ, value: value, arrived: func([]byte, bool) {
			s.mu.Lock()
			defer s.mu.Unlock()
			close(w.barrier)
			w.confirmed, w.barrier = sent, nil
			notify(w.room)
		}})
	}
	return w.barrier
}

// errUnsure is the end of a session with unconfirmed publishes.
var errUnsure error = local(sdk.CodeConnLost, "the session ended before the broker confirmed all notices", nil)

// confirm waits until the window is confirmed up to where one of its marks is now.
func (s *session) confirm(ctx context.Context, mark *int64, overdue <-chan struct{}) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for sent := *mark; s.window.confirmed < sent; {
		if err != nil {
			return err
		}
		barrier := s.barrier()
		s.mu.Unlock()
		select {
		case <-barrier:
		case <-s.done:
			err = errUnsure
		case <-ctx.Done():
			err = ctx.Err()
		case <-overdue:
			err = local(sdk.CodeRequestTimeout, "no reply in time", nil)
		}
		s.mu.Lock()
	}
	return nil
}

// shutWindow lets nothing more into the window, and waits for the confirmation. Only a flush reports a failure.
func (s *session) shutWindow(overdue <-chan struct{}) {
	s.mu.Lock()
	s.window.shut = true
	s.mu.Unlock()
	_ = s.confirm(s.engine.life, &s.window.sent, overdue)
}
