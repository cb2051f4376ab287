package httpapi

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/httpapi/endpoint"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

// This file reads a request within its limits.

// checkHead checks the method, the body's type and the query. No route accepts a type that a browser may
// send without a preflight.
func (x *exchange) checkHead(to route) error {
	r := x.request
	allowed := []string{to.method}
	if to.method == http.MethodGet {
		allowed = append(allowed, http.MethodHead)
	}
	if !slices.Contains(allowed, r.Method) {
		x.response.Header().Set("Allow", strings.Join(allowed, ", "))
		return rejection(http.StatusMethodNotAllowed, "%s takes the method %s", r.URL.Path, to.method)
	}
	contentType, _, _ := strings.Cut(r.Header.Get("Content-Type"), ";")
	switch encoding := r.Header.Get("Content-Encoding"); {
	case to.contentType == "" && r.ContentLength != 0:
		return rejection(http.StatusBadRequest, "%s takes no body", r.URL.Path)
	case to.contentType != "" && !strings.EqualFold(strings.TrimSpace(contentType), to.contentType):
		return rejection(http.StatusUnsupportedMediaType, "%s needs the header Content-Type: %s", r.URL.Path, to.contentType)
	case encoding != "" && !strings.EqualFold(encoding, "identity"):
		return rejection(http.StatusUnsupportedMediaType, "Content-Encoding is not supported; send the body uncompressed")
	}
	return x.parseQuery(to.parameters)
}

// parseQuery accepts each of the known parameters once.
func (x *exchange) parseQuery(known []string) error {
	if x.request.URL.RawQuery == "" {
		return nil
	}
	query, err := url.ParseQuery(x.request.URL.RawQuery)
	if err != nil {
		return endpoint.Invalid("", "the query is malformed: %v", err)
	}
	x.query = make(map[string]string, len(query))
	for name, values := range query {
		switch {
		case !slices.Contains(known, name):
			return endpoint.Invalid("", "unknown query parameter %.64q; this path takes %s", name, cmp.Or(strings.Join(known, ", "), "none"))
		case len(values) > 1 || !utf8.ValidString(values[0]):
			return endpoint.Invalid(name, "must be given once, as UTF-8")
		}
		x.query[name] = values[0]
	}
	return nil
}

// routeParameter returns a required query parameter that holds a route or selector. Its domain checks the grammar.
func (x *exchange) routeParameter(name string) (string, error) {
	value := x.query[name]
	if value == "" || len(value) > bounds.RouteBytesMax {
		return "", endpoint.Invalid(name, "this query parameter must have 1 to %d bytes", bounds.RouteBytesMax)
	}
	return value, nil
}

// flagParameter returns a query parameter that is true or false. An absent one is false.
func (x *exchange) flagParameter(name string) (bool, error) {
	value, given := x.query[name]
	if given && value != "true" && value != "false" {
		return false, endpoint.Invalid(name, "must be true or false")
	}
	return value == "true", nil
}

// firstBuffer is the memory that a body gets before any of it has arrived.
const firstBuffer = 4 << 10

// readJSON reads the whole body. Its buffer grows with the bytes that arrive, not with the declared length.
func (x *exchange) readJSON() (endpoint.Request, error) {
	limit, declared := x.server.Limits.HTTPBodyBytesMax, x.request.ContentLength
	most := limit + 1 // a byte more shows where the body ends
	if declared >= 0 {
		most = min(declared, limit) + 1
	}
	x.startReadTimeout()
	var body []byte
	for {
		have := int64(len(body))
		if max(have, declared) > limit {
			return endpoint.Request{}, rejection(http.StatusRequestEntityTooLarge,
				"the body exceeds %d bytes (http_body_bytes_max); send a larger payload to %sattachment.upload", limit, prefix)
		}
		if x.bodyRead {
			return endpoint.Request{
				Body: body, Header: x.request.Header, Limits: x.server.Limits, Reserve: x.reserve,
			}, nil
		}
		size := min(max(2*have, firstBuffer), most)
		if err := x.reserve(size - have); err != nil {
			return endpoint.Request{}, err
		}
		body = append(make([]byte, 0, size), body...)
		n, err := x.fill(body[have:size])
		if err != nil {
			return endpoint.Request{}, err
		}
		body = body[:len(body)+n]
	}
}

// startReadTimeout gives the following reads session_read_timeout_ms together. Package http lifts the deadline
// at the body's end, so it does not limit a wait.
func (x *exchange) startReadTimeout() {
	if !x.bodyRead {
		_ = x.control.SetReadDeadline(after(x.server.Limits.SessionReadTimeoutMs)) // on a closed connection the read fails
	}
}

// fill reads until p is full or the body is complete. Unlike io.ReadFull, it tells a short body from one
// that was cut off.
func (x *exchange) fill(p []byte) (filled int, _ error) {
	for filled < len(p) && !x.bodyRead {
		n, err := x.request.Body.Read(p[filled:])
		filled += n
		switch {
		case err == io.EOF:
			x.bodyRead = true
		case errors.Is(err, os.ErrDeadlineExceeded):
			return 0, transient(http.StatusRequestTimeout, sdk.CodeRequestTimeout, "the body did not arrive within session_read_timeout_ms")
		case err != nil:
			return 0, rejection(http.StatusBadRequest, "the body is cut off, or its chunks are malformed")
		}
	}
	return filled, nil
}

// reserve counts memory for the session's family until release. The first http_small_body_bytes are free, so that
// large bodies cannot keep a worker from extending or completing its job.
func (x *exchange) reserve(size int64) error {
	if more := pooled(x.reserved+size) - pooled(x.reserved); more > 0 && !x.server.Bodies.Take(x.session.short.Family(), more) {
		return transient(http.StatusServiceUnavailable, sdk.CodeRequestOverload, "http_bodies_total_bytes_max is reached")
	}
	x.reserved += size
	return nil
}

// release undoes every reserve.
func (x *exchange) release() {
	if size := pooled(x.reserved); size > 0 {
		x.server.Bodies.Release(x.session.short.Family(), size)
	}
	x.reserved = 0
}

// pooled returns how much of a request's memory counts for http_bodies_total_bytes_max.
func pooled(size int64) int64 { return max(size-bounds.HTTPSmallBodyBytes, 0) }
