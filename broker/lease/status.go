package lease

import "github.com/fitzwire/fitz/generated/go/adminapi"

// Status is part of domain.Domain. A stopped domain has no families.
func (d *Domain) Status(s *adminapi.Status) {
	s.Families = []adminapi.Family{}
	for number, b := range d.All {
		f := b.Family
		s.Families = append(s.Families, adminapi.Family{
			Family: number, Sessions: uint64(len(f.sessions)), Held: uint64(f.held), Waiters: uint64(f.waiting),
			Subscriptions: uint64(f.registrations.Len()), ChargedBytes: uint64(f.bytes)})
		s.Leases.Held += uint64(f.held)
		s.Leases.Waiters += uint64(f.waiting)
		s.Leases.Subscriptions += uint64(f.registrations.Len())
	}
	s.Leases.WithheldMs = uint64(d.withheldFor().Milliseconds())
	d.snapshots.mu.Lock()
	defer d.snapshots.mu.Unlock()
	s.Leases.Snapshots = uint64(len(d.snapshots.kept))
	s.Bounds = append(s.Bounds, adminapi.BoundUse{Name: boundSnapshots, Used: s.Leases.Snapshots, Limit: uint64(d.limits.LeaseSnapshotsMax)})
}

// Sample is part of domain.Domain.
func (d *Domain) Sample() {
	var commands, bytes, charged int64
	families, jobs := 0, 0
	for _, b := range d.All {
		families++
		commands += b.Waiting()
		bytes += b.Bytes()
		charged += b.Family.bytes
		jobs += b.Family.fanout.Len()
	}
	m := d.metrics.m
	m.WithheldSeconds.Set(d.withheldFor().Seconds())
	m.Families.Set(float64(families))
	m.ChargedBytes.Set(float64(charged))
	m.MailboxCommands.Set(float64(commands))
	m.MailboxBytes.Set(float64(bytes))
	m.FanoutJobs.Set(float64(jobs))
}
