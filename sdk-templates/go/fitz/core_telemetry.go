package fitz

import (
	"cmp"
	"context"
	"log/slog"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// Operation describes an operation that begins.
type Operation struct {
	Name   string // for example lease.acquire
	Domain string
	Route  string // concrete route or selector; it belongs into spans and logs, never into the labels of a metric
	Server string // address of the broker

	// Type is send, receive or settle for an operation that moves messages, and otherwise empty. It is the value of
	// AttributeOperationType.
	Type string
	// Background is true for a request that the SDK sends of its own accord: a consumer's polls, renewals and outcomes,
	// an outbox's batches, the polls of Follow, WatchPrefix and observers, and the transfer of a handler's large body.
	// A tracer makes no span for it.
	Background bool

	moved *moved
}

// moved is what an operation has sent, or has received for the program.
type moved struct {
	count   int
	headers []map[string]string // of received jobs
	routes  []string            // likewise
}

// Messages returns how many messages the operation has tried to send, or has received for the program. The result is
// valid once the operation ends. A consumer's polls report none, because Hooks.Process sees each of their jobs.
func (o Operation) Messages() int {
	if o.moved == nil {
		return 0
	}
	return o.moved.count
}

// ReceivedHeaders returns the headers of each job that Receive got. The result is valid once the operation ends, and
// the hook must not change it.
func (o Operation) ReceivedHeaders() []map[string]string {
	if o.moved == nil {
		return nil
	}
	return o.moved.headers
}

// ReceivedRoutes is ReceivedHeaders for the queue of each job, which differs from Route if that has a wildcard.
func (o Operation) ReceivedRoutes() []string {
	if o.moved == nil {
		return nil
	}
	return o.moved.routes
}

// ProcessInfo describes the job or call that a handler is about to get.
type ProcessInfo struct {
	Name      string            // OpQueueProcess or OpRPCProcess
	Route     string            // concrete route; it belongs into spans and logs, never into the labels of a metric
	Headers   map[string]string // of the job or call; the hook must not change them
	MessageID uint64            // 0 for a call
	Attempt   uint32            // counts from 1; 0 for a call
	Server    string            // address of the broker
}

// StepInfo describes one try of the function of a flow's step.
type StepInfo struct {
	Route     string // of the job's queue
	MessageID uint64 // of the job
	Step      string // the counted name, such as "mail#2"; it belongs into spans and logs, never into a metric's labels
	Try       int    // counts from 1 in each run of the handler
}

// Event is something that happened without being the result of a call. Its Name is one of the constants Event....
type Event struct {
	Name  string
	Route string // empty when the event belongs to none
	Count uint64 // how many, where that means something
	Err   error  // why, or nil
}

// Hooks are called for what a client does. Fields may be nil.
type Hooks struct {
	// Begin is called when an operation begins, in the goroutine of its caller. The context that it returns is used for
	// the operation, and the function with the result of the operation when it ends.
	Begin func(context.Context, Operation) (context.Context, func(error))
	// Event is called for what happens in the background, one event at a time, in a goroutine of its own: a hook or a
	// logger that is slow delays nothing. Events that come while sdk_events_max wait are dropped.
	Event func(Event)
	// Inject is called by Send, SendMany, an outbox's Put, Append, Call, Stream and a commit that sends or appends, with
	// the context that Begin returned. It may add headers, such as a W3C traceparent, to the empty map. The caller's own
	// headers win. A request that would become too large, or whose broker cannot carry them, is sent without the added
	// headers.
	Inject func(ctx context.Context, headers map[string]string)
	// Extract is called with the headers of a message or a call before its handler. The handler gets the context that it
	// returns, which must be derived from ctx.
	Extract func(ctx context.Context, headers map[string]string) context.Context
	// Process is called after Extract, right before the handler of a job or a call, in the handler's goroutine. The
	// handler gets the context that it returns, which must be derived from ctx. The function gets the handler's error; a
	// panic counts as one.
	//
	// The log record of a handler's failure has the handler's context, so a slog.Handler can add its trace or request ID.
	Process func(ctx context.Context, info ProcessInfo) (context.Context, func(error))
	// Step is called before each try of the function of a flow's step, in that function's goroutine, and not for a step
	// that is replayed. The function gets the context that it returns, which must be derived from ctx. The returned
	// function gets the try's error, and cannot change it; a panic counts as one.
	Step func(ctx context.Context, info StepInfo) (context.Context, func(error))
}

// backgroundMark is the key of a context value. It marks requests that the SDK sends of its own accord.
type backgroundMark struct{}

// inBackground returns a context whose operations have Operation.Background. It must never reach a handler.
func inBackground(ctx context.Context) context.Context {
	return context.WithValue(ctx, backgroundMark{}, true)
}

// begin calls the hook for an operation that begins.
func (c *engine) begin(ctx context.Context, op *sdk.Operation, route string) (context.Context, func(error)) {
	return c.beginMoving(ctx, op, route, nil)
}

// counted returns the record of an operation that moves count messages. Without the hook it returns nil.
func (c *engine) counted(count int) *moved {
	if c.options.hooks.Begin == nil {
		return nil
	}
	return &moved{count: count}
}

// beginMoving is begin for an operation that moves messages. The caller may change m until the operation ends.
func (c *engine) beginMoving(
	ctx context.Context, op *sdk.Operation, route string, m *moved,
) (context.Context, func(error)) {
	if c.options.hooks.Begin == nil {
		return ctx, func(error) {}
	}
	return c.options.hooks.Begin(ctx, Operation{
		Name: op.Name, Domain: op.Domain, Route: route, Server: c.server,
		Type: sdk.OperationTypes[op.Name], Background: ctx.Value(backgroundMark{}) != nil, moved: m,
	})
}

// beginProcess calls the hook for a handler that begins. Without the hook, the function is nil.
func (c *engine) beginProcess(ctx context.Context, info ProcessInfo) (context.Context, func(error)) {
	if c.options.hooks.Process == nil {
		return ctx, nil
	}
	info.Server = c.server
	return c.options.hooks.Process(ctx, info)
}

// notable is an event with what only its log record has.
type notable struct {
	Event
	message string // of the record; empty: the event's name
	details []any  // keys and values
	alert   bool   // it goes to visibleLog

	ctx context.Context // of the handler that the record is about, or nil
}

// logContext returns the context of the event's log record. The handler has usually returned by then.
func (n notable) logContext() context.Context {
	if n.ctx == nil {
		return context.Background()
	}
	return context.WithoutCancel(n.ctx)
}

// event hands an event to the goroutine that logs it and calls the hook. It never waits.
func (c *engine) event(e Event, details ...any) { c.eventWithMessage("", e, details...) }

// eventWithMessage is event for a log record whose message is not the event's name.
func (c *engine) eventWithMessage(message string, e Event, details ...any) {
	c.emit(notable{Event: e, message: message, details: details})
}

// emit is event with all that the log record has.
func (c *engine) emit(n notable) {
	select {
	case c.events <- n:
	default:
	}
}

// report logs events and calls the hook until the client has ended.
func (c *engine) report() {
	for {
		var e notable
		select {
		case e = <-c.events:
		case <-c.ended:
			select {
			case e = <-c.events:
			default:
				return
			}
		}
		c.log(e)
		if c.options.hooks.Event != nil {
			c.options.hooks.Event(e.Event)
		}
		if e.alert {
			c.alerts.done()
		}
	}
}

// visibleLog returns the logger for what a program must learn of even if it has set up neither a logger nor a hook.
func (c *engine) visibleLog() *slog.Logger {
	if c.options.silent {
		return slog.Default()
	}
	return c.options.log
}

// log writes the record of an event. Text from users is only in attributes, which handlers quote.
func (c *engine) log(e notable) {
	if e.alert {
		c.logAlert(e)
		return
	}
	log := c.options.log
	switch e.Name {
	case sdk.EventLeaseLeaked:
		log.Warn("a lease was garbage-collected without being released", "route", e.Route)
	case sdk.EventStreamRecordsRemoved: // the reader has logged it
	default:
		attributes := []any{"route", e.Route, "count", e.Count, "error", e.Err}
		log.DebugContext(e.logContext(), cmp.Or(e.message, e.Name), append(attributes, e.details...)...)
	}
}
