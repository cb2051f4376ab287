package python

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
)

// final begins a constant.
func (f *file) final(name string) string { return name + ": " + f.use("typing", "Final") }

// bounds writes every bound with its default.
func (f *file) bounds() error {
	for _, b := range f.Bounds {
		f.P("")
		f.P("%s = %d", f.final(constant(b.Name)), b.Default)
		f.docstring("", descriptor.Sentence(b.Unit+", per "+b.Scope))
	}
	return nil
}

// seconds is how many a unit has, 0 when it is no time.
func seconds(unit string) float64 {
	word, _, _ := strings.Cut(unit, " ")
	return map[string]float64{"ms": 0.001, "s": 1}[word]
}

func number(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }

// duration is a time in seconds, always with a point.
func duration(value, factor float64) string {
	text := strconv.FormatFloat(value*factor, 'f', 3, 64)
	text = strings.TrimRight(text, "0")
	if strings.HasSuffix(text, ".") {
		text += "0"
	}
	return text
}

// defaults writes the defaults of clients, and where they find a broker.
func (f *file) defaults() error {
	f.P("")
	f.P("%s = %s", f.final("SPEC_VERSION"), quoted(f.Version))
	f.P("%s = 0x%016X", f.final("SPEC_FINGERPRINT"), f.Fingerprint)
	f.P("%s = %s", f.final("SCHEME"), quoted(f.Spec.Protocol))
	f.docstring("", "Begins an address for TCP.")
	for _, transport := range []string{"tcp", "websocket"} {
		i := slices.IndexFunc(f.Broker.Listeners, func(l *model.Listener) bool { return l.Transport == transport })
		if i < 0 {
			return descriptor.Errorf(f.SDK.Pos, "the Python SDK needs a listener for %s", transport)
		}
		l := f.Broker.Listeners[i]
		_, port, err := net.SplitHostPort(l.Address)
		if err != nil {
			return descriptor.Errorf(l.Pos, "the address of the listener %s: %v", l.Name, err)
		}
		f.P("%s = %s", f.final(constant(transport)+"_PORT"), port)
		if l.Path != "" {
			f.P("%s = %s", f.final(constant(transport)+"_PATH"), quoted(l.Path))
		}
		if transport == "tcp" {
			f.P("%s = %s", f.final("DEFAULT_URL"), quoted(f.Spec.Protocol+"://"+l.Address))
			f.docstring("", "Address of a broker on the same machine that was started without options.")
		}
	}
	f.P("%s = %s", f.final("URL_ENV"), quoted(f.SDK.URLEnv))
	f.docstring("", "Environment variable with the address that a client connects to when none is given.")
	f.P("%s = %s", f.final("TOKEN_FILE_ENV"), quoted(f.SDK.TokenFileEnv()))
	f.docstring("", "Environment variable that names the token file of a client that is given no token.")
	f.P("%s = %s", f.final("TLS_ENVS"), quoted(strings.Join(f.SDK.TLSEnvs(), " ")))
	f.docstring("", "Environment variables that make an address without a scheme mean TLS, separated by spaces.")
	f.P("")
	for _, d := range f.Defaults {
		f.setting(d)
	}
	for _, m := range f.SDK.Messages {
		f.P("%s = %s", f.final(constant(m.Name+"_message")), quoted(m.Text))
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
		remark = "  # " + remark
	}
	name, factor := constant(d.Name), seconds(d.Unit)
	switch {
	case d.First != 0:
		f.P("%s = %s(first=%s, cap=%s, factor=%s)%s", f.final(name), f.use(".._base.operation", "Backoff"), duration(d.First, factor),
			duration(d.Cap, factor), number(d.Factor), remark)
	case factor != 0:
		f.P("%s = %s%s", f.final(name), duration(d.Value, factor), remark)
	default:
		f.P("%s = %s%s", f.final(name), number(d.Value), remark)
	}
	if d.ResetAfterMs != 0 {
		f.P("%s = %s", f.final(name+"_RESET"), duration(float64(d.ResetAfterMs), seconds("ms")))
	}
	if d.Attempts != 0 {
		f.P("%s = %d", f.final(strings.TrimSuffix(name, "_BACKOFF")+"_ATTEMPTS"), d.Attempts)
	}
}

// routes writes the grammars.
func (f *file) routes() error {
	bound := func(name string) string { return f.use(".bounds", constant(name)) }
	var rows []string
	for _, s := range f.Routes.Schemes {
		name := constant(s.Name) + "_ROUTES"
		rows = append(rows, fmt.Sprintf("    %s: %s,", quoted(s.Name), name))
		f.P("")
		f.P("%s = %s(", f.final(name), f.use(".._base.pattern", "Grammar"))
		f.P("    scheme=%s,", quoted(s.Name))
		f.P("    depth=%d,", s.Depth)
		f.P("    max_bytes=%s,", bound(f.Routes.Bytes))
		f.P("    max_segments=%s,", bound(f.Routes.Segments))
		if len(s.Reserved) > 0 {
			f.P("    reserved=%s,", texts(s.Reserved))
			f.P("    reserved_from=%d,", s.ReservedFrom)
		}
		if len(s.Shapes) > 0 {
			f.P("    shapes=%s,", texts(s.Shapes))
		}
		if s.Schemeless {
			f.P("    schemeless=True,")
		}
		f.P("    containment_segments_max=%s,", bound(f.Routes.ContainmentSegments))
		f.P("    containment_states_max=%s,", bound(f.Routes.ContainmentStates))
		f.P(")")
	}
	f.P("")
	f.P("GRAMMARS: %s[%s[str, Grammar]] = {", f.use("typing", "Final"), f.use("collections.abc", "Mapping"))
	f.P("%s", strings.Join(rows, "\n"))
	f.P("}")
	f.docstring("", "The grammars by the scheme of their routes.")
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
	f.section()
	f.P("class Capability(%s):", f.use("enum", "IntFlag"))
	f.docstring("    ", "The capabilities, each as the bit that announces it.")
	f.P("")
	for _, c := range f.Wire.Capabilities {
		f.P("    %s = 0x%X", constant(c.Name), uint64(1)<<c.Bit)
		f.docstring("    ", descriptor.Sentence(c.Doc))
	}
	f.section()
	f.P("REQUIRED_CAPABILITIES: %s = 0x%X", f.use("typing", "Final"), f.RequiredCapabilities())
	f.docstring("", "The capabilities without which the SDK does not connect.")
}

// refusals writes the function that reads a refusal.
func (f *file) refusals() {
	var forms []string
	for _, e := range f.Envelopes {
		forms = append(forms, fmt.Sprintf("(%d, %s)", e.Status.Status, boolean(e.Find("code") != nil)))
	}
	f.section()
	f.P("CODED_STATUS: %s = %d", f.use("typing", "Final"), f.Envelopes[0].Status.Status)
	f.docstring("", "The first byte of a coded envelope.")
	f.section()
	f.P("def decode_refusal(value: bytes) -> %s | None:", f.use(".._base.codec", "Refusal"))
	f.docstring("    ", "Decodes an error response in any of its forms. It returns None if the value is not one.")
	f.P("    return %s(value, [%s], %s)", f.use(".._base.codec", "read_refusal"), strings.Join(forms, ", "), f.bound(f.Envelopes[0].Find("message").Bound))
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
	f.P("RECORD_CLASSES: %s[%s[int, %s]] = {", f.use("typing", "Final"), f.use("collections.abc", "Mapping"), f.use(".._base.operation", "RecordClass"))
	for _, n := range slices.Sorted(maps.Keys(classes)) {
		f.P("    %d: %s,", n, quoted(classes[n]))
	}
	f.P("}")
	f.docstring("", "The class of each type of records. Others are unknown or reserved.")
	f.P("")
	for _, d := range f.Domains {
		if d.Number != 0 {
			f.P("%s = %d", f.final(constant(d.Name)+"_DOMAIN"), d.Number)
			f.docstring("", "Number by which SUB_ENDED names the domain.")
		}
	}
	return nil
}

// messages writes the table of all records.
func (f *file) messages() error {
	f.P("")
	f.P("MESSAGES: %s[%s[%s]] = (", f.use("typing", "Final"), f.use("collections.abc", "Sequence"), f.use(".._base.operation", "RecordCodec"))
	row := func(r *descriptor.Record, number int, dir, form, codec string) {
		f.P("    RecordCodec(%s, %d, %s, %s, %s),", quoted(r.Domain.Name+"."+r.Name), number, quoted(dir), quoted(form), codec)
	}
	for _, d := range f.Domains {
		for _, op := range d.Requests() {
			name := f.of(d, operationConstant(op))
			row(op.Request, op.Number, "up", "request", name+".request")
			if op.Reply != nil {
				row(op.Reply, op.Number, "down", "reply", name+".reply")
			}
		}
		for _, r := range d.Records {
			if r.Message == nil {
				continue
			}
			name := f.of(d, exchangeConstant(r.Full()))
			if r.Message.Direction != "to_client" {
				row(r, r.Message.Number, "up", r.Message.Class, name)
			}
			if r.Message.Direction != "to_broker" {
				row(r, r.Message.Number, "down", r.Message.Class, name)
			}
		}
	}
	f.P(")")
	return nil
}
