// Package broker assembles the broker: listeners, sessions, dispatch, domains and the admin interface. Layers know only what is
// below them: transport, session, generated dispatch, domains.
package broker

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/internal/history"
	"github.com/fitzwire/fitz/broker/kv"
	"github.com/fitzwire/fitz/broker/lease"
	"github.com/fitzwire/fitz/broker/notice"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/rpc"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/dispatch"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Option changes what a broker is made of. The defaults are those of fitzd.
type Option func(*Broker)

// WithClock sets the source of time.
func WithClock(c clock.Clock) Option { return func(b *Broker) { b.clock = c } }

// WithLog sets where the broker logs to; without it the broker is silent.
func WithLog(log *slog.Logger) Option { return func(b *Broker) { b.log = log } }

// WithDroppedLines sets what counts the lines of the log that its writer has dropped, for the metrics.
func WithDroppedLines(count func() int64) Option {
	return func(b *Broker) { b.droppedLines = count }
}

// WithRandom sets the source of the lifetime id and of the incarnation key (L-13).
func WithRandom(r io.Reader) Option { return func(b *Broker) { b.random = r } }

// WithListener serves connections that an open listener accepts, besides those of the configuration. The broker closes it. Connections
// in memory, as in tests, come through here.
func WithListener(l config.Listener, socket net.Listener) Option {
	return func(b *Broker) { b.doors = append(b.doors, door{config: l, socket: socket}) }
}

// WithAddress makes the addresses file and Addresses name an address that something else than the broker serves.
func WithAddress(name, address string) Option { return func(b *Broker) { b.addresses[name] = address } }

// Broker is a running broker.
type Broker struct {
	config *config.Config
	clock  clock.Clock
	log    *slog.Logger
	random io.Reader
	// droppedLines counts lines of the log that were dropped; nil when nothing counts them.
	droppedLines  func() int64
	keepsHistory  bool
	openDisk      func() (store.Engine, error)
	storageFailed func(error)
	listen        func(context.Context, config.Listener) ([]net.Listener, error)

	term *Term // nil unless the broker is one lifetime of a cluster

	durable
	keys     keys
	observed *observed
	scraper  *scrape
	history  *history.History
	hub      *session.Hub
	domains  domain.List
	lease    *lease.Domain
	notice   *notice.Domain
	rpc      *rpc.Domain
	inbound  *transport.Inbound
	slots    *transport.Slots
	// adminSlots are those of the admin interface, which answers when clients have taken all others.
	adminSlots *transport.Slots
	preauth    *transport.Preauth
	doors      []door
	servers    []*http.Server // of WebSocket listeners
	admins     []*http.Server
	addresses  map[string]string

	stopDomain context.CancelFunc
	lifetime   [16]byte // broker_lifetime_id
	// connections is connections_max, or less where the system allows fewer descriptors.
	connections   int
	started       clock.Instant
	startedAt     time.Time
	accepting     sync.WaitGroup // accept loops, HTTP servers and the domain
	serving       gate           // sessions
	administering gate           // requests of the admin interface
	state         atomic.Value   // of adminapi.Status
	becameReady   chan struct{}  // closed when the start is complete
	drained       sync.Once
	closed        sync.Once
}

// door is one open socket that clients come through.
type door struct {
	config config.Listener
	socket net.Listener
	late   *lateListener // nil unless its address was not up at the start
}

// waits reports whether the address of the door is not bound yet.
func (d door) waits() bool { return d.late != nil && d.late.socket.Load() == nil }

// Start binds every listener of the configuration and serves them. When it returns an error, nothing is left running. It waits
// for listen addresses that are not up and for key sets that cannot be fetched. ctx bounds the start only; Shutdown or Close end the broker.
func Start(ctx context.Context, c *config.Config, options ...Option) (*Broker, error) {
	b := prepare(c, options)
	if err := b.countDescriptors(); err != nil {
		b.unbind()
		return nil, err
	}
	if err := b.openKeys(); err != nil {
		b.unbind()
		return nil, err
	}
	if err := b.bind(ctx); err != nil {
		return nil, err
	}
	if err := b.assemble(); err != nil {
		b.unbind()
		return nil, err
	}
	if err := b.serve(ctx); err != nil {
		b.unbind()
		b.finish()
		return nil, err
	}
	if c.AddressesFile != "" {
		if err := writeAddresses(c.AddressesFile, b.addresses); err != nil {
			b.Close()
			return nil, err
		}
	}
	return b, nil
}

// prepare makes a broker that does nothing yet.
func prepare(c *config.Config, options []Option) *Broker {
	b := &Broker{
		config: c, clock: clock.System(), log: slog.New(slog.DiscardHandler), random: rand.Reader, addresses: map[string]string{},
		observed: newObserved(), storageFailed: func(err error) { panic(err) }, listen: listen, becameReady: make(chan struct{}),
	}
	b.state.Store(adminapi.StatusStateStarting)
	for _, option := range options {
		option(b)
	}
	return b
}

// bind opens all sockets whose address is up, before anything is served.
func (b *Broker) bind(ctx context.Context) error {
	var problems []error
	for _, l := range b.config.Listeners {
		sockets, err := b.listen(ctx, l)
		if isNotUp(err) {
			late := newLateListener(l)
			b.doors = append(b.doors, door{config: l, socket: late, late: late})
			continue
		}
		if err != nil {
			problems = append(problems, err)
			continue
		}
		for _, socket := range sockets {
			b.doors = append(b.doors, door{config: l, socket: socket})
		}
		b.addresses[l.Name] = sockets[0].Addr().String()
	}
	if len(problems) > 0 {
		b.unbind()
	}
	return errors.Join(problems...)
}

func (b *Broker) unbind() {
	for _, d := range b.doors {
		_ = d.socket.Close() // nothing was accepted
	}
}

// assemble makes the layers.
func (b *Broker) assemble() error {
	limits := b.config.Limits
	options := session.Options{Limits: limits, Clock: b.clock, Family: settings.AnonymousFamily, Log: b.log}
	options.Families, options.Connections = b.families(), int64(b.connections)
	var tokenSeed [32]byte
	for _, secret := range [][]byte{options.Lifetime[:], options.IncarnationKey[:], tokenSeed[:]} {
		if _, err := io.ReadFull(b.random, secret); err != nil {
			return fmt.Errorf("random numbers: %w", err)
		}
	}
	b.lifetime, b.started, b.startedAt = options.Lifetime, b.clock.Now(), b.clock.Wall()
	b.scraper = &scrape{b: b}
	b.history = history.New(b.observed.registry, b.clock)
	options.Metrics = b.observed.session
	options.Auth = b.observed.auth
	b.lease = lease.New(lease.Options{
		Limits: limits, Families: b.families(), Clock: b.clock, Lifetime: options.Lifetime, Metrics: metrics.NewLease(b.observed.registry), Log: b.log})
	b.notice = notice.New(limits, b.clock, metrics.NewNotice(b.observed.registry))
	b.assembleDurable(tokenSeed)
	b.rpc = rpc.New(limits, b.families(), b.clock, metrics.NewRPC(b.observed.registry))
	b.rpc.Payloads = b.attachment
	if b.opensAt != nil {
		b.rpc.ExpectWorkers(*b.opensAt)
	}
	b.domains = domain.List{b.kv, b.notice, b.rpc, b.stream, b.schedule, b.lease, b.queue, b.commit, b.attachment}
	options.Domains = domains{dispatch.New(limits, dispatch.Handlers{
		KV: b.kv, Notice: b.notice, RPC: b.rpc, Stream: b.stream, Schedule: b.schedule, Lease: b.lease, Queue: b.queue, Commit: b.commit,
		Attachment: b.attachment}), b.domains}
	b.slots = transport.NewSlots(b.connections)
	b.slots.Addresses = transport.NewAddresses(limits.ConnectionsPerAddressMax, b.observed.broker.AddressRefusalsTotal.Inc)
	b.adminSlots = transport.NewSlots(bounds.AdminConnectionsMax)
	b.hub = session.NewHub(options)
	b.inbound = transport.NewInbound(limits.InboundTotalBytesMax, limits.FrameRecvMax, func(n int64) { options.Metrics.ReceiveBufferBytes.Set(float64(n)) })
	b.inbound.Divide(b.families())
	b.preauth = transport.NewPreauth(b.clock, int(limits.PreauthSessionsMax), int(limits.PreauthPerAddressMax), func(n int) { options.Metrics.SessionsPreauth.Set(float64(n)) })
	b.watchAdmission()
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

// serve starts the goroutines of the broker. Until it is ready, the admin interface and the probes answer. TCP clients wait in the backlog of
// their listener and WebSocket clients wait for their upgrade: the start may still fail, and no session is opened only to be closed (W-37).
func (b *Broker) serve(start context.Context) error {
	ctx, cancel := context.WithCancel(context.Background())
	b.stopDomain = cancel
	listeners := b.secureDoors()
	serveHTTP := func(i int) {
		switch d := b.doors[i]; d.config.Transport {
		case config.TransportAdmin:
			b.admins = append(b.admins, b.serveHTTP(listeners[i], b.admin(d)))
		case config.TransportWebSocket:
			b.servers = append(b.servers, b.serveHTTP(listeners[i], b.webSocket(b.sessionDoor(d.config))))
		}
	}
	for i, d := range b.doors {
		if !d.waits() {
			serveHTTP(i)
		}
	}
	if b.term == nil { // a node's Front does this once for all lifetimes
		if err := b.awaitDependencies(start, serveHTTP); err != nil {
			return err
		}
	}
	if err := b.openStore(); err != nil {
		return err
	}
	for _, d := range b.domains {
		b.accepting.Go(func() { d.Run(ctx) })
	}
	if b.keepsHistory && len(b.admins) > 0 {
		b.accepting.Go(func() { b.history.Run(ctx) })
	}
	if b.term == nil {
		b.refreshKeys(ctx)
	}
	b.state.Store(adminapi.StatusStateReady)
	close(b.becameReady)
	for i, d := range b.doors {
		if d.config.Transport == config.TransportTCP {
			b.accepting.Go(func() { b.acceptTCP(listeners[i], b.sessionDoor(d.config)) })
		}
	}
	if b.term == nil {
		b.logListeners()
	}
	return nil
}

// refreshKeys keeps the key sets current until ctx ends.
func (b *Broker) refreshKeys(ctx context.Context) {
	if b.keys.authority == nil {
		return
	}
	b.accepting.Go(func() {
		if err := b.keys.authority.Run(ctx); err != nil {
			b.log.Error("key sets are not refreshed any more", "error", err)
		}
	})
}

func (b *Broker) logListeners() {
	for _, d := range b.doors {
		b.log.Info("listening", "listener", d.config.Name, "transport", d.config.Kind(), "address", d.socket.Addr().String(),
			"auth", b.asks(d.config), "tls", d.config.TLS != nil)
	}
}

// sessionDoor returns what sessions need to know of their listener.
func (b *Broker) sessionDoor(l config.Listener) session.Door {
	door := session.Door{Hello: l.Hello, Name: l.Name}
	if l.Auth == config.AuthToken {
		door.Authority = b.keys.authority
	}
	if l.Auth == config.AuthPeer {
		door.Principals = b.keys.principals
	}
	return door
}

func (b *Broker) currentState() string { return b.state.Load().(string) }

func (b *Broker) ready() bool { return b.state.Load() == adminapi.StatusStateReady }

// admin returns the admin interface of a listener. The store is not closed under one of its requests.
func (b *Broker) admin(d door) http.Handler {
	handler := b.adminHandler(admin.Options{
		Ready: b.ready, Metrics: b.scraper, Status: b.Status, Log: b.log, Refused: b.adminRefused,
		Port: d.socket.Addr().(*net.TCPAddr).AddrPort().Port(), Token: b.keys.adminToken, AnyHost: !d.config.Loopback(),
		Inventory: b.inventory, Subscriptions: b.notice.Subscriptions, Workers: b.rpc.Workers,
		Page: b.page(d.config), Console: b.console(), OpenReads: b.config.AdminOpenReads,
		Data: admin.Data{
			Backup: b.store.Backup, KVRoutes: b.kv.Routes, Streams: b.stream.Streams, DropRecords: b.stream.Drop, Schedules: b.schedule.Schedules,
			Queues: b.queue.Queues, DeadLetters: b.queue.DeadLettersWithBodies, RetryDead: b.queue.Retry, DropDead: b.queue.DropDead, Purge: b.queue.Purge,
			Cancel: b.queue.CancelWaiting,
		},
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !b.administering.enter() {
			panic(http.ErrAbortHandler) // its connection is closed already
		}
		defer b.administering.leave()
		handler.ServeHTTP(w, r)
	})
}

// secureDoors puts admission and TLS before every open socket. It is done before the first of them is served, because the admin interface
// looks at all of them (Status).
func (b *Broker) secureDoors() []*transport.Listener {
	listeners := make([]*transport.Listener, len(b.doors))
	for i := range b.doors {
		d := &b.doors[i]
		slots, preauth := b.slots, b.preauth
		if d.config.Transport == config.TransportAdmin {
			slots, preauth = b.adminSlots, transport.NewPreauth(b.clock, bounds.AdminConnectionsMax, bounds.AdminConnectionsMax, nil)
			preauth.Grace = 0
		}
		listeners[i] = transport.Listen(d.socket, slots, preauth, b.acceptFailed(d.config.Name))
		if b.term == nil || d.config.Transport != config.TransportAdmin { // the node that took the request has ended its TLS
			b.guard(listeners[i], d.config)
		}
		d.socket = listeners[i]
	}
	return listeners
}

func (b *Broker) acceptTCP(listener *transport.Listener, door session.Door) {
	for {
		nc, err := listener.Accept()
		if err != nil {
			return // closed
		}
		accepted := nc.(*transport.Accepted)
		conn := transport.NewTCP(accepted, int(b.config.Limits.FrameRecvMax), b.inbound)
		b.session(conn, accepted, door)
	}
}

// session serves a new connection in its own goroutine.
func (b *Broker) session(conn transport.Conn, accepted *transport.Accepted, door session.Door) {
	if !b.serving.enter() {
		conn.Abort() // the broker has ended
		return
	}
	s := b.openSession(conn, accepted, door)
	go func() {
		s.Run()
		b.serving.leave()
	}()
}

// gate counts goroutines that may still come while others wait for their end.
type gate struct {
	mu     sync.Mutex
	closed bool
	group  sync.WaitGroup
}

// enter counts one. False: the gate is closed.
func (g *gate) enter() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return false
	}
	g.group.Add(1)
	return true
}

func (g *gate) leave() { g.group.Done() }

// close admits no new connection and waits until all have left.
func (g *gate) close() {
	g.mu.Lock()
	g.closed = true
	g.mu.Unlock()
	g.group.Wait()
}

// acceptedKey is the context key of the accepted connection behind an HTTP request.
type acceptedKey struct{}

// webSocket answers probes and makes sessions of upgrades (W-20). Paths are compared as they are: a multiplexer would redirect those that it
// can shorten.
func (b *Broker) webSocket(door session.Door) http.Handler {
	probes := admin.Probes(b.currentState)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// A client may use any path but /healthz for its session, even that of another probe.
		upgrades := r.Header.Get("Upgrade") != "" && r.URL.Path != settings.AdminPathHealthz
		if probe := probes[r.URL.Path]; probe != nil && !upgrades {
			probe.ServeHTTP(w, r)
			return
		}
		if b.currentState() == adminapi.StatusStateStarting {
			b.holdUntilReady(w, r)
		}
		b.upgrade(w, r, b.config.Origins, door)
	})
}

// holdUntilReady delays a request until the start is complete. It aborts the request if the connection closes first.
func (b *Broker) holdUntilReady(w http.ResponseWriter, r *http.Request) {
	select {
	case <-b.becameReady:
	case <-r.Context().Done():
		panic(http.ErrAbortHandler)
	}
	deadline := time.Now().Add(milliseconds(b.config.Limits.SessionWriteTimeoutMs))
	_ = http.NewResponseController(w).SetWriteDeadline(deadline) // on a closed connection the upgrade fails too
}

// upgrade makes a session of a request from one of the origins, or answers it with a refusal.
func (b *Broker) upgrade(w http.ResponseWriter, r *http.Request, origins []string, door session.Door) {
	upgrader := transport.Upgrader{Origins: origins, MaxMessage: int(b.config.Limits.FrameRecvMax), Inbound: b.inbound}
	conn, err := upgrader.Upgrade(w, r)
	if err != nil {
		b.upgradeRefused(r, err)
		return
	}
	accepted := r.Context().Value(acceptedKey{}).(*transport.Accepted)
	b.session(conn, accepted, door)
}

// serveHTTP serves a listener until its server is closed.
func (b *Broker) serveHTTP(listener net.Listener, handler http.Handler) *http.Server {
	wait := milliseconds(b.config.Limits.ConnectWaitMs)
	server := &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.Context().Value(acceptedKey{}).(*transport.Accepted).Unlimit()
			handler.ServeHTTP(w, r)
		}),
		ReadHeaderTimeout: wait,
		ReadTimeout:       wait,
		WriteTimeout:      milliseconds(b.config.Limits.SessionWriteTimeoutMs),
		MaxHeaderBytes:    transport.MaxHeaderBytes(b.config.Limits.HTTPHeaderBytesMax),
		ErrorLog:          slog.NewLogLogger(b.log.Handler(), slog.LevelDebug),
		ConnContext: func(ctx context.Context, nc net.Conn) context.Context {
			// The time of the server is real; this one is that of the broker, which bounds how long a request may take to come (W-30).
			nc.(*transport.Accepted).Limit(wait)
			return context.WithValue(ctx, acceptedKey{}, nc)
		},
		ConnState: func(nc net.Conn, state http.ConnState) {
			if state == http.StateClosed {
				nc.(*transport.Accepted).Unlimit()
			}
		},
	}
	// A connection that only asked something would count as one without a first record for as long as it stays.
	server.SetKeepAlivesEnabled(false)
	b.accepting.Go(func() {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) && !errors.Is(err, net.ErrClosed) {
			b.log.Error("HTTP server failed", "error", err)
		}
	})
	return server
}

func milliseconds(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

// inventory is what the admin interface shows of the lease domain.
func (b *Broker) inventory(ctx context.Context, family uint32, selector pattern.Selector, yield func(adminapi.Lease) bool) error {
	return b.lease.Inventory(ctx, family, selector, func(item lease.Item) bool {
		return yield(adminapi.Lease{
			Route: item.Route, OwnerID: item.OwnerID, HolderIncarnation: fmt.Sprintf("%016x", item.Incarnation),
			AcquiredAt: item.AcquiredAt, ExpiresInSeconds: item.ExpiresIn, Renewals: item.Renewals,
		})
	})
}

// Load is what a broker holds at one moment.
type Load struct {
	Session session.Load
	// Registrations are those of all domains.
	Leases, Waiters, Registrations, Snapshots int
	// What sessions have in the domains on the store.
	Transactions, Reservations, Parked, AppendSessions int
	// Transfers counts unfinished uploads and open pipes, and Files how many times requests, transactions and calls hold a file.
	Transfers, Files int
	// Changes counts what was submitted to the store since the start.
	Changes uint64
	// Preauth counts connections without a complete first record.
	Preauth int
}

// Load looks at everything that the broker holds.
func (b *Broker) Load() Load {
	sessions, _, _ := b.hub.Look()
	s := b.Status()
	changes, _ := b.store.Idle()
	return Load{
		Session: sessions, Leases: int(s.Leases.Held), Waiters: int(s.Leases.Waiters), Snapshots: int(s.Leases.Snapshots),
		Registrations: int(s.Leases.Subscriptions + s.Notices.Subscriptions + s.RPC.Workers +
			s.KV.Subscriptions + s.Queue.Subscriptions + s.Stream.Subscriptions + s.Schedule.Subscriptions),
		Transactions: int(s.KV.Transactions), Reservations: int(s.Queue.Reserved), Parked: int(s.Queue.Parked), AppendSessions: int(s.Stream.AppendSessions),
		Transfers: int(s.Attachments.Uploads + s.Attachments.Pipes), Files: b.store.FileStore().Holds(),
		Preauth: b.preauth.Len(), Changes: changes,
	}
}

func (b *Broker) look() (mark uint64, quiet bool) {
	_, mark, quiet = b.hub.Look()
	for _, d := range b.domains {
		done, idle := d.Idle()
		mark, quiet = mark+done, quiet && idle
	}
	done, idle := b.store.Idle()
	return mark + done, quiet && idle
}

// settlePause is how long Settle waits between two looks.
const settlePause = 50 * time.Microsecond

// Settle waits until the broker has nothing to do: every record that it has read is executed, every deadline that has passed is dealt
// with, every frame is handed to its socket, unless the peer keeps the socket from taking it. Bytes on their way to the broker do
// not count: a peer that wants its request to be included waits for the answer first. The error is that of ctx.
func (b *Broker) Settle(ctx context.Context) error {
	last, settled := uint64(0), false
	for {
		mark, quiet := b.look()
		if quiet && settled && mark == last {
			return nil
		}
		last, settled = mark, quiet
		if quiet {
			continue
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(settlePause):
		}
	}
}

// Held yields the leases of a family that match the selector, held at one instant, until yield returns false. The error is that of
// ctx or lease.ErrStopped.
func (b *Broker) Held(ctx context.Context, family uint32, selector pattern.Selector, yield func(lease.Item) bool) error {
	return b.lease.Inventory(ctx, family, selector, yield)
}

// Addresses returns the bound address of every listener by its name. A listener at localhost has two, of which the first counts.
// Addresses of WithAddress are among them.
func (b *Broker) Addresses() map[string]string { return b.addresses }

// Shutdown ends the broker in order (W-37): it stops listening and is not ready any more, sends them GOAWAY, waits until
// they have left, drain_grace_ms have passed or ctx ends, and closes the rest. The admin interface ends last.
func (b *Broker) Shutdown(ctx context.Context) { b.shutdown(ctx, session.Shutdown) }

// Replace is Shutdown of a broker that another one replaces: GOAWAY has that reason (W-37).
func (b *Broker) Replace(ctx context.Context) { b.shutdown(ctx, session.Replacement) }

func (b *Broker) shutdown(ctx context.Context, why session.Farewell) {
	b.drained.Do(func() {
		b.state.Store(adminapi.StatusStateDraining)
		b.queue.Drain()
		for _, d := range b.doors {
			if d.config.Transport != config.TransportAdmin {
				_ = d.socket.Close() // accepting ends either way
			}
		}
		b.log.Info("draining", "sessions", b.hub.Len())
		b.hub.DrainThen(ctx, why, b.rpc.RejectCalls)
		if b.opensAt != nil {
			b.hub.Disconnect() // a client that uses its whole grace has left too, once it answers the close
			b.lease.ClearHorizons()
		}
	})
	b.finish()
}

// Close ends the broker without a grace.
func (b *Broker) Close() {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	b.Shutdown(ctx)
}

// finish closes every session and waits for everything to end.
func (b *Broker) finish() {
	b.closed.Do(func() {
		for _, server := range b.servers {
			_ = server.Close() // connections before their upgrade
		}
		b.hub.Close()
		b.slots.End()
		b.serving.close()
		b.stopDomain()
		for _, server := range b.admins {
			_ = server.Close()
		}
		b.accepting.Wait()
		b.administering.close()
		b.store.Close()
		b.queue.FlushLog()
		b.adminSlots.End()
		if b.state.Load() != adminapi.StatusStateStarting && b.term == nil { // a start that fails logs only its reason (ST-07)
			b.log.Info("stopped")
		}
	})
}

// writeAddresses writes the bound addresses as JSON, so that a reader sees all of it or nothing.
func writeAddresses(path string, addresses map[string]string) error {
	text, err := json.Marshal(addresses)
	if err != nil {
		return err
	}
	temporary, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*")
	if err != nil {
		return fmt.Errorf("--%s: %w", settings.SettingAddressesFile.Flag, err)
	}
	_, err = temporary.Write(append(text, '\n'))
	if err = errors.Join(err, temporary.Close()); err == nil {
		err = os.Rename(temporary.Name(), path)
	}
	if err != nil {
		_ = os.Remove(temporary.Name())
		return fmt.Errorf("--%s: %w", settings.SettingAddressesFile.Flag, err)
	}
	return nil
}
