package queue_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// follow returns a mirror that gets every write of the world from now on.
func (w world) follow() *queue.Mirror {
	x := queue.NewMirror(&w.Limits, w.Clock)
	w.Settle()
	from := w.Follow(func(batches []store.Batch) {
		if err := x.Apply(filter(slices.Concat(batches...), queue.Mirrored)); err != nil {
			w.t.Error(err)
		}
	})
	defer from.Close()
	equal(w.t, x.Load(from, func() bool { return false }), nil)
	return x
}

// successor loads another domain from the world's data. It takes over a mirror that is not nil.
func (w world) successor(x *queue.Mirror) *queue.Domain {
	data := store.New(&w.Limits, w.Clock, metrics.NewStorage(nil), func(err error) { panic(err) })
	defer data.Close()
	d := queue.New(domain.NewEnv(&w.Limits, w.Clock, data, data.Log), metrics.NewQueue(nil), [32]byte{})
	d.TakeOver(func() *queue.Mirror { return x })
	equal(w.t, data.Open(w.Borrow(), d), nil)
	return d
}

// churn sends random requests of every kind that changes a stored row.
type churn struct {
	world
	random   *rand.Rand
	sessions [4]session
	held     [4][]delivery
}

func (c *churn) step() {
	i, n := c.random.IntN(len(c.sessions)), c.random.Uint64N
	if c.sessions[i].Session == nil {
		c.sessions[i] = c.session()
		c.sessions[i].FamilyNumber += uint32(i % 2)
	}
	s := c.sessions[i]
	switch roll := n(20); {
	case roll < 6:
		e := entry{Body: make([]byte, n(9)), Delay: n(3) * n(9), ExpiresAfter: n(2) * (20 + n(20)), MaxAttempts: uint32(n(3))}
		e.HasDelay, e.HasExpiresAfter, e.HasMaxAttempts = e.Delay > 0, e.ExpiresAfter > 0, e.MaxAttempts > 0
		request := batchOf([]string{"", "k", "l"}[n(3)], 0, e, withHeaders("b", "name", "value"))
		request.Route = []string{jobs, jobs, mail}[n(3)]
		if request.HasKey && n(3) == 0 {
			request.KeyLifetime, request.HasKeyLifetime = 1+n(60), true
		}
		s.request(wire.TypeQueueEnqueueBatch, request)
	case roll < 9:
		var reply wire.QueueTakeReply
		equal(c.t, s.Call(wire.TypeQueueTake, taking(3, 0), &reply), 0)
		c.held[i] = append(c.held[i], reply.Deliveries...)
	case roll < 14 && len(c.held[i]) > 0:
		x := outcome(c.held[i][0], []wire.QueueOutcome{complete, again, reject, snooze, release}[n(5)], "")
		if x.Outcome == snooze || x.Outcome == again {
			x = after(time.Duration(n(9))*time.Second, x)
		}
		s.beginSettle(x)
		c.held[i] = c.held[i][1:]
	case roll < 15 && len(c.held[i]) > 0:
		s.beginKeep(c.held[i][0], 30)
	case roll < 16:
		s.end()
		c.sessions[i], c.held[i] = session{}, nil
	case roll < 17:
		must(c.Queue().Admin().DeadRetry(c.t.Context(), &admindispatch.DeadRetry{Family: s.FamilyNumber, Route: routeOf(jobs), Ids: all}))
		must(c.Queue().Admin().QueuePurge(c.t.Context(), &admindispatch.QueuePurge{Family: s.FamilyNumber, Route: routeOf(mail)}))
	default:
		c.Advance(time.Duration(n(6)) * time.Second)
	}
}

func without(lines, others []string) string {
	return strings.Join(filter(lines, func(line string) bool { return !slices.Contains(others, line) }), "\n")
}

// The index that a new leader takes over is the one that it would have read from the store.
func TestStandbyEqualsAFreshLoad(t *testing.T) {
	seen := map[string]bool{}
	for seed := range uint64(size(60, 3000)) {
		c := &churn{random: rand.New(rand.NewPCG(seed, 44)), world: inMemory(t, func(l *bounds.Limits) {
			l.QueueKeyMs = 15000
			l.QueueBackoffFirstMs, l.QueueBackoffMaxMs = 1, 1 // whose jitter stays within a tick of the wheel
		})}
		for range c.random.IntN(60) {
			c.step()
		}
		standby := c.follow()
		for range c.random.IntN(150) {
			c.step()
			c.Settle()
			if now := c.Clock.Now(); standby.Due() <= now && c.random.IntN(2) == 0 {
				standby.Advance(now)
			}
		}
		c.Settle()
		c.Clock.Advance(time.Duration(1+c.random.IntN(2)*c.random.IntN(40)) * time.Second) // without a leader
		got, want := c.successor(standby).Index(), c.successor(nil).Index()
		if !slices.Equal(got, want) {
			t.Fatalf("seed %d\nonly taken over:\n%s\nonly loaded:\n%s", seed, without(got, want), without(want, got))
		}
		for _, line := range got {
			kind, _, _ := strings.Cut(line, ":")
			seen[kind] = true
		}
		c.Close()
	}
	for _, kind := range []string{"state 0", "state 1", "state 2", "state 3", "key"} {
		if !seen[kind] {
			t.Errorf("no history ends with %q", kind)
		}
	}
}

// A takeover reads one row, whatever the backlog.
func TestTakeoverDoesNotReadTheBacklog(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.sendBatch(batchOf("key", 0, plain("a", "b")...))
	standby := w.follow()
	s.send(plain("c")...)
	reads := w.countReads()
	equal(t, strings.Count(strings.Join(w.successor(standby).Index(), ""), "state 0"), 3)
	equal(t, reads.Load(), 2) // with the identity of the data
}

// BenchmarkTakeover is the queue domain's start with a backlog of which a tenth is delayed: five million
// messages with -full.
func BenchmarkTakeover(b *testing.B) {
	messages := uint64(size(50_000, 5_000_000))
	w := inMemory(b, nil)
	x := w.follow()
	equal(b, x.Apply([]store.Op{{Key: store.QueueIDs.Key(1, "", nil), Value: store.AppendNumbers(nil, messages)}}), nil)
	for id := range messages {
		delay := id % 10 / 9 * 3600
		row := store.AppendNumbers(nil, uint64(w.Clock.Wall().UnixMilli())+delay*1000, 256, 0, min(delay, 1), delay)
		equal(b, x.Apply([]store.Op{{Key: store.QueueMessages.At(1, "r/a/jobs", id+1), Value: row}}), nil)
	}
	for b.Loop() {
		w.successor(x) // nothing changes the index, so it can be taken over again
	}
}
