package dotnet

import (
	"fmt"
	"maps"
	"math"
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
	f.P("")
	f.P("internal static class Bounds")
	f.P("{")
	for i, b := range f.Bounds {
		typ := "int"
		if b.Default > math.MaxInt32 {
			typ = "long"
		}
		f.blank(i)
		f.summary("    ", descriptor.Sentence(b.Unit+", per "+b.Scope))
		f.P("    public const %s %s = %d;", typ, boundName(b.Name), b.Default)
	}
	f.P("}")
	return nil
}

func number(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }

// duration is the expression of a time, empty when the unit is none.
func duration(value float64, unit string) string {
	word, _, _ := strings.Cut(unit, " ")
	factor := map[string]float64{"ms": 1, "s": 1000}[word]
	if factor == 0 {
		return ""
	}
	return "TimeSpan.FromMilliseconds(" + number(value*factor) + ")"
}

// defaults writes the defaults of clients, and where they find a broker.
func (f *file) defaults() error {
	f.P("")
	f.P("internal static class Defaults")
	f.P("{")
	f.P("    public const string SpecVersion = %s;", quoted(f.Version))
	f.P("    public const ulong SpecFingerprint = 0x%016x;", f.Fingerprint)
	f.P("")
	f.P("    /// <summary>Begins an address for TCP.</summary>")
	f.P("    public const string Scheme = %s;", quoted(f.Spec.Protocol))
	seen := map[string]bool{}
	for _, l := range f.Broker.Listeners {
		prefix := map[string]string{"tcp": "Tcp", "websocket": "WebSocket"}[l.Transport]
		if prefix == "" || seen[prefix] {
			continue // only the first one of a transport counts
		}
		seen[prefix] = true
		_, port, err := net.SplitHostPort(l.Address)
		if err != nil {
			return descriptor.Errorf(l.Pos, "the address of the listener %s: %v", l.Name, err)
		}
		f.P("    public const int %sPort = %s;", prefix, port)
		if l.Path != "" {
			f.P("    public const string %sPath = %s;", prefix, quoted(l.Path))
		}
		if l.Transport == "tcp" {
			f.P("")
			f.P("    /// <summary>Address of a broker on the same machine that was started without options.</summary>")
			f.P("    public const string Url = %s;", quoted(f.Spec.Protocol+"://"+l.Address))
		}
	}
	f.P("")
	f.P("    /// <summary>Environment variable with the address that a client connects to when none is given.</summary>")
	f.P("    public const string UrlEnvironment = %s;", quoted(f.SDK.URLEnv))
	f.P("")
	f.summary("    ", "Environment variable that names the token file of a client that is given no token.")
	f.P("    public const string TokenFileEnvironment = %s;", quoted(f.SDK.TokenFileEnv()))
	f.P("")
	f.summary("    ", "Environment variables that make an address without a scheme mean TLS, separated by spaces.")
	f.P("    public const string TlsEnvironment = %s;", quoted(strings.Join(f.SDK.TLSEnvs(), " ")))
	f.P("")
	for _, d := range f.Defaults {
		f.setting(d)
	}
	for _, m := range f.SDK.Messages {
		f.P("    public const string %sMessage = %s;", source.Pascal(m.Name), quoted(m.Text))
	}
	f.P("}")
	return nil
}

// setting writes one default.
func (f *file) setting(d *descriptor.Default) {
	name, remark := source.Pascal(d.Name), d.Clause
	if d.Bound != nil {
		remark = d.Bound.Name
	}
	if remark != "" {
		remark = " // " + remark
	}
	switch time := duration(d.Value, d.Unit); {
	case d.First != 0:
		f.P("    public static readonly Backoff %s =%s", name, remark)
		f.P("        new(%s, %s, %s);", duration(d.First, d.Unit), duration(d.Cap, d.Unit), number(d.Factor))
	case time != "":
		f.P("    public static readonly TimeSpan %s = %s;%s", name, time, remark)
	case d.Value != math.Trunc(d.Value):
		f.P("    public const double %s = %s;%s", name, number(d.Value), remark)
	default:
		f.P("    public const int %s = %s;%s", name, number(d.Value), remark)
	}
	if d.ResetAfterMs != 0 {
		f.P("    public static readonly TimeSpan %sReset = %s;", name, duration(float64(d.ResetAfterMs), "ms"))
	}
	if d.Attempts != 0 {
		f.P("    public const int %sAttempts = %d;", strings.TrimSuffix(name, "Backoff"), d.Attempts)
	}
}

// routes writes the grammars.
func (f *file) routes() error {
	bound := func(name string) string { return "Bounds." + boundName(name) }
	f.P("")
	f.P("internal static class Routes")
	f.P("{")
	for _, s := range f.Routes.Schemes {
		f.P("    public static readonly Grammar %s = new()", grammarName(s.Name))
		f.P("    {")
		f.P("        Scheme = %s,", quoted(s.Name))
		f.P("        Depth = %d,", s.Depth)
		f.P("        MaxBytes = %s,", bound(f.Routes.Bytes))
		f.P("        MaxSegments = %s,", bound(f.Routes.Segments))
		if len(s.Reserved) > 0 {
			f.P("        Reserved = %s,", texts(s.Reserved))
			f.P("        ReservedFrom = %d,", s.ReservedFrom)
		}
		if len(s.Shapes) > 0 {
			f.P("        Shapes = %s,", texts(s.Shapes))
		}
		if s.Schemeless {
			f.P("        Schemeless = true,")
		}
		f.P("        ContainmentSegmentsMax = %s,", bound(f.Routes.ContainmentSegments))
		f.P("        ContainmentStatesMax = %s,", bound(f.Routes.ContainmentStates))
		f.P("    };")
		f.P("")
	}
	f.P("    public static readonly Grammar[] All =")
	f.P("    [")
	for _, s := range f.Routes.Schemes {
		f.P("        %s,", grammarName(s.Name))
	}
	f.P("    ];")
	f.P("}")
	return nil
}

// entry writes those fields of a listed lease which programs see as they are on the wire. The others are in the plain source.
func (f *file) entry() error {
	item := f.Part("lease", "lease_item")
	if item == nil {
		return descriptor.Errorf(f.SDK.Pos, "the .NET SDK needs a struct lease_item")
	}
	fields := slices.DeleteFunc(item.Values(), func(field *descriptor.Field) bool {
		return slices.Contains([]string{"holder_incarnation", "acquired_at", "expires_in"}, field.Name)
	})
	f.P("")
	f.P("public sealed partial record LeaseEntry")
	f.P("{")
	f.P("    /// <summary>Makes an entry for tests of programs.</summary>")
	f.P("    public LeaseEntry()")
	f.P("    {")
	f.P("    }")
	f.P("")
	f.P("    private LeaseEntry(Wire.LeaseItem item)")
	f.P("    {")
	for _, field := range fields {
		f.P("        %s = item.%s;", member(field.Name, "LeaseEntry"), wireProperty(field))
	}
	f.P("    }")
	for _, field := range fields {
		if field.Record != nil || field.Enum != nil || field.Elem != nil {
			return descriptor.Errorf(field.Pos, "programs see numbers, texts and bytes of a listed lease, and %s is none", field.Name)
		}
		typ, value := typeOf(field), ""
		switch {
		case field.Optional():
			typ += "?"
		case typ == "string":
			value = ` = "";`
		case typ == "byte[]":
			value = " = [];"
		}
		f.P("")
		f.summary("    ", field.Comment())
		f.P("    public %s %s { get; init; }%s", typ, member(field.Name, "LeaseEntry"), value)
	}
	f.P("}")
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
	f.P("/// <summary>The capabilities, each as the bit that announces it.</summary>")
	f.P("[Flags]")
	f.P("internal enum Capability : ulong")
	f.P("{")
	var announced uint64
	for i, c := range f.Wire.Capabilities {
		f.blank(i)
		f.summary("    ", descriptor.Sentence(c.Doc))
		f.P("    %s = 0x%x,", source.Pascal(c.Name), uint64(1)<<c.Bit)
		if c.Announced {
			announced |= 1 << c.Bit
		}
	}
	f.P("}")
	f.P("")
	f.P("internal static class CapabilitySets")
	f.P("{")
	f.P("    /// <summary>What a broker of this specification announces.</summary>")
	f.P("    public const Capability Announced = (Capability)0x%x;", announced)
	f.P("")
	f.P("    /// <summary>The capabilities without which the SDK does not connect.</summary>")
	f.P("    public const Capability Required = (Capability)0x%x;", f.RequiredCapabilities())
	f.P("}")
}

// refusals writes the function that reads a refusal.
func (f *file) refusals() {
	var forms []string
	coded := ""
	for _, e := range f.Envelopes {
		if coded == "" && e.Find("code") != nil {
			coded = fmt.Sprint(e.Status.Status)
		}
		forms = append(forms, fmt.Sprintf("(%d, %t)", e.Status.Status, e.Find("code") != nil))
	}
	f.P("")
	f.P("internal static class Refusals")
	f.P("{")
	f.P("    /// <summary>First byte of the common form with a code.</summary>")
	f.P("    public const byte CodedStatus = %s;", coded)
	f.P("")
	f.P("    /// <summary>Reads a refusal in any of its forms (E-02). Null when the value is none.</summary>")
	f.P("    public static Refusal? Read(ReadOnlyMemory<byte> value) =>")
	f.P("        Refusal.Read(value.Span, [%s], %s);", strings.Join(forms, ", "), f.bound(f.Envelopes[0].Find("message").Bound))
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
	names := slices.Sorted(maps.Values(classes))
	f.P("")
	f.P("internal enum RecordClass")
	f.P("{")
	f.P("    Unknown,")
	for _, name := range slices.Compact(names) {
		f.P("    %s,", source.Pascal(name))
	}
	f.P("}")
	f.P("")
	f.P("internal static class Registry")
	f.P("{")
	f.P("    /// <summary>Types of the writes that a sync covers.</summary>")
	f.P("    public static readonly ushort[] Storing = [%s];", strings.Join(f.Storing(), ", "))
	f.P("")
	f.P("    /// <summary>Returns the class of a type of records, which is unknown for a reserved one, too.</summary>")
	f.P("    public static RecordClass ClassOf(ushort type) => type switch")
	f.P("    {")
	for _, n := range slices.Sorted(maps.Keys(classes)) {
		f.P("        %d => RecordClass.%s,", n, source.Pascal(classes[n]))
	}
	f.P("        _ => RecordClass.Unknown,")
	f.P("    };")
	f.P("}")
	f.P("")
	f.P("/// <summary>Numbers by which SUB_ENDED names domains.</summary>")
	f.P("internal static class DomainNumbers")
	f.P("{")
	for _, d := range f.Domains {
		if d.Number != 0 {
			f.P("    public const byte %s = %d;", domainMember(d), d.Number)
		}
	}
	f.P("}")
	return nil
}

// records writes the table of all records, for tests and the driver.
func (f *file) records() error {
	f.P("")
	f.P("internal static class Records")
	f.P("{")
	f.P("    public static readonly RecordCodec[] All =")
	f.P("    [")
	row := func(r *descriptor.Record, number int, toClient, isReply bool, codec string) {
		f.P("        RecordCodec.Of(%s, %d, %t, %t, %s),", quoted(r.Domain.Name+"."+r.Name), number, toClient, isReply, codec)
	}
	for _, d := range f.Domains {
		for _, op := range d.Requests() {
			name := "Operations." + operationName(op)
			row(op.Request, op.Number, false, false, name+".Request")
			if op.Reply != nil {
				row(op.Reply, op.Number, true, true, name+".Reply")
			}
		}
		for _, r := range d.Records {
			if r.Message != nil && r.Message.Direction != "to_client" {
				row(r, r.Message.Number, false, false, "Messages."+typeName(r))
			}
			if r.Message != nil && r.Message.Direction != "to_broker" {
				row(r, r.Message.Number, true, false, "Messages."+typeName(r))
			}
		}
	}
	f.P("    ];")
	f.P("}")
	return nil
}

// names writes the enumerations of what programs see.
func (f *file) names() error {
	for _, l := range []struct{ list, name, doc string }{
		{"connection", "ConnState", "State of a client."},
		{"observer", "ObserverState", "State of an observer."},
		{"observer_reason", "StaleReason", "Why an inventory is not current."},
		{"lease", "LeaseState", "State of a lease."},
	} {
		i := slices.IndexFunc(f.SDK.States, func(s *model.StateList) bool { return s.Name == l.list })
		if i < 0 {
			return descriptor.Errorf(f.SDK.Pos, "the .NET SDK needs states %s", l.list)
		}
		f.words(l.name, l.doc, f.SDK.States[i].States)
	}
	for _, l := range []struct{ condition, name, doc string }{
		{"lease.lost", "LeaseLostReason", "Why a lease was lost."},
		{"sub.lost", "SubscriptionLostReason", "Why a subscription ended."},
	} {
		condition := f.LocalError(l.condition)
		if condition == nil {
			return descriptor.Errorf(f.SDK.Pos, "the .NET SDK needs a condition %s", l.condition)
		}
		f.words(l.name, l.doc, condition.Reasons)
	}
	return nil
}

// words writes an enumeration of words.
func (f *file) words(name, doc string, words []string) {
	f.P("")
	f.summary("", doc)
	f.P("public enum %s", name)
	f.P("{")
	for i, word := range words {
		f.blank(i)
		f.P("    /// <summary><c>%s</c></summary>", escaped(word))
		f.P("    %s,", source.Pascal(word))
	}
	f.P("}")
}

// telemetry writes the names of what a client reports.
func (f *file) telemetry() error {
	t := &f.SDK.Telemetry
	f.P("")
	f.P("/// <summary>Names of what the SDK reports to <c>System.Diagnostics</c> and to loggers.</summary>")
	f.P("public static class FitzTelemetry")
	f.P("{")
	f.P("    /// <summary>Name of the source of activities, and of the meter.</summary>")
	f.P("    public const string SourceName = %s;", quoted(public))
	f.P("")
	f.P("    /// <summary>Value of the attribute of the system. The name of an activity starts with this, a dot and the name of its operation.</summary>")
	f.P("    public const string SystemName = %s;", quoted(t.System))
	for _, l := range []struct {
		suffix string
		names  []*model.TelemetryName
	}{{"Operation", f.OperationNames()}, {"Attribute", t.Attributes}, {"Metric", t.Metrics}, {"Event", t.Events}} {
		for _, name := range l.names {
			text := descriptor.Sentence(name.Doc)
			if name.Kind != "" {
				text = descriptor.Sentence(name.Kind + ", unit " + name.Unit + ": " + descriptor.Lower(name.Doc))
			}
			f.P("")
			f.summary("    ", text)
			f.P("    public const string %s%s = %s;", source.Pascal(name.Name), l.suffix, quoted(name.Text))
		}
	}
	f.P("}")
	return nil
}

// plainClasses are the classes that people write, in Base/Error.cs.
var plainClasses = []string{"FitzError", "LeaseLost", "SubscriptionLost"}

// className is the name of an exception. System has a TimeoutException, which most programs import.
func className(name string) string {
	name = strings.TrimSuffix(name, "Error") + "Exception"
	if name == "TimeoutException" {
		return "FitzTimeoutException"
	}
	return name
}

// errors writes the codes, the exceptions, and what belongs to a code.
func (f *file) errors() error {
	retries, outcomes := map[string]bool{}, map[string]bool{"none": true}
	f.P("")
	f.P("/// <summary>The codes of exceptions.</summary>")
	f.P("public static class ErrorCodes")
	f.P("{")
	code := func(i int, name, doc, retry, outcome string) {
		f.blank(i)
		f.summary("    ", descriptor.Sentence(doc))
		f.P("    public const string %s = %s;", source.Pascal(name), quoted(name))
		retries[retry] = true
		outcomes[outcomeName(outcome)] = true
	}
	for i, e := range f.Errors {
		code(i, descriptor.Dotted(e.Name), e.Doc, e.Retry, e.Outcome)
	}
	for _, l := range f.Local {
		code(1, l.Name, l.Doc, l.Retry, l.Outcome)
	}
	f.P("}")
	f.words("Retry", "When a failed operation may be tried again.", slices.Sorted(maps.Keys(retries)))
	f.words("Outcome", "What a failed operation did: nothing was applied, it may have been, or there was none.", slices.Sorted(maps.Keys(outcomes)))
	if err := f.errorClasses(); err != nil {
		return err
	}
	row := func(number, name, class, retry, outcome string) {
		f.P("        new(%s, %s, Retry.%s, Outcome.%s, info => new %s(info)),", number, quoted(name), source.Pascal(retry),
			source.Pascal(outcomeName(outcome)), className(class))
	}
	f.P("")
	f.P("internal static class Errors")
	f.P("{")
	f.P("    /// <summary>What each code means: those of refusals, with their number on the wire, and what the SDK finds by itself.</summary>")
	f.P("    public static readonly Meaning[] All =")
	f.P("    [")
	for _, e := range f.Errors {
		row(fmt.Sprint(e.Code), descriptor.Dotted(e.Name), e.Class, e.Retry, e.Outcome)
	}
	for _, l := range f.Local {
		row("null", l.Name, l.Class, l.Retry, l.Outcome)
	}
	f.P("    ];")
	f.P("")
	f.P("    /// <summary>Makes the exception of a refusal without a code (E-05).</summary>")
	f.P("    public static FitzException OfDomain(string domain, ErrorInfo info) => domain switch")
	f.P("    {")
	for _, d := range f.CodeRanges {
		if class := source.Pascal(d.Name) + "Error"; f.Class(class) != nil {
			f.P("        %s => new %s(info),", quoted(d.Name), className(class))
		}
	}
	f.P("        _ => new %s(info),", className("ServerError"))
	f.P("    };")
	f.P("}")
	return nil
}

func outcomeName(outcome string) string {
	if outcome == "" {
		return "none"
	}
	return outcome
}

// errorClasses writes the exceptions in their tree.
func (f *file) errorClasses() error {
	known := map[string]bool{}
	for _, c := range f.Classes {
		if known[c.Name] = true; slices.Contains(plainClasses, c.Name) {
			continue
		}
		if !known[c.Parent] {
			return descriptor.Errorf(c.Pos, "the class %s comes before its parent %s", c.Name, c.Parent)
		}
		name := className(c.Name)
		f.P("")
		f.summary("", descriptor.Sentence(c.Doc))
		f.P("public class %s : %s", name, className(c.Parent))
		f.P("{")
		f.P("    internal %s(ErrorInfo info)", name)
		f.P("        : base(info)")
		f.P("    {")
		f.P("    }")
		f.P("")
		f.P("    /// <inheritdoc/>")
		f.P("    public override string ErrorClass => %s;", quoted(c.Name))
		f.P("}")
	}
	for _, name := range plainClasses {
		if !known[name] {
			return descriptor.Errorf(f.SDK.Pos, "the .NET SDK needs a class %s", name)
		}
	}
	return nil
}
