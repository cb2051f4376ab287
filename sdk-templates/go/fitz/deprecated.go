package fitz

import (
	"log/slog"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// This file keeps programs compiling that were written against an earlier SDK. Deprecated struct fields are declared
// last in their structs: Error, Limits, ClientStats, ObserveOptions and ObserverStatus.

// Defaults of heartbeat settings that Limits ignores.
//
// Deprecated: The broker announces its heartbeat.
const (
	DefaultPingInterval = 10 * time.Second
	DefaultPingTimeout  = 25 * time.Second
	DefaultSettle       = time.Second
)

// NoCoalesce is a value of ObserveOptions.Coalesce.
//
// Deprecated: An observer applies every change as it arrives.
const NoCoalesce time.Duration = -1

// EventObserverConsumerFailed is the name of an event.
//
// Deprecated: The event is never emitted.
const EventObserverConsumerFailed = "fitz.observer.consumer_failed"

// Backoff parameters that observers do not use.
//
// Deprecated: Observers retry with DefaultGapBackoff.
var (
	DefaultPassBackoff    = sdk.Backoff{First: 50 * time.Millisecond, Cap: 2 * time.Second, Factor: 2}
	DefaultFailureBackoff = sdk.Backoff{First: 250 * time.Millisecond, Cap: 5 * time.Second, Factor: 2}
)

// Class returns the class of the error.
//
// Deprecated: Use ClassOf.
func (e *Error) Class() Class { return ClassOf(e) }

// Is reports whether c is other or a subclass of it.
//
// Deprecated: Compare the result of ClassOf, or use errors.Is.
func (c Class) Is(other Class) bool {
	for ; c != ""; c = Class(sdk.ClassParents[string(c)]) {
		if c == other {
			return true
		}
	}
	return false
}

// Close makes running and future loops over the pager fail with conn.closed before their next page.
//
// Deprecated: Leave the loop, or cancel its context.
func (p *Pager[T]) Close() error {
	p.closed.Store(true)
	return nil
}

// LogValue implements slog.LogValuer.
//
// Deprecated: Log the result of Selector.
func (s *Subscription[T]) LogValue() slog.Value {
	return slog.GroupValue(slog.String("selector", s.selector))
}

// LogValue implements slog.LogValuer.
//
// Deprecated: Log the selector and the result of Status.
func (o *InventoryObserver) LogValue() slog.Value {
	return slog.GroupValue(slog.String("selector", o.selector.String()), slog.String("state", string(o.Status().State)))
}

// Exact reports whether the selector has no wildcard.
//
// Deprecated: Use Matches or Contains.
func (s Selector) Exact() bool { return s.parsed.Exact() }

// Route returns the only route that the selector can match, if there is only one.
//
// Deprecated: Use Matches or Contains.
func (s Selector) Route() (string, bool) {
	r, ok := s.parsed.Point()
	return r.Text(), ok
}

// Masks returns the selector as paths of literals and *, or nil if the routes of its scheme have no fixed depth.
//
// Deprecated: Use Matches or Contains.
func (s Selector) Masks() []string {
	var out []string
	for _, m := range s.parsed.Masks() {
		out = append(out, m.String())
	}
	return out
}

// Select returns the routes that match, in their order.
//
// Deprecated: Use Matches.
func (s Selector) Select(routes []string) []string {
	var out []string
	for _, r := range routes {
		if s.Matches(r) {
			out = append(out, r)
		}
	}
	return out
}
