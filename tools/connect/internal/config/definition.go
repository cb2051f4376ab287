// Package config reads a connector's definition and the runner's own file, and computes what a connector guarantees.
package config

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// Limits of a definition.
const (
	DefinitionBytesMax = 16 << 10
	messageBytesMax    = 256 << 20
	failuresMax        = 1_000_000
	heldBytesMax       = 1 << 30 // of in_flight times message_bytes
)

// The roles of a connector.
const (
	Source = "source"
	Sink   = "sink"
)

const nameRule = "a name has up to 63 lower-case letters, digits, - and _, and starts with a letter or digit"

// Definition is one connector.
type Definition struct {
	kind.Options
	Role, Kind, Endpoint string
	Source               kind.SourceSpec // nil for a sink
	Sink                 kind.SinkSpec   // nil for a source
	Queue                string
	StopOnOversize       bool
	Require              Requirement
	Failures             int      // messages that may fail in a row before a sink stops
	Unordered            bool     // a sink need not keep the order of messages
	PassHeaders          []string // the job's own headers that a sink passes on; a final * matches any rest
}

// Passes reports whether a sink passes on a header of the job itself. Case does not count.
func (d *Definition) Passes(header string) bool {
	return slices.ContainsFunc(d.PassHeaders, func(pattern string) bool {
		if prefix, open := strings.CutSuffix(pattern, "*"); open {
			return len(header) >= len(prefix) && strings.EqualFold(header[:len(prefix)], prefix)
		}
		return strings.EqualFold(header, pattern)
	})
}

// ParseDefinition reads a definition. Its error lists every problem, one a line.
func ParseDefinition(content []byte, kinds []kind.Kind) (*Definition, error) {
	if len(content) > DefinitionBytesMax {
		return nil, fmt.Errorf("a definition has at most %d bytes", DefinitionBytesMax)
	}
	f, err := fields.Parse(content, "")
	if err != nil {
		return nil, err
	}
	d := &Definition{Queue: f.Required("queue"), Require: readRequirement(f.Map("require"))}
	if _, err := route.Queue.ParseRoute(d.Queue); err != nil {
		f.Fail("queue", "expected one queue, such as queue://acme/orders/in: %v", err)
	}
	d.Name = readName(f, "name")
	d.Suppress = d.Require.Duplicates == kind.Suppressed
	d.Envelope = f.Enum("convert", "raw", "raw", "envelope") == "envelope"
	d.StopOnOversize = f.Enum("oversize", "attach", "attach", "stop") == "stop"
	d.readLimits(f.Map("limits"))
	switch source, sink := f.Has(Source), f.Has(Sink); {
	case source && sink:
		f.Fail(Sink, "a connector has a source or a sink: join two systems with two connectors and one queue")
	case source:
		d.readForeign(Source, f.Map(Source), kinds)
	case sink:
		d.readSinkOptions(f)
		d.readForeign(Sink, f.Map(Sink), kinds)
	default:
		f.Fail(Source, "missing: a connector has a source or a sink")
	}
	if err := f.Err(); err != nil {
		return nil, err
	}
	return d, nil
}

func readName(f *fields.Map, key string) string {
	name := f.Required(key)
	if !connectors.ValidName(name) {
		f.Fail(key, nameRule)
	}
	return name
}

func (d *Definition) readLimits(f *fields.Map) {
	d.InFlight = f.Int("in_flight", 64, 1, bounds.QueueBatchMax)
	d.Failures = f.Int("failures", d.InFlight, 1, failuresMax)
	d.MessageBytes = f.Size("message_bytes", 1<<20, 1, messageBytesMax)
	if most := heldBytesMax / d.MessageBytes; d.InFlight > most {
		f.Fail("in_flight", "must be at most %d, because in_flight times message_bytes is limited to 1 GiB", most)
	}
}

// readSinkOptions reads the settings that every kind of sink has.
func (d *Definition) readSinkOptions(f *fields.Map) {
	d.Unordered = !f.Bool("ordered", true)
	d.PassHeaders = f.Strings("pass_headers")
	if d.Envelope && !f.Has("pass_headers") {
		d.PassHeaders = []string{"traceparent", "tracestate"}
	}
	for _, pattern := range d.PassHeaders {
		if pattern == "" || strings.Contains(strings.TrimSuffix(pattern, "*"), "*") {
			f.Fail("pass_headers", "%q is neither a header's name nor a prefix such as x-*", pattern)
		}
	}
}

func (d *Definition) readForeign(role string, f *fields.Map, kinds []kind.Kind) {
	d.Role, d.Endpoint = role, readName(f, "endpoint")
	for _, key := range []string{"url", "listen", "username", "password", "token"} {
		if f.Forbid(key) {
			f.Fail(key, "addresses and secrets belong in the runner's file, and a definition names an endpoint")
		}
	}
	k, found := readKind(f, kinds)
	if !found {
		return
	}
	d.Kind = k.Name
	if role == Source {
		d.Source = k.Source(f, d.Options)
	} else {
		d.Sink = k.Sink(f, d.Options)
	}
}

// readKind returns the kind that a block names. Without one, the block's other settings cannot be checked.
func readKind(f *fields.Map, kinds []kind.Kind) (_ kind.Kind, found bool) {
	var names []string
	for _, k := range kinds {
		names = append(names, k.Name)
	}
	f.Required("kind")
	i := slices.Index(names, f.Enum("kind", "", names...))
	if i < 0 {
		f.Keys()
		return kind.Kind{}, false
	}
	return kinds[i], true
}

// Patience returns that of a sink that is kind.Patient, or else 0.
func (d *Definition) Patience() time.Duration {
	if patient, ok := d.Sink.(kind.Patient); ok {
		return patient.Patience()
	}
	return 0
}

// SendsIndependently reports whether the sink is kind.Patient, so that a cancelled send affects no other.
func (d *Definition) SendsIndependently() bool {
	_, ok := d.Sink.(kind.Patient)
	return ok
}

// Claim returns the most that the source or sink can prove.
func (d *Definition) Claim() kind.Proof {
	if d.Source != nil {
		return d.Source.Claim()
	}
	return d.Sink.Claim()
}
