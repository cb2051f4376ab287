package httpapi

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// This file has a follower's answer to a request that its leader has left without one. After a reset, a proxy
// would take the follower for dead as well.

// lateRequestMs is how long a connection without a request stays after its leader has failed, so that a request
// that is on its way gets an answer.
const lateRequestMs = 1000

// CanAnswer reports whether Answer should end the connection, after the leader has closed or lost it.
func (c *Relayed) CanAnswer(leaderClosed bool) bool {
	r, free := c.unanswered()
	return free && (r != nil || !leaderClosed)
}

// Answer responds in the leader's place, once nothing is relayed any more. It reports whether the connection
// should be closed in order. Otherwise it must be reset.
func (c *Relayed) Answer(client net.Conn) (orderly bool) {
	r, free := c.unanswered()
	relayed := r != nil
	_ = client.SetReadDeadline(after(lateRequestMs)) // on a closed connection the read fails
	for buffer := make([]byte, tapBuffer); free && r == nil; r, free = c.unanswered() {
		n, err := client.Read(buffer)
		if err != nil {
			return c.served // a new connection may be that of an SDK (C-26)
		}
		c.FromClient(buffer[:n])
	}
	if !free {
		return false
	}
	_ = client.SetWriteDeadline(after(c.server.Limits.SessionWriteTimeoutMs))
	if c.server.responseWithoutLeader(r, relayed).Write(client) != nil {
		return false
	}
	// Closing with unread bytes would reset the connection, and the client could lose the response.
	discard(client, client.SetReadDeadline, c.server.Limits.ConnectWaitMs)
	return true
}

// responseWithoutLeader returns the response to a request. relayed says that the leader may have received it.
func (s *Server) responseWithoutLeader(r *http.Request, relayed bool) *http.Response {
	w := &heldResponse{header: http.Header{}}
	x := &exchange{server: s, request: r, response: w, control: http.NewResponseController(w)}
	to, unknown := findRoute(strings.TrimPrefix(r.URL.Path, prefix))
	x.eventSource = to.events && r.Header.Get("Accept") == typeEvents
	denied := x.checkBrowser()
	switch {
	// The leader's settings and release may differ, so it can have applied what this node would reject.
	case relayed && r.Method == http.MethodPost && (to.writes || unknown != nil):
		p := transient(http.StatusBadGateway, sdk.CodeConnLost, "the leader was lost before it answered; it may have applied the request")
		p.OutcomeUnknown = true
		x.fail(p)
	case denied != nil:
		x.fail(denied)
	case unknown == nil && isPreflight(r):
		x.answerPreflight(to.method)
	default:
		x.fail(unavailable("the leader was lost before it answered; send the request again"))
	}
	return &http.Response{
		StatusCode: w.status, ProtoMajor: 1, ProtoMinor: 1, Header: w.header, Close: true, Request: r,
		ContentLength: int64(w.Len()), Body: io.NopCloser(&w.Buffer),
	}
}

// heldResponse is an http.ResponseWriter that writes to memory.
type heldResponse struct {
	bytes.Buffer
	header http.Header
	status int
}

func (h *heldResponse) Header() http.Header            { return h.header }
func (h *heldResponse) WriteHeader(status int)         { h.status = status }
func (*heldResponse) Flush()                           {}
func (*heldResponse) SetWriteDeadline(time.Time) error { return nil }
