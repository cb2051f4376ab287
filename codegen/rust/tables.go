package rust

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
		f.comment("", descriptor.Sentence(b.Unit+", per "+b.Scope))
		f.P("pub const %s: u64 = %d;", constant(b.Name), b.Default)
	}
	return nil
}

// milliseconds is how many a unit has, 0 when it is no time.
func milliseconds(unit string) float64 {
	word, _, _ := strings.Cut(unit, " ")
	return map[string]float64{"ms": 1, "s": 1000}[word]
}

// defaults writes the defaults of clients, and where they find a broker.
func (f *file) defaults() error {
	f.P("")
	f.P("use std::time::Duration;")
	f.P("")
	f.P("/// Version of the specification.")
	f.P("pub const SPEC_VERSION: &str = %s;", quoted(f.Version))
	f.P("pub const SPEC_FINGERPRINT: u64 = 0x%016x;", f.Fingerprint)
	f.P("/// Begins an address for TCP.")
	f.P("pub const SCHEME: &str = %s;", quoted(f.Spec.Protocol))
	for _, transport := range []string{"tcp", "websocket"} {
		i := slices.IndexFunc(f.Broker.Listeners, func(l *model.Listener) bool { return l.Transport == transport })
		if i < 0 {
			return descriptor.Errorf(f.SDK.Pos, "the Rust SDK needs a listener for %s", transport)
		}
		l := f.Broker.Listeners[i]
		_, port, err := net.SplitHostPort(l.Address)
		if err != nil {
			return descriptor.Errorf(l.Pos, "the address of the listener %s: %v", l.Name, err)
		}
		f.P("pub const %s_PORT: u16 = %s;", constant(transport), port)
		if l.Path != "" {
			f.P("pub const %s_PATH: &str = %s;", constant(transport), quoted(l.Path))
		}
		if transport == "tcp" {
			f.P("/// Address of a broker on the same machine that was started without options.")
			f.P("pub const DEFAULT_URL: &str = %s;", quoted(f.Spec.Protocol+"://"+l.Address))
		}
	}
	f.P("/// Environment variable with the address that a client connects to when none is given.")
	f.P("pub const URL_ENV: &str = %s;", quoted(f.SDK.URLEnv))
	f.P("/// Environment variable that names the token file of a client that is given no token.")
	f.P("pub const TOKEN_FILE_ENV: &str = %s;", quoted(f.SDK.TokenFileEnv()))
	f.P("/// Environment variables that make an address without a scheme mean TLS, separated by spaces.")
	f.P("pub const TLS_ENVS: &str = %s;", quoted(strings.Join(f.SDK.TLSEnvs(), " ")))
	f.P("")
	for _, d := range f.Defaults {
		f.setting(d)
	}
	for _, m := range f.SDK.Messages {
		f.P("pub const %s: &str = %s;", constant(m.Name+"_message"), quoted(m.Text))
	}
	return nil
}

// setting writes one default: a time, a number or a part of one, or delays.
func (f *file) setting(d *descriptor.Default) {
	remark := d.Clause
	if d.Bound != nil {
		remark = d.Bound.Name
	}
	if remark != "" {
		remark = " // " + remark
	}
	name, factor := constant(d.Name), milliseconds(d.Unit)
	time := func(value float64) string { return fmt.Sprintf("Duration::from_millis(%d)", int64(value*factor)) }
	switch number := strconv.FormatFloat(d.Value, 'f', -1, 64); {
	case d.First != 0:
		f.P("pub const %s: %s = %[2]s { first: %s, cap: %s, factor: %g };%s", name, f.use("base::operation", "Backoff"), time(d.First), time(d.Cap), d.Factor, remark)
	case factor != 0:
		f.P("pub const %s: Duration = %s;%s", name, time(d.Value), remark)
	case strings.Contains(number, "."):
		f.P("pub const %s: f64 = %s;%s", name, number, remark)
	default:
		f.P("pub const %s: u32 = %s;%s", name, number, remark)
	}
	if d.ResetAfterMs != 0 {
		f.P("pub const %s_RESET: Duration = Duration::from_millis(%d);", name, d.ResetAfterMs)
	}
	if d.Attempts != 0 {
		f.P("pub const %s_ATTEMPTS: u32 = %d;", strings.TrimSuffix(name, "_BACKOFF"), d.Attempts)
	}
}

// routes writes the grammars.
func (f *file) routes() error {
	bound := func(name string) string { return f.use("generated", "bounds") + "::" + constant(name) }
	texts := func(list []string) string {
		var out []string
		for _, text := range list {
			out = append(out, quoted(text))
		}
		return "&[" + strings.Join(out, ", ") + "]"
	}
	f.use("base::pattern", "Grammar")
	var all []string
	for _, s := range f.Routes.Schemes {
		all = append(all, "&"+constant(s.Name))
		f.P("")
		f.P("pub static %s: Grammar = Grammar {", constant(s.Name))
		f.P("    scheme: %s,", quoted(s.Name))
		f.P("    depth: %d,", s.Depth)
		f.P("    max_bytes: %s,", bound(f.Routes.Bytes))
		f.P("    max_segments: %s,", bound(f.Routes.Segments))
		f.P("    reserved: %s,", texts(s.Reserved))
		f.P("    reserved_from: %d,", s.ReservedFrom)
		f.P("    shapes: %s,", texts(s.Shapes))
		f.P("    schemeless: %t,", s.Schemeless)
		f.P("    containment_segments_max: %s,", bound(f.Routes.ContainmentSegments))
		f.P("    containment_states_max: %s,", bound(f.Routes.ContainmentStates))
		f.P("};")
	}
	f.P("")
	f.P("pub static ALL: &[&Grammar] = &[%s];", strings.Join(all, ", "))
	return nil
}

// names writes the enumerations of the texts that programs see.
func (f *file) names() error {
	for _, l := range []struct{ list, name, doc string }{
		{"connection", "ConnState", "State of a client."},
		{"observer", "ObserverState", "State of an observer."},
		{"observer_reason", "StaleReason", "Why an inventory is not current."},
		{"lease", "LeaseState", "State of a lease."},
	} {
		i := slices.IndexFunc(f.SDK.States, func(s *model.StateList) bool { return s.Name == l.list })
		if i < 0 {
			return descriptor.Errorf(f.SDK.Pos, "the Rust SDK needs states %s", l.list)
		}
		f.words(l.name, l.doc, f.SDK.States[i].States)
	}
	for _, l := range []struct{ condition, name, doc string }{
		{"lease.lost", "LeaseLostReason", "Why a lease was lost."},
		{"sub.lost", "SubscriptionLostReason", "Why a subscription ended."},
	} {
		condition := f.LocalError(l.condition)
		if condition == nil {
			return descriptor.Errorf(f.SDK.Pos, "the Rust SDK needs a condition %s", l.condition)
		}
		f.words(l.name, l.doc, condition.Reasons)
	}
	t := &f.SDK.Telemetry
	f.P("")
	f.P("/// Begins the name of every span, and is the value of the attribute SYSTEM.")
	f.P("pub const TELEMETRY_SYSTEM: &str = %s;", quoted(t.System))
	for _, l := range []struct {
		module, doc string
		names       []*model.TelemetryName
	}{
		{"operation", "What an error and a span belong to.", f.OperationNames()},
		{"event", "What happened without being the result of a call.", t.Events},
		{"attribute", "Names of attributes of spans and metrics. Routes are for spans and logs only, tokens for nothing.", t.Attributes},
		{"metric", "Names of metrics.", t.Metrics},
	} {
		f.P("")
		f.P("/// %s", l.doc)
		f.P("pub mod %s {", l.module)
		for _, name := range l.names {
			f.comment("    ", descriptor.Sentence(name.Doc))
			f.P("    pub const %s: &str = %s;", constant(name.Name), quoted(name.Text))
		}
		f.P("}")
	}
	return nil
}

// words writes an enumeration of texts.
func (f *file) words(name, doc string, texts []string) {
	f.P("")
	f.P("%s! {", f.use("base::operation", "words"))
	f.P("    /// %s", doc)
	f.P("    %s {", name)
	for _, text := range texts {
		f.P("        %s = %s,", source.Pascal(text), quoted(text))
	}
	f.P("    }")
	f.P("}")
}

// errors writes what codes and conditions mean.
func (f *file) errors() error {
	codes, retries, outcomes, classes := []string{"unknown"}, map[string]bool{}, map[string]bool{}, []string(nil)
	note := func(code, retry, outcome string) {
		codes, retries[retry], outcomes[outcome] = append(codes, code), true, true
	}
	for _, e := range f.Errors {
		note(descriptor.Dotted(e.Name), e.Retry, e.Outcome)
	}
	for _, l := range f.Local {
		note(l.Name, l.Retry, l.Outcome)
	}
	for _, c := range f.Classes {
		classes = append(classes, c.Name)
	}
	delete(outcomes, "")
	f.words("Code", "Identifies an error: one that the broker has sent, or a condition that the SDK has detected.", codes)
	f.words("Retry", "Whether and when a failed operation may be retried.", slices.Sorted(maps.Keys(retries)))
	f.words("Outcome", "What a failed operation did.", slices.Sorted(maps.Keys(outcomes)))
	f.words("Class", "Kind of an error, the same in every SDK.", classes)
	f.P("")
	f.P("impl Class {")
	f.P("    /// The wider kind that it belongs to.")
	f.P("    #[must_use]")
	f.P("    pub fn parent(self) -> Option<Self> {")
	f.P("        match self {")
	for _, c := range f.Classes {
		if c.Parent != "" {
			f.P("            Self::%s => Some(Self::%s),", c.Name, c.Parent)
		} else {
			f.P("            Self::%s => None,", c.Name)
		}
	}
	f.P("        }")
	f.P("    }")
	f.P("}")
	f.P("")
	f.P("/// Every code and condition. Conditions have the number 0.")
	f.P("pub static MEANINGS: &[%s] = &[", f.use("base::error", "Meaning"))
	row := func(number uint32, code, class, retry, outcome string) {
		if outcome = "Some(Outcome::" + source.Pascal(outcome) + ")"; strings.HasSuffix(outcome, "::)") {
			outcome = "None"
		}
		f.P("    Meaning { number: %d, code: Code::%s, class: Class::%s, retry: Retry::%s, outcome: %s },", number, source.Pascal(code), class, source.Pascal(retry), outcome)
	}
	for _, e := range f.Errors {
		row(uint32(e.Code), descriptor.Dotted(e.Name), e.Class, e.Retry, e.Outcome)
	}
	for _, l := range f.Local {
		row(0, l.Name, l.Class, l.Retry, l.Outcome)
	}
	f.P("];")
	f.P("")
	f.P("/// Returns the class of a refusal without a code (E-05).")
	f.P("pub fn domain_class(domain: &str) -> Class {")
	f.P("    match domain {")
	for _, d := range f.CodeRanges {
		if class := source.Pascal(d.Name) + "Error"; f.Class(class) != nil {
			f.P("        %s => Class::%s,", quoted(d.Name), class)
		}
	}
	f.P("        _ => Class::ServerError,")
	f.P("    }")
	f.P("}")
	return nil
}

// registry writes what a client needs to know of a record before it reads it, and the table of all records for tests.
func (f *file) registry() error {
	f.P("")
	f.P("/// Numbers by which SUB_ENDED names domains.")
	f.P("pub mod domain {")
	for _, d := range f.Domains {
		if d.Number != 0 {
			f.P("    pub const %s: u8 = %d;", constant(d.Name), d.Number)
		}
	}
	f.P("}")
	f.P("")
	f.P("/// Types of the writes that a sync covers.")
	f.P("pub(crate) const STORING: &[u16] = &[%s];", strings.Join(f.Storing(), ", "))
	f.P("")
	f.P("/// Every record that travels.")
	f.P("pub static RECORDS: &[%s] = &[", f.use("base::operation", "RecordCodec"))
	row := func(r *descriptor.Record, number int, up bool, form string) {
		f.P("    RecordCodec { name: %s, kind: %d, to_broker: %t, form: %s::%s, copy: %s::<%s> },", quoted(r.Domain.Name+"."+r.Name), number, up,
			f.use("base::operation", "Form"), source.Pascal(form), f.use("base::operation", "copy"), wire(r))
	}
	for r := range f.All() {
		switch {
		case r.Operation != nil && r.Operation.Twin:
		case r.Part == descriptor.RequestPart:
			row(r, r.Operation.Number, true, "request")
		case r.Part == descriptor.ReplyPart:
			row(r, r.Operation.Number, false, "reply")
		case r.Message != nil:
			if r.Message.Direction != "to_client" {
				row(r, r.Message.Number, true, r.Message.Class)
			}
			if r.Message.Direction != "to_broker" {
				row(r, r.Message.Number, false, r.Message.Class)
			}
		}
	}
	f.P("];")
	return nil
}
