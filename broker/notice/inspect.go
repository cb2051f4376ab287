package notice

import (
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
)

// Holdings is part of domain.Inspected.
func (d *Domain) Holdings(s peer.Session, h *domain.Holdings) {
	d.Look(s.Family(), func(f *family) { f.ListSubscriptions(s, h) })
}

// Usage is part of domain.Inspected.
func (d *Domain) Usage(number uint32, use domain.Use) {
	d.Look(number, func(f *family) {
		use("notice_family_bytes_max", f.index.bytes, d.limits.NoticeFamilyBytesMax)
		f.Registrations.Usage(use)
	})
}
