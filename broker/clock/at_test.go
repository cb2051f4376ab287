package clock

import (
	"math"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// jumping advances just after each reading, as if another goroutine had called Advance.
type jumping struct {
	*Manual
	jump time.Duration
}

func (c jumping) Now() Instant {
	defer c.Advance(c.jump)
	return c.Manual.Now()
}

var setters = map[string]func(Clock, Instant, func()){
	"At":      func(c Clock, at Instant, f func()) { At(c, at, f) },
	"ResetAt": func(c Clock, at Instant, f func()) { ResetAt(c, c.AfterFunc(time.Hour, f), at) },
}

func TestTimerKeepsItsInstantWhenTheClockJumps(t *testing.T) {
	const deadline = 10 * time.Second
	for name, set := range setters {
		for _, jump := range []time.Duration{0, deadline / 2, deadline, 2 * deadline} {
			synctest.Test(t, func(t *testing.T) {
				c := jumping{NewManual(time.Unix(0, 0)), jump}
				var mu sync.Mutex // callers hold the lock that their callback takes
				var calls []Instant
				mu.Lock()
				set(c, Instant(deadline), func() {
					mu.Lock()
					defer mu.Unlock()
					calls = append(calls, c.Manual.Now())
				})
				mu.Unlock()
				synctest.Wait()
				if jump < deadline {
					c.Advance(deadline - jump)
				}
				if len(calls) != 1 || calls[0] != Instant(max(deadline, jump)) || c.Pending() != 0 {
					t.Errorf("%s, jump of %v: calls at %v, %d pending", name, jump, calls, c.Pending())
				}
			})
		}
	}
}

func TestSystemTimerCallsOnceItsInstantHasPassed(t *testing.T) {
	c := System()
	for name, set := range setters {
		for _, at := range []Instant{c.Now().Add(time.Millisecond), 0, math.MinInt64} {
			called := make(chan Instant)
			set(c, at, func() { called <- c.Now() })
			if now := <-called; now < at {
				t.Errorf("%s: called at %d, before %d", name, now, at)
			}
		}
	}
}
