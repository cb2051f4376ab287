package fitz

import (
	"context"
	"sync/atomic"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// window counts the bytes that a session has sent without a label: publishes, calls and answers (N-12). It belongs to
// the lock of the session.
type window struct {
	sent, confirmed int64
	published       int64         // sent, behind the last publish
	waiting         atomic.Int64  // senders; needs no lock
	turn            chan struct{} // holds something for the first of them
	shut            bool          // the session is closing
	barrier         chan struct{} // closed when the barrier under way is answered; nil: there is none
}

// send sends a message as soon as the window has room, and then calls sent with the lock.
func (s *session) send(ctx context.Context, message []byte, sent func()) error {
	w := &s.window
	if w.waiting.Load() == 0 { // else a loop of sends would starve those that wait
		if full, err := s.trySend(message, sent); full == nil {
			return err
		}
	}
	leave, err := s.client.queue(len(message))
	if err != nil {
		return err
	}
	defer leave()
	overdue, stop := after(s.client.clock, s.client.options.limits.RequestTimeout)
	defer stop()
	w.waiting.Add(1)
	defer w.waiting.Add(-1)
	var full <-chan struct{}
	for turn := w.turn; ; {
		select {
		case turn <- struct{}{}:
			turn = nil
			defer func() { <-w.turn }()
		case <-full:
		case <-s.done:
		case <-ctx.Done():
		case <-overdue:
			return local(sdk.CodeRequestTimeout, "earlier messages are not confirmed", nil).but(sdk.OutcomeRejected)
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if full, err = s.trySend(message, sent); full == nil {
			return err
		}
	}
}

// trySend sends a message, or returns the barrier to wait for.
func (s *session) trySend(message []byte, sent func()) (full <-chan struct{}, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.accepts(message); err != nil {
		return nil, err
	}
	w := &s.window
	if w.shut {
		return nil, errOver
	}
	if w.sent-w.confirmed >= bounds.SDKPublishWindowBytes {
		return s.barrier(), nil
	}
	s.charge(message)
	sent()
	return nil, nil
}

// charge sends a message and counts it. The lock is held.
func (s *session) charge(message []byte) {
	w := &s.window
	s.enqueue(message)
	w.sent += int64(len(message)) + bounds.SDKPublishOverhead
	if w.sent-w.confirmed >= bounds.SDKPublishWindowBytes/2 {
		s.barrier()
	}
}

// barrier returns the barrier that is under way, or sends one (N-10). Any reply will do. The lock is held.
func (s *session) barrier() <-chan struct{} {
	w := &s.window
	if w.barrier == nil {
		sent := w.sent
		w.barrier = make(chan struct{})
		value, _ := (&wire.NoticeUnsubscribeRequest{}).AppendValue(nil) // a number
		// It fails only in a session that has ended, which those that wait look for.
		_ = s.post(&request{typ: wire.TypeNoticeUnsubscribe, value: value, arrived: func([]byte, bool) {
			s.mu.Lock()
			defer s.mu.Unlock()
			close(w.barrier)
			w.confirmed, w.barrier = sent, nil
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
	_ = s.confirm(s.client.life, &s.window.sent, overdue)
}
