package instance

import (
	"errors"
	"net/http"
	"time"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/httpapi"
	"github.com/fitzwire/fitz/broker/internal/host"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// serveHTTPAPI serves a WebSocket door that also has the HTTP API.
func (in *instance) serveHTTPAPI(d *host.Door) {
	door := in.host.SessionDoor(d.Config)
	api := &httpapi.Server{
		Limits: &in.Config.Limits, Origins: in.Config.Origins, Hosts: in.Config.HTTPAPIHosts,
		Anonymous: d.Config.Auth == config.AuthAnonymous, Loopback: d.Config.Loopback(),
		Bodies: in.httpBodies, Transfers: in.httpTransfers, Metrics: in.metrics.Broker, Unavailable: in.whyUnavailable,
		Open: func(conn transport.Conn, accepted *transport.Accepted) session.Short {
			return in.openShortSession(conn, accepted, door)
		},
	}
	others := in.webSocket(door)
	in.acceptor.ServeHTTPAPI(d.Socket, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		accepted := host.Accepted(r.Context())
		if !httpapi.Serves(r) {
			if r.Header.Get("Upgrade") != "" && !in.leads() && in.currentState() == adminapi.StatusStateDraining {
				panic(http.ErrAbortHandler) // the door is open only for the API (W-37)
			}
			accepted.Entry.Reuse() // a proxy may upgrade a connection from its pool
			others.ServeHTTP(closingResponse{w}, r)
			return
		}
		if !in.acceptor.WhileOpen(func() { api.Serve(w, r, accepted) }) {
			panic(http.ErrAbortHandler) // its connection is closed already
		}
		closeWhenRelayLeaves(accepted)
	}), httpapi.LongHeadProblem())
}

func (in *instance) whyUnavailable() string {
	if in.ready() {
		return ""
	}
	return "the broker is starting or shutting down"
}

// answersDuringDrain reports whether a door stays open for the 503s of the HTTP API. A cluster's node
// answers for its lifetime.
func (in *instance) answersDuringDrain(d *host.Door) bool {
	return d.Config.HTTPAPI && !in.leads()
}

var errNoHTTPAPI = errors.New("this is no WebSocket upgrade; the HTTP API needs fitzd --http-api and a path such as /v1/queue.send")

// seeksHTTPAPI reports whether a request that the HTTP API does not serve was probably meant for it.
func seeksHTTPAPI(r *http.Request) bool { return httpapi.Serves(r) || r.Method == http.MethodPost }

// pointToHTTPAPI rejects such a request as a bad upgrade (W-20), and says what it lacks.
func (in *instance) pointToHTTPAPI(w http.ResponseWriter, r *http.Request) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Unix(1, 0)) // its body is not waited for
	http.Error(w, errNoHTTPAPI.Error(), http.StatusBadRequest)
	in.acceptor.UpgradeRefused(r, errNoHTTPAPI)
}

// closingResponse ends its connection unless it upgrades it, as on a listener without the HTTP API.
type closingResponse struct{ http.ResponseWriter }

func (c closingResponse) WriteHeader(status int) {
	if status != http.StatusSwitchingProtocols {
		c.Header().Set("Connection", "close")
	}
	c.ResponseWriter.WriteHeader(status)
}

func (c closingResponse) Write(p []byte) (int, error) {
	c.Header().Set("Connection", "close")
	return c.ResponseWriter.Write(p)
}

func (c closingResponse) Unwrap() http.ResponseWriter { return c.ResponseWriter }

// openShortSession is openSession for an HTTP request.
func (in *instance) openShortSession(conn transport.Conn, accepted *transport.Accepted, door session.Door) session.Short {
	if !in.leads() {
		return in.hub.OpenShort(conn, accepted.Entry, door)
	}
	s := in.hub.OpenShort(leasedConn{conn, in.Term.MaySend}, accepted.Entry, door)
	in.sendAwayWithRelay(s.Session, accepted)
	return s
}

// idleRelayGrace is how long a kept-alive connection stays once its follower shuts down, so that a request
// that is on its way gets a 503.
const idleRelayGrace = time.Second

// closeWhenRelayLeaves keeps an idle connection from delaying the shutdown of the follower that relays it.
func closeWhenRelayLeaves(accepted *transport.Accepted) {
	if relayed, ok := accepted.Raw().(relay); ok {
		relayed.OnLeaving(func() {
			time.AfterFunc(idleRelayGrace, func() { _ = accepted.Close() }) // it may be closed already
		})
	}
}
