package lease

import (
	"slices"
	"strings"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// A session is named by up to ownersShown owner IDs, among those of its latest ownersExamined leases.
const (
	ownersShown    = 4
	ownersExamined = 32
)

// Holdings is part of domain.Inspected.
func (d *Domain) Holdings(p peer.Session, h *domain.Holdings) {
	d.Look(p.Family(), func(f *family) {
		s := f.sessions[p.Number()]
		if s == nil {
			return
		}
		h.Leases, h.LeaseWaits, h.Owners = uint64(s.held), uint64(s.waiting), s.owners()
		for l := s.leases; l != nil && h.Add(adminapi.HoldingKindLease, l.text, l.owner()); {
			l = l.nextOfSession
		}
		for w := s.waiters; w != nil && h.Add(adminapi.HoldingKindLeaseWait, w.queue.lease.text, w.owner); {
			w = w.nextOfSession
		}
		f.registrations.ListSubscriptions(p, h)
	})
}

func (s *session) owners() (owners []string) {
	l := s.leases
	for seen := 0; l != nil && seen < ownersExamined && len(owners) < ownersShown; seen++ {
		if !slices.Contains(owners, l.owner()) {
			owners = append(owners, strings.Clone(l.owner()))
		}
		l = l.nextOfSession
	}
	slices.Sort(owners)
	return owners
}

// Usage is part of domain.Inspected.
func (d *Domain) Usage(number uint32, use domain.Use) {
	d.Look(number, func(f *family) {
		use("lease_family_bytes_max", f.bytes, f.limits.LeaseFamilyBytesMax)
		f.registrations.Usage(use)
	})
}
