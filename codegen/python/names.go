package python

import (
	"slices"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/source"
)

// names writes the types of the texts that programs see.
func (f *file) names() error {
	for _, l := range []struct{ list, name, doc string }{
		{"connection", "ConnState", "State of a client."},
		{"observer", "ObserverState", "State of an observer."},
		{"observer_reason", "StaleReason", "Why an inventory is not current."},
		{"lease", "LeaseState", "State of a lease."},
	} {
		i := slices.IndexFunc(f.SDK.States, func(s *model.StateList) bool { return s.Name == l.list })
		if i < 0 {
			return descriptor.Errorf(f.SDK.Pos, "the Python SDK needs states %s", l.list)
		}
		f.literal(l.name, l.doc, f.SDK.States[i].States)
	}
	for _, l := range []struct{ condition, name, doc string }{
		{"lease.lost", "LeaseLostReason", "Why a lease was lost."},
		{"sub.lost", "SubscriptionLostReason", "Why a subscription ended."},
	} {
		condition := f.LocalError(l.condition)
		if condition == nil {
			return descriptor.Errorf(f.SDK.Pos, "the Python SDK needs a condition %s", l.condition)
		}
		f.literal(l.name, l.doc, condition.Reasons)
	}
	f.literal("OperationName", "What an error or a span belongs to.", telemetryTexts(f.OperationNames()))
	f.literal("EventName", "What happened without being the result of a call.", telemetryTexts(f.SDK.Telemetry.Events))

	var codes, conditions, retries, outcomes []string
	for _, e := range f.Errors {
		codes, retries, outcomes = append(codes, descriptor.Dotted(e.Name)), append(retries, e.Retry), append(outcomes, e.Outcome)
	}
	for _, l := range f.Local {
		conditions, retries, outcomes = append(conditions, l.Name), append(retries, l.Retry), append(outcomes, l.Outcome)
	}
	f.literal("RefusalCode", "Code of a refusal by the broker.", codes)
	f.literal("ConditionCode", "Code of what the SDK finds by itself.", conditions)
	f.P("")
	f.P("ErrorCode: TypeAlias = RefusalCode | ConditionCode")
	f.literal("Retry", "When a failed operation may be retried.", different(retries))
	f.literal("Outcome", "What a failed operation did; empty where there was none.", different(outcomes))
	return nil
}

func telemetryTexts(names []*model.TelemetryName) (out []string) {
	for _, name := range names {
		out = append(out, name.Text)
	}
	return out
}

// different returns each text once.
func different(texts []string) []string {
	texts = slices.Clone(texts)
	slices.Sort(texts)
	return slices.Compact(texts)
}

// literal writes a type with some texts, in their order.
func (f *file) literal(name, doc string, values []string) {
	f.P("")
	f.P("%s: %s = %s[", name, f.use("typing", "TypeAlias"), f.use("typing", "Literal"))
	for _, value := range values {
		f.P("    %s,", quoted(value))
	}
	f.P("]")
	f.docstring("", doc)
}

// telemetry writes the names of attributes and metrics.
func (f *file) telemetry() error {
	t := &f.SDK.Telemetry
	f.P("")
	f.P("%s = %s", f.final("SYSTEM"), quoted(t.System))
	f.docstring("", "Value of the attribute SYSTEM. The name of a span starts with this, a dot and the name of its operation.")
	for _, l := range []struct {
		name, doc string
		names     []*model.TelemetryName
	}{
		{"Attribute", "Names of attributes of spans and metrics. Routes are for spans and logs only, tokens for nothing.", t.Attributes},
		{"Metric", "Names of metrics.", t.Metrics},
	} {
		f.section()
		f.P("class %s(%s):", l.name, f.use("enum", "StrEnum"))
		f.docstring("    ", l.doc)
		f.P("")
		for _, name := range l.names {
			text := descriptor.Sentence(name.Doc)
			if name.Kind != "" {
				text = descriptor.Sentence(name.Kind + ", unit " + name.Unit + ": " + descriptor.Lower(name.Doc))
			}
			f.P("    %s = %s", constant(name.Name), quoted(name.Text))
			f.docstring("    ", text)
		}
	}
	f.conventions()
	return nil
}

// plainClasses are the classes that people write, in _base/error.py.
var plainClasses = []string{"FitzError", "LeaseLost", "SubscriptionLost"}

// native are the classes that are also the exception of Python with their name.
var native = []string{"ConnectionError", "TimeoutError"}

// errors writes the classes of errors, and what codes and conditions mean.
func (f *file) errors() error {
	known := map[string]bool{}
	f.P("")
	f.P("__all__ = [")
	for _, c := range f.Classes {
		f.P("    %s,", quoted(c.Name))
	}
	f.P("]")
	for _, c := range f.Classes {
		if known[c.Name] = true; slices.Contains(plainClasses, c.Name) {
			f.use(".._base.error", c.Name)
			continue
		}
		if !known[c.Parent] {
			return descriptor.Errorf(c.Pos, "the class %s comes before its parent %s", c.Name, c.Parent)
		}
		parents := c.Parent
		if c.Name == "ConfigError" {
			parents += ", ValueError"
		}
		if slices.Contains(native, c.Name) {
			f.use("builtins", c.Name+" as Native"+c.Name)
			parents += ", Native" + c.Name
		}
		f.section()
		f.P("class %s(%s):", c.Name, parents)
		f.docstring("    ", descriptor.Sentence(c.Doc))
	}
	for _, name := range plainClasses {
		if !known[name] {
			return descriptor.Errorf(f.SDK.Pos, "the Python SDK needs a class %s", name)
		}
	}
	table := func(name, key string) {
		f.P("%s: %s[%s[%s, %s]] = {", name, f.use("typing", "Final"), f.use("collections.abc", "Mapping"), key, f.use(".._base.error", "Meaning"))
	}
	f.section()
	table("REFUSALS", "int")
	for _, e := range f.Errors {
		f.P("    %d: Meaning(%s, %s, %s, %s),", e.Code, quoted(descriptor.Dotted(e.Name)), e.Class, quoted(e.Retry), quoted(e.Outcome))
	}
	f.P("}")
	f.docstring("", "Codes of refusals by their number on the wire.")
	f.P("")
	table("CONDITIONS", f.use(".names", "ConditionCode"))
	for _, l := range f.Local {
		f.P("    %s: Meaning(%s, %s, %s, %s),", quoted(l.Name), quoted(l.Name), l.Class, quoted(l.Retry), quoted(l.Outcome))
	}
	f.P("}")
	f.docstring("", "What the SDK finds by itself.")
	f.P("")
	f.P("DOMAIN_ERRORS: Final[Mapping[str, type[FitzError]]] = {")
	for _, d := range f.CodeRanges {
		if class := source.Pascal(d.Name) + "Error"; f.Class(class) != nil {
			f.P("    %s: %s,", quoted(d.Name), class)
		}
	}
	f.P("}")
	f.docstring("", "Classes of refusals without a code, by domain (E-05).")
	return nil
}
