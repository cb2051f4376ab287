// Package connectors names what fitz-connect keeps in a broker, and reads the reports that its runners write. The
// broker, the CLI and fitz-connect share it.
package connectors

import (
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// Realm is the realm of everything that fitz-connect keeps.
const Realm = "fitz-connect"

// The keyspaces have one key for each connector: its name.
const (
	Definitions = "kv://" + Realm + "/connectors/definitions" // YAML
	Statuses    = "kv://" + Realm + "/connectors/status"      // adminapi.Connector as JSON
)

// IdentityKey is the key in Statuses of a random string that tells the tenant from all others, on any broker. It is no
// valid name, so listings pass over it.
const IdentityKey = ".identity"

// Lease returns the route of the lease that a connector's runner holds.
func Lease(name string) string { return "lease://" + Realm + "/runners/" + name }

// DeadLetters returns the queue of the messages that a source could not put into its own queue.
func DeadLetters(name string) string { return "queue://" + Realm + "/dead/" + name }

// The states of a connector.
const (
	Waiting    = "waiting" // for a runner
	Connecting = "connecting"
	Running    = "running"
	Retrying   = "retrying" // after a failure, with backoff
	Stopped    = "stopped"  // it cannot run as defined
	Drained    = "drained"  // its runner has finished the messages in flight and left
	Invalid    = "invalid"  // the value is no report
)

// How a lag is to be read.
const (
	LagExact   = "exact"
	LagAtLeast = "at_least"
	LagUnknown = "unknown"
)

const (
	// ReportEvery is how often a runner reports.
	ReportEvery = 2 * time.Second
	// StaleAfter is how far a report's time may be from the reader's clock.
	StaleAfter = 15 * time.Second
	// StatusBytesMax limits a report, and TextBytesMax each of its strings.
	StatusBytesMax = 16 << 10
	TextBytesMax   = 400

	// TimeLayout is that of all times in the admin API.
	TimeLayout = "2006-01-02T15:04:05.000Z07:00"
)

var (
	namePattern = regexp.MustCompile(`^[a-z0-9][a-z0-9_-]{0,62}$`)
	states      = []string{Waiting, Connecting, Running, Retrying, Stopped, Drained}
)

// ValidName reports whether a connector or an endpoint may have this name.
func ValidName(name string) bool { return namePattern.MatchString(name) }

// Read returns the report in a status value. Any client with write access can have written the value, so every member
// is limited, and the name and staleness do not come from it.
func Read(name string, value []byte, now time.Time) adminapi.Connector {
	var c adminapi.Connector
	if len(value) > StatusBytesMax || json.Unmarshal(value, &c) != nil || !slices.Contains(states, c.State) {
		c = adminapi.Connector{State: Invalid, Reason: "the status value is not a report of fitz-connect"}
	}
	updated, err := time.Parse(time.RFC3339, c.UpdatedAt)
	c.Name, c.UpdatedAt, c.Stale = name, "", true
	if updated = updated.UTC(); err == nil && updated.Year() >= 1970 && updated.Year() <= 9999 {
		c.UpdatedAt, c.Stale = updated.Format(TimeLayout), now.Sub(updated).Abs() > StaleAfter
	}
	if c.LagPrecision != LagExact && c.LagPrecision != LagAtLeast {
		c.Lag, c.LagPrecision = 0, LagUnknown
	}
	return Limited(c)
}

// Limited cuts the strings of a report to TextBytesMax.
func Limited(c adminapi.Connector) adminapi.Connector {
	for _, s := range []*string{
		&c.Reason, &c.Runner, &c.Role, &c.Kind, &c.Endpoint, &c.Queue, &c.Delivery, &c.Level, &c.Duplicates, &c.Assumes,
	} {
		*s = Cut(*s, TextBytesMax)
	}
	return c
}

// Cut shortens a string to at most limit bytes, and marks the cut.
func Cut(s string, limit int) string {
	const mark = "…"
	if len(s) <= limit {
		return s
	}
	return strings.ToValidUTF8(s[:limit-len(mark)], "") + mark
}

// Columns are the titles of Row's cells.
var Columns = []string{"NAME", "STATE", "FROM", "TO", "GUARANTEE", "LAG", "MOVED", "DEAD", "RETRIED", "REASON"}

// Row returns a report as the cells of a table. The caller escapes them.
func Row(c adminapi.Connector) []string {
	state, from, to, guarantee := c.State, c.Kind+":"+c.Endpoint, c.Queue, "-"
	if c.Stale && c.State != Invalid {
		state = "stale (was " + state + ")"
	}
	if c.Kind == "" {
		from, to = "-", "-"
	}
	if c.Role == "sink" {
		from, to = to, from
	}
	if c.Delivery != "" {
		guarantee = c.Delivery + ", " + c.Level + ", duplicates " + Duplicates(c.Duplicates, c.DuplicateWindowMs)
	}
	reason := c.Reason
	if c.Assumes != "" {
		reason = strings.TrimPrefix(reason+"; assumes: "+c.Assumes, "; ")
	}
	number := func(n uint64) string { return strconv.FormatUint(n, 10) }
	return []string{c.Name, state, from, to, guarantee, Lag(c), number(c.Moved), number(c.Dead), number(c.Retried), reason}
}

// Duplicates returns that axis of a guarantee as text. Suppression has a window, which is 0 if it is unknown.
func Duplicates(value string, windowMs uint64) string {
	switch {
	case value != "suppressed":
		return value
	case windowMs == 0:
		return "suppressed within an unknown window"
	}
	return "suppressed within " + Window(windowMs)
}

// Window returns a time as a definition would name it, in the largest unit that divides it.
func Window(ms uint64) string {
	for _, unit := range []struct {
		name string
		ms   uint64
	}{{"d", 86_400_000}, {"h", 3_600_000}, {"m", 60_000}, {"s", 1000}} {
		if ms%unit.ms == 0 {
			return strconv.FormatUint(ms/unit.ms, 10) + unit.name
		}
	}
	return strconv.FormatUint(ms, 10) + "ms"
}

// Lag returns the lag of a report as text.
func Lag(c adminapi.Connector) string {
	switch c.LagPrecision {
	case LagExact:
		return strconv.FormatUint(c.Lag, 10)
	case LagAtLeast:
		return strconv.FormatUint(c.Lag, 10) + "+"
	}
	return "-"
}
