package broker

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"

	"github.com/fitzwire/fitz/broker/audit"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// acceptor admits connections within their limits, and runs the goroutines behind a set of doors. A host
// has one, which a single broker's instance shares. Each lifetime has another for the connections that
// its node passes it.
type acceptor struct {
	*setup
	keys     *keys
	audit    *audit.Log
	observed *observed

	slots *transport.Slots
	// adminSlots are those of the admin interface, which answers when clients have taken all others.
	adminSlots *transport.Slots
	preauth    *transport.Preauth
	servers    []*http.Server // of WebSocket listeners
	admins     []*http.Server

	running       context.Context // of the tasks of run
	stop          context.CancelFunc
	accepting     sync.WaitGroup // accept loops, HTTP servers and the tasks of run
	administering gate           // requests of the admin interface
}

// newAcceptor returns an acceptor that limits only the total number of connections.
func newAcceptor(h *host, s *setup, o *observed) *acceptor {
	a := &acceptor{
		setup: s, keys: &h.keys, audit: h.audit, observed: o,
		slots: transport.NewSlots(h.connections), adminSlots: transport.NewSlots(bounds.AdminConnectionsMax),
	}
	a.running, a.stop = context.WithCancel(context.Background())
	m := o.broker
	m.ConnectionsLimit.Set(float64(h.connections))
	a.slots.Full = m.AcceptPausesTotal.Inc
	a.slots.Unread, a.adminSlots.Unread = m.UnreadResetsTotal.Inc, m.UnreadResetsTotal.Inc
	a.limitPreauth(h.connections, h.connections, nil)
	return a
}

// limitClients adds the limits for connections that become sessions: by address, and before the first
// record. It precedes listen.
func (a *acceptor) limitClients() {
	limits, o := &a.config.Limits, a.observed
	a.slots.Addresses = transport.NewAddresses(limits.ConnectionsPerAddressMax, o.broker.AddressRefusalsTotal.Inc)
	a.limitPreauth(int(limits.PreauthSessionsMax), int(limits.PreauthPerAddressMax), func(n int) {
		o.session.SessionsPreauth.Set(float64(n))
	})
}

func (a *acceptor) limitPreauth(total, perAddress int, changed func(int)) {
	a.preauth = transport.NewPreauth(a.clock, total, perAddress, changed)
	a.preauth.Evicted = func(bound string) { a.observed.broker.PreauthEvictionsTotal.WithLabelValues(bound).Inc() }
}

// listen puts admission and TLS before a door's socket.
func (a *acceptor) listen(d *door) *transport.Listener {
	slots, preauth := a.slots, a.preauth
	if d.config.Transport == config.TransportAdmin {
		slots = a.adminSlots
		preauth = transport.NewPreauth(a.clock, bounds.AdminConnectionsMax, bounds.AdminConnectionsMax, nil)
		preauth.Grace = 0
	}
	listener := transport.Listen(d.socket, slots, preauth, a.acceptFailed(d.config.Name))
	if !d.forwarded && d.config.Transport != config.TransportQUIC { // TLS is a part of QUIC
		a.guard(listener, d.config)
	}
	return listener
}

// guard gives a listener its TLS, or a warning about what it lacks and an ear for peers that think it has one.
func (a *acceptor) guard(listener *transport.Listener, l config.Listener) {
	a.warnOfClearTokens(l)
	listener.Secure(a.keys.secure[l])
	log := a.log.With("listener", l.Name)
	listener.Mistaken = func(remote net.Addr) { log.Debug("a peer speaks TLS to a plain listener", "remote", remote) }
}

// warnOfClearTokens reports that tokens cross a network where others can read them.
func (a *acceptor) warnOfClearTokens(l config.Listener) {
	switch {
	case l.Loopback() || l.TLS != nil:
	case l.Transport == config.TransportAdmin && a.keys.hasAdminTokens():
		a.log.Warn("the admin token crosses the network in clear text: give the listener TLS or a loopback address", "listener", l.Name)
	case l.Auth == config.AuthToken, l.Auth == config.AuthPeer:
		a.log.Warn("tokens cross the network in clear text unless something in front of this listener speaks TLS", "listener", l.Name)
	}
}

// acceptFailed returns what a listener calls when the system gives it no connection.
func (a *acceptor) acceptFailed(name string) func(error) {
	failures := a.observed.broker.AcceptFailuresTotal.WithLabelValues(name)
	return func(err error) {
		failures.Inc()
		a.log.Warn("accept failed", "listener", name, "error", err)
	}
}

// run starts a task whose context is cancelled by stop.
func (a *acceptor) run(task func(context.Context)) { a.accepting.Go(func() { task(a.running) }) }

// acceptedKey is the context key of the accepted connection behind an HTTP request.
type acceptedKey struct{}

// serveWebSocket serves a WebSocket listener until closeServers closes it.
func (a *acceptor) serveWebSocket(listener net.Listener, handler http.Handler) {
	a.servers = append(a.servers, a.serveHTTP(listener, handler))
}

// serveHTTP serves a listener until its server is closed.
func (a *acceptor) serveHTTP(listener net.Listener, handler http.Handler) *http.Server {
	wait := milliseconds(a.config.Limits.ConnectWaitMs)
	server := &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.Context().Value(acceptedKey{}).(*transport.Accepted).Unlimit()
			handler.ServeHTTP(w, r)
		}),
		ReadHeaderTimeout: wait,
		ReadTimeout:       wait,
		WriteTimeout:      milliseconds(a.config.Limits.SessionWriteTimeoutMs),
		MaxHeaderBytes:    transport.MaxHeaderBytes(a.config.Limits.HTTPHeaderBytesMax),
		ErrorLog:          slog.NewLogLogger(a.log.Handler(), slog.LevelDebug),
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
	a.accepting.Go(func() {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) && !errors.Is(err, net.ErrClosed) {
			a.log.Error("HTTP server failed", "error", err)
		}
	})
	return server
}

func closeServers(servers []*http.Server) {
	for _, server := range servers {
		_ = server.Close() // its connections are closed either way
	}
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
