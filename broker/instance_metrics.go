package broker

import (
	"strconv"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// sample brings the metrics up to date that are looked at on request.
func (in *instance) sample() {
	in.host.sampleVault()
	m := in.observed.broker
	m.Ready.Set(0)
	if in.ready() {
		m.Ready.Set(1)
	}
	m.Connections.Set(float64(in.acceptor.slots.Used()))
	in.hub.Sample()
	in.store.Sample()
	in.sampleTenants()
	in.queue.SampleRoutes(in.families(), in.config.QueueMetrics)
	for _, d := range in.domains {
		d.Sample()
	}
}

// tenants describes what each family uses. Storage is reported only while the store is open.
func (in *instance) tenants() []adminapi.Tenant {
	tenants := make([]adminapi.Tenant, in.families())
	open := in.store.Refusal(store.Reading) == ""
	for i := range tenants {
		family := uint32(i + 1)
		stored := in.store.For(family)
		tenants[i] = adminapi.Tenant{
			Family: family, Connections: uint64(in.hub.Connections(family)), StorageQuotaBytes: uint64(stored.Quota()),
		}
		if open {
			tenants[i].StorageBytes, tenants[i].StorageProblem = uint64(stored.Usage()), stored.Full()
		}
	}
	return tenants
}

// sampleTenants brings the metrics by family up to date.
func (in *instance) sampleTenants() {
	m := in.observed.broker
	for _, t := range in.tenants() {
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
