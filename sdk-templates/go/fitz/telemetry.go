package fitz

import (
	"context"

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
}

// begin calls the hook for an operation that begins.
func (c *Client) begin(ctx context.Context, op *sdk.Operation, route string) (context.Context, func(error)) {
	if c.options.hooks.Begin == nil {
		return ctx, func(error) {}
	}
	return c.options.hooks.Begin(ctx, Operation{op.Name, op.Domain, route, c.address.String()})
}

// event hands an event to the goroutine that logs it and calls the hook. It never waits.
func (c *Client) event(e Event) {
	select {
	case c.events <- e:
	default:
	}
}

// report logs events and calls the hook until the client has ended.
func (c *Client) report() {
	for {
		var e Event
		select {
		case e = <-c.events:
		case <-c.ended:
			select {
			case e = <-c.events:
			default:
				return
			}
		}
		if e.Name == sdk.EventLeaseLeaked {
			c.options.log.Warn("a lease was garbage-collected without being released", "route", e.Route)
		} else {
			c.options.log.Debug(e.Name, "route", e.Route, "count", e.Count, "error", e.Err)
		}
		if c.options.hooks.Event != nil {
			c.options.hooks.Event(e)
		}
	}
}
