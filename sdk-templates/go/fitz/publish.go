package fitz

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// NoticeClient publishes and subscribes. Notices are live: delivered at most once, and never stored.
type NoticeClient struct {
	client *Client

	mu       sync.Mutex
	refusals []NoticeRefusal // since the last flush
	unsure   bool            // a session has ended with unconfirmed publishes, until a flush has reported it
}

// Notice returns the operations on notices.
func (c *Client) Notice() *NoticeClient { return &c.notice }

// NoticeRefusal is publishes that the broker has refused.
type NoticeRefusal struct {
	Route string // empty when the broker has not named it, or when too many routes were refused (N-13)
	Code  Code
	Count uint64
}

// window counts the bytes that a session has published (N-12). It belongs to the lock of the session.
type window struct {
	sent, confirmed int64
	shut            bool          // the session is being left
	barrier         chan struct{} // closed when the barrier under way is answered; nil: there is none
}

// Publish hands a notice to the session. It does not wait for the broker, unless that is far behind; Flush reports
// whether it took the notice. The body is copied. Notices of one goroutine arrive in the order of its calls.
func (n *NoticeClient) Publish(ctx context.Context, route string, body []byte) (err error) {
	c, op := n.client, &sdk.NoticePublishOperation
	ctx, done := c.begin(ctx, op, route)
	defer func() { done(err) }()
	value, err := encode(op, route, &wire.NoticePublishRequest{Route: route, Body: body})
	if err != nil {
		return err
	}
	message := appendRecord(nil, op.Type, value)
	for ctx.Err() == nil {
		s, err := c.ready(ctx, len(message), 0)
		if err == nil {
			err = s.publish(ctx, message)
		}
		if err == nil || !isUnsent(err) {
			return in(op.Name, route, err)
		}
	}
	return ctx.Err()
}

// publish sends a PUBLISH as soon as the window has room.
func (s *session) publish(ctx context.Context, message []byte) error {
	full, err := s.tryPublish(message)
	if full == nil {
		return err
	}
	leave, err := s.client.queue(len(message))
	if err != nil {
		return err
	}
	defer leave()
	overdue, stop := after(s.client.clock, s.client.options.limits.RequestTimeout)
	defer stop()
	for ; full != nil; full, err = s.tryPublish(message) {
		select {
		case <-full:
		case <-s.done:
		case <-ctx.Done():
			return ctx.Err()
		case <-overdue:
			return local(sdk.CodeRequestTimeout, "earlier notices are not confirmed", nil).but(sdk.OutcomeRejected)
		}
	}
	return err
}

// tryPublish sends a PUBLISH, or returns the barrier to wait for.
func (s *session) tryPublish(message []byte) (full <-chan struct{}, err error) {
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
	s.enqueue(message)
	w.sent += int64(len(message)) + bounds.SDKPublishOverhead
	if w.sent-w.confirmed >= bounds.SDKPublishWindowBytes/2 {
		s.barrier()
	}
	return nil, nil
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

// confirm waits until all that the session has published so far is confirmed.
func (s *session) confirm(ctx context.Context, overdue <-chan struct{}) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for sent := s.window.sent; s.window.confirmed < sent; {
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
			err = local(sdk.CodeRequestTimeout, "no answer in time", nil)
		}
		s.mu.Lock()
	}
	return nil
}

// stopPublishing lets the session publish no more, and waits for the confirmation. Only a flush reports a failure.
func (s *session) stopPublishing(overdue <-chan struct{}) {
	s.mu.Lock()
	s.window.shut = true
	s.mu.Unlock()
	_ = s.confirm(s.client.life, overdue)
}

// Flush waits until the broker has taken or refused every notice that was published before, and returns the refusals
// since the last Flush of this client, whichever goroutine called that. It fails once with conn.lost when
// a session has ended before that was known.
func (n *NoticeClient) Flush(ctx context.Context) (refusals []NoticeRefusal, err error) {
	c, op := n.client, &sdk.Operation{Name: sdk.OpNoticeFlush, Domain: sdk.NoticePublishOperation.Domain}
	ctx, done := c.begin(ctx, op, "")
	defer func() { done(err) }()
	c.mu.Lock()
	s, err := c.latest, c.closed
	c.mu.Unlock()
	select {
	case <-s.done: // unsure has what is to report of it
	default:
		if err == nil {
			overdue, stop := after(c.clock, c.options.limits.RequestTimeout)
			defer stop()
			err = s.confirm(ctx, overdue)
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case err == errUnsure, err == nil && n.unsure:
		err, n.unsure = errUnsure, false
	case err == nil:
		refusals, n.refusals = n.refusals, nil
	}
	return refusals, in(op.Name, "", err)
}

// sessionEnded notes whether a session leaves unconfirmed publishes.
func (n *NoticeClient) sessionEnded(w window) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.unsure = n.unsure || w.confirmed < w.sent
}

// refused counts the error frame of a PUBLISH (N-11, N-13).
func (n *NoticeClient) refused(value []byte) error {
	refusal, ok := wire.DecodeRefusal(value)
	if !ok {
		return violation("the refusal of a notice", nil)
	}
	entry := NoticeRefusal{Code: refused(wire.TypeNoticePublish, refusal).Code}
	scheme := route.Notice.Scheme + "://"
	if _, path, named := strings.Cut(refusal.Message, ": "+scheme); named {
		entry.Route = scheme + path
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	at := slices.IndexFunc(n.refusals, func(r NoticeRefusal) bool { return r.Route == entry.Route && r.Code == entry.Code })
	if at < 0 {
		if at = min(len(n.refusals), bounds.SDKRefusalsMax); at == bounds.SDKRefusalsMax {
			entry.Route = ""
		}
		if at == len(n.refusals) {
			n.refusals = append(n.refusals, entry)
		}
	}
	n.refusals[at].Count++
	return nil
}
