package typescript

import (
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// methodsModule is the module with the generated methods of a domain. Each domain has its own, so that a bundle
// contains only the domains that a program imports.
func methodsModule(d *descriptor.Domain) string { return "./" + d.Name + "_methods.js" }

// methods writes the public types of a domain and the base class of its client. The class exists even without methods,
// so that the first one needs no change to hand-written code.
func (f *file) methods(d *descriptor.Domain) error {
	for _, t := range d.Types {
		f.declare(t)
	}
	for _, m := range d.Methods() {
		if err := checkBodies(m); err != nil {
			return err
		}
		f.options(m)
	}
	engine := f.useType("../core/engine.js", "Engine")
	f.P("")
	f.doc("", "The generated methods of the "+d.Name+" client.")
	f.P("export class %sMethods {", source.Pascal(d.Name))
	if len(d.Methods()) == 0 {
		f.P("  /** @internal */")
		f.P("  constructor(_: %s) {}", engine)
		f.P("}")
		return nil
	}
	f.P("  readonly #engine: %s;", engine)
	f.P("")
	f.P("  /** @internal */")
	f.P("  constructor(engine: %s) {", engine)
	f.P("    this.#engine = engine;")
	f.P("  }")
	for _, m := range d.Methods() {
		f.method(m)
	}
	f.P("}")
	return nil
}

func (f *file) options(m *descriptor.Method) {
	if m.OptionsName == "" {
		return
	}
	f.P("")
	f.doc("", m.OptionsDoc())
	f.P("export interface %s extends %s {", source.Pascal(m.OptionsName), f.useType("../core/options.js", "CallOptions"))
	for _, v := range m.Options {
		f.doc("  ", v.Documentation())
		f.P("  readonly %s?: %s | undefined;", publicName(v), f.publicType(v, asInput))
	}
	if m.Attaches() {
		f.doc("  ", "A payload from `client.upload` that the message carries. Only a consumer that asks for attachments gets it.")
		f.P("  readonly attachment?: %s | undefined;", f.useType("../transfer/attachment.js", "Attachment"))
	}
	f.P("}")
}

// resultType returns the type that a method resolves to, or that a pager yields.
func (f *file) resultType(m *descriptor.Method) string {
	switch output := m.Output(); {
	case m.Result != nil:
		return source.Pascal(m.Result.Name)
	case output == nil:
		return "void"
	case output.Nullable:
		return f.publicType(output, asOutput) + " | undefined"
	default:
		return f.publicType(output, asOutput)
	}
}

func (f *file) method(m *descriptor.Method) {
	name, parameters, doc := methodName(m.Operation), "", m.Documentation()
	for _, v := range m.Arguments {
		parameters += f.parameterName(v) + ": " + f.publicType(v, asInput) + ", "
		doc = append(doc, f.parameterName(v)+": "+v.Documentation())
	}
	if m.OptionsName == "" {
		parameters += "options: " + f.useType("../core/options.js", "CallOptions") + " = {}"
	} else {
		parameters += "options: " + source.Pascal(m.OptionsName) + " = {}"
	}
	subject, operation := "''", f.use(module(m.Domain), operationName(m.Operation))
	if v := m.Subject(); v != nil && m.Spread {
		subject = f.parameterName(m.Arguments[0]) + "." + publicName(v)
	} else if v != nil {
		subject = f.parameterName(v)
	}
	f.P("")
	f.doc("  ", doc...)
	if m.Pager != nil {
		f.P("  %s(%s): AsyncIterableIterator<%s> {", name, parameters, f.resultType(m))
		f.request(m)
		f.pages(m.Pager, operation, subject)
		f.P("  }")
		return
	}
	f.P("  async %s(%s): Promise<%s> {", name, parameters, f.resultType(m))
	f.request(m)
	asker, more := f.asker(m)
	arguments := append([]string{"this.#engine", operation, subject, "$request", "options.signal"}, more...)
	ask := "await " + asker + "(" + strings.Join(arguments, ", ") + ")"
	if m.Stores && !m.SendsMessages() {
		ask = f.use("../durable/levels.js", "stored") + "(this.#engine, " + ask + ")"
	}
	ask = f.withValue(m.Reply, ask, subject)
	switch {
	case m.Returns != nil && m.Returns.Shape == descriptor.Struct && largeValueKey(m.Returns.Record) != "":
		f.P("    const $r = %s;", ask)
		f.P("    return %s;", f.decode(m.Returns, f.withValue(m.Returns.Record, "$r."+property(m.Returns.Field), subject), "this.#engine"))
	case len(m.Failures()) > 0:
		f.P("    const $r = %s;", ask)
		for _, failure := range m.Failures() {
			f.P("    if ($r.%s === %d) throw %s(%s, %s, %s(%s, %s));", property(failure.Field), failure.Value,
				f.use("../base/failures.js", "named"), quoted(m.Text()), subject,
				f.use("../base/failures.js", "failure"), quoted(failure.FailsWith), quoted(failure.Text()))
		}
		f.P("    return %s(this.#engine, $r);", f.converter("decode", m.Result))
	case m.Result != nil:
		f.P("    return %s(this.#engine, %s);", f.converter("decode", m.Result), ask)
	case m.Returns != nil:
		f.P("    const $r = %s;", ask)
		f.P("    return %s;", f.decodeField(m.Returns, "this.#engine"))
	default:
		f.P("    %s;", ask)
	}
	f.P("  }")
}

// request writes the check for unknown options, and the function that checks the arguments and builds the request.
func (f *file) request(m *descriptor.Method) {
	known := publicNames(m.Options)
	if m.Attaches() {
		known = append(known, quoted("attachment"))
	}
	known = append(known, quoted("signal"))
	f.P("    %s(options, [%s]);", f.use("../core/unknown.js", "checkOptions"), strings.Join(known, ", "))
	typ, operation := f.useType(module(m.Domain), typeName(m.Request)), quoted(m.Text())
	if m.Spread {
		f.P("    const $request = (): %s => %s;", typ, f.encode(m.Arguments[0], f.parameterName(m.Arguments[0]), operation))
		return
	}
	f.P("    const $request = (): %s => ({", typ)
	for _, v := range m.Arguments {
		f.encodeProperties("      ", v, f.parameterName(v), operation)
	}
	for _, v := range m.Options {
		f.encodeProperties("      ", v, "options."+publicName(v), operation)
	}
	if m.Pager != nil && m.Pager.Size != nil {
		f.P("      %s: %s,", property(m.Pager.Size), widened(m.Pager.Size, f.exactLimit(m.Pager.Size.Max)))
	}
	f.P("    });")
}

// publicNames returns the names of options or fields as string literals.
func publicNames(values []*descriptor.Value) []string {
	var names []string
	for _, v := range values {
		names = append(names, quoted(publicName(v)))
	}
	return names
}

func (f *file) pages(pager *descriptor.Pager, operation, subject string) {
	next := "$r." + property(pager.Next)
	more := next + " !== undefined"
	if pager.More != nil {
		more = "$r." + property(pager.More)
	}
	f.P("    return %s(this.#engine, %s, %s, $request, options.signal, {", f.use("../core/pages.js", "paged"), operation, subject)
	f.P("      items: %s,", f.pageItems(pager.Items, subject))
	f.P("      more: ($r) => %s,", more)
	f.P("      next: ($r) => %s,", next)
	f.P("      cursor: %s,", quoted(property(pager.Cursor)))
	f.P("    });")
}
