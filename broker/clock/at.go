package clock

import (
	"context"
	"time"
)

// At calls f once, when c reaches the instant at. If at has passed, f is called at once, in another
// goroutine, also on a Manual clock.
//
// Use it for every deadline that derives from an earlier reading of the clock. AfterFunc counts
// from when it is called, so its timer is late if a Manual clock has advanced since that reading.
func At(c Clock, at Instant, f func()) Timer {
	timer := c.AfterFunc(until(c, at), f)
	pin(timer, at)
	return timer
}

// ResetAt makes a timer of c call at the instant at, as At does, whether or not it has called
// before. Two goroutines must not reset one timer concurrently.
func ResetAt(c Clock, timer Timer, at Instant) {
	timer.Reset(until(c, at))
	pin(timer, at)
}

func until(c Clock, at Instant) time.Duration {
	now := c.Now()
	return max(at, now).Sub(now)
}

// pin corrects a Manual clock's timer that was just set. It examines the timer and not the clock,
// which may be wrapped.
func pin(timer Timer, at Instant) {
	if t, manual := timer.(*manualTimer); manual && t.align(at) {
		go t.f() // no further Advance may come, and the caller may hold a lock that f needs
	}
}

// Sleep waits until d has passed on c, wake has a value or ctx ends. wake may be nil. It reports
// false if ctx has ended.
func Sleep(ctx context.Context, c Clock, d time.Duration, wake <-chan struct{}) bool {
	passed := make(chan struct{})
	defer c.AfterFunc(d, func() { close(passed) }).Stop()
	select {
	case <-passed:
	case <-wake:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
