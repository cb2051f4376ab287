package descriptor

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/codegen/model"
)

// Methods returns the operations whose method is printed in every SDK.
func (d *Domain) Methods() []*Operation {
	return slices.DeleteFunc(slices.Clone(d.Operations), func(op *Operation) bool { return op.Method == nil })
}

// Methods returns those of all domains.
func (p *Protocol) Methods() (all []*Operation) {
	for _, d := range p.Domains {
		all = append(all, d.Methods()...)
	}
	return all
}

// OperationNames returns what errors and spans can belong to: what the plain source does, and the printed methods.
func (p *Protocol) OperationNames() []*model.TelemetryName {
	names := slices.Clone(p.SDK.Telemetry.Operations)
	for _, op := range p.Methods() {
		name := &model.TelemetryName{Named: op.Named, Text: op.Text()}
		name.Name = op.Domain.Full(op.SDKName)
		names = append(names, name)
	}
	return names
}

// Text is the name of the operation in errors and spans: lease.extend.
func (op *Operation) Text() string { return op.Domain.Name + "." + op.SDKName }

// ResultComment describes the type that the method returns.
func (op *Operation) ResultComment() string {
	return "The result of " + op.Text() + ": " + Lower(op.Doc) + "."
}

// Milliseconds returns the length of the unit of a time, and 0 for any other field. Methods take and return a time in
// the type that their language has for it.
func (f *Field) Milliseconds() int {
	return int(map[string]time.Duration{"s": time.Second, "ms": time.Millisecond}[f.Unit].Milliseconds())
}

// MethodComment describes a field of a method.
func (f *Field) MethodComment() string {
	text := Sentence(f.Doc)
	if f.Milliseconds() > 0 && f.Owner.Part == RequestPart {
		text += " It must be a multiple of 1 " + f.Unit + "."
	}
	if f.When != nil {
		text += " Only set when " + f.When.Name + " is true."
	}
	return text
}

// Names that the plain source of the SDKs has, and that printed methods use for themselves in some language.
var (
	takenMethods   = strings.Fields("lease.try_acquire lease.run")
	takenResults   = strings.Fields("lease_client lease_methods lease_entry lease_change lease_state lease_lost lease_error")
	takenArguments = strings.Fields("c cancellation_token ctx end_span err in invalid options sdk self signal wire")
)

// unitSuffix would be wrong in a name whose value has the type or unit of the language.
var unitSuffix = regexp.MustCompile(`_(ms|millis|s|secs|seconds)$`)

// checkMethods reports the first method that cannot be printed.
func (p *Protocol) checkMethods() error {
	methods, results := slices.Clone(takenMethods), slices.Clone(takenResults)
	for _, name := range p.SDK.Telemetry.Operations {
		methods = append(methods, name.Text)
	}
	for r := range p.All() {
		results = append(results, r.Full())
	}
	for _, op := range p.Methods() {
		if err := op.checkMethod(); err != nil {
			return err
		}
		if slices.Contains(methods, op.Text()) {
			return Errorf(op.Where("method"), "the SDKs have a method %s already", op.Text())
		}
		result := op.Method.Result
		if result != "" && (!strings.HasPrefix(result, op.Domain.Name+"_") || slices.Contains(results, result)) {
			return Errorf(op.Where("method"), "the result needs a name of its own that begins with %s_", op.Domain.Name)
		}
		results = append(results, result)
	}
	return nil
}

// checkMethod reports what needs a method that people write.
func (op *Operation) checkMethod() error {
	request := op.Request.Values()
	switch {
	case op.Reply == nil || op.Deferred != nil || op.Parks || op.Twin || op.Paged != nil || op.Registers != "" || op.Needs != "":
		return Errorf(op.Where("method"), "a printed method needs no capability, sends one request and ends with its reply")
	case len(request) == 0 || request[0].Kind != Route:
		return Errorf(op.Where("method"), "the request of a printed method begins with its route or selector")
	case (op.Method.Result == "") != (len(op.Reply.Values()) == 0):
		return Errorf(op.Where("method"), "a printed method names its result if its reply has fields, and only then")
	}
	for _, f := range slices.Concat(request, op.Reply.Values()) {
		if !slices.Contains([]Kind{Number, Boolean, Text, Blob, Route}, f.Kind) || f.Format != "" {
			return Errorf(f.Pos, "%s: a printed method has plain numbers, times, bools, texts, bytes and routes", f.Name)
		}
		if f.Milliseconds() > 0 && unitSuffix.MatchString(f.Name) {
			return Errorf(f.Pos, "%s: a time of a printed method has no unit in its name, because languages have their own", f.Name)
		}
		if f.Name == op.Method.Result || f.Owner == op.Request && slices.Contains(takenArguments, f.Name) {
			return Errorf(f.Pos, "%s: the printed method needs that name itself", f.Name)
		}
		if f.Optional() && (f.Owner == op.Request || f.When == nil || f.When.Kind != Boolean) {
			return Errorf(f.Pos, "%s: a field of a printed method is always present, or in a reply when a bool is true", f.Name)
		}
	}
	return nil
}
