package fitz

import (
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
}

// begin calls the hook for an operation that begins.
func (c *engine) begin(ctx context.Context, op *sdk.Operation, route string) (context.Context, func(error)) {
	if c.options.hooks.Begin == nil {
		return ctx, func(error) {}
	}
	return c.options.hooks.Begin(ctx, Operation{op.Name, op.Domain, route, c.server})
}

// notable is an event with what only its log record has.
type notable struct {
	Event
	details []any // keys and values
	alert   bool  // it goes to visibleLog
}

// event hands an event to the goroutine that logs it and calls the hook. It never waits.
func (c *engine) event(e Event, details ...any) {
	select {
	case c.events <- notable{Event: e, details: details}:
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
	if c.options.silent && c.options.hooks.Event == nil {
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
		log.Debug(e.Name, "route", e.Route, "count", e.Count, "error", e.Err)
	}
}
