package admin

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"

	"github.com/fitzwire/fitz/generated/go/settings"
)

// ownPaths are those that a cluster's node answers itself, besides the probes and the files of
// the live page. They need no token if there is none, so they must show nothing of a tenant.
var ownPaths = map[string]bool{
	settings.AdminPathMetrics: true, settings.AdminPathCluster: true, settings.AdminPathClusterChecksum: true,
}

// Forwarding returns the admin interface of a cluster's node. It answers probes and questions about
// the node itself, and passes every other request to the leader. Both check the token and its role, because only this
// node knows who can reach its listener. dial connects to the leader's interface.
func Forwarding(o Options, probes map[string]http.Handler, dial func(context.Context) (net.Conn, error)) http.Handler {
	o.probes = probes
	own := Handler(o)
	proxy := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", "leader"
			r.Out.URL.RawQuery = r.In.URL.RawQuery // the proxy would drop what is malformed, which a change must reject
		},
		Transport: &http.Transport{
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				leader, err := dial(ctx)
				if err != nil && !errors.Is(err, ErrListenerMismatch) {
					return nil, ErrNoLeader
				}
				return leader, err
			},
			DisableKeepAlives: true, DisableCompression: true,
		},
		ErrorLog: slog.NewLogLogger(o.Log.Handler(), slog.LevelDebug),
		ErrorHandler: func(w http.ResponseWriter, r *http.Request, err error) {
			extendWrite(w)
			if errors.Is(err, ErrListenerMismatch) {
				ListenerMismatch(w)
				return
			}
			if settings.AdminPaths[r.URL.Path].Changes && !errors.Is(err, ErrNoLeader) {
				panic(http.ErrAbortHandler) // the leader may have made the change, so no answer would be true
			}
			NoLeader(w)
		},
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path, known := settings.AdminPaths[r.URL.Path]
		if path.Open || ownPaths[r.URL.Path] {
			own.ServeHTTP(w, r)
			return
		}
		switch admitted := o.admit(w, r); {
		case admitted == nil:
		case !known && holderOf(admitted) != Root && holderOf(admitted) != (Holder{}):
			own.ServeHTTP(w, r) // a newer leader may have this path, but this node cannot tell which role it needs
		case r.URL.Path == settings.AdminPathFamilyImport:
			body := newSteadyBody(w, admitted)
			admitted.Body = body
			proxy.ServeHTTP(steady(w, r), admitted)
			_ = body.control.Flush() // discardRest may have to wait for the proxy's last read
			body.discardRest()
		default:
			proxy.ServeHTTP(steady(w, r), admitted)
		}
	})
}
