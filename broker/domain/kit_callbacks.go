package domain

import (
	"container/list"
	"errors"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/peer"
)

// Callback is a function that the kit calls once, unless it is stopped.
type Callback struct {
	alarm[*Callback] // of a timer

	kit    *Kit
	run    func()  // nil once it has run or was stopped
	caller *caller // of a close hook
	place  *list.Element
}

// alarm is embedded in what the kit keeps in a wheel.
type alarm[T any] struct {
	WheelLinks[T]
	at clock.Instant
}

// Due is for the wheel.
func (a *alarm[T]) Due() clock.Instant { return a.at }

// After calls f once a duration has passed on the broker's monotonic clock, with a resolution of
// 10 ms. It fails if the family has reached domain_timers_max.
func (k *Kit) After(d time.Duration, f func()) (*Callback, error) {
	k.requireStep("After")
	if int64(k.timers.Len()) >= k.base.Limits.DomainTimersMax {
		return nil, errors.New("the tenant has reached domain_timers_max")
	}
	c := &Callback{kit: k, run: f}
	c.at = k.base.Clock.Now().Add(d)
	k.timers.Add(c)
	return c, nil
}

// OnClose calls f when the connection of a session ends, which has sent this or an earlier command.
// It fails if the connection has ended already, and at domain_close_hooks_per_session_max or
// domain_close_hooks_max.
func (k *Kit) OnClose(s peer.Session, f func()) (*Callback, error) {
	k.requireStep("OnClose")
	owner := k.callers[s.Number()]
	switch {
	case owner == nil:
		return nil, errors.New("the session is closed")
	case int64(owner.hooks.Len()) >= k.base.Limits.DomainCloseHooksPerSessionMax:
		return nil, errors.New("the session has reached domain_close_hooks_per_session_max")
	case int64(k.hooks) >= k.base.Limits.DomainCloseHooksMax:
		return nil, errors.New("the tenant has reached domain_close_hooks_max")
	}
	c := &Callback{kit: k, run: f, caller: owner}
	c.place = owner.hooks.PushBack(c)
	k.hooks++
	return c, nil
}

// Stop prevents the call, and reports whether it was still to come. The callback may be nil.
func (c *Callback) Stop() bool {
	if c == nil || c.kit == nil {
		return false
	}
	if c.caller != nil {
		c.caller.hooks.Remove(c.place)
		c.kit.hooks--
	} else {
		c.kit.timers.Remove(c)
	}
	*c = Callback{}
	return true
}

func (c *Callback) fire() {
	k, run := c.kit, c.run
	c.Stop()
	k.runCallbacks(run)
}

// Callbacks are stopped together, such as the timer and the close hook of one grant. The zero value
// is empty.
type Callbacks struct{ all []*Callback }

// Add takes the results of After or OnClose, and returns the error.
func (g *Callbacks) Add(c *Callback, err error) error {
	if err == nil {
		g.all = append(g.all, c)
	}
	return err
}

// Stop stops them all.
func (g *Callbacks) Stop() {
	for _, c := range g.all {
		c.Stop()
	}
	g.all = nil
}
