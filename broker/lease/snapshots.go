package lease

import (
	"container/list"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/share"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	// counterBits is the size of the counter in a snapshot id; the bits above are the tag of the broker lifetime (L-62).
	counterBits = 40

	noAlarm = math.MaxInt64

	// Names of the bounds that may refuse a listing, as fitz_lease_list_refused_total shows them.
	boundSnapshots        = "lease_snapshots_max"
	boundSessionSnapshots = "lease_snapshots_per_session_max"
)

// churn counts the bytes that changes of the held set of one family would pin in a snapshot taken before them (L-66). The
// counter moves under the lock of the family; the snapshots of the broker read it at any time.
type churn struct {
	total atomic.Int64
	alarm atomic.Int64 // total above which a budget may be exceeded; noAlarm while the family has no snapshot
	rang  func()       // called when total is above alarm
}

func (c *churn) add(bytes int64) {
	if c.total.Add(bytes) > c.alarm.Load() {
		c.rang()
	}
}

// snapshot is one kept listing with its bindings (L-64).
type snapshot struct {
	id       uint64
	family   uint32
	session  uint64
	selector string
	churn    *churn
	pinnedAt int64 // churn at the capture

	listing listing
	offset  uint32 // identities examined so far (L-63)

	capturedAt, usedAt clock.Instant

	inUse, inSession, inFamily *list.Element // its places in the lists of snapshots
}

// pinned is what the snapshot keeps in memory beyond the live set (L-66).
func (s *snapshot) pinned() int64 { return s.churn.total.Load() - s.pinnedAt }

// ending is what is remembered of a snapshot that ended, so that its cursor is answered with the reason.
type ending struct {
	family  uint32
	session uint64
	reason  wire.LeaseCursorMisuse
}

// snapshots keeps the listings of all families of a broker between their pages (lease.md section 8.3). A listing that is read on
// keeps its place; only the bytes that changes pin may end it (L-67). What one listing costs does not depend on how many there are.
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
	sweeper  clock.Timer // nil until the first snapshot
	armed    bool        // sweeper will call
	stopped  bool
	kept     map[uint64]*snapshot  // by id
	used     list.List             // all kept, the least recently used first
	sessions map[uint64]*list.List // those of one session, in the same order
	families map[*churn]*list.List // those of one family, in the order of their captures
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
	s.pinnedAt = s.churn.total.Load()
	if k.kept == nil {
		k.kept, k.sessions, k.families = map[uint64]*snapshot{}, map[uint64]*list.List{}, map[*churn]*list.List{}
	}
	k.kept[s.id] = s
	s.inUse = k.used.PushBack(s)
	s.inSession = push(k.sessions, s.session, s)
	s.inFamily = push(k.families, s.churn, s)
	k.metrics.m.ListSnapshots.Inc()
	if s.inFamily.Prev() == nil {
		k.enforce() // the family had no alarm; a younger snapshot pins less than the oldest and changes none
	}
	if !k.armed {
		k.arm(min(k.idle(), k.age()))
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
	return now.Sub(s.usedAt) > time.Duration(k.limits.LeaseSnapshotYieldMs)*time.Millisecond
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

// pull takes a snapshot out of the list of key, and reports whether that was the last one.
func pull[K comparable](lists map[K]*list.List, key K, at *list.Element) (last bool) {
	of := lists[key]
	of.Remove(at)
	if of.Len() == 0 {
		delete(lists, key)
	}
	return of.Len() == 0
}

// arm makes sweep run in d. A snapshot may be used at exactly its bound, so the sweep comes behind it.
func (k *snapshots) arm(d time.Duration) {
	k.armed = true
	if k.sweeper == nil {
		k.sweeper = k.clock.AfterFunc(d+1, k.sweep)
		return
	}
	k.sweeper.Reset(d + 1)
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
		k.arm(min(next, s.usedAt.Add(k.idle())).Sub(now))
	}
}

func (k *snapshots) idle() time.Duration {
	return time.Duration(k.limits.LeaseSnapshotIdleMs) * time.Millisecond
}

func (k *snapshots) age() time.Duration {
	return time.Duration(k.limits.LeaseSnapshotAgeMs) * time.Millisecond
}

func (k *snapshots) tooOld(s *snapshot, now clock.Instant) bool {
	return now.Sub(s.usedAt) > k.idle() || now.Sub(s.capturedAt) > k.age()
}

// end removes a snapshot and remembers how it ended. The alarms of its family stay where they are: they ring too early now, and are set anew then.
func (k *snapshots) end(s *snapshot, reason wire.LeaseCursorMisuse) {
	delete(k.kept, s.id)
	k.used.Remove(s.inUse)
	k.slots.Release(s.family, 1)
	pull(k.sessions, s.session, s.inSession)
	if pull(k.families, s.churn, s.inFamily) {
		s.churn.alarm.Store(noAlarm)
	}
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

// changed is called by the churn of a family that may have exceeded a budget.
func (k *snapshots) changed() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.enforce()
}

// enforce evicts until every budget of bytes holds (L-67), also that which other families change meanwhile. A change that goes beyond its alarm
// waits for the lock here, so that each family gets by only once.
func (k *snapshots) enforce() {
	for k.evictOver(); k.setAlarms(); k.evictOver() {
	}
}

// evictOver evicts until every budget of bytes holds. A session spends its own budget first: what its oldest snapshot pins is what it pins.
func (k *snapshots) evictOver() {
	for _, of := range k.families {
		for s := first(of); s != nil && s.pinned() > k.limits.LeaseSnapshotSessionBytesMax; s = first(of) {
			k.evict(s)
		}
	}
	for oldest, pinned := k.pinned(); pinned > k.limits.LeaseSnapshotTotalBytesMax; oldest, pinned = k.pinned() {
		k.evict(oldest)
	}
}

func (k *snapshots) evict(s *snapshot) {
	k.metrics.m.ListEvictionsTotal.Inc()
	k.end(s, wire.LeaseCursorMisuseEvicted)
}

// pinned returns the oldest snapshot that pins more than its family's share and the pinned bytes of the broker: those of the oldest snapshot of every family
// (L-66). A family that does not change loses nothing to others.
func (k *snapshots) pinned() (oldest *snapshot, total int64) {
	for _, of := range k.families {
		s := first(of)
		bytes := s.pinned()
		total += bytes
		if bytes > k.pinnedShare && (oldest == nil || s.id < oldest.id) {
			oldest = s
		}
	}
	return oldest, total
}

// setAlarms sets for every family with snapshots by how much it may change before a budget can be exceeded. What the broker has left
// is split among the families, so that they cannot exceed it together before one of them asks again. The churn of a family is read once
// for all of that: it goes on meanwhile. late means that one was beyond its alarm before the alarm was set, so that nothing rang.
func (k *snapshots) setAlarms() (late bool) {
	totals := make(map[*churn]int64, len(k.families))
	left := k.limits.LeaseSnapshotTotalBytesMax
	for c, of := range k.families {
		totals[c] = c.total.Load()
		left -= totals[c] - first(of).pinnedAt
	}
	for c, total := range totals {
		alarm := min(first(k.families[c]).pinnedAt+k.limits.LeaseSnapshotSessionBytesMax, total+max(0, left)/int64(len(totals)))
		c.alarm.Store(alarm)
		late = late || c.total.Load() > alarm
	}
	return late
}
