package httpapi

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"

	"github.com/fitzwire/fitz/broker/httpapi/endpoint"
)

// This file has what the routes with server-sent events share.

// appendEvent appends one event. data is JSON on one line, so a user's text cannot start a field or an event.
func appendEvent(dst []byte, name, id string, data []byte) []byte {
	if id != "" {
		dst = fmt.Appendf(dst, "id: %s\n", id)
	}
	return fmt.Appendf(dst, "event: %s\ndata: %s\n\n", name, bytes.TrimSpace(data))
}

// countJSON is the data of an event that reports a gap.
func countJSON(count uint64) []byte { return fmt.Appendf(nil, `{"count":"%d"}`, count) }

// sendEvents writes events, and before the first ones the response's head. Without any it writes a comment,
// which keeps proxies from closing the stream and detects a client that has vanished.
func (x *exchange) sendEvents(events []byte) error {
	if x.begun == "" {
		x.session.endless = true
		x.response.Header().Set("Connection", "close") // the stream may end because this broker does
		x.beginStream(typeEvents)
	}
	if len(events) == 0 {
		events = []byte(":\n\n")
	}
	if err := x.writePart(events); err != nil {
		return err
	}
	return x.session.interruption(x.request.Context())
}

// keepalive is the longest silence of an event stream.
func (x *exchange) keepalive() time.Duration {
	return time.Duration(x.server.Limits.HTTPEventKeepaliveMs) * time.Millisecond
}

// queryMembers returns those of the named query parameters that the request has, as members for poll.
func (x *exchange) queryMembers(names ...string) map[string]any {
	members := map[string]any{}
	for _, name := range names {
		if value, given := x.query[name]; given {
			members[name] = value
		}
	}
	return members
}

// poll calls an endpoint that can wait. It decodes the reply and also returns it.
func (x *exchange) poll(name string, members map[string]any, wait time.Duration, into any) ([]byte, error) {
	unary, unknown := endpoint.Find(name)
	if unknown != nil {
		return nil, unknown
	}
	limits := x.server.Limits
	members["wait"] = fmt.Sprint(min(wait.Milliseconds(), limits.HTTPEventKeepaliveMs, limits.HTTPWaitMsMax), "ms")
	body, err := json.Marshal(members)
	if err != nil {
		return nil, err
	}
	x.release() // the previous reply is written
	result, err := unary.Call(x.request.Context(), x.session, endpoint.Request{Body: body, Limits: limits, Reserve: x.reserve})
	if err != nil {
		return nil, err
	}
	return result.JSON, json.Unmarshal(result.JSON, into)
}
