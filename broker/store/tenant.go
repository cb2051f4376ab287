package store

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/fitzwire/fitz/broker/share"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Quotas are the storage quotas in bytes, by family. A family without an entry has no quota.
type Quotas map[uint32]int64

// tenants is what the store knows of the families (ST-20, ST-21).
type tenants struct {
	families uint32
	quotas   Quotas
	queued   *share.Pool  // of storage_pending_bytes_max
	written  atomic.Int64 // bytes since the start

	dividing sync.Mutex
	division atomic.Pointer[division]
}

// Divide sets the number of families and their quotas. It is called before the store is used.
func (s *Store) Divide(families uint32, quotas Quotas) {
	s.tenants.families, s.tenants.quotas = families, quotas
	s.tenants.queued = share.NewPool(s.limits.StoragePendingBytesMax, families)
}

// Families returns the number of configured families.
func (s *Store) Families() uint32 { return s.tenants.families }

// Family returns the family of the batch's first key, or 0. A request changes only one family.
func (b Batch) Family() uint32 {
	if len(b) == 0 {
		return 0
	}
	return familyOf(b[0].Key)
}

func familyOf(key []byte) uint32 {
	if len(key) < nameOffset {
		return 0
	}
	return binary.BigEndian.Uint32(key[1:])
}

// noteWritten takes applied changes out of their families' pending bytes.
func (t *tenants) noteWritten(group []Change) {
	for _, c := range group {
		size := c.Batch.size()
		t.written.Add(size)
		t.queued.Release(c.Batch.Family(), size)
	}
}

// Tenant is the store as one family sees it: Refusal and NoRoom also apply the family's quota and shares.
type Tenant struct {
	*Store
	family uint32
}

// For returns the store as a family sees it.
func (s *Store) For(family uint32) Tenant { return Tenant{s, family} }

// Quota returns the family's quota in bytes, or 0 if it has none.
func (t Tenant) Quota() int64 { return t.tenants.quotas[t.family] }

// Usage returns the bytes that the family's data takes. The store must be open.
func (t Tenant) Usage() int64 { return t.engine.Usage(t.family) }

// Refusal is Store.Refusal for a request of the family. Only Adding is limited by a quota or a share of the disk.
func (t Tenant) Refusal(need Need) string {
	reason := t.refusal(need, need >= Removing && !t.tenants.queued.Fits(t.family, 0))
	switch {
	case reason != "" || need == Reading:
		return reason
	case need == Removing:
		return t.crowds(0)
	}
	return cmp.Or(t.Full(), t.crowds(0))
}

// Full returns why the family's quota or share of the disk allows no more data, or the empty string. The store must be open.
func (t Tenant) Full() string {
	quota := t.Quota()
	if quota == 0 && t.tenants.families <= 1 {
		return ""
	}
	inQuota, onDisk, pending := int64(math.MaxInt64), t.diskRoom(), t.tenants.queued.UsedBy(t.family)
	if quota > 0 { // after pending, so that a write that completes meanwhile is not missed
		inQuota = quota - t.Usage()
	}
	t.engine.Shrink(t.family, min(inQuota, onDisk)-pending)
	switch {
	case inQuota <= pending:
		return fmt.Sprintf("storage full: the family has reached its storage_quota of %d bytes", quota)
	case onDisk <= pending:
		return "storage full: the remaining space is reserved for other families"
	}
	return ""
}

// NoRoom is Store.NoRoom for a batch of the family.
func (t Tenant) NoRoom(b Batch) string {
	if reason := t.Store.NoRoom(b); reason != "" || len(b) == 0 {
		return reason
	}
	return t.crowds(b.size())
}

// crowds rejects a family whose pending writes would leave the others no share of what exceedsRoom allows.
func (t Tenant) crowds(size int64) string {
	families := t.tenants.families
	if families <= 1 {
		return ""
	}
	room := int64(t.free.Load() / writeRoom)
	each, own := share.Of(room, families), t.tenants.queued.UsedBy(t.family)+size
	if own > max(each, bounds.RecordValueMax) && t.pending.Load()+size > room-each*int64(families-1) {
		return textBehind
	}
	return ""
}

// diskRoom returns how much the family may add before only the other families' shares are free (ST-21).
func (t Tenant) diskRoom() int64 {
	if d := t.divided(); d != nil && int64(t.family) < int64(len(d.room)) {
		return d.room[t.family]
	}
	return math.MaxInt64
}

// division is the free space as it was divided at one moment.
type division struct {
	room     []int64 // that each family may still add, by number; nil while there is plenty
	measured int64   // Store.measured at that moment
	until    int64   // tenants.written at which it is outdated
}

// divisionsPerShare is how often the space is divided anew while one share is written.
const divisionsPerShare = 8

// divided returns a recent division. It returns the previous one, or nil, while another goroutine makes it,
// and nil for a single family.
func (s *Store) divided() *division {
	t := &s.tenants
	d := t.division.Load()
	if t.families <= 1 || d != nil && d.measured == s.measured.Load() && t.written.Load() < d.until || !t.dividing.TryLock() {
		return d
	}
	defer t.dividing.Unlock()
	d = s.divide()
	t.division.Store(d)
	return d
}

// divide treats the data and the free space above the reserve as one limit with shares.
func (s *Store) divide() *division {
	t := &s.tenants
	d := &division{measured: s.measured.Load(), until: t.written.Load()}
	s.measure()
	free, reserve := s.free.Load(), s.reserve.Load()
	spare := int64(min(free-min(free, reserve), 1<<62))
	if uint64(spare) > s.engine.Stats().Bytes { // more than half is free, and the shares are a quarter
		d.until += spare / divisionsPerShare
		return d
	}
	usage, capacity := make([]int64, t.families+1), spare
	for family := uint32(1); family <= t.families; family++ {
		usage[family] = s.engine.Usage(family)
		capacity += usage[family]
	}
	pool, each, most := share.NewPool(capacity, t.families), share.Of(capacity, t.families), slices.Max(usage)
	for family, bytes := range usage {
		pool.Add(uint32(family), bytes)
	}
	d.room, d.until = make([]int64, len(usage)), d.until+each/divisionsPerShare
	for family, bytes := range usage {
		own, others := pool.Unused(uint32(family))
		if bytes == most {
			others = max(others, each) // the largest family is rejected first, even if all have used their shares
		}
		d.room[family] = max(own, spare-others)
	}
	return d
}
