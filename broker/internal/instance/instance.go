// Package instance is one run of the broker: a store, the domains, their sessions and the admin
// interface to them. It is the only package that assembles the domains. A single broker has one
// instance, and a cluster's node has one for each term in which it leads.
//
// The layers are wired before the first door is served, and lock themselves, so [Running] is safe
// for concurrent use. Every goroutine belongs to the acceptor, and ends before the store closes.
package instance

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/families"
	"github.com/fitzwire/fitz/broker/internal/history"
	"github.com/fitzwire/fitz/broker/internal/host"
	"github.com/fitzwire/fitz/broker/internal/standby"
	"github.com/fitzwire/fitz/broker/kv"
	"github.com/fitzwire/fitz/broker/lease"
	"github.com/fitzwire/fitz/broker/notice"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/rpc"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/broker/share"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/dispatch"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Setup is a configuration with all options applied.
type Setup struct {
	host.Setup
	Random        io.Reader
	KeepsHistory  bool
	StorageFailed func(error)
	OpensAt       *clock.Instant // when earlier leaders have stopped answering; nil in a single broker
	Standby       *standby.Index // nil if the queues are read from the store
	Term          *Term          // nil in a single broker
	Cluster       admin.Cluster  // of the node that has the Term

	Prepare     func(context.Context) error // of broker.WithPreparation; may be nil
	PrepareDoor *host.Door                  // the only one that admits sessions during Prepare
}

// NewSetup returns the setup of a broker without options.
func NewSetup(c *config.Config) *Setup {
	return &Setup{Setup: host.NewSetup(c), Random: rand.Reader, StorageFailed: func(err error) { panic(err) }}
}

// Running is a started instance; package broker documents its methods. The compiler generates every
// generic type that a package can reach through the fields of another, so a plain pointer would
// compile the domains' containers again in each importer (go.dev/issue/56718).
type Running interface {
	Status() adminapi.Status
	Load() Load
	Settle(ctx context.Context) error
	Held(ctx context.Context, family uint32, selector pattern.Selector, yield func(lease.Item) bool) error
	FinishCalls(ctx context.Context)
	Shutdown(ctx context.Context, why session.Farewell)
	Abort()
}

// instance implements Running.
type instance struct {
	*Setup
	host     *host.Host
	acceptor *host.Acceptor

	durable
	metrics *host.Metrics
	history *history.History
	hub     *session.Hub
	domains domain.List
	notice  *notice.Domain
	rpc     *rpc.Domain
	inbound *transport.Inbound

	httpBodies, httpTransfers *share.Pool // nil unless a listener serves the HTTP API

	familyManager *families.Manager

	lifetime    [16]byte // broker_lifetime_id
	started     clock.Instant
	startedAt   time.Time
	state       atomic.Value  // of adminapi.Status
	becameReady chan struct{} // closed when the start is complete
	drained     sync.Once
	closed      sync.Once
}

// Start runs an instance behind the acceptor's doors, and returns once it is ready. After an error
// the doors are closed. ctx limits a single broker's wait for the dependencies of its host.
func Start(ctx context.Context, a *host.Acceptor, s *Setup) (Running, error) {
	in := &instance{Setup: s, host: a.Host, acceptor: a, metrics: a.Metrics, becameReady: make(chan struct{})}
	in.state.Store(adminapi.StatusStateStarting)
	a.LimitClients()
	if err := in.assemble(); err != nil {
		in.CloseDoors()
		return nil, err
	}
	in.listen()
	var err error
	if in.leads() {
		err = in.open(s.Term.Engine, s.OpensAt)
	} else if err = in.host.AwaitDependencies(ctx, in.serveHTTP); err == nil {
		err = in.openLocalStore()
	}
	if err == nil {
		err = in.run(ctx)
	}
	if err != nil {
		in.Abort() // a start that fails logs only its reason (ST-07)
		return nil, err
	}
	return in, nil
}

// assemble makes the layers.
func (in *instance) assemble() error {
	limits := in.Config.Limits
	options := session.Options{Limits: limits, Clock: in.Clock, Family: settings.AnonymousFamily, Log: in.Log}
	options.Families, options.Connections = in.Families(), int64(in.host.Connections)
	options.NoRecheck, options.RecheckAdmins = in.Config.Auth.NoRecheck, in.Config.AdminTokensFile != ""
	var tokenSeed [32]byte
	for _, secret := range [][]byte{options.Lifetime[:], options.IncarnationKey[:], tokenSeed[:]} {
		if _, err := io.ReadFull(in.Random, secret); err != nil {
			return fmt.Errorf("random numbers: %w", err)
		}
	}
	in.lifetime, in.started, in.startedAt = options.Lifetime, in.Clock.Now(), in.Clock.Wall()
	in.metrics.NoteStart(in.startedAt)
	in.metrics.Sample = in.sample
	in.history = history.New(in.metrics.Registry, in.Clock)
	options.Metrics = in.metrics.Session
	options.Auth = in.metrics.Auth
	leases := lease.New(lease.Options{
		Limits: limits, Families: in.Families(), Clock: in.Clock, Lifetime: options.Lifetime, Log: in.Log,
		Metrics: metrics.NewLease(in.metrics.Registry)})
	leases.StartTokens()
	in.notice = notice.New(limits, in.Clock, metrics.NewNotice(in.metrics.Registry))
	in.durable = newDurable(in.Setup, in.metrics.Registry, leases, tokenSeed)
	in.rpc = rpc.New(limits, in.Families(), in.Clock, metrics.NewRPC(in.metrics.Registry))
	in.rpc.Payloads = in.attachment
	if in.OpensAt != nil {
		in.rpc.ExpectWorkers(*in.OpensAt)
	}
	in.domains = domain.List{
		in.kv, in.notice, in.rpc, in.stream, in.schedule, in.lease, in.queue, in.commit, in.attachment, in.consumer,
	}
	in.handlers.Notice, in.handlers.RPC, in.handlers.Lease = in.notice, in.rpc, in.lease
	for _, d := range in.registered {
		in.domains = append(in.domains, d)
	}
	options.Audit = in.host.Audit
	options.Domains = domains{dispatch.New(limits, in.handlers), in.domains}
	options.Revocations = in.revocations
	in.hub = session.NewHub(options)
	in.familyManager = in.newFamilyManager()
	in.inbound = transport.NewInbound(limits.InboundTotalBytesMax, limits.FrameRecvMax, func(n int64) { options.Metrics.ReceiveBufferBytes.Set(float64(n)) })
	in.inbound.Divide(in.Families())
	if slices.ContainsFunc(in.Doors, func(d *host.Door) bool { return d.Config.HTTPAPI }) {
		in.httpTransfers = share.NewPool(limits.HTTPBodiesTotalBytesMax/2, in.Families())
		in.httpBodies = share.NewPool(limits.HTTPBodiesTotalBytesMax, in.Families())
	}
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

// listen serves the HTTP doors that are bound. Until run, the admin interface and the probes answer.
// TCP clients wait in the backlog of their listener and WebSocket clients wait for their upgrade: the
// start may still fail, and no session is opened only to be closed (W-37).
func (in *instance) listen() {
	for _, d := range in.Doors { // all before the first is served, because status reads them
		d.Socket = in.acceptor.Listen(d)
	}
	for _, d := range in.Doors {
		if !d.Waits() {
			in.serveHTTP(d)
		}
	}
}

// serveHTTP serves an admin or WebSocket door. A TCP or QUIC door waits for run.
func (in *instance) serveHTTP(d *host.Door) {
	switch d.Config.Transport {
	case config.TransportAdmin:
		in.acceptor.ServeAdmin(d.Socket, in.admin(d))
	case config.TransportWebSocket:
		if d.Config.HTTPAPI {
			in.serveHTTPAPI(d)
			return
		}
		in.acceptor.ServeWebSocket(d.Socket, in.webSocket(in.host.SessionDoor(d.Config)))
	}
}

// run runs the domains and the preparation, and then admits sessions. It follows listen and the opening of the store.
func (in *instance) run(ctx context.Context) error {
	a := in.acceptor
	manageFamilies := in.familyManager.Start()
	a.Run(func(context.Context) { manageFamilies() })
	for _, d := range in.domains {
		a.Run(d.Run)
	}
	if in.KeepsHistory && slices.ContainsFunc(in.Doors, (*host.Door).IsAdmin) {
		a.Run(in.history.Run)
	}
	if in.Prepare != nil {
		in.serveSessions(in.PrepareDoor)
		if err := in.Prepare(ctx); err != nil {
			return err
		}
	}
	in.state.Store(adminapi.StatusStateReady)
	close(in.becameReady)
	for _, d := range in.Doors {
		if d != in.PrepareDoor {
			in.serveSessions(d)
		}
	}
	return nil
}

// serveSessions serves a TCP or QUIC door.
func (in *instance) serveSessions(d *host.Door) {
	switch d.Config.Transport {
	case config.TransportTCP:
		in.acceptor.Run(func(context.Context) { in.accept(d.Socket, in.host.SessionDoor(d.Config), transport.NewTCP) })
	case config.TransportQUIC:
		in.acceptor.Run(func(context.Context) { in.accept(d.Socket, in.host.SessionDoor(d.Config), transport.NewQUIC) })
	}
}

func (in *instance) currentState() string { return in.state.Load().(string) }

func (in *instance) ready() bool { return in.state.Load() == adminapi.StatusStateReady }

func (in *instance) Held(ctx context.Context, family uint32, selector pattern.Selector, yield func(lease.Item) bool) error {
	return in.lease.Inventory(ctx, family, selector, yield)
}

func (in *instance) FinishCalls(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer in.Clock.AfterFunc(domain.Ms(in.Config.Limits.ClusterDrainCallsMs), cancel).Stop()
	in.rpc.FinishCalls(ctx)
}

// Shutdown drains the sessions, and then ends the instance (W-37).
func (in *instance) Shutdown(ctx context.Context, why session.Farewell) {
	in.drained.Do(func() {
		in.state.Store(adminapi.StatusStateDraining)
		in.queue.Drain()
		for _, d := range in.Doors {
			if !d.IsAdmin() && !in.answersDuringDrain(d) {
				_ = d.Socket.Close() // accepting ends either way
			}
		}
		in.Log.Info("draining", "sessions", in.hub.Len())
		stopLooking := in.lookDuringDrain()
		in.hub.DrainThen(ctx, why, in.rpc.RejectCalls)
		stopLooking()
		in.lease.KeepHorizons()
		in.hub.Disconnect() // any other client that uses its whole grace has left too, once it answers the close
		in.lease.ClearHorizons()
		in.markCleanStop()
	})
	in.finish()
}

// Abort ends the instance without a GOAWAY.
func (in *instance) Abort() {
	in.state.Store(adminapi.StatusStateDraining)
	in.CloseDoors()
	in.finish()
}

// finish closes every session and waits for everything to end.
func (in *instance) finish() {
	in.closed.Do(func() {
		in.acceptor.Close(in.hub.Close, func() {
			in.store.Close()
			in.queue.FlushLog()
		})
	})
}
