package e2e_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func newRestarts(t *testing.T) *succession {
	s := &succession{T: t, single: true, data: store.Memory(1 << 30)}
	s.lead(successionStart)
	return s
}

// copyOfData returns the rows as a backup would hold them.
func (s *succession) copyOfData() store.Engine {
	var rows store.Batch
	err := s.data.Scan([]byte{1}, []byte{0xff}, false, func(key, value []byte) bool {
		rows.Set(slices.Clone(key), slices.Clone(value))
		return true
	})
	copied := store.Memory(1 << 30)
	if err != nil || copied.Apply([]store.Batch{rows}, true) != nil {
		s.Fatal("the data was not copied:", err)
	}
	return copied
}

// drain begins an orderly stop, and returns once the broker waits for its clients.
func (s *succession) drain() (stopped <-chan struct{}) {
	witness, done, b := s.connect(true), make(chan struct{}), s.Broker
	witness.Sync(1)
	go func() {
		defer close(done)
		b.Shutdown(s.Context())
	}()
	witness.Expect(0, wire.TypeGoaway)
	_ = witness.Conn.Close()
	return done
}

// look lets the draining broker look at its sessions once.
func (s *succession) look() {
	s.settle()
	s.clock.Advance(100 * time.Millisecond)
}

// L-49: no sequence of restarts, crashes, restores and clocks that go back lowers a token. A restore relies on the clock.
func TestFencingTokensNeverFall(t *testing.T) {
	for seed := range uint64(8) {
		random := rand.New(rand.NewPCG(seed, 0))
		s := newRestarts(t)
		backups, latest, last := []store.Engine{s.copyOfData()}, successionStart, uint64(0)
		for step := range 12 {
			s.advance(2 * time.Second) // the horizon has passed
			c := s.connect(true)
			for range random.IntN(4) {
				token := s.hold(c, 1)
				if token <= last || token >= 1<<53 {
					t.Fatalf("seed %d, step %d: the token %d follows %d", seed, step, token, last)
				}
				last = token
				s.advance(time.Second)
			}
			backups = append(backups, s.copyOfData())
			if s.clock.Wall().After(latest) {
				latest = s.clock.Wall()
			}
			latest = latest.Add(time.Second) // the time that has really passed
			wall := latest.Add(-time.Duration(random.IntN(2)) * time.Duration(random.Int64N(int64(24*time.Hour))))
			switch random.IntN(3) {
			case 0:
				s.hangUp()
				s.Close()
				s.lead(wall)
			case 1:
				s.crash(wall)
			default:
				s.data = backups[random.IntN(len(backups))]
				s.crash(latest)
				s.advance(2 * time.Second)
				if token := s.hold(s.connect(true), 1); token > last {
					last = token
				} else {
					t.Fatalf("seed %d, step %d: after a restore the token %d follows %d", seed, step, token, last)
				}
			}
		}
		s.hangUp()
		s.Close()
	}
}

// L-49: a clock that is centuries ahead does not use the tokens up.
func TestFencingTokensStayExactInJSON(t *testing.T) {
	s := newRestarts(t)
	s.crash(time.Date(2261, 1, 1, 0, 0, 0, 0, time.UTC))
	if token := s.hold(s.connect(true), 1); token >= 1<<53 {
		t.Errorf("token %d", token)
	}
}

// L-03: after a crash a single broker grants nothing while a holder may trust its lease, and at once if there was none.
func TestCrashGivesNoLeaseTwoHolders(t *testing.T) {
	s := newRestarts(t)
	s.crash(successionStart)
	s.hold(s.connect(true), 3)
	s.crash(successionStart)
	s.advance(3*time.Second - takeover)
	s.expectWithheld()
	s.expectWithheldFor(60 * time.Millisecond)
	s.advance(60 * time.Millisecond)
	s.hold(s.connect(true), 3)
}

// ST-31: a backup does not know the leases that were granted after it, so all wait for the longest horizon after a restore.
func TestRestoreGivesNoLeaseTwoHolders(t *testing.T) {
	const longest = 30600 * time.Millisecond
	s := newRestarts(t)
	backup := s.copyOfData()
	s.hold(s.connect(false), 60)
	if err := backup.Apply([]store.Batch{store.Restored(successionStart)}, true); err != nil {
		t.Fatal(err)
	}
	s.data = backup
	s.crash(successionStart.Add(-time.Hour)) // a clock that is behind does not lengthen the wait
	s.expectWithheldFor(longest - takeover)
	s.crash(successionStart.Add(10 * time.Second)) // and a restart does not end it
	s.expectWithheldFor(longest - 10*time.Second - takeover)

	waiter := s.connect(false)
	waiter.Request(1, wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: route, OwnerID: "next", TTL: 1, Wait: 30})
	expectGrant(t, waiter, 1, wire.LeaseGrantKindQueued)
	s.advance(longest - 10*time.Second - takeover - time.Millisecond)
	s.expectWithheld()
	s.advance(time.Millisecond)
	expectGrant(t, waiter, 1, wire.LeaseGrantKindAcquired)
	s.expectWithheldFor(0)

	s.hangUp()
	s.Close()
	s.lead(successionStart.Add(longest))
	s.hold(s.connect(true), 1)
}

// expectWithheldFor checks the wait that the status and the metrics show.
func (s *succession) expectWithheldFor(d time.Duration) {
	s.Helper()
	ms, seconds := s.Status().Leases.WithheldMs, metric(s, s.Broker, "fitz_lease_withheld_seconds")
	if ms != uint64(d.Milliseconds()) || seconds != d.Seconds() {
		s.Errorf("the status shows a wait of %d ms, and the metric %v s; want %v", ms, seconds, d)
	}
}

// W-37: a client that gets no GOAWAY does not keep the broker for the grace period, nor the next one from granting.
func TestRestartIsQuickWithAClientThatHasNotNegotiated(t *testing.T) {
	s := newRestarts(t)
	holder, waiter := s.connect(false), s.connect(false)
	s.hold(holder, 60)
	waiter.Request(1, wire.TypeQueueReserve, reserveFrom(jobQueue, 30))
	stopped := s.drain()
	s.look()
	for _, c := range []*rawclient.Client{holder, waiter} {
		c.ExpectClose(wire.CloseGoingAway)
		_ = c.Conn.Close()
	}
	<-stopped
	s.lead(successionStart)
	s.hold(s.connect(false), 60)
}

// W-37: such a client may finish what it has begun. If the broker is killed meanwhile, leases whose holders have left do not wait.
func TestDrainWaitsForUnfinishedWorkAndClearsHorizonsMeanwhile(t *testing.T) {
	s := newRestarts(t)
	holder, writer, consumer, worker, caller := s.connect(false), s.connect(false), s.connect(false), s.connect(false), s.connect(false)
	s.hold(holder, 60)
	requestOnce(writer, wire.TypeKVBegin, &wire.KVBeginRequest{Route: "kv://r/a/k", Mode: wire.KVTxModeReadWrite})
	enqueueCopies(t, consumer, 1, wire.QueueEnqueueRequest{Route: jobQueue})
	requestOnce(consumer, wire.TypeQueueReserve, reserveFrom(jobQueue, 0))
	serveCalls(worker, "rpc://a", 1)
	caller.Request(0, wire.TypeRPCCall, &wire.RPCCallRequest{Route: "rpc://a"})
	worker.Expect(0, wire.TypeRPCInvoke)

	stopped := s.drain()
	s.look()
	holder.ExpectClose(wire.CloseGoingAway)
	_ = holder.Conn.Close()
	eventually(t, "the lease is still held", func() bool { return s.Load().Leases == 0 })
	s.look()
	s.settle()
	s.expectHorizon(0)
	for _, c := range []*rawclient.Client{writer, consumer, worker, caller} {
		requestOnce(c, wire.TypeLeaseQuery, &wire.LeaseQueryRequest{Route: route})
	}
	s.hangUp()
	<-stopped
}

// W-37, L-109: a client that keeps a lease through the whole grace period waits for its holder. The next broker waits too,
// although that client closes its side in answer.
func TestHolderThatOutlastsTheGracePeriodIsOutwaited(t *testing.T) {
	for _, s := range []*succession{newRestarts(t), newSuccession(t)} {
		holder := s.connect(true)
		s.hold(holder, 60)
		hurry, endGrace := context.WithCancel(t.Context())
		stopped := make(chan struct{})
		go func() {
			defer close(stopped)
			s.Shutdown(hurry)
		}()
		holder.Expect(0, wire.TypeGoaway)
		endGrace()
		holder.ExpectClose(wire.CloseGoingAway)
		s.hangUp()
		<-stopped
		s.lead(successionStart)
		s.expectWithheld()
	}
}

// troubledDisk holds up every write once it hangs, until its context ends.
type troubledDisk struct {
	store.Engine
	hangs, full atomic.Bool
	writes      atomic.Int64 // since it hangs
	ctx         context.Context
}

func (d *troubledDisk) Apply(batches []store.Batch, flush bool) error {
	if d.hangs.Load() && len(batches) > 0 {
		d.writes.Add(1)
		<-d.ctx.Done()
	}
	return d.Engine.Apply(batches, flush)
}

func (d *troubledDisk) Exhausted() bool { return d.full.Load() }

// L-03: on a disk that is full or hangs, a lease that needs a new record is rejected, and all others keep working.
func TestLeaseIsNotGrantedWithoutItsRecord(t *testing.T) {
	hanging, resume := context.WithCancel(t.Context())
	defer resume()
	disk := &troubledDisk{Engine: store.Memory(1 << 30), ctx: hanging}
	s := &succession{T: t, clock: clock.NewManual(successionStart)}
	s.Broker = startWith(t, "", []broker.Option{
		broker.WithClock(s.clock), broker.WithDisk(func() (store.Engine, error) { return disk, nil }),
	})
	t.Cleanup(s.hangUp)
	c := s.connect(false)
	acquire := func(suffix string, ttl uint64) {
		c.Request(1, wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: route + suffix, OwnerID: "holder", TTL: ttl})
	}
	expectRejection := func(cause string) {
		t.Helper()
		if text := c.ExpectRefusal(1, wire.TypeLeaseAcquire, wire.CodeLeaseQueueFull); !strings.Contains(text, cause) {
			t.Errorf("the message %q does not name %q", text, cause)
		}
	}

	disk.full.Store(true)
	acquire("first", 10)
	expectRejection("storage full")
	disk.full.Store(false)
	s.hold(c, 10)

	disk.full.Store(true)
	disk.hangs.Store(true)
	acquire("covered", 10)
	expectGrant(t, c, 1, wire.LeaseGrantKindAcquired)
	acquire("longer", 25)
	expectRejection("storage full")
	if s.settle(); disk.writes.Load() > 0 {
		t.Fatal("a write waits for space on the full disk")
	}

	disk.full.Store(false)
	acquire("longer", 25)
	eventually(t, "nothing is written once there is space", func() bool { return disk.writes.Load() > 0 })
	eventually(t, "the request waits for ever", func() bool {
		s.clock.Advance(10 * time.Millisecond)
		return metric(t, s.Broker, "fitz_lease_failures_total") == 3
	})
	expectRejection("lease_store_wait_ms")
	acquire("longer", 25)
	expectRejection("lease_store_wait_ms")
	acquire("covered-too", 10)
	expectGrant(t, c, 1, wire.LeaseGrantKindAcquired)

	resume()
	s.settle()
	acquire("longer", 25)
	expectGrant(t, c, 1, wire.LeaseGrantKindAcquired)
}
