package httpapi

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// exchange is one request and its response.
type exchange struct {
	server   *Server
	request  *http.Request
	response http.ResponseWriter
	control  *http.ResponseController
	accepted *transport.Accepted

	query     map[string]string
	session   *shortSession // nil until the request's head has passed its checks
	bodyRead  bool
	reserved  int64  // see reserve
	transfers bool   // it counts for Server.Transfers
	begun     string // the response's content type, once its head is written

	hasToken    bool // it has presented a JWT
	eventSource bool // the client accepts only events, like a browser's EventSource
}

// after returns a deadline for a socket, whose time is real.
func after(ms int64) time.Time { return time.Now().Add(time.Duration(ms) * time.Millisecond) }

// All responses share these header values, which package http only reads.
var noSniff, noStore = []string{"nosniff"}, []string{"no-store"}

// begin writes the response's head. Only an admitted client keeps its connection.
func (x *exchange) begin(status int, contentType string) {
	header := x.response.Header()
	header["Content-Type"], header["X-Content-Type-Options"], header["Cache-Control"] = []string{contentType}, noSniff, noStore
	if x.session == nil || !x.session.usable() || !x.bodyRead {
		header.Set("Connection", "close")
	}
	x.begun = contentType
	x.server.Metrics.HTTPRequestsTotal.WithLabelValues(strconv.Itoa(status)).Inc()
	x.response.WriteHeader(status)
}

// beginStream starts a successful response that is written in parts.
func (x *exchange) beginStream(contentType string) {
	// With a long send buffer a write resumes only after megabytes, so a slow reader would seem to have stalled.
	transport.LimitUnsent(x.accepted.Raw(), bounds.SessionUnsentBytes)
	x.response.Header().Set("X-Accel-Buffering", "no") // nginx would hold the parts back
	x.begin(http.StatusOK, contentType)
}

// write hands a part of the body to the socket, which has session_write_timeout_ms to take it.
func (x *exchange) write(part []byte) error {
	if err := x.control.SetWriteDeadline(after(x.server.Limits.SessionWriteTimeoutMs)); err != nil {
		return err
	}
	if _, err := x.response.Write(part); err != nil {
		return err
	}
	return x.control.Flush()
}

// errHeadOnly ends the route of a HEAD request, whose response is complete.
var errHeadOnly = errors.New("the response has no body")

// writePart is write for a response that goes on. It returns errHeadOnly if nobody will read the rest.
func (x *exchange) writePart(part []byte) error {
	if err := x.write(part); err != nil || x.request.Method != http.MethodHead {
		return err
	}
	return errHeadOnly
}

// answer writes a whole response.
func (x *exchange) answer(status int, contentType string, body []byte) error {
	x.response.Header().Set("Content-Length", strconv.Itoa(len(body)))
	x.begin(status, contentType)
	return x.write(body)
}

// fail reports an error as a problem, or as the last event. Any other response that has begun is cut off, so
// that it cannot pass for complete.
func (x *exchange) fail(err error) {
	p := problemOf(err)
	switch {
	case errors.Is(err, errHeadOnly):
		return
	case errors.Is(err, context.Canceled): // the client is gone
	case x.begun == typeEvents:
		err = x.write(appendEvent(nil, "error", "", p.JSON()))
	case x.begun == "" && x.eventSource && p.Retryable: // after any other status it would never reconnect
		err = x.answer(http.StatusOK, typeEvents, appendEvent(nil, "error", "", p.JSON()))
	case x.begun == "":
		switch p.Status {
		case http.StatusUnauthorized:
			x.response.Header().Set("WWW-Authenticate", x.challenge())
		case http.StatusServiceUnavailable, http.StatusTooManyRequests:
			x.response.Header().Set("Retry-After", "1")
		}
		err = x.answer(p.Status, typeProblem, line(p.JSON()))
	}
	if err != nil {
		panic(http.ErrAbortHandler)
	}
}

// close ends the session. The response is written by then, so a drain waits for it.
func (x *exchange) close() {
	if x.transfers {
		x.server.Transfers.Release(x.session.short.Family(), transferBytes)
	}
	if x.session != nil {
		x.release()
		x.session.close()
	}
	if !x.bodyRead {
		x.discardBody()
	}
}

// A rejected body is read off while so many bytes arrive in so much time.
const (
	discardBytes = 8 << 10
	discardMs    = 500
)

// discardBody reads off a rejected body, for about connect_wait_ms at most. Many clients read the response only
// after they have sent everything, and would otherwise see just a broken connection.
func (x *exchange) discardBody() {
	discard(x.request.Body, x.control.SetReadDeadline, x.server.Limits.ConnectWaitMs)
}

func discard(from io.Reader, setDeadline func(time.Time) error, limitMs int64) {
	for end := after(limitMs); time.Now().Before(end); {
		_ = setDeadline(after(discardMs)) // on a closed connection the read fails
		if _, err := io.CopyN(io.Discard, from, discardBytes); err != nil {
			return
		}
	}
}
