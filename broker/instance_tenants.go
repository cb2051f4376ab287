package broker

import (
	"strconv"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// families returns the number of configured families. A configuration that names none has one.
func (b *Broker) families() uint32 { return max(b.config.Auth.Families, 1) }

// tenants describes what each family uses. Storage is reported only while the store is open.
func (b *Broker) tenants() []adminapi.Tenant {
	tenants := make([]adminapi.Tenant, b.families())
	open := b.store.Refusal(store.Reading) == ""
	for i := range tenants {
		family := uint32(i + 1)
		stored := b.store.For(family)
		tenants[i] = adminapi.Tenant{
			Family: family, Connections: uint64(b.hub.Connections(family)), StorageQuotaBytes: uint64(stored.Quota()),
		}
		if open {
			tenants[i].StorageBytes, tenants[i].StorageProblem = uint64(stored.Usage()), stored.Full()
		}
	}
	return tenants
}

// sampleTenants brings the metrics by family up to date.
func (b *Broker) sampleTenants() {
	m := b.observed.broker
	for _, t := range b.tenants() {
		family, full := strconv.FormatUint(uint64(t.Family), 10), 0.0
		if t.StorageProblem != "" {
			full = 1
		}
		m.FamilyConnections.WithLabelValues(family).Set(float64(t.Connections))
		m.FamilyStorageBytes.WithLabelValues(family).Set(float64(t.StorageBytes))
		m.FamilyStorageQuotaBytes.WithLabelValues(family).Set(float64(t.StorageQuotaBytes))
		m.FamilyStorageFull.WithLabelValues(family).Set(full)
	}
}
