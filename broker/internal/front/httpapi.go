package front

import (
	"context"
	"net"
	"net/http"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/httpapi"
	"github.com/fitzwire/fitz/broker/internal/host"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// serveUnavailable starts, for each listener with the HTTP API, a server that checks requests as usual and then
// rejects them. It resets any other client (CL-11).
func (f *Server) serveUnavailable() {
	a := f.Host.Acceptor
	f.unavailable = map[string]*transport.Handoff{}
	for _, d := range a.Doors {
		if !d.Config.HTTPAPI || f.unavailable[d.Config.Name] != nil { // localhost has two sockets
			continue
		}
		api := f.rejectingAPI(d.Config)
		socket := transport.NewHandoff(d.Socket.Addr())
		f.unavailable[d.Config.Name] = socket
		a.ServeHandoff(d, socket, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			accepted := host.Accepted(r.Context())
			if !httpapi.Serves(r) {
				accepted.Reset()
				panic(http.ErrAbortHandler)
			}
			api.Serve(w, r, accepted)
		}))
	}
}

// rejectingAPI returns a listener's HTTP API without a broker.
func (f *Server) rejectingAPI(l config.Listener) *httpapi.Server {
	a := f.Host.Acceptor
	return &httpapi.Server{
		Limits: &a.Config.Limits, Origins: a.Config.Origins, Hosts: a.Config.HTTPAPIHosts,
		Anonymous: l.Auth == config.AuthAnonymous, Loopback: l.Loopback(),
		Metrics: a.Metrics.Broker, Unavailable: f.whyUnavailable,
	}
}

// FollowRelayed is broker.Front.FollowRelayed.
func (f *Server) FollowRelayed(l config.Listener) transport.RelayObserver {
	if !l.HTTPAPI || l.TLS != nil {
		return nil
	}
	return f.rejectingAPI(l).Follow()
}

func (f *Server) whyUnavailable() string {
	if f.Node.State() == adminapi.ClusterStateDraining {
		return "this node is shutting down; send the request to another one"
	}
	return "no leader has taken the request within cluster_hold_ms; send it again, or to another node"
}

// AnswerUnavailable is broker.Front.AnswerUnavailable.
func (f *Server) AnswerUnavailable(ctx context.Context, listener string, nc net.Conn) (taken bool) {
	socket := f.unavailable[listener]
	return socket != nil && socket.Pass(ctx, nc) == nil
}
