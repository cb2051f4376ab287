package typescript

import (
	"slices"
	"strings"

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
		{"observer_change", "ChangeKind", "Kind of a change of an inventory."},
		{"lease", "LeaseState", "State of a lease."},
	} {
		i := slices.IndexFunc(f.SDK.States, func(s *model.StateList) bool { return s.Name == l.list })
		if i < 0 {
			return descriptor.Errorf(f.SDK.Pos, "the TypeScript SDK needs states %s", l.list)
		}
		f.textType(l.name, l.doc, f.SDK.States[i].States)
	}
	for _, l := range []struct{ condition, name, doc string }{
		{"lease.lost", "LeaseLostReason", "Why a lease was lost."},
		{"sub.lost", "SubscriptionLostReason", "Why a subscription ended."},
	} {
		condition := f.LocalError(l.condition)
		if condition == nil {
			return descriptor.Errorf(f.SDK.Pos, "the TypeScript SDK needs a condition %s", l.condition)
		}
		f.textType(l.name, l.doc, condition.Reasons)
	}
	f.textType("OperationName", "What an error or a span belongs to.", telemetryTexts(f.OperationNames()))
	f.textType("EventName", "What happened without being the result of a call.", telemetryTexts(f.SDK.Telemetry.Events))
	return nil
}

func telemetryTexts(names []*model.TelemetryName) (out []string) {
	for _, name := range names {
		out = append(out, name.Text)
	}
	return out
}

// textType writes a type with some texts, in their order.
func (f *file) textType(name, doc string, values []string) {
	f.P("")
	f.doc("", doc)
	f.P("export type %s =", name)
	for i, value := range values {
		end := ""
		if i == len(values)-1 {
			end = ";"
		}
		f.P("  | %s%s", quoted(value), end)
	}
}

// telemetry writes the names of attributes and metrics.
func (f *file) telemetry() error {
	t := &f.SDK.Telemetry
	f.P("")
	f.P("/** Value of `Attribute.system`. The name of a span starts with this, a dot and the name of its operation. */")
	f.P("export const telemetrySystem = %s;", quoted(t.System))
	for _, l := range []struct {
		name, doc string
		names     []*model.TelemetryName
	}{
		{"Attribute", "Names of attributes of spans and metrics. Routes are for spans and logs only, tokens for nothing.", t.Attributes},
		{"Metric", "Names of metrics.", t.Metrics},
	} {
		f.P("")
		f.doc("", l.doc)
		f.P("export const %s = {", l.name)
		for _, name := range l.names {
			text := descriptor.Sentence(name.Doc)
			if name.Kind != "" {
				text = descriptor.Sentence(name.Kind + ", unit " + name.Unit + ": " + descriptor.Lower(name.Doc))
			}
			f.doc("  ", text)
			f.P("  %s: %s,", source.Camel(name.Name), quoted(name.Text))
		}
		f.P("} as const;")
	}
	return nil
}

// plainClasses are the classes that people write, in src/base/error.ts.
var plainClasses = []string{"FitzError", "LeaseLost", "SubscriptionLost"}

// className is the name of a class of errors, which ends with Error.
func className(name string) string { return strings.TrimSuffix(name, "Error") + "Error" }

// errors writes the classes of errors, and what codes and conditions mean.
func (f *file) errors() error {
	var codes, conditions, retries, outcomes, classes []string
	for _, e := range f.Errors {
		codes, retries, outcomes = append(codes, descriptor.Dotted(e.Name)), append(retries, e.Retry), append(outcomes, e.Outcome)
	}
	for _, l := range f.Local {
		conditions, retries, outcomes = append(conditions, l.Name), append(retries, l.Retry), append(outcomes, l.Outcome)
	}
	for _, c := range f.Classes {
		classes = append(classes, c.Name)
	}
	f.textType("RefusalCode", "The code of an error response of the broker.", codes)
	f.textType("ConditionCode", "The code of an error that the SDK detects.", conditions)
	f.P("")
	f.P("export type ErrorCode = RefusalCode | ConditionCode;")
	f.P("")
	f.P("/** Whether and when a failed operation may be retried. */")
	f.P("export type Retry = %s;", union(retries))
	f.P("")
	f.P("/** What a failed operation did. It is empty if the error belongs to no operation. */")
	f.P("export type Outcome = %s;", union(outcomes))
	f.textType("ErrorClass", "Name of a class of errors in every SDK.", classes)
	if err := f.errorClasses(); err != nil {
		return err
	}
	f.P("")
	f.P("/** What a code means. */")
	f.P("export interface Meaning {")
	f.P("  readonly code: ErrorCode;")
	f.P("  readonly type: typeof FitzError;")
	f.P("  readonly retry: Retry;")
	f.P("  readonly outcome: Outcome;")
	f.P("}")
	f.meaningFunctions()
	f.refusalTable()
	f.P("")
	f.P("/** The errors that the SDK detects, by their codes. */")
	f.P("export const conditions: Readonly<Record<ConditionCode, Meaning>> = {")
	for _, l := range f.Local {
		f.P("  %s: %s,", quoted(l.Name), meaning(l.Name, l.Class, l.Retry, l.Outcome))
	}
	f.P("};")
	f.P("")
	f.P("/** The classes of error responses that have no code, by domain. */")
	f.P("export const domainErrors: Readonly<Record<string, typeof FitzError>> = {")
	for _, d := range f.CodeRanges {
		if class := source.Pascal(d.Name) + "Error"; f.Class(class) != nil {
			f.P("  %s: %s,", d.Name, className(class))
		}
	}
	f.P("};")
	return nil
}

// Every bundle has the tables of errors, so their rows omit these values, and consecutive numbers.
const usualRetry, usualOutcome = "never", "rejected"

// meaningFunctions writes the functions that build the tables of errors.
func (f *file) meaningFunctions() {
	f.P("")
	f.P("/* @__NO_SIDE_EFFECTS__ */")
	f.P("function meaning(code: ErrorCode, type: typeof FitzError, retry: Retry = %s, outcome: Outcome = %s): Meaning {",
		quoted(usualRetry), quoted(usualOutcome))
	f.P("  return { code, type, retry, outcome };")
	f.P("}")
	f.P("")
	f.P("/* @__NO_SIDE_EFFECTS__ */")
	f.P("function numbered(runs: Record<number, Meaning[]>): Record<number, Meaning> {")
	f.P("  return Object.fromEntries(Object.entries(runs).flatMap(([first, run]) => run.map((one, i) => [+first + i, one])));")
	f.P("}")
}

// meaning returns the expression for one row of a table of errors.
func meaning(code, class, retry, outcome string) string {
	arguments := []string{quoted(code), className(class)}
	if outcome != usualOutcome {
		arguments = append(arguments, quoted(retry), quoted(outcome))
	} else if retry != usualRetry {
		arguments = append(arguments, quoted(retry))
	}
	return "meaning(" + strings.Join(arguments, ", ") + ")"
}

// refusalTable writes the broker's codes as runs of consecutive numbers.
func (f *file) refusalTable() {
	f.P("")
	f.P("/** The broker's errors, by their numbers in the protocol. */")
	f.P("export const refusals: Readonly<Record<number, Meaning>> = numbered({")
	for i, e := range f.Errors {
		if i == 0 || f.Errors[i-1].Code != e.Code-1 {
			f.P("  %d: [", e.Code)
		}
		f.P("    %s, // %d", meaning(descriptor.Dotted(e.Name), e.Class, e.Retry, e.Outcome), e.Code)
		if i == len(f.Errors)-1 || f.Errors[i+1].Code != e.Code+1 {
			f.P("  ],")
		}
	}
	f.P("});")
}

// errorClasses writes the classes in their tree.
func (f *file) errorClasses() error {
	known := map[string]bool{}
	for _, c := range f.Classes {
		if known[c.Name] = true; slices.Contains(plainClasses, c.Name) {
			f.use("../base/error.js", className(c.Name))
			continue
		}
		if !known[c.Parent] {
			return descriptor.Errorf(c.Pos, "the class %s comes before its parent %s", c.Name, c.Parent)
		}
		f.P("")
		f.doc("", descriptor.Sentence(c.Doc))
		f.P("export class %s extends %s {", className(c.Name), className(c.Parent))
		f.P("  static override readonly class: ErrorClass = %s;", quoted(c.Name))
		f.P("}")
	}
	for _, name := range plainClasses {
		if !known[name] {
			return descriptor.Errorf(f.SDK.Pos, "the TypeScript SDK needs a class %s", name)
		}
	}
	return nil
}
