package store

import "sync/atomic"

// Spare data is kept only while nothing else needs its space: the results of jobs for which nobody has asked for a record
// . It counts for no quota, no limit of files and no share of the disk, so it cannot be why those reject a write.
// Its owner keeps it within SpareRoom, which reaches 0 before the free space reaches the reserve.

// spare is one family's part of that data.
type spare struct {
	bytes    atomic.Int64
	shed     atomic.Pointer[func()]
	shedding atomic.Bool // a call of shed is pending
}

// OnSpareExcess sets the function that is called, without any lock, when other data leaves the family's spare data too
// little room.
func (t Tenant) OnSpareExcess(shed func()) { t.tenants.roomOf(t.family).spare.shed.Store(&shed) }

// ReportSpare sets how many bytes of spare data the family has.
func (t Tenant) ReportSpare(bytes int64) {
	t.tenants.spareBytes.Add(bytes - t.tenants.roomOf(t.family).spare.bytes.Swap(bytes))
}

// SpareRoom returns how many bytes of spare data the family may have. That is what its quota leaves free, but at least an
// eighth of the quota, because removed data counts as used for a while. Like Recheck, it reads nothing from the disk.
func (t Tenant) SpareRoom() int64 {
	const leastShare = 8
	r, pending := t.tenants.roomOf(t.family), t.tenants.queued.UsedBy(t.family)
	// The files are counted afresh, because the last measurement may include an upload that has become spare data since.
	inQuota := r.rowQuota.Load() - r.addedRows.Load() - pending - t.files.Usage(t.family).DisplacingBytes()
	return min(max(inQuota, t.Quota()/leastShare), t.spareOnDisk(&r.spare))
}

// spareOnDisk returns what the other families leave of spareLimit, but at least an equal share.
func (s *Store) spareOnDisk(own *spare) int64 {
	limit, others := s.spareLimit(), s.tenants.spareBytes.Load()-own.bytes.Load()
	return max(limit-others, limit/int64(max(s.tenants.families, 1)))
}

// spareLimit is half of the free space above the reserve. The other half takes new writes while deleted spare data still
// occupies the disk.
func (s *Store) spareLimit() int64 {
	free := s.free.Load()
	return int64(min(free-min(free, s.reserve.Load()), plenty)) / 2
}

// shedSpare follows a measurement of the free space, and tells the families that have too much spare data.
func (s *Store) shedSpare() {
	if s.tenants.spareBytes.Load() <= s.spareLimit() {
		return
	}
	for i := range s.tenants.rooms {
		own := &s.tenants.rooms[i].spare
		shed := own.shed.Load()
		if shed == nil || own.bytes.Load() <= s.spareOnDisk(own) || own.shedding.Swap(true) {
			continue
		}
		s.clock.AfterFunc(0, func() { // the caller may hold the family's lock
			own.shedding.Store(false)
			if s.Refusal(Reading) == "" && own.bytes.Load() > 0 {
				(*shed)()
			}
		})
	}
}
