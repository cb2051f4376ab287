package fitz

import (
	"errors"
	"testing"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// OB-18: a watcher that subscribes again at once must not find the registration that has ended.
func TestAllWatchersLeaveBeforeOneEnds(t *testing.T) {
	r := &registration{feed: &sdk.LeaseFeed, selector: "lease://a/b/*", over: true}
	s := &session{registrations: map[interest]*registration{{r.feed, r.selector}: r}}
	ended := 0
	for range 2 {
		r.watchers = append(r.watchers, &watcher{feed: r.feed, active: true, ended: func(*SubscriptionLost) {
			if ended++; len(s.registrations) > 0 {
				t.Error("the registration is still there")
			}
		}})
	}
	if s.endRegistration(r, &SubscriptionLost{}); ended != 2 {
		t.Errorf("%d watchers have ended, want 2", ended)
	}
}

// A session that ends between the reply of a SUBSCRIBE and its registration must not leave a watcher that never ends.
func TestSessionEndsBehindTheReply(t *testing.T) {
	o, _ := newOptions(nil)
	s := &session{engine: &engine{options: o, clock: o.clock}, done: make(chan struct{}), wake: make(chan struct{}, 1),
		slots: make(chan struct{}, 1), pending: map[uint64]*request{}, registrations: map[interest]*registration{}}
	result := make(chan error)
	go func() { result <- s.watch(t.Context(), &sdk.LeaseFeed, "lease://**", &watcher{}) }()
	<-s.wake
	arrived := s.pending[1].arrived
	s.pending[1].arrived = func(reply []byte, late bool) {
		s.over(errClosed)
		arrived(reply, late)
	}
	reply, _ := (&wire.LeaseSubscribeReply{SubscriptionID: 1}).AppendValue(nil)
	if err := s.replied(1, wire.TypeLeaseSubscribe, reply); err != nil || !isUnsent(<-result) {
		t.Errorf("the watcher counts as registered; %v", err)
	}
}

// A drain ends the session as soon as it is quiet. Before the registration, that would fail a SUBSCRIBE that succeeded.
func TestDrainWaitsUntilTheReplyIsRegistered(t *testing.T) {
	o, _ := newOptions(nil)
	s := &session{engine: &engine{options: o, clock: o.clock}, done: make(chan struct{}), wake: make(chan struct{}, 1),
		slots: make(chan struct{}, 1), pending: map[uint64]*request{}, registrations: map[interest]*registration{},
		watched: map[registrationID]*registration{}}
	isQuiet := func(quiet <-chan struct{}) bool {
		select {
		case <-quiet:
			return true
		default:
			return false
		}
	}
	var early <-chan struct{}
	w := &watcher{began: func() {
		if isQuiet(early) || isQuiet(s.quiet()) {
			t.Error("the session is quiet during the registration")
		}
	}}
	result := make(chan error)
	go func() { result <- s.watch(t.Context(), &sdk.LeaseFeed, "lease://**", w) }()
	<-s.wake
	early = s.quiet()
	reply, _ := (&wire.LeaseSubscribeReply{SubscriptionID: 1}).AppendValue(nil)
	if err := errors.Join(s.replied(1, wire.TypeLeaseSubscribe, reply), <-result); err != nil || !isQuiet(early) {
		t.Errorf("the session is not quiet after the reply, or the call has failed: %v", err)
	}
}
