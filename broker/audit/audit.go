// Package audit logs who has done what.
//
// Events go to the broker's log at any log level. What clients and strangers cause is limited for
// each source and second, and the rest is counted in summaries. Each family and kind of event has a
// window of its own, so that a flood hides nothing of another.
package audit

import (
	"context"
	"hash/maphash"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Event is the kind of an event. docs/reference/logs.md describes them.
type Event string

// The events.
const (
	SignIn        Event = "sign_in"
	Rejection     Event = "rejection"
	Withdrawal    Event = "withdrawal"
	Denial        Event = "denial"
	Deletion      Event = "deletion"
	Definition    Event = "definition"
	PolicyChange  Event = "policy_change"
	Change        Event = "change"
	AdminRejected Event = "admin_rejection"
	AdminDenied   Event = "admin_denial"
	AdminRead     Event = "admin_read"
	AdminChange   Event = "admin_change"
)

// Actor is who has caused an event, as far as that is proved. Empty strings are left out of the
// line.
type Actor struct {
	Family uint32 // 0 if there is none
	// Issuer, Subject and TokenID come from a JWT whose signature is valid.
	Issuer, Subject, TokenID string
	Peer                     string // what the connection proves: a uid and gid, or a key
	Admin                    string // the name of an admin token
	Session                  string
	Remote                   string
}

// source is the actor without what a client can vary at no cost.
func (a Actor) source() Actor {
	if host, _, err := net.SplitHostPort(a.Remote); err == nil {
		a.Remote = host
	}
	a.TokenID, a.Session = "", ""
	return a
}

// Log writes events. It is safe for concurrent use, and a nil Log discards them.
type Log struct {
	handler slog.Handler
	clock   clock.Clock
	seed    maphash.Seed

	mu      sync.Mutex
	windows map[kind]*window
	timer   clock.Timer // of the end of the windows; nil while there are none
}

type kind struct {
	event  Event
	family uint32
	// operation is that of a request, so that routine cancellations cannot hide a purge.
	operation string
}

// window counts the events of one kind in the current second.
type window struct {
	sources map[Actor]*tally
	others  int // from sources beyond audit_sources_max
}

// tally is what one source has caused in a window.
type tally struct {
	lines, omitted int
	routes         map[uint64]bool // hashes of those that have a line, if the quota looks at routes
}

// quota decides which events of a source get a line.
type quota uint8

const (
	firstEvents  quota = iota // the first audit_source_events_max
	everyRoute                // those, and the first of each further route, so that repeats cannot hide what lasts
	oncePerRoute              // only the first of each route, so that routine traffic does not fill the log
)

// take counts an event, and reports whether it gets a line.
func (t *tally) take(q quota, route uint64) bool {
	admitted := t.lines < bounds.AuditSourceEventsMax
	switch q {
	case firstEvents:
	case everyRoute:
		admitted = admitted || !t.routes[route] && len(t.routes) < bounds.AuditSourceRoutesMax
	case oncePerRoute:
		admitted = admitted && !t.routes[route]
	}
	if !admitted {
		t.omitted++
		return false
	}
	t.lines++
	if q != firstEvents {
		if t.routes == nil {
			t.routes = map[uint64]bool{}
		}
		t.routes[route] = true
	}
	return true
}

// New returns a Log that writes to the handler of log. Flush must follow its last event.
func New(log *slog.Logger, c clock.Clock) *Log {
	return &Log{handler: log.Handler(), clock: c, seed: maphash.MakeSeed(), windows: map[kind]*window{}}
}

// Record logs an event, or counts it if its source has reached audit_source_events_max. details are
// pairs of a key and a value, which are copied.
func (l *Log) Record(event Event, who Actor, details ...string) {
	// An operator's actions are few and always matter, and whoever floods with them holds an admin
	// token.
	unlimited := who.Admin != "" && (event == AdminRead || event == AdminChange)
	if l != nil && (unlimited || l.admit(kind{event: event, family: who.Family}, who, firstEvents, 0)) {
		l.write(l.line("audit", event, who, details))
	}
}

// RecordRequest is Record for a client's request on a route. Each operation has limits of its own.
func (l *Log) RecordRequest(request wire.Audit, who Actor, route string, details ...string) {
	if l == nil {
		return
	}
	k, q := kind{Event(request.Event), who.Family, request.Operation}, everyRoute
	if request.Routine {
		q = oncePerRoute
	} else if k.event == Deletion {
		q = firstEvents
	}
	if l.admit(k, who, q, maphash.String(l.seed, route)) {
		l.write(l.line("audit", k.event, who, append([]string{"operation", k.operation, "route", route}, details...)))
	}
}

// admit counts an event, and reports whether it gets a line of its own.
func (l *Log) admit(k kind, who Actor, q quota, route uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timer == nil {
		l.timer = l.clock.AfterFunc(time.Second, l.Flush)
	}
	source, w := who.source(), l.windows[k]
	if w == nil {
		w = &window{sources: map[Actor]*tally{}}
		l.windows[k] = w
	}
	t := w.sources[source]
	if t == nil {
		if len(w.sources) >= bounds.AuditSourcesMax {
			w.others++
			return false
		}
		t = &tally{}
		w.sources[source] = t
	}
	return t.take(q, route)
}

// Flush ends the current second, and logs how many of its events got no line.
func (l *Log) Flush() {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timer != nil {
		l.timer.Stop()
		l.timer = nil
	}
	for k, w := range l.windows {
		for source, t := range w.sources {
			l.summarize(k, source, t.omitted)
		}
		l.summarize(k, Actor{Family: k.family}, w.others)
	}
	clear(l.windows)
}

func (l *Log) summarize(k kind, source Actor, omitted int) {
	if omitted > 0 {
		line := l.line("more audit events", k.event, source, []string{"operation", k.operation})
		line.AddAttrs(slog.Int("count", omitted))
		l.write(line)
	}
}

func (l *Log) line(message string, event Event, who Actor, details []string) slog.Record {
	line := slog.NewRecord(l.clock.Wall(), slog.LevelInfo, message, 0)
	line.AddAttrs(slog.String("event", string(event)), slog.Uint64("family", uint64(who.Family)))
	pairs := append([]string{
		"subject", who.Subject, "issuer", who.Issuer, "token_id", who.TokenID, "peer", who.Peer, "admin", who.Admin,
		"session", who.Session, "remote", who.Remote,
	}, details...)
	for i := 0; i < len(pairs); i += 2 {
		if value := pairs[i+1]; value != "" {
			line.AddAttrs(slog.String(pairs[i], limited(value)))
		}
	}
	return line
}

// limited returns a copy of a value, which may point into a receive buffer, cut to
// audit_value_bytes_max.
func limited(value string) string {
	if len(value) > bounds.AuditValueBytesMax {
		return strings.ToValidUTF8(value[:bounds.AuditValueBytesMax], "") + "…"
	}
	return strings.Clone(value)
}

// write skips the handler's test of the level: who turns the audit on wants it whatever log_level
// is.
func (l *Log) write(line slog.Record) {
	_ = l.handler.Handle(context.Background(), line) // the writer of fitzd counts the lines that it loses
}
