// Package endpoint serves the unary calls of the HTTP API: it turns a JSON request into wire requests on a session,
// and their replies into JSON or a Problem.
//
// It interprets the tables of generated/go/endpoints, so a new operation or option needs no code here. Only an endpoint
// that the specification marks as custom has a function of its own. Everything is safe for concurrent use.
package endpoint

import (
	"context"
	"fmt"
	"net/http"
	"sync"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/endpoints"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/httpshape"
	"github.com/fitzwire/fitz/internal/input"
)

// Session is the broker session of one HTTP request. The values that it returns belong to the caller.
type Session interface {
	// Call sends a request and returns its reply, which may be an error reply.
	Call(ctx context.Context, typ wire.MessageType, value []byte) ([]byte, error)
	// CallAll sends requests without waiting between them, and returns their replies in the same order.
	CallAll(ctx context.Context, typ wire.MessageType, values [][]byte) ([][]byte, error)
	// Send sends an uncorrelated record.
	Send(typ wire.MessageType, value []byte) error
	// Next returns the next uncorrelated record.
	Next(ctx context.Context) (wire.MessageType, []byte, error)
}

// Request is what an endpoint reads of an HTTP request.
type Request struct {
	Body   []byte
	Header http.Header // may be nil
	Limits *bounds.Limits
	// Reserve counts memory for http_bodies_total_bytes_max until the request ends. It fails if none is left.
	Reserve func(bytes int64) error
}

// Result is a successful reply.
type Result struct {
	JSON []byte // one line
	// Undo releases what the request has reserved, if its client cannot be told. It needs the same session, and may be nil.
	Undo func(context.Context)
}

// Endpoint is one unary call.
type Endpoint struct {
	shape                *httpshape.Endpoint
	run                  flow
	newRequest, newReply func() wire.Value

	takesValues, returnsValues bool // its request, or its reply, can have a large value
}

// flow reads a request and executes it. It returns a pointer to the struct that the reply's members name.
type flow func(context.Context, *exchange) (reply any, err error)

// index is built at the first request, so that a broker without the API allocates nothing for it.
var index struct {
	once   sync.Once
	byName map[string]*Endpoint
}

func lookup(name string) *Endpoint {
	index.once.Do(func() {
		index.byName = map[string]*Endpoint{}
		for i := range endpoints.All {
			index.byName[endpoints.All[i].Name] = newEndpoint(&endpoints.All[i])
		}
	})
	return index.byName[name]
}

func newEndpoint(shape *httpshape.Endpoint) *Endpoint {
	e := &Endpoint{shape: shape, takesValues: hasValues(shape.Request), returnsValues: hasValues(shape.Reply)}
	switch {
	case shape.Custom:
		e.run = customFlow(shape.Name)
	case !shape.Streamed:
		e.run = plain
	}
	for _, m := range wire.Messages {
		switch {
		case m.Type != wire.MessageType(shape.Type):
		case m.Part == wire.Ask:
			e.newRequest = m.New
		case m.Part == wire.Success:
			e.newReply = m.New
		}
	}
	return e
}

func customFlow(name string) flow {
	switch name {
	case "queue.send_many":
		return sendMany
	case "queue.receive":
		return receive
	case "queue.complete", "queue.retry", "queue.reject", "queue.snooze", "queue.release":
		return settle
	case "queue.extend", "queue.progress", "queue.await_step", "queue.fail_step", "queue.restart":
		return useReservation
	case "queue.steps":
		return readSteps
	case "stream.append":
		return appendRecords
	case "kv.scan":
		return scan
	case "kv.hold":
		return hold
	case "stream.read":
		return readStream
	case "commit.apply":
		return applyCommit
	case "notice.publish":
		return publish
	case "rpc.call":
		return callWorker
	}
	return nil
}

// Find returns the endpoint with a name such as queue.send, or a problem that names the alternative.
func Find(name string) (*Endpoint, *Problem) {
	if e := lookup(name); e != nil && e.run != nil {
		return e, nil
	}
	p := &Problem{Status: http.StatusNotFound, Code: codeInvalid}
	for _, a := range endpoints.Alternatives {
		if a.Name == name {
			p.Message = name + " is not available over HTTP. " + a.Advice
			return nil, p
		}
	}
	var names []string
	for i := range endpoints.All {
		names = append(names, endpoints.All[i].Name)
	}
	name = excerpt(name)
	p.Message = fmt.Sprintf("there is no endpoint %q%s", name, input.Suggestion(name, names))
	return nil, p
}

// ReadOnly reports whether the endpoint changes nothing.
func (e *Endpoint) ReadOnly() bool { return e.shape.ReadOnly }

// Call executes a request. The error is a *Problem, or an error of the session.
func (e *Endpoint) Call(ctx context.Context, s Session, r Request) (Result, error) {
	x := &exchange{Request: r, endpoint: e, session: s}
	reply, err := e.run(ctx, x)
	if err != nil {
		x.blame(ctx, err)
		explainMissingJob(err)
		return Result{}, err
	}
	var values map[int]content
	if e.returnsValues && !x.asFiles {
		if values, err = x.readValues(ctx, reply); err != nil {
			return Result{}, err
		}
	}
	text := appendJSONWith(make([]byte, 0, 128), e.shape.Reply, reply, values)
	if !x.inline {
		return Result{JSON: text, Undo: x.undo}, nil
	}
	contents, err := x.readBodies(ctx, reply, len(text))
	if err != nil {
		if x.undo != nil {
			x.undo(ctx)
		}
		return Result{}, err
	}
	if len(contents) > 0 {
		text = appendJSONWith(text[:0], e.shape.Reply, reply, contents)
	}
	return Result{JSON: text, Undo: x.undo}, nil
}

// Parse reads the JSON request of a streaming endpoint, which must exist, into the request of its operation.
func Parse(name string, r Request, into wire.Value) error {
	return new(parser).parse(lookup(name).shape, r, into)
}

// OpenAPI returns the API's description.
func OpenAPI() string { return endpoints.OpenAPI }

// AppendLease appends one item of the reply of lease.list.
func AppendLease(dst []byte, lease *wire.LeaseItem) []byte {
	leases := &lookup("lease.list").shape.Reply[0]
	return appendJSON(dst, leases.Members[0].Members, lease)
}
