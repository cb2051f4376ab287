package store

import (
	"cmp"
	"encoding/binary"
	"fmt"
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
	families   uint32
	quotas     Quotas
	queued     *share.Pool  // of storage_pending_bytes_max
	written    atomic.Int64 // bytes since the start
	spareBytes atomic.Int64 // of all families
	rooms      []room       // by family; index 0 is for all that are not configured

	dividing sync.Mutex
	division atomic.Pointer[division]
}

// room lets Recheck and HasFiles follow a family without asking the engine.
type room struct {
	added       atomic.Int64  // bytes that the family has set since the start
	appending   atomic.Int64  // bytes of the blocks that uploads are writing, which the usage of its files lacks
	quota, disk atomic.Int64  // the values of added that use up the quota and the share of the disk, as Full last found them
	addedRows   atomic.Int64  // the part of added that is not in files
	rowQuota    atomic.Int64  // the value of addedRows that would use up the quota without any files, as Full last found it
	owners      atomic.Uint64 // the tables whose rows may have files, by ownerBit
	flows       atomic.Int64  // see ReportFlows
	sealed      atomic.Bool   // see Seal
	spare       spare
}

// plenty is a room that cannot be used up, and to which bytes can be added without an overflow.
const plenty = 1 << 62

func (t *tenants) roomOf(family uint32) *room {
	if family > t.families {
		family = 0
	}
	return &t.rooms[family]
}

// Divide sets the number of families and their quotas. It is called before the store is used.
func (s *Store) Divide(families uint32, quotas Quotas) {
	s.tenants.families, s.tenants.quotas = families, quotas
	s.tenants.queued = share.NewPool(s.limits.StoragePendingBytesMax, families)
	s.tenants.rooms = make([]room, families+1)
	for i := range s.tenants.rooms {
		s.tenants.rooms[i].quota.Store(plenty)
		s.tenants.rooms[i].disk.Store(plenty)
		s.tenants.rooms[i].rowQuota.Store(plenty)
	}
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
	if len(key) < nameOffset || key[0] == 0 { // keys outside the tables belong to no family
		return 0
	}
	return binary.BigEndian.Uint32(key[1:])
}

// added returns the bytes of the pairs that the batch sets, as far as they count for a quota.
func (b Batch) added() (bytes int64) {
	for _, op := range b {
		if op.Verb == Set && Counted(op.Key) {
			bytes += int64(len(op.Key) + len(op.Value))
		}
	}
	return bytes
}

// noteWritten takes applied changes out of their families' pending bytes.
func (t *tenants) noteWritten(group []Change) {
	for _, c := range group {
		size := c.Batch.size()
		t.written.Add(size)
		r, added := t.roomOf(c.Batch.Family()), c.Batch.added()
		r.added.Add(added)
		r.addedRows.Add(added)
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

// Capacity returns the family's quota or its equal share of the whole storage, whichever is less. It reads nothing from
// the disk.
func (t Tenant) Capacity() int64 {
	share := int64(min(t.total.Load(), plenty)) / int64(max(t.tenants.families, 1))
	return min(cmp.Or(t.Quota(), plenty), cmp.Or(share, plenty))
}

// Usage returns the bytes of the family's rows and files that count for its quota. The store must
// be open.
func (t Tenant) Usage() int64 {
	return t.engine.Usage(t.family) + t.files.Usage(t.family).CountedBytes()
}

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

// BeyondQuota is Recheck(Adding) for a write that may exceed the family's quota. It returns what is left of the quota,
// which may be negative, and any other reason to reject the write. Both are as Refusal(Adding) last measured them.
func (t Tenant) BeyondQuota() (inQuota int64, refusal string) {
	inQuota, onDisk := t.measuredRoom()
	if refusal = t.Refusal(Removing); refusal == "" && t.belowReserve() {
		refusal = textReserve
	}
	return inQuota, cmp.Or(refusal, t.usedUp(plenty, onDisk))
}

// Recheck is Refusal for a write that was accepted and then parked. Meanwhile the store may have closed or fallen behind, or the
// family may have used up its room. It reads nothing from the disk, so the caller may hold a lock.
func (t Tenant) Recheck(need Need) string {
	if reason := t.Refusal(Removing); reason != "" || need != Adding {
		return reason
	}
	return t.usedUp(t.measuredRoom())
}

// NearlyFull reports whether the family is within an eighth of its quota, or with files of a limit on those, or whether
// the disk has less than twice its reserve free. Like Recheck, it relies on what Refusal(Adding) last measured.
func (t Tenant) NearlyFull(files bool) bool {
	const marginShare = 8
	inQuota, onDisk := t.measuredRoom()
	if inQuota < t.Quota()/marginShare || onDisk <= 0 || t.free.Load() < 2*t.reserve.Load() {
		return true
	}
	if !files {
		return false
	}
	near := func(used, limit int64) bool { return used > limit-limit/marginShare }
	u := t.files.Usage(t.family)
	return near(u.CountedBytes(), t.limits.AttachmentFamilyBytesMax) || near(u.CountedNames(), t.limits.AttachmentsPerFamilyMax)
}

// measuredRoom returns what Full last found left of the quota and of the share of the disk, less the writes since.
func (t Tenant) measuredRoom() (inQuota, onDisk int64) {
	r, pending := t.tenants.roomOf(t.family), t.tenants.queued.UsedBy(t.family)
	added := r.added.Load() // after pending, so that a write that completes meanwhile is not missed
	return r.quota.Load() - added - pending, r.disk.Load() - added - pending
}

// Full returns why the family's quota or share of the disk allows no more data, or the empty string. The store must be open.
// It may read the disk, so the caller holds no lock.
func (t Tenant) Full() string { return t.fullWith(0, 0) }

// fullWith is Full as it would be with that many bytes more, and with a quota and a share that are larger by excess.
func (t Tenant) fullWith(bytes, excess int64) string {
	quota := t.Quota()
	if quota == 0 && t.tenants.families <= 1 {
		return ""
	}
	r := t.tenants.roomOf(t.family)
	added, addedRows := r.added.Load(), r.addedRows.Load()
	inQuota, onDisk, pending := int64(plenty), t.diskRoom(), t.tenants.queued.UsedBy(t.family)
	if quota > 0 { // after pending, so that a write that completes meanwhile is not missed
		withoutFiles := min(quota-t.engine.Usage(t.family), plenty)
		inQuota = withoutFiles - t.files.Usage(t.family).CountedBytes()
		r.rowQuota.Store(addedRows + withoutFiles)
	}
	r.quota.Store(added + inQuota)
	r.disk.Store(added + onDisk)
	t.engine.Shrink(t.family, min(inQuota, onDisk)-pending)
	return t.usedUp(inQuota+excess-pending-bytes, onDisk+excess-pending-bytes)
}

// usedUp returns the reason of a rejection for the bytes that are left of the quota and of the share of the disk, or the empty string.
func (t Tenant) usedUp(inQuota, onDisk int64) string {
	switch {
	case inQuota <= 0:
		return t.TextQuota()
	case onDisk <= 0:
		return TextShare
	}
	return ""
}

// TextShare is the reason of a rejection at the family's share of the disk.
const TextShare = "storage full: the remaining space is reserved for other tenants"

// TextQuota is the reason of a rejection at the family's quota.
func (t Tenant) TextQuota() string {
	return fmt.Sprintf("storage full: the tenant has reached its storage_quota of %d bytes", t.Quota())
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
	return plenty
}

// division is the free space as it was divided at one moment.
type division struct {
	room     []int64 // that each family may still add, by number; nil while there is plenty
	beyond   []int64 // that each family without room has taken of the others' shares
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
	s.spaceProbe.Run(s.measure)
	spare := max(s.aboveReserve(), 0)
	if uint64(spare) > s.engine.Stats().Bytes+uint64(s.files.Total().Bytes) { // more than half is free, and the shares are a quarter
		d.until += spare / divisionsPerShare
		return d
	}
	spare += min(t.spareBytes.Load(), spare/2) // spare data gives way, so it takes no family's share
	usage, capacity := make([]int64, t.families+1), spare
	for family := uint32(1); family <= t.families; family++ {
		files := s.files.Usage(family) // a removed file takes space until it is swept
		usage[family] = s.engine.Usage(family) + files.Bytes - files.SpareBytes
		capacity += usage[family]
	}
	pool, each, most := share.NewPool(capacity, t.families), share.Of(capacity, t.families), slices.Max(usage)
	for family, bytes := range usage {
		pool.Add(uint32(family), bytes)
	}
	d.room, d.until = make([]int64, len(usage)), d.until+each/divisionsPerShare
	d.beyond = make([]int64, len(usage))
	for family, bytes := range usage {
		own, others := pool.Unused(uint32(family))
		if bytes == most {
			others = max(others, each) // the largest family is rejected first, even if all have used their shares
		}
		d.room[family] = max(own, spare-others)
		if d.room[family] == 0 {
			d.beyond[family] = others - spare
		}
	}
	return d
}
