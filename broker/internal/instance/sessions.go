package instance

import (
	"net"
	"net/http"
	"time"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/internal/host"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// accept makes a session of each TCP connection or QUIC stream, until the listener is closed.
func (in *instance) accept(
	listener net.Listener, door session.Door, newConn func(net.Conn, int, *transport.Inbound) transport.Conn,
) {
	for {
		nc, err := listener.Accept()
		if err != nil {
			return // closed
		}
		accepted := nc.(*transport.Accepted)
		conn := newConn(accepted, int(in.Config.Limits.FrameRecvMax), in.inbound)
		in.session(conn, accepted, door)
	}
}

// session serves a new connection in its own goroutine.
func (in *instance) session(conn transport.Conn, accepted *transport.Accepted, door session.Door) {
	if !in.acceptor.RunSession(func() *session.Session { return in.openSession(conn, accepted, door) }) {
		conn.Abort() // the broker has ended
	}
}

// webSocket answers probes and makes sessions of upgrades (W-20). Paths are compared as they are: a multiplexer would redirect those that it
// can shorten.
func (in *instance) webSocket(door session.Door) http.Handler {
	probes := admin.Probes(in.currentState)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// A client may use any path but /healthz for its session, even that of another probe.
		upgrades := r.Header.Get("Upgrade") != "" && r.URL.Path != settings.AdminPathHealthz
		if probe := probes[r.URL.Path]; probe != nil && !upgrades {
			probe.ServeHTTP(w, r)
			return
		}
		if seeksHTTPAPI(r) && transport.AllowsOrigin(in.Config.Origins, r) {
			in.pointToHTTPAPI(w, r)
			return
		}
		if in.currentState() == adminapi.StatusStateStarting {
			in.holdUntilReady(w, r)
		}
		in.upgrade(w, r, in.Config.Origins, door)
	})
}

// holdUntilReady delays a request until the start is complete. It aborts the request if the connection closes first.
func (in *instance) holdUntilReady(w http.ResponseWriter, r *http.Request) {
	select {
	case <-in.becameReady:
	case <-r.Context().Done():
		panic(http.ErrAbortHandler)
	}
	deadline := time.Now().Add(domain.Ms(in.Config.Limits.SessionWriteTimeoutMs))
	_ = http.NewResponseController(w).SetWriteDeadline(deadline) // on a closed connection the upgrade fails too
}

// upgrade makes a session of a request from one of the origins, or answers it with a refusal.
func (in *instance) upgrade(w http.ResponseWriter, r *http.Request, origins []string, door session.Door) {
	upgrader := transport.Upgrader{Origins: origins, MaxMessage: int(in.Config.Limits.FrameRecvMax), Inbound: in.inbound}
	conn, err := upgrader.Upgrade(w, r)
	if err != nil {
		in.acceptor.UpgradeRefused(r, err)
		return
	}
	in.session(conn, host.Accepted(r.Context()), door)
}
