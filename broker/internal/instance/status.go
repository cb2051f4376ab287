package instance

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/internal/host"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
)

func (in *instance) Status() adminapi.Status {
	built := host.Build()
	census := in.hub.Census()
	s := adminapi.Status{
		Program: built.Program, Version: built.Version, Commit: built.Commit, SpecFingerprint: built.Fingerprint,
		Format:        uint64(store.Formats().Latest()),
		Lifetime:      hex.EncodeToString(in.lifetime[:]),
		StartedAt:     in.startedAt.UTC().Format(domain.MilliTime),
		UptimeSeconds: in.Clock.Now().Sub(in.started).Round(time.Millisecond).Seconds(),
		State:         in.currentState(),
		Storage:       in.store.Status(),
		Tenants:       in.tenants(),
		Sessions: adminapi.Sessions{
			TCP: uint64(census.TCP), Websocket: uint64(census.WebSocket), QUIC: uint64(census.QUIC),
			Preauth: uint64(in.acceptor.Preauth.Len()), Paused: uint64(census.Paused)},
		Listeners: make([]adminapi.Listener, 0, len(in.Doors)),
	}
	for _, d := range in.Doors {
		s.Listeners = append(s.Listeners, adminapi.Listener{
			Name: d.Config.Name, Transport: d.Config.Kind(), Address: d.Socket.Addr().String(), Auth: in.host.Asks(d.Config), Tls: d.Config.TLS != nil})
	}
	for _, d := range in.domains {
		d.Status(&s)
	}
	s.Bounds = in.boundsInUse(census.OutboundBytes, s.RPC)
	return s
}

// explainedStatus is Status with the reasons why each tenant's flows cannot continue. Finding them walks the queues of such
// tenants, so only the admin API asks for them.
func (in *instance) explainedStatus() adminapi.Status {
	s := in.Status()
	tenant := func(family uint32) *adminapi.Tenant {
		if int(family) > len(s.Tenants) { // stored, but not configured
			return &adminapi.Tenant{}
		}
		return &s.Tenants[family-1]
	}
	for _, w := range in.queue.RoomWaits() {
		tenant(w.Family).RoomCause = w.Cause
	}
	if in.store.Refusal(store.Reading) == "" {
		for _, d := range in.queue.DivergedQueues() {
			tenant(d.Family).Divergence = fmt.Sprintf("job %d in %q: %s", d.ID, d.Route, d.Error)
		}
	}
	return s
}

// boundsInUse is how much is in use of the bounds that concern the whole process.
func (in *instance) boundsInUse(outbound int64, calls adminapi.RPC) []adminapi.BoundUse {
	limits := &in.Config.Limits
	use := func(name string, used, limit int64) adminapi.BoundUse {
		return adminapi.BoundUse{Name: name, Used: uint64(used), Limit: uint64(limit)}
	}
	all := []adminapi.BoundUse{
		use("connections_max", int64(in.acceptor.Slots.Used()), limits.ConnectionsMax),
		use("preauth_sessions_max", int64(in.acceptor.Preauth.Len()), limits.PreauthSessionsMax),
		use("inbound_total_bytes_max", in.inbound.Used(), limits.InboundTotalBytesMax),
		use("outbound_total_bytes_max", outbound, limits.OutboundTotalBytesMax),
		use("rpc_pending_max", int64(calls.Waiting), limits.RPCPendingMax),
		use("rpc_running_max", int64(calls.Running), limits.RPCRunningMax),
		use("attachment_pipe_bytes_max", in.attachment.PipeBytes(), limits.AttachmentPipeBytesMax),
	}
	if budget := in.queue.Budget; budget.Limit() > 0 {
		all = append(all, use("queue_index_total_bytes_max", budget.Used(), budget.Limit()))
	}
	return all
}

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
	t := adminapi.Tenant{
		Family: family, Name: in.Config.FamilyNames[family], StorageQuotaBytes: uint64(stored.Quota()),
		Connections: uint64(in.hub.Connections(family)), Requests: in.hub.Requests(family),
	}
	in.queue.CountJobs(&t)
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
		family := strconv.FormatUint(uint64(t.Family), 10)
		m.FamilyConnections.WithLabelValues(family).Set(float64(t.Connections))
		m.FamilyJobs.WithLabelValues(family, "waiting").Set(float64(t.JobsWaiting))
		m.FamilyJobs.WithLabelValues(family, "running").Set(float64(t.JobsRunning))
		m.FamilyJobs.WithLabelValues(family, "dead").Set(float64(t.JobsDead))
		m.FamilyStorageBytes.WithLabelValues(family).Set(float64(t.StorageBytes))
		m.FamilyStorageQuotaBytes.WithLabelValues(family).Set(float64(t.StorageQuotaBytes))
		m.FamilyFrozen.WithLabelValues(family).Set(host.Flag(t.Frozen || t.Importing))
		m.FamilyFrozenWithData.WithLabelValues(family).Set(host.Flag(t.Frozen && !t.Empty || t.Importing))
		m.FamilyStorageFull.WithLabelValues(family).Set(host.Flag(t.StorageProblem != ""))
	}
}
