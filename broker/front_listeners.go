package broker

import (
	"context"
	"net"
	"net/http"
	"slices"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// authClosed is the authentication of a live page that gets no session.
const authClosed = "closed"

// Listener returns the listener with a name, as far as the leader enforces it (CL-19). Each node checks
// its admin listeners' TLS and admin token itself, which leaves the authentication of the live page's sessions.
func (f *Front) Listener(name string) (l config.Listener, found bool) {
	i := slices.IndexFunc(f.host.doors, func(d *door) bool { return d.config.Name == name })
	if i < 0 {
		return l, false
	}
	l = f.host.doors[i].config
	if l.Transport == config.TransportAdmin {
		l.Auth, l.TLS = f.host.pageAccess(l, admin.Root).Auth, nil
		if l.Auth == adminapi.PageAccessAuthNone {
			l.Auth = authClosed
		}
	}
	return l, true
}

// serveMismatches starts the servers behind AnswerMismatch.
func (f *Front) serveMismatches() {
	a := f.host.acceptor
	probes := admin.Probes(f.node.State)
	delete(probes, settings.AdminPathReadyz) // the node is alive, but this port serves nobody
	answer := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if probe := probes[r.URL.Path]; probe != nil {
			probe.ServeHTTP(w, r)
			return
		}
		admin.ListenerMismatch(w)
	})
	f.mismatches = map[string]*handoff{}
	for _, d := range f.host.doors {
		if name := d.config.Name; d.config.Transport == config.TransportWebSocket && f.mismatches[name] == nil {
			f.mismatches[name] = newHandoff(d.socket.Addr())
			listener := transport.Listen(f.mismatches[name], a.slots, a.preauth, a.acceptFailed(name))
			listener.Secure(a.keys.secure[d.config])
			a.serveWebSocket(listener, answer)
		}
	}
}

// AnswerMismatch tells a WebSocket client that the leader has rejected its listener. If it reports false,
// the caller must reset the connection. On TCP any answer would count as a rejected JWT, and keep the
// client from trying another node (W-26, C-26).
func (f *Front) AnswerMismatch(ctx context.Context, listener string, nc net.Conn) (taken bool) {
	h := f.mismatches[listener]
	return h != nil && h.pass(ctx, nc) == nil
}
