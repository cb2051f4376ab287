package fitz

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// ErrReleased is how a lease or a held key ended that was released. It is no failure.
var ErrReleased = errors.New("fitz: the lease or held key was released")

// LeaseState is the state of a lease or a held key.
type LeaseState string

// tenure is the deadline and the renewal timer of something that is held for a ttl: a lease or a held key. It has no
// goroutine between renewals.
type tenure struct {
	engine *engine
	keeper keeper
	manual bool            // it is not renewed automatically
	life   context.Context // ends with the tenure; its cause is how
	end    context.CancelCauseFunc

	// signal is the life that the program sees. A shutdown ends it first, and renews until the work has ended (L-108).
	signal     context.Context
	signalLoss context.CancelCauseFunc

	mu       sync.Mutex
	ttl      time.Duration
	failures int // of renewals in a row
	deadline time.Duration
	expiry   Timer // not set while the renewal timer comes first
	renewal  Timer
}

// keeper is what leases and held keys do differently. Its methods are called without the lock.
type keeper interface {
	// look ends a tenure that is over although no timer has come yet (L-104).
	look()
	// keep makes one automatic renewal, which schedules the next one.
	keep()
	// lostToClose returns the loss that the program sees when its client shuts down.
	lostToClose() error
	// lostToGoaway returns the loss that the program sees when its client leaves a session, or nil if the tenure does not
	// end with that session. p may be nil.
	lostToGoaway(p *parting) error
	// releaseToClose ends the tenure with the signalled loss, or else with that of a shutdown, and begins its release. It
	// returns a function that waits for the broker's answer, or nil if the tenure had ended.
	releaseToClose() (await func())
}

// init prepares a tenure, which begins with the first call of renewed.
func (t *tenure) init(c *engine, k keeper) {
	t.engine, t.keeper = c, k
	t.life, t.end = context.WithCancelCause(context.Background())
	t.signal, t.signalLoss = context.WithCancelCause(t.life)
}

// renewed sets the times after a request of that instant has succeeded. The lock is held.
func (t *tenure) renewed(sent, ttl time.Duration) {
	t.ttl, t.failures = ttl, 0
	spread := 1 + sdk.DefaultRenewJitter*(2*t.engine.options.random()-1)
	if t.manual {
		t.expireAt(expiry(sent, ttl))
		return
	}
	t.deadline = expiry(sent, ttl)
	// renewalDue sets the expiry timer, so a tenure that ends before then costs one timer.
	stopTimer(t.expiry)
	t.renewAt(sent + time.Duration(float64(ttl)/sdk.DefaultRenewFraction*spread)) // L-96
}

// renewalFailed schedules the next attempt with backoff. The lock is held.
func (t *tenure) renewalFailed() {
	t.renewAt(t.engine.clock.Now() + t.engine.delay(sdk.DefaultRetryBackoff, t.failures))
	t.failures++
}

// tooLate reports whether the answer to a renewal changes nothing any more. The lock is held.
func (t *tenure) tooLate() bool { return t.life.Err() != nil || t.engine.clock.Now() >= t.deadline }

// expireAt moves the deadline. The lock is held.
func (t *tenure) expireAt(deadline time.Duration) {
	t.deadline = deadline
	t.expiry = t.at(t.expiry, deadline, t.keeper.look)
}

// renewAt moves the next renewal. The lock is held.
func (t *tenure) renewAt(at time.Duration) {
	if !t.manual {
		t.renewal = t.at(t.renewal, at, t.renewalDue)
	}
}

// at replaces a timer. The lock is held.
func (t *tenure) at(old Timer, at time.Duration, f func()) Timer {
	stopTimer(old)
	return t.engine.clock.AfterFunc(max(at-t.engine.clock.Now(), 0), f)
}

// renewalDue sets the timer of the deadline and starts a renewal.
func (t *tenure) renewalDue() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.life.Err() == nil {
		stopTimer(t.renewal)
		t.expireAt(t.deadline)
		t.engine.background(t.keeper.keep)
	}
}

// expiredAt reports whether the deadline has passed at an instant.
func (t *tenure) expiredAt(now time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return now >= t.deadline
}

// finish ends the tenure once, and stops its timers. It returns false if the tenure had ended.
func (t *tenure) finish(how error) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.life.Err() != nil {
		return false
	}
	t.signalLoss(how)
	t.end(how)
	stopTimer(t.expiry)
	stopTimer(t.renewal)
	return true
}

// awaitMargin waits for the time that the program has to stop its work after the deadline, or until closing ends.
func (t *tenure) awaitMargin(closing context.Context) {
	t.mu.Lock()
	rest := margin(t.ttl)
	t.mu.Unlock()
	_ = sleep(closing, t.engine.clock, rest) // a client that is closed needs no margin
}

// wallDeadline returns the deadline on the wall clock as it is now.
func (t *tenure) wallDeadline() time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.engine.options.wall().Add(t.deadline - t.engine.clock.Now())
}

// done returns the channel that is closed at the end, after looking at the clock.
func (t *tenure) done() <-chan struct{} {
	t.keeper.look()
	return t.signal.Done()
}

// cause returns how the tenure has ended for the program, or nil, after looking at the clock.
func (t *tenure) cause() error {
	t.keeper.look()
	return context.Cause(t.signal)
}

// hasEnded reports whether the tenure is no longer renewed, after looking at the clock.
func (t *tenure) hasEnded() bool {
	t.keeper.look()
	return t.life.Err() != nil
}

func (t *tenure) state() LeaseState {
	switch t.cause() {
	case nil:
		return sdk.LeaseStateHeld
	case ErrReleased:
		return sdk.LeaseStateReleased
	}
	return sdk.LeaseStateLost
}

// within returns a context that ends with parent or with the tenure.
func (t *tenure) within(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	stop := context.AfterFunc(t.signal, func() { cancel(context.Cause(t.signal)) })
	if over := t.cause(); over != nil {
		cancel(over) // before returning, which AfterFunc does not wait for
	}
	return ctx, func() {
		stop()
		cancel(context.Canceled)
	}
}
