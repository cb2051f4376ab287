package typescript

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/source"
)

// bounds writes every bound with its default.
func (f *file) bounds() error {
	for _, b := range f.Bounds {
		f.P("")
		f.doc("", descriptor.Sentence(b.Unit+", per "+b.Scope))
		f.P("export const %s = %d;", source.Camel(b.Name), b.Default)
	}
	return nil
}

// milliseconds is how many a unit has, 0 when it is no time.
func milliseconds(unit string) float64 {
	word, _, _ := strings.Cut(unit, " ")
	return map[string]float64{"ms": 1, "s": 1000}[word]
}

func number(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }

// defaults writes the defaults of clients, and where they find a broker.
func (f *file) defaults() error {
	f.P("")
	f.P("export const specVersion = %s;", quoted(f.Version))
	f.P("export const specFingerprint = 0x%016xn;", f.Fingerprint)
	f.P("")
	f.P("/** Begins an address for TCP. */")
	f.P("export const scheme = %s;", quoted(f.Spec.Protocol))
	for _, l := range f.Broker.Listeners {
		prefix := map[string]string{"tcp": "tcp", "websocket": "webSocket"}[l.Transport]
		if prefix == "" || slices.IndexFunc(f.Broker.Listeners, func(o *model.Listener) bool { return o.Transport == l.Transport }) != slices.Index(f.Broker.Listeners, l) {
			continue // only the first one of a transport counts
		}
		_, port, err := net.SplitHostPort(l.Address)
		if err != nil {
			return descriptor.Errorf(l.Pos, "the address of the listener %s: %v", l.Name, err)
		}
		f.P("export const %sPort = %s;", prefix, port)
		if l.Path != "" {
			f.P("export const %sPath = %s;", prefix, quoted(l.Path))
		}
		if l.Transport == "tcp" {
			f.P("/** Address of a broker on the same machine that was started without options. */")
			f.P("export const defaultUrl = %s;", quoted(f.Spec.Protocol+"://"+l.Address))
		}
	}
	f.P("/** Environment variable with the address that a client connects to when none is given. */")
	f.P("export const urlEnv = %s;", quoted(f.SDK.URLEnv))
	f.P("/** Environment variable that names the token file of a client that is given no token. */")
	f.P("export const tokenFileEnv = %s;", quoted(f.SDK.TokenFileEnv()))
	f.P("/** Environment variables that make an address without a scheme mean TLS, separated by spaces. */")
	f.P("export const tlsEnvs = %s;", quoted(strings.Join(f.SDK.TLSEnvs(), " ")))
	f.P("")
	for _, d := range f.Defaults {
		f.setting(d)
	}
	for _, m := range f.SDK.Messages {
		f.P("export const %sMessage = %s;", source.Camel(m.Name), quoted(m.Text))
	}
	return nil
}

// setting writes one default.
func (f *file) setting(d *descriptor.Default) {
	remark := d.Clause
	if d.Bound != nil {
		remark = d.Bound.Name
	}
	if remark != "" {
		remark = " // " + remark
	}
	factor := milliseconds(d.Unit)
	switch {
	case d.First != 0:
		f.P("export const %s: %s = { firstMs: %s, capMs: %s, factor: %s };%s", source.Camel(d.Name), f.useType("../base/operation.js", "Backoff"),
			number(d.First*factor), number(d.Cap*factor), number(d.Factor), remark)
	case factor != 0:
		f.P("export const %sMs = %s;%s", source.Camel(d.Name), number(d.Value*factor), remark)
	default:
		f.P("export const %s = %s;%s", source.Camel(d.Name), number(d.Value), remark)
	}
	if d.ResetAfterMs != 0 {
		f.P("export const %sResetMs = %d;", source.Camel(d.Name), d.ResetAfterMs)
	}
	if d.Attempts != 0 {
		f.P("export const %sAttempts = %d;", source.Camel(strings.TrimSuffix(d.Name, "_backoff")), d.Attempts)
	}
}

// routes writes the grammars.
func (f *file) routes() error {
	bound := func(name string) string { return f.use("./bounds.js", source.Camel(name)) }
	f.useType("../base/pattern.js", "Grammar")
	for _, s := range f.Routes.Schemes {
		f.P("")
		f.P("export const %sRoutes: Grammar = {", source.Camel(s.Name))
		f.P("  scheme: %s,", quoted(s.Name))
		f.P("  depth: %d,", s.Depth)
		f.P("  maxBytes: %s,", bound(f.Routes.Bytes))
		f.P("  maxSegments: %s,", bound(f.Routes.Segments))
		if len(s.Reserved) > 0 {
			f.P("  reserved: %s,", texts(s.Reserved))
			f.P("  reservedFrom: %d,", s.ReservedFrom)
		}
		if len(s.Shapes) > 0 {
			f.P("  shapes: %s,", texts(s.Shapes))
		}
		if s.Schemeless {
			f.P("  schemeless: true,")
		}
		f.P("  containmentSegmentsMax: %s,", bound(f.Routes.ContainmentSegments))
		f.P("  containmentStatesMax: %s,", bound(f.Routes.ContainmentStates))
		f.P("};")
	}
	f.P("")
	f.P("/** The grammars by the scheme of their routes. */")
	f.P("export const grammars: Readonly<Record<string, Grammar>> = {")
	for _, s := range f.Routes.Schemes {
		f.P("  %s: %sRoutes,", s.Name, source.Camel(s.Name))
	}
	f.P("};")
	return nil
}

func texts(list []string) string {
	var out []string
	for _, text := range list {
		out = append(out, quoted(text))
	}
	return "[" + strings.Join(out, ", ") + "]"
}

// capabilities writes the bits of the hello.
func (f *file) capabilities() {
	f.P("")
	f.P("/** The capabilities, each as the bit that announces it. */")
	f.P("export const Capability = {")
	for _, c := range f.Wire.Capabilities {
		f.doc("  ", descriptor.Sentence(c.Doc))
		f.P("  %s: %dn,", source.Camel(c.Name), uint64(1)<<c.Bit)
	}
	f.P("};")
	f.P("")
	f.P("/** The capabilities without which the SDK does not connect. */")
	f.P("export const requiredCapabilities = %#xn;", f.RequiredCapabilities())
}

// refusals writes the forms of a refusal and the function that reads one.
func (f *file) refusals() {
	f.P("")
	f.P("export type { Refusal } from '../base/codec.js';")
	f.P("")
	f.P("/** The first byte of a coded envelope. */")
	f.P("export const codedStatus = %d;", f.Envelopes[0].Status.Status)
	f.P("")
	f.P("/** Reads an error response in any of its forms. It returns undefined if the value is none. */")
	f.P("export function decodeRefusal(value: Uint8Array): %s | undefined {", f.codecType("Refusal"))
	var forms []string
	for _, e := range f.Envelopes {
		forms = append(forms, fmt.Sprintf("[%d, %t]", e.Status.Status, e.Find("code") != nil))
	}
	f.P("  return %s(value, [%s], %s);", f.use("../base/codec.js", "readRefusal"), strings.Join(forms, ", "), f.bound(f.Envelopes[0].Find("message").Bound))
	f.P("}")
}

// registry writes what a client needs to know of a record before it reads it.
func (f *file) registry() error {
	classes := map[int]string{}
	for r := range f.All() {
		switch {
		case r.Part == descriptor.RequestPart && classes[r.Operation.Number] == "":
			classes[r.Operation.Number] = "request"
		case r.Message != nil && (r.Message.Direction != "to_broker" || classes[r.Message.Number] == ""):
			classes[r.Message.Number] = r.Message.Class // of two messages with one number that which a client gets
		}
	}
	f.P("")
	f.P("export type RecordClass = %s;", union(slices.Collect(maps.Values(classes))))
	f.P("")
	numbers := map[string][]string{} // by class, because lists make a smaller bundle than a row for each type
	for _, n := range slices.Sorted(maps.Keys(classes)) {
		numbers[classes[n]] = append(numbers[classes[n]], strconv.Itoa(n))
	}
	f.P("const classes: Record<number, RecordClass> = {};")
	f.P("")
	f.P("function classify(name: RecordClass, types: readonly number[]): void {")
	f.P("  for (const type of types) classes[type] = name;")
	f.P("}")
	for _, class := range slices.Sorted(maps.Keys(numbers)) {
		f.P("")
		f.P("classify(%s, [", quoted(class))
		for _, line := range source.Wrap(len("  "), strings.Join(numbers[class], ", ")+",") {
			f.P("  %s", line)
		}
		f.P("]);")
	}
	f.P("")
	f.P("/** Returns the class of a type of records, undefined for an unknown or reserved one. */")
	f.P("export function recordClass(type: number): RecordClass | undefined {")
	f.P("  return classes[type];")
	f.P("}")
	f.P("")
	f.P("/** Numbers by which SUB_ENDED names domains. */")
	f.P("export const domainNumbers = {")
	for _, d := range f.Domains {
		if d.Number != 0 {
			f.P("  %s: %d,", source.Camel(d.Name), d.Number)
		}
	}
	f.P("} as const;")
	return nil
}

// messages writes the table of all records, for tests and the driver.
func (f *file) messages() error {
	f.P("")
	f.P("/** A record that travels in one direction: up to the broker or down to a client. */")
	f.P("export interface RecordCodec {")
	f.P("  readonly name: string;")
	f.P("  readonly type: number;")
	f.P("  readonly dir: 'up' | 'down';")
	f.P("  readonly form: %s;", union([]string{"request", "reply", "control", "push"}))
	f.P("  readonly codec: %s<unknown>;", f.codecType("Codec"))
	f.P("}")
	f.P("")
	f.P("export const messages: readonly RecordCodec[] = [")
	row := func(r *descriptor.Record, number int, dir, form, codec string) {
		f.P("  { name: %s, type: %d, dir: %s, form: %s, codec: %s },", quoted(r.Domain.Name+"."+r.Name), number, quoted(dir), quoted(form), codec)
	}
	for _, d := range f.Domains {
		for _, op := range d.Requests() {
			name := f.use(module(d), operationName(op))
			row(op.Request, op.Number, "up", "request", name+".request")
			if op.Reply != nil {
				row(op.Reply, op.Number, "down", "reply", name+".reply")
			}
		}
		for _, r := range d.Records {
			if r.Message == nil {
				continue
			}
			name := f.use(module(d), constantName(r.Domain, r.Name))
			if r.Message.Direction != "to_client" {
				row(r, r.Message.Number, "up", r.Message.Class, name)
			}
			if r.Message.Direction != "to_broker" {
				row(r, r.Message.Number, "down", r.Message.Class, name)
			}
		}
	}
	f.P("];")
	return nil
}

// union is a type of texts, each once.
func union(texts []string) string {
	texts = slices.Clone(texts)
	slices.Sort(texts)
	var out []string
	for _, text := range slices.Compact(texts) {
		out = append(out, quoted(text))
	}
	return strings.Join(out, " | ")
}
