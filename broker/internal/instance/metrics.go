package instance

import (
	"strconv"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// sample brings the metrics up to date that are looked at on request.
func (in *instance) sample() (ready bool) {
	in.metrics.Broker.Connections.Set(float64(in.acceptor.Slots.Used()))
	in.hub.Sample()
	in.store.Sample()
	in.sampleTenants()
	in.queue.SampleRoutes(in.Families(), in.Config.QueueMetrics)
	for _, d := range in.domains {
		d.Sample()
	}
	return in.ready()
}

// tenants describes what each family uses. Storage is reported only while the store is open.
func (in *instance) tenants() []adminapi.Tenant {
	tenants := make([]adminapi.Tenant, in.Families())
	for i := range tenants {
		tenants[i] = in.tenant(uint32(i + 1))
	}
	return tenants
}

func (in *instance) tenant(family uint32) adminapi.Tenant {
	stored := in.store.For(family)
	t := adminapi.Tenant{Family: family, Connections: uint64(in.hub.Connections(family)), StorageQuotaBytes: uint64(stored.Quota())}
	if in.store.Refusal(store.Reading) != "" {
		return t
	}
	state := stored.State()
	t.StorageBytes, t.StorageProblem = uint64(stored.Usage()), stored.Full()
	t.Frozen, t.Importing = state.Frozen, state.Importing
	if state.Frozen && !state.Importing {
		row, err := stored.FirstRow()
		t.Empty = row == "" && err == nil
	}
	if state.IDMask != 0 {
		t.DataID = stored.DataID()
	}
	return t
}

// sampleTenants brings the metrics by family up to date.
func (in *instance) sampleTenants() {
	m := in.metrics.Broker
	for _, t := range in.tenants() {
		family, full, frozen := strconv.FormatUint(uint64(t.Family), 10), 0.0, 0.0
		if t.Frozen || t.Importing {
			frozen = 1
		}
		if t.StorageProblem != "" {
			full = 1
		}
		m.FamilyConnections.WithLabelValues(family).Set(float64(t.Connections))
		m.FamilyStorageBytes.WithLabelValues(family).Set(float64(t.StorageBytes))
		m.FamilyStorageQuotaBytes.WithLabelValues(family).Set(float64(t.StorageQuotaBytes))
		m.FamilyFrozen.WithLabelValues(family).Set(frozen)
		m.FamilyStorageFull.WithLabelValues(family).Set(full)
	}
}
