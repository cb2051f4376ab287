package broker

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/families"
	"github.com/fitzwire/fitz/broker/internal/history"
	"github.com/fitzwire/fitz/broker/kv"
	"github.com/fitzwire/fitz/broker/lease"
	"github.com/fitzwire/fitz/broker/notice"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/rpc"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/dispatch"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/registry"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// instance is one run of the broker: a store, the domains and their sessions. A single broker has one,
// and a cluster's node has one for each term in which it leads.
type instance struct {
	*setup
	host     *host
	role     role
	acceptor *acceptor
	doors    []*door

	durable
	observed *observed
	scraper  *scrape
	history  *history.History
	hub      *session.Hub
	domains  domain.List
	notice   *notice.Domain
	rpc      *rpc.Domain
	inbound  *transport.Inbound

	familyManager *families.Manager

	handlers   dispatch.Handlers
	registered []domain.Registered // the domains whose files name a handler

	lifetime    [16]byte // broker_lifetime_id
	started     clock.Instant
	startedAt   time.Time
	serving     gate          // sessions
	state       atomic.Value  // of adminapi.Status
	becameReady chan struct{} // closed when the start is complete
	drained     sync.Once
	closed      sync.Once
}

// role is what differs between a single broker (standalone) and a cluster's leader (leader).
type role interface {
	// replication returns what the durable domains need to know of other nodes.
	replication() replication
	// openSession makes a session of a connection.
	openSession(*instance, transport.Conn, *transport.Accepted, session.Door) *session.Session
	// adminHandler returns the admin interface.
	adminHandler(admin.Options) http.Handler
	// describeCluster returns the nodes, and how they differ.
	describeCluster() adminapi.Cluster
}

// newInstance returns an instance behind the doors, with the acceptor's setup and metrics. Nothing runs
// until listen and start.
func newInstance(h *host, a *acceptor, doors []*door, r role) (*instance, error) {
	in := &instance{
		setup: a.setup, host: h, role: r, acceptor: a, doors: doors, observed: a.observed,
		becameReady: make(chan struct{}),
	}
	in.state.Store(adminapi.StatusStateStarting)
	a.limitClients()
	if err := in.assemble(); err != nil {
		return nil, err
	}
	return in, nil
}

// assemble makes the layers.
func (in *instance) assemble() error {
	limits := in.config.Limits
	options := session.Options{Limits: limits, Clock: in.clock, Family: settings.AnonymousFamily, Log: in.log}
	options.Families, options.Connections = in.families(), int64(in.host.connections)
	options.RecheckAccess, options.RecheckAdmins = in.config.Auth.RecheckAccess, in.config.AdminTokensFile != ""
	var tokenSeed [32]byte
	for _, secret := range [][]byte{options.Lifetime[:], options.IncarnationKey[:], tokenSeed[:]} {
		if _, err := io.ReadFull(in.random, secret); err != nil {
			return fmt.Errorf("random numbers: %w", err)
		}
	}
	in.lifetime, in.started, in.startedAt = options.Lifetime, in.clock.Now(), in.clock.Wall()
	in.observed.noteStart(in.startedAt)
	in.scraper = &scrape{observed: in.observed, droppedLines: in.droppedLines, sample: in.sample}
	in.history = history.New(in.observed.registry, in.clock)
	options.Metrics = in.observed.session
	options.Auth = in.observed.auth
	leases := lease.New(lease.Options{
		Limits: limits, Families: in.families(), Clock: in.clock, Lifetime: options.Lifetime, Metrics: metrics.NewLease(in.observed.registry), Log: in.log})
	in.notice = notice.New(limits, in.clock, metrics.NewNotice(in.observed.registry))
	in.durable = newDurable(in.setup, in.observed.registry, leases, tokenSeed, in.role.replication())
	in.rpc = rpc.New(limits, in.families(), in.clock, metrics.NewRPC(in.observed.registry))
	in.rpc.Payloads = in.attachment
	if in.opensAt != nil {
		in.rpc.ExpectWorkers(*in.opensAt)
	}
	in.domains = domain.List{
		in.kv, in.notice, in.rpc, in.stream, in.schedule, in.lease, in.queue, in.commit, in.attachment, in.consumer,
	}
	in.handlers = dispatch.Handlers{
		KV: in.kv, Notice: in.notice, RPC: in.rpc, Stream: in.consumer.Handler(), Schedule: in.schedule,
		Lease: in.lease, Queue: in.queue, Commit: in.commit, Attachment: in.attachment,
	}
	in.registered = registry.Domains(domain.Setup{Env: in.env, Metrics: in.observed.registry}, &in.handlers)
	for _, d := range in.registered {
		in.domains = append(in.domains, d)
	}
	options.Audit = in.host.audit
	if options.Audit != nil {
		in.handlers = audited(in.handlers)
	}
	options.Domains = domains{dispatch.New(limits, in.handlers), in.domains}
	options.Revocations = in.revocations
	in.hub = session.NewHub(options)
	in.familyManager = in.newFamilyManager()
	in.inbound = transport.NewInbound(limits.InboundTotalBytesMax, limits.FrameRecvMax, func(n int64) { options.Metrics.ReceiveBufferBytes.Set(float64(n)) })
	in.inbound.Divide(in.families())
	return nil
}

// domains joins the generated dispatch and what ends with a session, in the order of W-36.
type domains struct {
	*dispatch.Table
	domain.List
}

// Dispatch is that of the table, with the one tolerance that a layout cannot express (C-02).
func (d domains) Dispatch(s peer.Session, call peer.Call, value []byte) dispatch.Outcome {
	if call.Type == wire.TypeKVScan {
		value = kv.NarrowLimit(value)
	}
	return d.Table.Dispatch(s, call, value)
}

// listen serves the HTTP doors that are bound. Until start, the admin interface and the probes answer.
// TCP clients wait in the backlog of their listener and WebSocket clients wait for their upgrade: the
// start may still fail, and no session is opened only to be closed (W-37).
func (in *instance) listen() {
	for _, d := range in.doors { // all before the first is served, because status reads them
		d.socket = in.acceptor.listen(d)
	}
	for _, d := range in.doors {
		if !d.waits() {
			in.serveHTTP(d)
		}
	}
}

// serveHTTP serves an admin or WebSocket door. A TCP or QUIC door waits for start.
func (in *instance) serveHTTP(d *door) {
	switch d.config.Transport {
	case config.TransportAdmin:
		in.acceptor.serveAdmin(d.socket, in.admin(d))
	case config.TransportWebSocket:
		in.acceptor.serveWebSocket(d.socket, in.webSocket(in.sessionDoor(d.config)))
	}
}

// start runs the domains and admits sessions. It follows listen and the opening of the store.
func (in *instance) start() {
	a := in.acceptor
	a.accepting.Go(in.familyManager.Start())
	for _, d := range in.domains {
		a.run(d.Run)
	}
	if in.keepsHistory && len(a.admins) > 0 {
		a.run(in.history.Run)
	}
	in.state.Store(adminapi.StatusStateReady)
	close(in.becameReady)
	for _, d := range in.doors {
		switch d.config.Transport {
		case config.TransportTCP:
			a.accepting.Go(func() { in.accept(d.socket, in.sessionDoor(d.config), transport.NewTCP) })
		case config.TransportQUIC:
			a.accepting.Go(func() { in.accept(d.socket, in.sessionDoor(d.config), transport.NewQUIC) })
		}
	}
}

func (in *instance) currentState() string { return in.state.Load().(string) }

func (in *instance) ready() bool { return in.state.Load() == adminapi.StatusStateReady }

// shutdown drains the sessions, and then ends the instance (W-37).
func (in *instance) shutdown(ctx context.Context, why session.Farewell) {
	in.drained.Do(func() {
		in.state.Store(adminapi.StatusStateDraining)
		in.queue.Drain()
		for _, d := range in.doors {
			if d.config.Transport != config.TransportAdmin {
				_ = d.socket.Close() // accepting ends either way
			}
		}
		in.log.Info("draining", "sessions", in.hub.Len())
		in.hub.DrainThen(ctx, why, in.rpc.RejectCalls)
		if in.opensAt != nil || in.withholdsAlone {
			in.hub.Disconnect() // a client that uses its whole grace has left too, once it answers the close
			in.lease.ClearHorizons()
			in.markCleanStop()
		}
	})
	in.finish()
}

// abort ends the instance without a GOAWAY.
func (in *instance) abort() {
	closeDoors(in.doors)
	in.finish()
}

// finish closes every session and waits for everything to end.
func (in *instance) finish() {
	in.closed.Do(func() {
		a := in.acceptor
		closeServers(a.servers) // connections before their upgrade
		in.hub.Close()
		a.slots.End()
		in.serving.close()
		a.stop()
		closeServers(a.admins)
		a.accepting.Wait()
		a.administering.close()
		in.store.Close()
		in.queue.FlushLog()
		a.audit.Flush()
		a.adminSlots.End()
	})
}
