package e2e_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// succession runs one broker lifetime after another on the same data, as a cluster's leaders do, or a single
// broker that restarts.
type succession struct {
	*testing.T
	*broker.Broker
	single  bool
	data    store.Engine
	engine  *replica
	clock   *clock.Manual
	clients []*rawclient.Client
	hello   wire.ServerHello // of the latest client
}

var successionStart = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// takeover is how long after its start a lifetime opens.
const takeover = 500 * time.Millisecond

func newSuccession(t *testing.T) *succession {
	s := &succession{T: t, data: store.Memory(1 << 30)}
	s.lead(successionStart)
	return s
}

// lead starts a lifetime with a wall clock of its own. A client with PING trusts a lease for 5
// seconds, and one without for 30.
func (s *succession) lead(wall time.Time) {
	s.engine, s.clock = newReplica(s.data), clock.NewManual(wall)
	options := []broker.Option{s.engine.option(), broker.WithClock(s.clock)}
	if !s.single {
		options = append(options, broker.WithFailover(s.clock.Now().Add(takeover)))
	}
	s.Broker = startWith(s, "", options, "--limit", "heartbeat_ms=2000", "--limit", "session_idle_ms=30000")
	s.Cleanup(s.hangUp)
	s.advance(takeover)
}

// crash ends the lifetime without any further write, and begins the next.
func (s *succession) crash(wall time.Time) {
	s.engine.stall()
	s.engine.end()
	s.hangUp()
	s.Close()
	s.lead(wall)
}

func (s *succession) hangUp() {
	for _, c := range s.clients {
		_ = c.Conn.Close()
	}
	s.clients = nil
}

func (s *succession) settle() {
	if err := s.Settle(s.Context()); err != nil {
		s.Fatal(err)
	}
}

func (s *succession) advance(d time.Duration) {
	s.clock.Advance(d)
	s.settle()
}

func (s *succession) connect(pings bool) *rawclient.Client {
	c := rawclient.Dial(s, rawclient.TCP, address(s.Broker, rawclient.TCP))
	s.hello = c.Connect()
	if pings {
		c.Negotiate()
	}
	s.clients = append(s.clients, c)
	return c
}

func (s *succession) hold(c *rawclient.Client, ttl uint64) (token uint64) {
	s.Helper()
	c.Request(1, wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: route, OwnerID: "holder", TTL: ttl})
	return expectGrant(s, c, 1, wire.LeaseGrantKindAcquired).FencingToken
}

func (s *succession) expectWithheld() {
	s.Helper()
	c := s.connect(true)
	c.Request(1, wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: route, OwnerID: "early", TTL: 1})
	if text := c.ExpectRefusal(1, wire.TypeLeaseAcquire, wire.CodeLeaseQueueFull); !strings.Contains(text, "failover") {
		s.Errorf("message %q", text)
	}
}

// stored returns the number in family 1's row of a table, or 0.
func (s *succession) stored(t store.Table) (n uint64) {
	value, _, _ := s.data.Get(t.Key(1, "", nil))
	store.ReadNumbers(value, &n)
	return n
}

func (s *succession) expectHorizon(ms uint64) {
	s.Helper()
	if got := s.stored(store.LeaseHorizons); got != ms {
		s.Fatalf("the horizon is %d ms, want %d", got, ms)
	}
}

// CL-08: the horizon is the ttl, or the time after which the client notices a silent broker.
func TestHorizonIsWhatHoldersTrust(t *testing.T) {
	for _, c := range []struct {
		pings        bool
		ttl, horizon uint64
	}{{true, 3, 3000}, {true, 60, 5000}, {false, 20, 20000}, {false, 60, 30000}} {
		s := newSuccession(t)
		s.hold(s.connect(c.pings), c.ttl)
		s.expectHorizon(c.horizon)
	}
}

// CL-08: a grant or renewal whose horizon is never committed is not answered with success.
func TestHorizonIsCommittedBeforeGrantAndRenewal(t *testing.T) {
	for _, typ := range []wire.MessageType{wire.TypeLeaseAcquire, wire.TypeLeaseRenew} {
		s := newSuccession(t)
		c := s.connect(true)
		token := s.hold(c, 1)
		s.engine.stall()
		s.engine.end()
		c.Request(1, wire.TypeLeaseRenew, &wire.LeaseRenewRequest{Route: route, OwnerID: "holder", FencingToken: token, TTL: 1})
		expectRenewal(t, c) // it needs no write
		if typ == wire.TypeLeaseRenew {
			c.Request(2, typ, &wire.LeaseRenewRequest{Route: route, OwnerID: "holder", FencingToken: token, TTL: 2})
		} else {
			c.Request(2, typ, &wire.LeaseAcquireRequest{Route: route + "2", OwnerID: "holder", TTL: 2})
		}
		c.ExpectRefusal(2, typ, wire.CodeLeaseQueueFull)
	}
}

func expectRenewal(t *testing.T, c *rawclient.Client) {
	t.Helper()
	if err := new(wire.LeaseRenewReply).DecodeValue(c.Expect(1, wire.TypeLeaseRenew)); err != nil {
		t.Fatal(err)
	}
}

// CL-09: nothing is granted until the horizon and 2 % have passed. Waiters keep their order.
func TestNoGrantUntilTheHorizonHasPassed(t *testing.T) {
	s := newSuccession(t)
	old := s.hold(s.connect(true), 60)
	s.crash(successionStart)
	s.expectWithheld()

	queue := func(owner string, wait uint32) (*rawclient.Client, uint64) {
		c := s.connect(true)
		c.Request(1, wire.TypeLeaseAcquire, acquire(owner, wait))
		return c, expectGrant(t, c, 1, wire.LeaseGrantKindQueued).FencingToken
	}
	impatient, _ := queue("impatient", 1)
	s.advance(time.Second)
	impatient.ExpectRefusal(1, wire.TypeLeaseAcquire, wire.CodeLeaseTimeout)
	first, token := queue("first", 30)
	second, _ := queue("second", 30)
	s.advance(4099 * time.Millisecond)
	s.expectWithheld()
	if load := s.Load(); load.Leases != 0 || load.Waiters != 2 {
		t.Fatalf("%d leases and %d waiters", load.Leases, load.Waiters)
	}

	s.advance(time.Millisecond)
	if got := expectGrant(t, first, 1, wire.LeaseGrantKindAcquired).FencingToken; got != token || got <= old {
		t.Errorf("the tokens are %d before the failover, %d queued and %d granted", old, token, got)
	}
	_ = first.Conn.Close()
	expectGrant(t, second, 1, wire.LeaseGrantKindAcquired)
}

// CL-09: a request that comes between the horizon's end and its timer does not overtake a waiter.
func TestNoRequestOvertakesAWithheldWaiter(t *testing.T) {
	s := newSuccession(t)
	_ = s.data.Apply([]store.Batch{{{Key: store.LeaseHorizons.Key(1, "", nil), Value: store.AppendNumbers(nil, 1001)}}}, true)
	s.crash(successionStart)
	waiter, late := s.connect(true), s.connect(true)
	waiter.Request(1, wire.TypeLeaseAcquire, acquire("waiter", 30))
	expectGrant(t, waiter, 1, wire.LeaseGrantKindQueued)
	s.advance(1022 * time.Millisecond) // timers have a resolution of 10 ms
	late.Request(1, wire.TypeLeaseAcquire, acquire("late", 0))
	late.ExpectRefusal(1, wire.TypeLeaseAcquire, wire.CodeLeaseHeld)
	expectGrant(t, waiter, 1, wire.LeaseGrantKindAcquired)
}

// CL-09: a leader that fails or drains during the horizon leaves it whole to the next.
func TestHorizonIsLoweredOnlyAfterItHasPassed(t *testing.T) {
	s := newSuccession(t)
	s.hold(s.connect(false), 10)
	s.crash(successionStart)
	s.expectWithheld()
	s.advance(10 * time.Second)
	s.hangUp()
	s.Close()
	s.expectHorizon(10000)

	s.lead(successionStart)
	s.expectWithheld()
	s.advance(10200 * time.Millisecond)
	s.expectHorizon(1000) // of the rejected request
	s.crash(successionStart)
	s.advance(1020 * time.Millisecond)
	s.expectHorizon(0)
}

// CL-09: a handover costs no wait unless a holder is left.
func TestDrainClearsTheHorizonWithoutHolders(t *testing.T) {
	s := newSuccession(t)
	c := s.connect(true)
	c.Request(2, wire.TypeLeaseRelease, &wire.LeaseReleaseRequest{Route: route, OwnerID: "holder", FencingToken: s.hold(c, 60)})
	c.Expect(2, wire.TypeLeaseRelease)
	s.Close()
	s.lead(successionStart)
	s.hold(s.connect(true), 60)
	s.Close()
	s.lead(successionStart)
	s.expectWithheld()
}

// CL-10: tokens grow although the next leader's clock is behind, also past the end of a block.
func TestFencingTokensGrowOverFailovers(t *testing.T) {
	s := newSuccession(t)
	c := s.connect(true)
	first := s.hold(c, 1)
	last := first
	for last <= first+bounds.ClusterTokenBlock {
		var burst []byte
		for i := range uint64(256) {
			release := &wire.LeaseReleaseRequest{Route: route, OwnerID: "holder", FencingToken: last + i}
			burst = append(burst, c.Framed(rawclient.Encode(t, wire.TypeLeaseRelease, release))...)
			next := &wire.LeaseAcquireRequest{Route: route, OwnerID: "holder", TTL: 1}
			burst = append(burst, c.Framed(rawclient.Encode(t, wire.TypeLeaseAcquire, next))...)
		}
		c.Raw(burst)
		for range 256 {
			expectSuccess(t, c, wire.TypeLeaseRelease)
			last = expectGrant(t, c, 0, wire.LeaseGrantKindAcquired).FencingToken
		}
	}
	s.crash(successionStart.Add(-time.Hour))
	s.advance(2 * time.Second)
	if next := s.hold(s.connect(true), 1); next <= last {
		t.Errorf("the token %d follows %d", next, last)
	}
}

// CL-10: a waiter learns its token when it is queued, so the block must be committed by then.
func TestTokenBlockIsCommittedBeforeTheQueuedReply(t *testing.T) {
	s := newSuccession(t)
	s.hold(s.connect(true), 60)
	s.crash(successionStart)
	s.engine.stall()
	s.engine.end()
	c := s.connect(true)
	c.Request(1, wire.TypeLeaseAcquire, acquire("waiter", 30))
	if text := c.ExpectRefusal(1, wire.TypeLeaseAcquire, wire.CodeLeaseQueueFull); text == wire.TextLeaseLimit {
		t.Error("the request has not waited for the block")
	}
}

// CL-10: a backup lacks the later blocks.
func TestFencingTokensGrowWithoutAStoredBlock(t *testing.T) {
	s := newSuccession(t)
	clustered := s.hold(s.connect(true), 1)
	s.data = store.Memory(1 << 30)
	s.crash(successionStart.Add(time.Second))
	if restored := s.hold(s.connect(true), 1); restored <= clustered {
		t.Errorf("the token %d follows %d", restored, clustered)
	}
}

// ST-16: fitzd check reports malformed lease rows, and a salvage removes only those.
func TestMalformedLeaseRows(t *testing.T) {
	s := newSuccession(t)
	s.hold(s.connect(true), 60)
	s.Close()
	var out bytes.Buffer
	check := func() error { return broker.CheckData(load(t), newReplica(s.data), &out) }
	for _, op := range []store.Op{
		{Key: store.LeaseHorizons.Key(2, "", nil), Value: []byte{0x80}},
		{Key: store.LeaseHorizons.Key(2, "name", nil), Value: []byte{1}},
		{Key: store.LeaseTokens.Key(2, "", nil), Value: []byte{1}},
	} {
		_ = s.data.Apply([]store.Batch{{op}}, true)
		if err := check(); !store.IsCorruption(err) {
			t.Errorf("%q: %v", op.Key, err)
		}
		lost := 0
		r := store.NewRepair(s.data, successionStart, func(string) { lost++ })
		for _, repair := range broker.Repairs() {
			repair(r)
		}
		out.Reset()
		if err := errors.Join(r.Finish(), check()); err != nil || lost != 1 || !strings.Contains(out.String(), "lease: 1 horizons") {
			t.Errorf("%q: %v, %d losses, %s", op.Key, err, lost, &out)
		}
	}
}

// A commit's fence from an earlier lifetime is rejected, also when its route is held again.
func TestFenceOfAnEarlierLeaderIsRejected(t *testing.T) {
	s := newSuccession(t)
	old := wire.CommitFence{Route: route, FencingToken: s.hold(s.connect(true), 1)}
	old.BrokerLifetimeID = s.hello.Lifecycle.BrokerLifetimeID
	s.crash(successionStart)
	c := s.connect(true)
	lifetime := s.hello.Lifecycle.BrokerLifetimeID
	commit := func(fence wire.CommitFence) {
		send := wire.CommitPart{Kind: wire.CommitPartKindSend, Send: wire.CommitPartSend{Route: jobQueue}}
		c.Request(0, wire.TypeCommitApply, &wire.CommitApplyRequest{Parts: []wire.CommitPart{send}, Fence: fence, HasFence: true})
	}
	commit(old)
	c.ExpectRefusal(0, wire.TypeCommitApply, wire.CodeCommitFenced)
	s.advance(2 * time.Second)
	token := s.hold(c, 1)
	for _, stale := range []wire.CommitFence{
		old,
		{Route: route, FencingToken: old.FencingToken, BrokerLifetimeID: lifetime},
		{Route: route, FencingToken: token, BrokerLifetimeID: old.BrokerLifetimeID},
	} {
		commit(stale)
		c.ExpectRefusal(0, wire.TypeCommitApply, wire.CodeCommitFenced)
	}
	commit(wire.CommitFence{Route: route, FencingToken: token, BrokerLifetimeID: lifetime})
	expectSuccess(t, c, wire.TypeCommitApply)
	if ready := s.Status().Queue.Ready; ready != 1 {
		t.Errorf("%d messages", ready)
	}
}

// H-16: an occurrence makes one job, whether or not the leader's last write was committed, and
// whether the next leader's clock is behind or ahead.
func TestScheduleFiresOnceOverAFailover(t *testing.T) {
	for _, committed := range []bool{false, true} {
		for _, skew := range []time.Duration{-20 * time.Second, 20 * time.Second} {
			s := newSuccession(t)
			c := s.connect(false)
			c.Request(0, wire.TypeScheduleDefine, &wire.ScheduleDefineRequest{
				Route: "schedule://r/a/s/job", Cron: "1 0 * * *", Queue: jobQueue, HasQueue: true})
			expectSuccess(t, c, wire.TypeScheduleDefine)
			s.hangUp()
			s.advance(59 * time.Second)
			s.engine.stall()
			s.clock.Advance(time.Second)
			pending := <-s.engine.waiting
			if committed {
				_ = s.data.Apply(pending, true)
			}
			s.crash(s.clock.Wall().Add(skew))
			for range 60 {
				s.advance(time.Second)
			}
			if jobs := s.Status().Queue.Ready; jobs != 1 {
				t.Errorf("committed %t, skew %v: %d jobs", committed, skew, jobs)
			}
		}
	}
}
