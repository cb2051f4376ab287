package throttle

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/fieldset"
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
	g.Configure(&fieldset.PolicySettings{Rate: 10, Burst: 3}, start)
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
	g.Configure(&fieldset.PolicySettings{Rate: 10, Burst: 3}, start)
	g.Spend(start)
	g.Configure(&fieldset.PolicySettings{Rate: 100, Burst: 50}, start)
	if got := drain(&g, start); got != 2 {
		t.Errorf("%d deliveries, want 2", got)
	}
}

func TestWhatClosesAGate(t *testing.T) {
	for _, c := range []struct {
		policy  fieldset.PolicySettings
		running uint64
		held    clock.Instant
		open    bool
		state   wire.QueueGate
	}{
		{fieldset.PolicySettings{}, 99, 0, true, wire.QueueGateOpen},
		{fieldset.PolicySettings{Concurrency: 2}, 1, 0, true, wire.QueueGateOpen},
		{fieldset.PolicySettings{Concurrency: 2}, 2, 0, false, wire.QueueGateConcurrency},
		{fieldset.PolicySettings{Concurrency: 2}, 0, start + 1, false, wire.QueueGateFailover},
		{fieldset.PolicySettings{Concurrency: 2}, 0, start, true, wire.QueueGateOpen},
		{fieldset.PolicySettings{}, 0, start + 1, true, wire.QueueGateFailover},
		{fieldset.PolicySettings{Paused: true}, 0, start + 1, false, wire.QueueGatePaused},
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

// checkPeriods fails if a period has more of the deliveries than the rate.
func checkPeriods(t *testing.T, p fieldset.PolicySettings, deliveries []clock.Instant) {
	t.Helper()
	for i, last := range deliveries[min(int(p.Rate), len(deliveries)):] {
		if span := last.Sub(deliveries[i]); span < time.Duration(p.RatePeriod)*time.Millisecond {
			t.Fatalf("%+v: one delivery too many within %v, at %v", p, span, last.Sub(start))
		}
	}
}

var strictRates = []fieldset.PolicySettings{
	{Rate: 1, RatePeriod: 1000}, {Rate: 19, RatePeriod: 1000}, {Rate: 100, RatePeriod: 1000},
	{Rate: 5000, RatePeriod: 1000}, {Rate: 40, RatePeriod: 60_000}, {Rate: 700, RatePeriod: 3000},
}

func TestNoPeriodExceedsARateWithoutABurst(t *testing.T) {
	for _, p := range strictRates {
		random, period := rand.New(rand.NewPCG(1, uint64(p.Rate))), time.Duration(p.RatePeriod)*time.Millisecond
		var g Gate
		var deliveries []clock.Instant
		g.Configure(&p, start)
		for now := start; now < start.Add(100*period); now = now.Add(time.Duration(random.Int64N(int64(period / 50)))) {
			switch random.IntN(200) {
			case 0: // an idle time
				now = now.Add(time.Duration(random.Int64N(int64(2 * period))))
			case 1: // a restart
				g = Gate{}
				g.Configure(&p, now)
				g.EmptyBucket(now)
			case 2:
				g.Configure(&p, now)
			}
			deliveries = append(deliveries, slices.Repeat([]clock.Instant{now}, drain(&g, now))...)
			if len(g.recent.steps) > windowSteps+2 {
				t.Fatalf("%+v: the window has %d steps", p, len(g.recent.steps))
			}
		}
		checkPeriods(t, p, deliveries)
	}
}

func TestBacklogGetsNearlyTheFullRate(t *testing.T) {
	const periods = 100
	for _, p := range strictRates {
		var g Gate
		random, delivered := rand.New(rand.NewPCG(2, uint64(p.Rate))), 0
		g.Configure(&p, start)
		for now := start; now < start.Add(periods*time.Duration(p.RatePeriod)*time.Millisecond); {
			delivered += drain(&g, now)
			now = g.Update(0, now).Add(time.Duration(random.Int64N(int64(10 * time.Millisecond)))) // a late timer
		}
		if full := periods * int(p.Rate); delivered < full*97/100 {
			t.Errorf("%+v: %d deliveries of %d", p, delivered, full)
		}
	}
}

func TestRefundOfAnEarlierPeriodMakesNoRoomInThisOne(t *testing.T) {
	var g Gate
	g.Configure(&fieldset.PolicySettings{Rate: 1}, start)
	later := start.Add(time.Second)
	got := []int{drain(&g, start), drain(&g, later)}
	g.Refund(start, later)
	got = append(got, drain(&g, later))
	g.Refund(later, later)
	if got = append(got, drain(&g, later)); !slices.Equal(got, []int{1, 1, 0, 1}) {
		t.Errorf("deliveries: %v", got)
	}
}

func TestRefundOfAnEarlierDeliveryDoesNotBunchTheNextOnes(t *testing.T) {
	var g Gate
	g.Configure(&fieldset.PolicySettings{Rate: 2}, start)
	later := start.Add(time.Second / 2)
	got := []int{drain(&g, start), drain(&g, later)}
	g.Refund(start, later)
	if got = append(got, drain(&g, later)); !slices.Equal(got, []int{1, 1, 0}) {
		t.Errorf("deliveries: %v", got)
	}
}
