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
	m := in.observed.broker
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
