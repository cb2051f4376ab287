// Package httpapi serves the HTTP API on a WebSocket listener (docs/protocol/http.md).
//
// Each request is a short session on the broker's ordinary dispatch, so authentication, permissions, limits
// and the audit are those of every client, and no domain knows about HTTP. Package endpoint maps JSON to wire
// messages. This package has the guards, the session, and the routes that stream.
//
// A request runs in the goroutine of its connection. Requests share only the pool of body memory and verified JWTs.
package httpapi

import (
	"context"
	"net/http"
	"strings"
	"sync"

	"github.com/fitzwire/fitz/broker/httpapi/endpoint"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/broker/share"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
)

const (
	prefix      = "/v1/"
	openAPIName = "openapi.json"

	typeJSON    = "application/json"
	typeProblem = "application/problem+json"
	typeBytes   = "application/octet-stream"
	typeEvents  = "text/event-stream"
)

// Server is the HTTP API of one listener. It is safe for concurrent use.
type Server struct {
	Limits  *bounds.Limits
	Origins []string // as transport.NormalizeOrigin returns them
	Hosts   []string // the setting http_api_hosts
	// Anonymous and Loopback describe the listener, and decide which Host headers it accepts.
	Anonymous, Loopback bool
	Bodies              *share.Pool // http_bodies_total_bytes_max, shared by all listeners
	Transfers           *share.Pool // the part of Bodies that files may take
	Metrics             *metrics.Broker
	// Unavailable returns why no request can be served now, or "".
	Unavailable func() string
	// Open starts the session of a request.
	Open func(transport.Conn, *transport.Accepted) session.Short
}

// Serves reports whether a request is for the API. A WebSocket upgrade is not, whatever its path (W-20).
// Other upgrades, such as the h2c that Java offers, are ignored.
func Serves(r *http.Request) bool {
	return strings.HasPrefix(r.URL.Path, prefix) && !strings.Contains(strings.ToLower(r.Header.Get("Upgrade")), "websocket")
}

// Serve answers a request that has arrived on a connection.
func (s *Server) Serve(w http.ResponseWriter, r *http.Request, accepted *transport.Accepted) {
	x := &exchange{server: s, request: r, response: w, control: http.NewResponseController(w), accepted: accepted}
	x.bodyRead = r.ContentLength == 0
	defer x.close()
	if err := x.serve(); err != nil {
		x.fail(err)
	}
}

// route is how one path is served. serve runs once the session is open.
type route struct {
	method      string
	contentType string   // of the request's body; empty if it has none
	parameters  []string // that its query may have
	writes      bool
	events      bool // it sends server-sent events
	serve       func(*exchange) error
}

var streamingRoutes = map[string]route{
	"stream.follow":       eventRoute(followStream, "selector", "from", "cursor", "skip_removed", "last_event_id", "inline"),
	"notice.subscribe":    eventRoute(followNotices, "selector"),
	"queue.follow":        eventRoute(followJob, "route", "id", "as_files"),
	"lease.list":          {method: http.MethodPost, contentType: typeJSON, serve: listLeases},
	"attachment.upload":   {method: http.MethodPost, contentType: typeBytes, parameters: []string{"route", "value"}, serve: upload},
	"attachment.download": {method: http.MethodGet, parameters: []string{"id", "size"}, serve: download},
}

func eventRoute(serve func(*exchange) error, parameters ...string) route {
	return route{method: http.MethodGet, parameters: append(parameters, tokenParameter), events: true, serve: serve}
}

func findRoute(name string) (route, error) {
	if name == openAPIName {
		return route{method: http.MethodGet}, nil
	}
	if found, ok := streamingRoutes[name]; ok {
		return found, nil
	}
	unary, unknown := endpoint.Find(name)
	if unknown != nil {
		return route{}, unknown
	}
	serve := func(x *exchange) error { return callUnary(x, unary) }
	return route{method: http.MethodPost, contentType: typeJSON, writes: !unary.ReadOnly(), serve: serve}, nil
}

// serve checks the request's head and authenticates it, and only then lets its route read the body.
func (x *exchange) serve() error {
	if err := x.checkBrowser(); err != nil {
		return err
	}
	name := strings.TrimPrefix(x.request.URL.Path, prefix)
	to, err := findRoute(name)
	if err != nil {
		return err
	}
	if isPreflight(x.request) {
		x.answerPreflight(to.method)
		return nil
	}
	if err := x.checkHead(to); err != nil {
		return err
	}
	if name == openAPIName {
		return x.answer(http.StatusOK, typeJSON, openAPI())
	}
	x.eventSource = to.events && x.request.Header.Get("Accept") == typeEvents
	if why := x.server.Unavailable(); why != "" {
		return unavailable(why)
	}
	token, inURL, err := x.bearerToken()
	if err != nil {
		return err
	}
	x.session = openSession(x.server, x.accepted, to.writes)
	if inURL {
		x.session.short.ExpectURLToken()
	}
	if err := x.session.connect(token); err != nil {
		return err
	}
	return to.serve(x)
}

var openAPI = sync.OnceValue(func() []byte { return []byte(endpoint.OpenAPI()) })

// callUnary serves an endpoint with one JSON request and one JSON reply. If the client cannot get the reply,
// it releases what the reply would have handed over.
func callUnary(x *exchange, unary *endpoint.Endpoint) error {
	request, err := x.readJSON()
	if err != nil {
		return err
	}
	ctx := x.request.Context()
	result, err := unary.Call(ctx, x.session, request)
	if err != nil {
		return err
	}
	if result.Undo != nil {
		err = ctx.Err() // the first write to a closed connection usually succeeds
	}
	if err == nil {
		err = x.answer(http.StatusOK, typeJSON, line(result.JSON))
	}
	if err != nil && result.Undo != nil {
		result.Undo(context.WithoutCancel(ctx))
	}
	return err
}
