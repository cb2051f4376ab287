package fitz

import (
	"context"
	"slices"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// registration is what the broker sends for one selector. All watchers of the selector in a session share it (OB-18).
type registration struct {
	feed     *sdk.Feed
	selector string
	id       uint64 // of the broker; 0 until the first SUBSCRIBE has succeeded
	watchers []*watcher
	over     bool // the broker has ended it, and it is not being made anew
}

// interest is what a registration is for. Two domains may use one scheme, so the selector does not tell the feed.
type interest struct {
	feed     *sdk.Feed
	selector string
}

// registrationID is the id of a registration among those of all domains.
type registrationID struct {
	domain uint8
	id     uint64
}

func (r *registration) key() registrationID {
	return registrationID{r.feed.Subscribe.Type.DomainNumber(), r.id}
}

// decoder reads a push. With an error the id is 0, unless it could be read.
type decoder func(value []byte) (id uint64, item any, err error)

// watcher is one user of a registration. Its functions are called in the goroutine that reads and must not wait.
type watcher struct {
	began  func() // when its SUBSCRIBE has succeeded; may be nil
	pushed func(item any)
	ended  func(*SubscriptionLost) // at most once, and not after the watcher has left
	unread func() int              // changes that a subscription keeps; nil: an observer
	feed   *sdk.Feed               // set by watch
	active bool                    // its SUBSCRIBE has succeeded
}

// watch sends SUBSCRIBE and returns when it has succeeded: from then on every change reaches the watcher, or the
// registration ends (LI-07). Requests are executed in the order in which they are sent, so that what the broker has in
// the end is decided by the last SUBSCRIBE or UNSUBSCRIBE of a selector.
func (s *session) watch(ctx context.Context, feed *sdk.Feed, selector string, w *watcher) error {
	op := feed.Subscribe
	message := feed.Begin(selector)
	if err := s.require(op.NeedsOf(message)); err != nil {
		return err
	}
	value, err := encode(op, selector, message)
	if err != nil {
		return err
	}
	s.mu.Lock()
	if s.err != nil {
		s.mu.Unlock()
		return errOver
	}
	w.feed = feed
	r := s.registrations[interest{feed, selector}]
	if r == nil {
		r = &registration{feed: feed, selector: selector}
		s.registrations[interest{feed, selector}] = r
	}
	r.watchers, r.over = append(slices.Clip(r.watchers), w), false
	s.mu.Unlock()
	reply, id := feed.Reply()
	subscribe := &request{typ: op.Type, value: value, arrived: func(answer []byte, late bool) {
		if reply.DecodeValue(answer) == nil && s.registered(r, w, *id, late) && w.began != nil {
			w.began()
		}
	}}
	if err = s.exchange(ctx, subscribe, reply); err == nil && !w.active {
		err = errOver // the session has ended just behind the reply, and has not told the watcher
	}
	if err != nil {
		s.unwatch(selector, w)
	}
	return in(op.Name, selector, err)
}

// registered notes the id under which pushes come from now on, and reports whether the watcher gets them.
func (s *session) registered(asked *registration, w *watcher, id uint64, late bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.registrations[interest{asked.feed, asked.selector}]
	if r == nil {
		if asked.feed.ByID { // it could not be ended before
			s.unsubscribe(asked.feed, asked.selector, id, 0)
		}
		return false
	}
	delete(s.watched, r.key())
	r.id, r.over, w.active = id, false, !late && slices.Contains(r.watchers, w)
	s.watched[r.key()] = r
	return w.active
}

// unwatch takes a watcher out of its registration, and never waits. When it was the last one, the registration is
// ended, also when its own SUBSCRIBE was refused: that of another one, which was given up, may have succeeded. False:
// the watcher has left or ended before.
func (s *session) unwatch(selector string, w *watcher) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.registrations[interest{w.feed, selector}]
	if r == nil || !slices.Contains(r.watchers, w) {
		return false
	}
	// the reader may be at it
	r.watchers = slices.DeleteFunc(slices.Clone(r.watchers), func(other *watcher) bool { return other == w })
	if len(r.watchers) > 0 {
		return true
	}
	delete(s.registrations, interest{w.feed, selector})
	delete(s.watched, r.key())
	if !r.over && (r.id != 0 || !r.feed.ByID) {
		s.unsubscribe(r.feed, selector, r.id, 0)
	}
	return true
}

// unsubscribe sends UNSUBSCRIBE, again after a delay when the broker could not execute it. The lock is held.
func (s *session) unsubscribe(feed *sdk.Feed, selector string, id uint64, attempt int) {
	value, _ := feed.End(selector, id).AppendValue(nil) // the selector was sent before
	r := &request{typ: feed.Unsubscribe.Type, value: value}
	r.arrived = func(reply []byte, _ bool) {
		refusal, refusedIt := wire.DecodeRefusal(reply)
		if !refusedIt || !passes(refused(r.typ, refusal)) {
			return
		}
		s.engine.background(func() {
			_ = sleep(s.engine.life, s.engine.clock, s.engine.delay(sdk.DefaultRetryBackoff, attempt))
			s.mu.Lock()
			defer s.mu.Unlock()
			if wanted := s.registrations[interest{feed, selector}]; wanted == nil {
				s.unsubscribe(feed, selector, id, attempt+1)
			} else if wanted.id == 0 { // its SUBSCRIBE may be refused
				wanted.id = id
			}
		})
	}
	_ = s.post(r) // the end of the session ends the registration, too
}

// pushReceiver returns the receiver for one type of a feed's pushes.
func pushReceiver(feed *sdk.Feed, decode decoder) receiver {
	return func(s *session, value []byte) error {
		s.pushed(feed, decode, value)
		return nil
	}
}

// pushed hands a push to the watchers of its registration. One of a registration that has ended is ignored.
func (s *session) pushed(feed *sdk.Feed, decode decoder, value []byte) {
	id, item, err := decode(value)
	key := registrationID{feed.Subscribe.Type.DomainNumber(), id}
	if err != nil {
		s.undecodable(key, err)
		return
	}
	s.mu.Lock()
	var watchers []*watcher
	if r := s.watched[key]; r != nil {
		watchers = r.watchers
	}
	s.mu.Unlock()
	for _, w := range watchers {
		if w.active {
			w.pushed(item)
		}
	}
}

// undecodable ends the registration of a push that cannot be read, and all of its domain when not even its id can.
func (s *session) undecodable(key registrationID, cause error) {
	s.mu.Lock()
	var hit []*registration
	for other, r := range s.watched {
		if key == other || key.id == 0 && key.domain == other.domain {
			hit = append(hit, r)
		}
	}
	s.mu.Unlock()
	for _, r := range hit {
		s.endRegistration(r,
			&SubscriptionLost{Selector: r.selector, Reason: sdk.SubscriptionLostDecodeError,
				Err: violation("a push", cause)})
	}
}

// registrationEnded acts on SUB_ENDED: the broker has removed a registration already (W-68).
func (s *session) registrationEnded(value []byte) error {
	var m wire.SubEnded
	if err := m.DecodeValue(value); err != nil {
		return violation("the end of a registration", err)
	}
	s.mu.Lock()
	r := s.watched[registrationID{m.Domain, m.SubscriptionID}]
	if r != nil {
		delete(s.watched, r.key())
		r.id, r.over = 0, !slices.ContainsFunc(r.watchers, func(w *watcher) bool { return !w.active })
	}
	s.mu.Unlock()
	if r != nil {
		cause := refused(wire.TypeSubEnded, wire.Refusal{Code: m.Code, HasCode: true, Message: m.Reason})
		lost := &SubscriptionLost{Selector: r.selector, Reason: sdk.SubscriptionLostSubscriptionEnded,
			Dropped: m.Dropped, Err: cause}
		s.endRegistration(r, lost)
	}
	return nil
}

// endRegistration ends the watchers whose SUBSCRIBE has succeeded. The reply of the others is still to come and makes a
// registration anew.
func (s *session) endRegistration(r *registration, lost *SubscriptionLost) {
	s.mu.Lock()
	watchers := slices.Clone(r.watchers)
	s.mu.Unlock()
	// All leave before the first learns of it: one that comes back at once would keep the old registration.
	watchers = slices.DeleteFunc(watchers, func(w *watcher) bool { return !w.active || !s.unwatch(r.selector, w) })
	for _, w := range watchers {
		w.ended(lost)
	}
}
