package lease

import (
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/subscription"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// moment is the time at which a command executes.
type moment struct {
	now clock.Instant
	day interface{ Wall() time.Time } // asked for acquired_at only (L-14)
}

// shared is what the families of one broker lifetime have in common.
type shared struct {
	limits    bounds.Limits
	tokens    atomic.Uint64 // last fencing token handed out (L-49)
	feed      *domain.Feed
	metrics   *instruments
	snapshots *snapshots
	failover  *failover // nil without a data directory

	orderBatch int // the constant, except in tests
}

// nextToken returns the next fencing token of the broker lifetime, false when they are used up (L-49) or, in a cluster, not reserved yet.
func (sh *shared) nextToken() (uint64, bool) {
	for {
		last := sh.tokens.Load()
		if last >= tokenMax || sh.failover.exhausted(last) {
			return 0, false
		}
		if sh.tokens.CompareAndSwap(last, last+1) {
			return last + 1, true
		}
	}
}

// family is the lease universe of one family (L-02): a synchronous state machine without goroutines, I/O or a clock. Every
// command gets the time. Answers and notifications leave it by enqueueing into sessions, which never blocks (L-91), in the
// order of W-45. It is not safe for concurrent use; a mailbox serialises the commands (L-06).
type family struct {
	*shared
	number   uint32
	leases   map[string]*lease // the authority; every key is the text of its lease
	orders   orders
	sessions map[uint64]*session // those with a lease, waiter or registration
	revision uint64              // changes of the held set so far (LI-01)
	sequence uint64              // ends of sessions so far
	held     int                 // leases whose session is open
	bytes    int64               // of leases, waiters and registrations of open sessions
	waiting  int
	pins     pins
	horizon  *horizon // nil without a store for horizons

	expiries      domain.Wheel[*lease]
	timeouts      *domain.Wheel[*waiter] // nil until a request waits
	registrations domain.Registrations
	index         *subscription.Index[peer.Session] // nil until a session registers
	fanout        domain.Fanout[job]
	postponed     domain.Queue[postponedList]
	postponedBy   map[uint64]int64 // how many of them each session has, by its number
	pushes        int64            // notifications so far
	scratch       []byte           // for values that are copied when they are enqueued
	replies       replies
	stamp         stamp
}

// replies is memory of the replies that carry something: encoding one on the way to a session then allocates nothing.
type replies struct {
	acquire   wire.LeaseAcquireReply
	renew     wire.LeaseRenewReply
	query     wire.LeaseQueryReply
	subscribe wire.LeaseSubscribeReply
}

func newFamily(sh *shared, number uint32) *family {
	f := &family{shared: sh, number: number, leases: map[string]*lease{}, sessions: map[uint64]*session{}}
	f.postponedBy = map[uint64]int64{}
	f.registrations = domain.NewRegistrations(sh.feed, f)
	f.pins.init(sh.snapshots)
	return f
}

// session is the state of one session in its family. It exists from the first lease, waiter or registration on.
type session struct {
	peer   peer.Session
	number uint64
	holder *holder
	leases *lease // list
	held   int
	bytes  int64 // of leases, waiters and registrations

	waiters *waiter // list
	waiting int
	labels  map[uint64]*waiter // of waiting labelled requests, nil until one waits
}

// open returns the state of the session and creates it if it has none. The caller either fills it or calls forget.
func (f *family) open(p peer.Session) *session {
	number := p.Number()
	s := f.sessions[number]
	if s == nil {
		s = &session{peer: p, number: number, holder: &holder{incarnation: p.Incarnation()}}
		s.holder.session = s
		f.sessions[number] = s
	}
	return s
}

// forget drops the state of a session that holds nothing. A command that comes after the session was closed must not leave
// anything behind (L-80).
func (f *family) forget(s *session) {
	if s.bytes == 0 && f.sessions[s.number] == s {
		delete(f.sessions, s.number)
	}
}

// reserve charges bytes to the session and the family.
func (f *family) reserve(s *session, bytes int64) {
	s.bytes += bytes
	f.bytes += bytes
}

// fits reports whether the session and the family have room for that many more bytes.
func (f *family) fits(s *session, bytes int64) bool {
	return s.bytes+bytes <= f.limits.LeaseSessionBytesMax && f.bytes+bytes <= f.limits.LeaseFamilyBytesMax
}

// disconnect ends the waiters, registrations and snapshots of a session, in one step. It reports whether the session holds leases.
func (f *family) disconnect(number uint64) bool {
	f.snapshots.closeSession(number)
	s := f.sessions[number]
	if s == nil {
		return false
	}
	for s.waiters != nil {
		f.dropWaiter(s.waiters)
	}
	f.registrations.RemoveAll(number)
	return s.held > 0
}

// closeSession ends everything of a session at once (L-80): its waiters, its registrations, its snapshots and its leases. The
// leases are only marked here, in one step whatever their number; bury removes them, sends notifications and advances their queues.
// They are returned in no order.
func (f *family) closeSession(number uint64) []*lease {
	f.disconnect(number)
	s := f.sessions[number]
	if s == nil {
		return nil
	}
	delete(f.sessions, number)
	f.bytes -= s.bytes
	f.held -= s.held
	f.metrics.m.Held.Sub(float64(s.held))
	f.sequence++
	s.holder.ended.Store(f.sequence)
	s.holder.session = nil
	doomed := make([]*lease, 0, s.held)
	for l := s.leases; l != nil; {
		next := l.nextOfSession
		l.nextOfSession, l.prevOfSession = nil, nil // a snapshot that keeps one must not keep all
		doomed = append(doomed, l)
		l = next
	}
	return doomed
}

// bury removes leases of a closed session, notifies and advances, in the order given. It stops after max leases, after a slice of
// notifications or when fan-outs pile up, and returns the rest.
func (f *family) bury(doomed []*lease, max int, at moment) []*lease {
	last := f.pushes + f.limits.LeaseSlicePushesMax
	for n := 0; len(doomed) > 0 && n < max && f.pushes < last && !f.crowded(); n++ {
		l := doomed[0]
		doomed[0] = nil
		doomed = doomed[1:]
		if !l.ended.Load() {
			f.end(l, at)
		}
	}
	return doomed
}

// inSegmentOrder sorts leases as routes.md section 1 orders their routes.
func inSegmentOrder(leases []*lease) {
	slices.SortFunc(leases, func(a, b *lease) int { return compareFrom(0, a, b) })
}

// stop ends the family, which is not used afterwards (E-12): waiting requests are refused, registrations of negotiated sessions
// get SUB_ENDED.
func (f *family) stop() {
	f.refusePostponed()
	for _, number := range slices.Sorted(maps.Keys(f.sessions)) { // nothing depends on the order of a map
		s := f.sessions[number]
		for s.waiters != nil {
			w := s.waiters
			f.dropWaiter(w)
			f.refuseWaiter(w, wire.CodeLeaseQueueFull, textStopped)
		}
		for _, r := range f.registrations.Of(s.number) {
			f.registrations.End(r, wire.CodeSubBrokerError, 0, textStopped)
		}
	}
	f.metrics.m.Held.Sub(float64(f.held))
}

func wholeSeconds(d time.Duration) uint64 { return uint64(max(0, d) / time.Second) }

// seconds returns n seconds, or the longest duration if that is less: an operator may allow any ttl.
func seconds(n uint64) time.Duration {
	if n > math.MaxInt64/uint64(time.Second) {
		return math.MaxInt64
	}
	return time.Duration(n) * time.Second
}
