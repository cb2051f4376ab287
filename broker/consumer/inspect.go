package consumer

import (
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// Holdings is part of domain.Inspected. A consumer belongs to no session.
func (d *Domain) Holdings(peer.Session, *domain.Holdings) {}

// Usage is part of domain.Inspected.
func (d *Domain) Usage(number uint32, use domain.Use) {
	d.Look(number, func(f *family) {
		use("stream_consumers_per_family_max", int64(f.consumers.Len()), d.Limits.StreamConsumersPerFamilyMax)
		use("stream_consumer_family_bytes_max", f.bytes, d.Limits.StreamConsumerFamilyBytesMax)
	})
}

// Status is part of domain.Domain.
func (d *Domain) Status(*adminapi.Status) {}

// Sample is part of domain.Domain.
func (d *Domain) Sample() {}
