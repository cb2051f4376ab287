package host

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// AdminOptions returns the options that every admin interface has, whether it answers or forwards.
func (a *Acceptor) AdminOptions(d *Door) admin.Options {
	return admin.Options{
		Log: a.Log, Refused: a.AdminRefused, Token: a.Host.keys.adminToken, OpenReads: a.Config.AdminOpenReads,
		Named: a.Host.keys.namedTokens, Audit: a.Host.Audit,
		Port: d.Socket.Addr().(*net.TCPAddr).AddrPort().Port(), AnyHost: !d.Config.Loopback(),
	}
}

// ServeAdmin serves an admin listener. It counts the requests, so that the store is not closed under one.
func (a *Acceptor) ServeAdmin(listener net.Listener, handler http.Handler) {
	a.admins = append(a.admins, a.serveHTTP(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// With a long send buffer a write resumes only after megabytes, so a slow reader would seem to have stalled.
		transport.LimitUnsent(Accepted(r.Context()).Raw(), bounds.SessionUnsentBytes)
		if !a.WhileOpen(func() { handler.ServeHTTP(w, r) }) {
			panic(http.ErrAbortHandler) // its connection is closed already
		}
	})))
}

// WhileOpen runs an admin request, for which Close waits. After Close it runs nothing.
func (a *Acceptor) WhileOpen(request func()) (ran bool) {
	if !a.administering.enter() {
		return false
	}
	defer a.administering.leave()
	request()
	return true
}

// adminGrace is how long DrainAdmin waits.
const adminGrace = time.Second

// DrainAdmin lets the admin requests finish, such as the one that has asked for a handover.
func (a *Acceptor) DrainAdmin(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, adminGrace)
	defer cancel()
	for _, server := range a.admins {
		_ = server.Shutdown(ctx) // the requests that remain end with Close
	}
}

// AdminRefused counts a request that the admin interface refused.
func (a *Acceptor) AdminRefused(reason string) {
	a.Metrics.Broker.AdminRefusalsTotal.WithLabelValues(reason).Inc()
}
