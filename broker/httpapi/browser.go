package httpapi

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/broker/transport"
)

// This file keeps web pages from using the API, unless their origin is configured.

// checkBrowser rejects what a foreign page can send, and lets a configured one read the response.
func (x *exchange) checkBrowser() error {
	origin, site := x.request.Header.Get("Origin"), x.request.Header.Get("Sec-Fetch-Site")
	// The requests of images, frames and links carry no Origin.
	embedded := origin == "" && (site == "cross-site" || site == "same-site")
	if embedded || !transport.AllowsOrigin(x.server.Origins, x.request) {
		return denial(http.StatusForbidden, "the request's origin is not listed in websocket_origins")
	}
	if origin != "" {
		header := x.response.Header()
		header.Set("Access-Control-Allow-Origin", origin)
		header.Set("Access-Control-Expose-Headers", "Retry-After, WWW-Authenticate")
		header.Set("Vary", "Origin")
	}
	if !x.server.acceptsHost(x.request.Host) {
		return denial(http.StatusForbidden, "on an anonymous listener, Host must name this machine or be listed in http_api_hosts")
	}
	return nil
}

// acceptsHost reports whether a Host header rules out a page that has pointed its own name at the broker (DNS
// rebinding). Such a page has no credentials. The port is not compared, because that of a follower, a proxy
// or a container differs from the listener's.
func (s *Server) acceptsHost(host string) bool {
	if !s.Anonymous {
		return true
	}
	name := strings.ToLower((&url.URL{Host: host}).Hostname())
	if name == "localhost" || slices.Contains(s.Hosts, name) {
		return true
	}
	ip, err := netip.ParseAddr(name)
	return err == nil && (!s.Loopback || ip.Unmap().IsLoopback())
}

func isPreflight(r *http.Request) bool {
	return r.Method == http.MethodOptions && r.Header.Get("Origin") != ""
}

const allowedHeaders = "Authorization, Content-Type, Idempotency-Key, Last-Event-ID, traceparent, tracestate, baggage"

// answerPreflight permits a route's method and the API's headers, but no cookies.
func (x *exchange) answerPreflight(method string) {
	header := x.response.Header()
	header.Set("Access-Control-Allow-Methods", method)
	header.Set("Access-Control-Allow-Headers", allowedHeaders)
	header.Set("Access-Control-Max-Age", "600")
	x.begin(http.StatusNoContent, typeJSON)
}
