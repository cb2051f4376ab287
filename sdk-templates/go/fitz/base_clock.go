package fitz

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// Clock is the source of every time that a client measures. It is monotonic. Its methods may be called from any
// goroutine.
type Clock interface {
	// Now returns the time since some fixed instant. Only differences mean something.
	Now() time.Duration
	// AfterFunc calls f once when d has passed, in a goroutine of the clock; f returns at once. The call may come
	// late, for example after the process was stopped, but not early.
	AfterFunc(d time.Duration, f func()) Timer
}

// Timer is a pending call of a Clock.
type Timer interface {
	// Stop prevents the call. False means that the call has begun or was prevented before.
	Stop() bool
}

// stopTimer stops a timer unless it is nil.
func stopTimer(t Timer) {
	if t != nil {
		t.Stop()
	}
}

// WallClock is a Clock that also has a time of day, which may jump. No deadline depends on that time. An outbox checks
// a message's RunAt against it.
type WallClock interface {
	Clock
	Wall() time.Time
}

// systemClock is the clock of the machine. It runs on while the machine is suspended, where the platform has such a
// clock (L-103).
type systemClock struct{}

// awake is how long a timer of the Go runtime is relied on: timers may stand still while the machine is suspended, so
// that a long one is looked at again now and then (L-104).
const awake = 5 * time.Second

func (systemClock) Now() time.Duration { return bootTime() }

func (c systemClock) AfterFunc(d time.Duration, f func()) Timer {
	t := &systemTimer{due: c.Now() + min(d, math.MaxInt64/2), f: f} // the sum does not overflow
	t.mu.Lock()
	defer t.mu.Unlock()
	t.timer = time.AfterFunc(min(d, awake), t.look)
	return t
}

type systemTimer struct {
	due time.Duration
	f   func()

	mu    sync.Mutex
	timer *time.Timer
	over  bool
}

func (t *systemTimer) look() {
	t.mu.Lock()
	left := t.due - bootTime()
	if t.over || left > 0 {
		if !t.over {
			t.timer.Reset(min(left, awake))
		}
		t.mu.Unlock()
		return
	}
	t.over = true
	t.mu.Unlock()
	t.f()
}

func (t *systemTimer) Stop() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	stopped := !t.over
	t.over = true
	t.timer.Stop()
	return stopped
}

// processStart is where the clock of the Go runtime begins.
var processStart = time.Now()

// monotonic is the clock of the Go runtime, which may stop while the machine is suspended.
func monotonic() time.Duration { return time.Since(processStart) }

// timeLeft returns the time until the deadline of ctx, if it has one. A context ends by the clock of the Go runtime,
// whichever a client has.
func timeLeft(ctx context.Context) (time.Duration, bool) {
	deadline, ok := ctx.Deadline()
	return time.Until(deadline), ok
}

// timeout is a channel that a timer closes.
type timeout struct {
	overdue <-chan struct{}
	timer   Timer
}

func newTimeout(c Clock, d time.Duration) timeout {
	ch := make(chan struct{})
	return timeout{ch, c.AfterFunc(d, func() { close(ch) })}
}

// after returns a channel that is closed when d has passed, and a function that prevents it.
func after(c Clock, d time.Duration) (passed <-chan struct{}, stop func() bool) {
	t := newTimeout(c, d)
	return t.overdue, t.timer.Stop
}

// sleep waits until d has passed and returns nil, or returns the error of ctx.
func sleep(ctx context.Context, c Clock, d time.Duration) error {
	passed, stop := after(c, d)
	defer stop()
	select {
	case <-passed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// withTimeout is context.WithTimeoutCause on another clock.
func withTimeout(parent context.Context, c Clock, d time.Duration, cause error) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	timer := c.AfterFunc(d, func() { cancel(cause) })
	return ctx, func() {
		timer.Stop()
		cancel(context.Canceled)
	}
}

// expiry returns when a lease counts as expired that was granted or renewed by a request of that instant: earlier than
// the broker does (L-95).
func expiry(sent, ttl time.Duration) time.Duration {
	return sent + ttl - margin(ttl)
}

// margin is how much earlier that is.
func margin(ttl time.Duration) time.Duration {
	return min(max(ttl/sdk.DefaultLostMarginFraction, sdk.DefaultLostMarginMin), sdk.DefaultLostMarginMax)
}

// never is the deadline of something that has none.
const never = time.Duration(math.MaxInt64)

// ceilMs rounds a time that is not negative up to milliseconds.
func ceilMs(d time.Duration) uint64 {
	return (uint64(d) + uint64(time.Millisecond) - 1) / uint64(time.Millisecond)
}

// secondMs is the unit of fields that count whole seconds.
const secondMs = int(time.Second / time.Millisecond)
