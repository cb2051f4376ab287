package throttle

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const start = clock.Instant(time.Hour)

// drain returns how many deliveries the gate allows at one instant.
func drain(g *Gate, now clock.Instant) (n int) {
	for g.Update(0, now); g.Open() && n < 1000; g.Update(0, now) {
		g.Spend(now)
		n++
	}
	return n
}

func TestBucketGrantsItsBurstAndThenItsRate(t *testing.T) {
	var g Gate
	g.Configure(&wire.QueuePolicy{Rate: 10, Burst: 3}, start)
	for _, step := range []struct {
		at   time.Duration
		want int
	}{{0, 3}, {99 * time.Millisecond, 0}, {100 * time.Millisecond, 1}, {time.Minute, 3}} {
		if got := drain(&g, start.Add(step.at)); got != step.want {
			t.Errorf("%d deliveries after %v, want %d", got, step.at, step.want)
		}
	}
	if next := g.Update(0, start.Add(time.Minute)); next != start.Add(time.Minute+100*time.Millisecond) {
		t.Errorf("it opens after %v", next.Sub(start))
	}
}

func TestNewRateKeepsTheTokens(t *testing.T) {
	var g Gate
	g.Configure(&wire.QueuePolicy{Rate: 10, Burst: 3}, start)
	g.Spend(start)
	g.Configure(&wire.QueuePolicy{Rate: 100, Burst: 50}, start)
	if got := drain(&g, start); got != 2 {
		t.Errorf("%d deliveries, want 2", got)
	}
}

func TestWhatClosesAGate(t *testing.T) {
	for _, c := range []struct {
		policy  wire.QueuePolicy
		running uint64
		held    clock.Instant
		open    bool
		state   wire.QueueGate
	}{
		{wire.QueuePolicy{}, 99, 0, true, wire.QueueGateOpen},
		{wire.QueuePolicy{Concurrency: 2}, 1, 0, true, wire.QueueGateOpen},
		{wire.QueuePolicy{Concurrency: 2}, 2, 0, false, wire.QueueGateConcurrency},
		{wire.QueuePolicy{Concurrency: 2}, 0, start + 1, false, wire.QueueGateFailover},
		{wire.QueuePolicy{Concurrency: 2}, 0, start, true, wire.QueueGateOpen},
		{wire.QueuePolicy{}, 0, start + 1, true, wire.QueueGateFailover},
		{wire.QueuePolicy{Paused: true}, 0, start + 1, false, wire.QueueGatePaused},
	} {
		var g Gate
		g.Configure(&c.policy, start)
		g.Hold(c.held)
		g.Update(c.running, start)
		if g.Open() != c.open || g.State() != c.state {
			t.Errorf("%+v: open is %t, and the state %v", c, g.Open(), g.State())
		}
	}
}
