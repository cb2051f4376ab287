package fitz

import (
	"context"
	"errors"
	"fmt"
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
	baseService

	mu       sync.Mutex
	refusals []NoticeRefusal // since the last flush
	unsure   bool            // a session has ended with unconfirmed publishes, until a flush has reported it
	logged   logLimiter

	denied   map[string]*Error // by route: rejections that the next publish returns; at most sdk_refusals_max (N-19)
	deniedIn *session          // another session may have other permissions
}

// NoticeRefusal describes notices that the broker has rejected.
type NoticeRefusal struct {
	Route string // empty when the broker has not named it, or when too many routes were rejected
	Code  Code
	Count uint64
}

// noticeBarrier ends a registration that cannot exist. Any reply to it will do (N-10).
var noticeBarrier = step{typ: wire.TypeNoticeUnsubscribe, message: &wire.NoticeUnsubscribeRequest{}}

// lastPublish is where a session's latest publish is in its window.
type lastPublish struct {
	sent int64 // window.sent, that publish included
}

// published returns the session's latest publish. The lock is held.
func (s *session) published() *lastPublish {
	return stateOf(s, func() *lastPublish { return &lastPublish{} })
}

func (n *NoticeClient) receivers() receivers {
	return receivers{
		wire.TypeNoticePublish: n.refused,
		wire.TypeNoticeNotify:  pushReceiver(&sdk.NoticeFeed, decodeNotice),
		wire.TypeNoticeLost:    pushReceiver(&sdk.NoticeFeed, decodeLost),
	}
}

// Publish hands a notice to the session. It does not wait for the broker, unless the broker cannot keep up; Flush
// reports whether it took the notice. The body is copied. Notices of one goroutine arrive in the order of its calls.
//
// A rejected notice is logged. If the client lacks the permission, the next Publish to that route fails with
// notice.unauthorized and sends nothing, unless a Flush has returned the rejection first.
func (n *NoticeClient) Publish(ctx context.Context, route string, body []byte) (err error) {
	c, op := n.engine, &sdk.NoticePublishOperation
	ctx, done := c.beginMoving(ctx, op, route, c.counted(1))
	defer func() { done(err) }()
	value, err := encode(op, route, &wire.NoticePublishRequest{Route: route, Body: body})
	if err != nil && len(body) > bounds.NoticeBodyMax-len(route) && op.Check(route) == nil {
		return in(op.Name, route, invalid(fmt.Errorf("%w: store the payload in KV and publish its key", errors.Unwrap(err))))
	}
	if err != nil {
		return err
	}
	message := appendRecord(nil, op.Type, value)
	for ctx.Err() == nil {
		s, err := c.ready(ctx, len(message), 0)
		if err == nil {
			err = n.takeDenial(s, route)
		}
		if err == nil {
			err = s.send(ctx, message, func() { s.published().sent = s.window.sent })
		}
		if err == nil || !isUnsent(err) {
			return in(op.Name, route, err)
		}
	}
	return ctx.Err()
}

// takeDenial returns the session's rejection of an earlier publish to a route, once.
func (n *NoticeClient) takeDenial(s *session, route string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	denial := n.denied[route]
	if denial == nil || n.deniedIn != s {
		return nil
	}
	delete(n.denied, route)
	return denial
}

// keepDenial remembers a rejection for the next publish to its route. The lock is held.
func (n *NoticeClient) keepDenial(s *session, route string, denial *Error) {
	if n.deniedIn != s {
		n.denied, n.deniedIn = map[string]*Error{}, s
	}
	if len(n.denied) < bounds.SDKRefusalsMax {
		n.denied[route] = denial
	}
}

// Flush waits until the broker has accepted or rejected every notice that was published before, and returns the
// rejections since the last Flush of this client, whichever goroutine called that. It fails once with conn.lost when a
// session has ended before that was known.
func (n *NoticeClient) Flush(ctx context.Context) (refusals []NoticeRefusal, err error) {
	c, op := n.engine, &sdk.Operation{Name: sdk.OpNoticeFlush, Domain: sdk.NoticePublishOperation.Domain}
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
			s.mu.Lock()
			last := s.published()
			s.mu.Unlock()
			err = s.confirm(ctx, &last.sent, overdue)
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case err == errUnsure, err == nil && n.unsure:
		err, n.unsure = errUnsure, false
	case err == nil:
		refusals, n.refusals = n.refusals, nil
		clear(n.denied)
	}
	return refusals, in(op.Name, "", err)
}

// ending notes whether a session leaves unconfirmed publishes.
func (n *NoticeClient) ending(s *session) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.unsure = n.unsure || s.window.confirmed < s.published().sent
}

// refused counts and reports the error frame of a PUBLISH (N-11, N-13, N-19).
func (n *NoticeClient) refused(s *session, value []byte) error {
	refusal, ok := wire.DecodeRefusal(value)
	if !ok {
		return violation("the refusal of a notice", nil)
	}
	rejection := refused(wire.TypeNoticePublish, refusal)
	entry := NoticeRefusal{Code: rejection.Code}
	scheme := route.Notice.Scheme + "://"
	if _, path, named := strings.Cut(refusal.Message, ": "+scheme); named {
		entry.Route = scheme + path
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.engine.alertLimited(&n.logged, Event{Name: sdk.EventNoticeRejected, Route: entry.Route, Err: rejection})
	if entry.Code == sdk.CodeNoticeUnauthorized && entry.Route != "" {
		n.keepDenial(s, entry.Route, rejection)
	}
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

// Subscribe returns the notices whose routes match a pattern such as notice://acme/builds/**, from now on.
//
// When the reader is too slow the oldest notices are dropped. After a reconnect the subscription is restored
// automatically. Both leave a gap in the stream, as does what the broker drops because the connection is too slow.
func (n *NoticeClient) Subscribe(
	ctx context.Context, pattern string, o *SubscribeOptions,
) (*NoticeSubscription, error) {
	feed := &sdk.NoticeFeed
	if o != nil && o.NoEcho {
		feed = noEchoFeed
	}
	return n.engine.subscribe(ctx, feed, pattern, o)
}

// noEchoFeed makes the registrations that leave out this client's notices. They are not shared with plain ones (N-15).
var noEchoFeed = func() *sdk.Feed {
	feed := sdk.NoticeFeed
	feed.Begin = func(pattern string) sdk.Message {
		return &wire.NoticeSubscribeRequest{Pattern: pattern, NoEcho: true, HasNoEcho: true}
	}
	return &feed
}()

// decodeNotice reads a NOTIFY. The body aliases the value.
func decodeNotice(value []byte) (uint64, any, error) {
	var view wire.NoticeNotifyView
	err := view.DecodeValue(value)
	return routed(&route.Notice, view.SubscriptionID, view.ConcreteRoute, Notice{Body: view.Body}, err)
}

// decodeLost reads how many notices the broker has dropped (N-16).
func decodeLost(value []byte) (uint64, any, error) {
	var view wire.NoticeLostView
	err := view.DecodeValue(value)
	return view.SubscriptionID, Notice{Gap: &NoticeGap{sdk.SubscriptionLostOverflow, view.Count}}, err
}
