package lease

import (
	"container/list"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/share"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	// counterBits is the size of the counter in a snapshot id; the bits above are the tag of the broker lifetime (L-62).
	counterBits = 40

	// Names of the bounds that may refuse a listing, as fitz_lease_list_refused_total shows them.
	boundSnapshots        = "lease_snapshots_max"
	boundSessionSnapshots = "lease_snapshots_per_session_max"
)

// snapshot is one kept listing with its bindings (L-64).
type snapshot struct {
	id       uint64
	family   uint32
	session  uint64
	selector string

	pins   *pins // of its family
	holds  []*hold
	pinned int64 // bytes that it adds to the later snapshots of its session, as of the last tally

	listing listing
	offset  uint32 // identities examined so far (L-63)

	capturedAt, usedAt clock.Instant

	inUse, inSession, inFamily *list.Element // its places in the lists of snapshots
}

// ending is what is remembered of a snapshot that ended, so that its cursor is answered with the reason.
type ending struct {
	family  uint32
	session uint64
	reason  wire.LeaseCursorMisuse
}

// snapshots keeps the listings of all families of a broker between their pages (lease.md section 8.3). A listing that is read on
// keeps its place; only the bytes that changes pin may end it (L-67).
// The tables are nil while none is kept.
//
// It is safe for concurrent use. Its lock is taken inside the lock of a family, never the other way round.
type snapshots struct {
	limits  *bounds.Limits
	metrics *instruments
	tag     uint64 // upper bits of every id

	slots       *share.Pool // of lease_snapshots_max
	pinnedShare int64       // a family's share of lease_snapshot_total_bytes_max

	clock clock.Clock

	mu       sync.Mutex
	counter  uint64
	pinned   int64       // bytes, of all families
	sweeper  clock.Timer // nil until the first snapshot
	armed    bool        // sweeper will call
	stopped  bool
	kept     map[uint64]*snapshot  // by id
	used     list.List             // all kept, the least recently used first
	sessions map[uint64]*list.List // those of one session, in the same order
	families map[*pins]*list.List  // those of one family, in the order of their captures
	ended    map[uint64]ending
	order    []uint64 // ids of ended, a ring
	oldest   int      // where the ring starts once it is full
}

func newSnapshots(limits *bounds.Limits, families uint32, c clock.Clock, m *instruments, lifetime [16]byte) *snapshots {
	tag := uint64(lifetime[0])<<16 | uint64(lifetime[1])<<8 | uint64(lifetime[2])
	return &snapshots{
		limits: limits, clock: c, metrics: m, tag: tag << counterBits,
		slots: share.NewPool(limits.LeaseSnapshotsMax, families), pinnedShare: share.Of(limits.LeaseSnapshotTotalBytesMax, families),
	}
}

// keep stores a listing that has a next page and returns its cursor. Without a place for it, it returns the name of the bound (L-67).
func (k *snapshots) keep(s *snapshot, now clock.Instant) (next wire.LeaseCursor, bound string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	switch {
	case !k.fits(k.sessions[s.session], k.limits.LeaseSnapshotsPerSessionMax, now):
		return next, boundSessionSnapshots
	case !k.takeSlot(s.family, now):
		return next, boundSnapshots
	}
	k.counter++
	s.id = k.tag | k.counter&(1<<counterBits-1)
	s.capturedAt, s.usedAt = now, now
	s.openHolds()
	if k.kept == nil {
		k.kept, k.sessions, k.families = map[uint64]*snapshot{}, map[uint64]*list.List{}, map[*pins]*list.List{}
	}
	k.kept[s.id] = s
	s.inUse = k.used.PushBack(s)
	s.inSession = push(k.sessions, s.session, s)
	s.inFamily = push(k.families, s.pins, s)
	k.metrics.m.ListSnapshots.Inc()
	if !k.armed {
		k.arm(now.Add(min(k.idle(), k.age())))
	}
	return wire.LeaseCursor{SnapshotID: s.id, Offset: s.offset}, ""
}

// fits reports whether one more snapshot fits into a list of at most so many. The least recently used one gives way if its next page was not
// asked for within lease_snapshot_yield_ms.
func (k *snapshots) fits(of *list.List, most int64, now clock.Instant) bool {
	s := first(of)
	switch {
	case s == nil:
		return most > 0
	case int64(of.Len()) < most:
		return true
	case !k.yields(s, now):
		return false
	}
	k.evict(s)
	return true
}

// takeSlot counts one more snapshot of a family. Without a free slot it evicts the least recently used snapshot that
// yields, but none of another family that is within its share.
func (k *snapshots) takeSlot(family uint32, now clock.Instant) bool {
	if k.slots.Take(family, 1) {
		return true
	}
	for e := k.used.Front(); e != nil && k.yields(e.Value.(*snapshot), now); e = e.Next() {
		if s := e.Value.(*snapshot); s.family == family || k.slots.Exceeds(s.family) {
			k.evict(s)
			return k.slots.Take(family, 1)
		}
	}
	return false
}

// yields reports whether a snapshot has been idle for long enough to be evicted for a new one.
func (k *snapshots) yields(s *snapshot, now clock.Instant) bool {
	return now.Sub(s.usedAt) > domain.Ms(k.limits.LeaseSnapshotYieldMs)
}

// first returns the first snapshot of a list, nil if there is none.
func first(of *list.List) *snapshot {
	if of == nil || of.Len() == 0 {
		return nil
	}
	return of.Front().Value.(*snapshot)
}

// push appends a snapshot to the list of key.
func push[K comparable](lists map[K]*list.List, key K, s *snapshot) *list.Element {
	if lists[key] == nil {
		lists[key] = list.New()
	}
	return lists[key].PushBack(s)
}

// pull takes a snapshot out of the list of key.
func pull[K comparable](lists map[K]*list.List, key K, at *list.Element) {
	of := lists[key]
	of.Remove(at)
	if of.Len() == 0 {
		delete(lists, key)
	}
}

// arm makes sweep run just after the deadline, because a snapshot may be used at exactly its limit.
func (k *snapshots) arm(deadline clock.Instant) {
	k.armed = true
	if k.sweeper == nil {
		k.sweeper = clock.At(k.clock, deadline.Add(1), k.sweep)
		return
	}
	clock.ResetAt(k.clock, k.sweeper, deadline.Add(1))
}

// take checks a cursor in the order of lease.md section 8.4 and returns its snapshot and where its next page starts. A misuse does not consume the snapshot
// (L-68); one that is idle or too old ends here. The caller has checked LC-01.
func (k *snapshots) take(c wire.LeaseCursorView, family uint32, session uint64, selector string, now clock.Instant,
) (*snapshot, listing, wire.LeaseCursorMisuse) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if c.SnapshotID>>counterBits != k.tag>>counterBits {
		return nil, listing{}, wire.LeaseCursorMisuseBrokerLifetime // LC-02
	}
	s := k.kept[c.SnapshotID]
	if s != nil && k.tooOld(s, now) {
		k.end(s, wire.LeaseCursorMisuseExpired)
		s = nil
	}
	if s == nil {
		e, known := k.ended[c.SnapshotID]
		switch {
		case !known || e.family != family:
			return nil, listing{}, wire.LeaseCursorMisuseUnknownSnapshot // LC-03, LC-04
		case e.session != session:
			return nil, listing{}, wire.LeaseCursorMisuseOtherSession // LC-05
		}
		return nil, listing{}, e.reason // LC-06 to LC-08
	}
	switch {
	case s.family != family:
		return nil, listing{}, wire.LeaseCursorMisuseUnknownSnapshot // LC-04
	case s.session != session:
		return nil, listing{}, wire.LeaseCursorMisuseOtherSession // LC-05
	case s.selector != selector:
		return nil, listing{}, wire.LeaseCursorMisuseOtherSelector // LC-09
	case c.Offset < s.offset:
		return nil, listing{}, wire.LeaseCursorMisuseOffsetTooLow // LC-10
	case c.Offset > s.offset:
		return nil, listing{}, wire.LeaseCursorMisuseOffsetTooHigh // LC-11
	}
	s.usedAt = now
	k.used.MoveToBack(s.inUse)
	k.sessions[session].MoveToBack(s.inSession)
	return s, s.listing, 0
}

// proceed moves the snapshot behind a page that was built from it, or ends it with its last page (L-65). A snapshot that ended
// in the meantime stays ended.
func (k *snapshots) proceed(s *snapshot, to listing, offset uint32, more bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.kept[s.id] != s {
		return
	}
	if !more {
		k.end(s, wire.LeaseCursorMisuseFinished)
		return
	}
	s.listing, s.offset = to, offset
}

// drop ends a snapshot whose page could not be delivered: its session is closing.
func (k *snapshots) drop(id uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if s := k.kept[id]; s != nil {
		k.end(s, wire.LeaseCursorMisuseOtherSession)
	}
}

// closeSession ends the snapshots of a session (L-65). Only other sessions can still name them (LC-05).
func (k *snapshots) closeSession(session uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	of := k.sessions[session]
	for s := first(of); s != nil; s = first(of) {
		k.end(s, wire.LeaseCursorMisuseOtherSession)
	}
}

// stop ends all snapshots (E-12).
func (k *snapshots) stop() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.stopped = true
	for _, s := range k.kept {
		k.end(s, wire.LeaseCursorMisuseEvicted)
	}
	if k.sweeper != nil {
		k.sweeper.Stop()
	}
}

// sweep ends what is idle or too old, and arms itself for the next one (L-65).
func (k *snapshots) sweep() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.armed = false
	now := k.clock.Now()
	next := clock.Never
	expire := func(of *list.List) (left *snapshot) {
		for left = first(of); left != nil && k.tooOld(left, now); left = first(of) {
			k.end(left, wire.LeaseCursorMisuseExpired)
		}
		return left
	}
	for _, of := range k.families {
		if s := expire(of); s != nil {
			next = min(next, s.capturedAt.Add(k.age()))
		}
	}
	if s := expire(&k.used); s != nil && !k.stopped {
		k.arm(min(next, s.usedAt.Add(k.idle())))
	}
}

func (k *snapshots) idle() time.Duration { return domain.Ms(k.limits.LeaseSnapshotIdleMs) }

func (k *snapshots) age() time.Duration { return domain.Ms(k.limits.LeaseSnapshotAgeMs) }

func (k *snapshots) tooOld(s *snapshot, now clock.Instant) bool {
	return now.Sub(s.usedAt) > k.idle() || now.Sub(s.capturedAt) > k.age()
}

// end removes a snapshot and remembers how it ended.
func (k *snapshots) end(s *snapshot, reason wire.LeaseCursorMisuse) {
	delete(k.kept, s.id)
	k.used.Remove(s.inUse)
	k.slots.Release(s.family, 1)
	pull(k.sessions, s.session, s.inSession)
	pull(k.families, s.pins, s.inFamily)
	k.closeHolds(s)
	if len(k.kept) == 0 {
		k.kept, k.sessions, k.families = nil, nil, nil
	}
	k.metrics.m.ListSnapshots.Dec()
	k.remember(s.id, ending{s.family, s.session, reason})
}

// remember keeps the last lease_cursor_memory_max endings.
func (k *snapshots) remember(id uint64, e ending) {
	if k.ended == nil {
		k.ended = map[uint64]ending{}
	}
	k.ended[id] = e
	if int64(len(k.order)) < k.limits.LeaseCursorMemoryMax {
		k.order = append(k.order, id)
		return
	}
	delete(k.ended, k.order[k.oldest])
	k.order[k.oldest] = id
	k.oldest = (k.oldest + 1) % len(k.order)
}

func (k *snapshots) evict(s *snapshot) {
	k.metrics.m.ListEvictionsTotal.Inc()
	k.end(s, wire.LeaseCursorMisuseEvicted)
}
