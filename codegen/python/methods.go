package python

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// exports writes the module from which the package takes the public types of all generated methods.
func (f *file) exports() error {
	var names []string
	for _, d := range f.Domains {
		for _, t := range d.Types {
			names = append(names, f.public(t))
		}
		for _, name := range clientClasses(d) {
			names = append(names, f.use("."+methodsModule(d), name))
		}
	}
	f.all(names)
	return nil
}

// all writes the list of a module's exports.
func (f *file) all(names []string) {
	f.P("")
	f.P("__all__: list[str] = [")
	for _, name := range names {
		f.P("    %s,", quoted(name))
	}
	f.P("]")
}

// methods writes the public types of a domain, and its client or the base class of the hand-written one. That class
// exists even without methods, so that the first one needs no change to hand-written code.
func (f *file) methods(d *descriptor.Domain) error {
	f.P("")
	f.P("if %s:", f.use("typing", "TYPE_CHECKING"))
	f.P("    from .._core.engine import Engine")
	for _, t := range d.Types {
		f.declare(t)
	}
	s := subscription(d)
	if s != nil {
		f.declareSubscription(s)
	}
	f.section()
	if d.Client != nil {
		f.P("class %s:", clientName(d))
		f.docstring("    ", descriptor.Sentence(d.Client.Doc))
	} else {
		f.P("class %sMethods:", source.Pascal(d.Name))
		f.docstring("    ", "The generated methods of the "+d.Name+" client.")
	}
	f.P("")
	f.P("    def __init__(self, engine: Engine) -> None:")
	f.P("        self._engine = engine")
	for _, m := range d.Methods() {
		f.method(m)
	}
	if s != nil {
		f.subscribeMethod(s)
	}
	return nil
}

// parameters returns the parameter list of a method, with self.
func (f *file) parameters(m *descriptor.Method) string {
	parameters := []string{"self"}
	for _, v := range m.Arguments {
		parameters = append(parameters, local(v.Name)+": "+f.annotation(v, asParameter))
	}
	if len(m.Options) > 0 || m.Attaches() {
		parameters = append(parameters, "*")
	}
	for _, v := range m.Options {
		parameters = append(parameters, local(v.Name)+": "+optional(f.annotation(v, asParameter))+" = "+f.unset(v))
	}
	if m.Attaches() {
		parameters = append(parameters, "attachment: "+f.use(".._transfer.attachment", "Attachment")+" | None = None")
	}
	return strings.Join(parameters, ", ")
}

// resultType returns the type that a method returns, or that a pager yields.
func (f *file) resultType(m *descriptor.Method) string {
	switch {
	case m.Result != nil:
		return f.public(m.Result)
	case m.Output() != nil:
		return f.annotation(m.Output(), asField)
	}
	return "None"
}

// methodDoc returns the paragraphs of a method's docstring.
func methodDoc(m *descriptor.Method) []string {
	doc := m.Documentation()
	for _, v := range m.Inputs() {
		doc = append(doc, local(v.Name)+": "+v.Documentation())
	}
	if m.Attaches() {
		doc = append(doc, "attachment: A payload from `Client.upload` that the message carries. Only a consumer that asks for attachments gets it.")
	}
	return doc
}

// ask returns the expression that carries out a method, and whose value is its reply.
func (f *file) ask(m *descriptor.Method, operation string) string {
	return f.fetched(m.Reply, operation, f.uploading(m, operation, f.sending(m, operation)))
}

// sending returns the call that sends a method's request. The list files never shows: the called function fills or reads it.
func (f *file) sending(m *descriptor.Method, operation string) string {
	arguments := operation + ", _request"
	if m.Attaches() {
		arguments += ", attachment"
	}
	if m.Wait != nil {
		arguments += ", wait=" + f.waitSeconds(m.Wait)
	}
	switch {
	case m.SendsMessages():
		return fmt.Sprintf("%s(self._engine, %s)", f.helper(".._durable.sending", "ask_sending"), arguments)
	case m.WaitsForWriter && m.Stores && m.Wait != nil && !m.Attaches():
		return fmt.Sprintf("%s(self._engine, %s)", f.helper(".._durable.writing", "ask_writing"), arguments)
	case m.Attaches():
		files := m.Request.Fields[slices.IndexFunc(m.Request.Fields, (*descriptor.Field).NamesFiles)]
		return fmt.Sprintf("%s(self._engine, %s, field=%s, file=%s)", f.helper(".._durable.sending", "ask_attaching"),
			arguments, quoted(local(files.Name)), f.wire(files.Elem.Record.Domain, typeName(files.Elem.Record)))
	case m.Reply != nil && slices.ContainsFunc(m.Reply.Fields, (*descriptor.Field).NamesFiles):
		return fmt.Sprintf("%s(self._engine, %s)", f.helper(".._transfer.bodies", "ask_body"), arguments)
	case m.Domain.Name == "queue" && len(m.Idempotent) > 0: // resent like a send with a key
		return fmt.Sprintf("%s(self._engine, %s)", f.helper(".._durable.sending", "ask_resending"), arguments)
	}
	return fmt.Sprintf("self._engine.ask(%s)", arguments)
}

// waitSeconds returns the expression for how long the broker may park the request of a long poll.
func (f *file) waitSeconds(wait *descriptor.Field) string {
	value := "_request." + local(wait.Name)
	if wait.Optional() {
		absent := "0"
		if wait.Default != nil {
			absent = f.limit(wait.Default)
		}
		value = fmt.Sprintf("(%s if %s is None else %[2]s)", absent, value)
	}
	if wait.Unit == "ms" {
		value += " / 1000"
	}
	return value
}

func (f *file) method(m *descriptor.Method) {
	operation, result := f.of(m.Domain, methodConstant(m)), f.resultType(m)
	if m.Pager != nil {
		result = f.use("collections.abc", "AsyncGenerator") + "[" + result + ", None]"
	}
	f.P("")
	f.P("    async def %s(%s) -> %s:", local(m.SDKName), f.parameters(m), result)
	f.docstring("        ", methodDoc(m)...)
	f.request(m, operation)
	switch {
	case m.Pager != nil:
		f.pages(m.Pager, operation)
	case len(m.Failures()) > 0:
		f.P("        _reply = %s", f.ask(m, operation))
		for _, failure := range m.Failures() {
			f.P("        if _reply.%s == %d:", local(failure.Field.Name), failure.Value)
			f.P("            with %s(%s, %[2]s.subject(_request)):", f.helper(".._base.failures", "naming"), operation)
			f.P("                raise %s(%s, %s)", f.helper(".._base.failures", "failure"), quoted(failure.FailsWith), quoted(failure.Text()))
		}
		f.P("        return %s(_reply)", f.converter("decode", m.Result))
	case m.Result != nil:
		f.P("        return %s(%s)", f.converter("decode", m.Result), f.ask(m, operation))
	case m.Returns != nil:
		f.P("        _reply = %s", f.ask(m, operation))
		f.fetchInto("        ", m.Returns.Field.Record, operation, "_reply."+local(m.Returns.Name))
		f.P("        return %s", f.decodeField(m.Returns, "_reply"))
	default:
		f.P("        %s", f.ask(m, operation))
	}
}

// request writes the statements that check the arguments and build the request.
func (f *file) request(m *descriptor.Method, operation string) {
	subject := `""`
	if m.Subject() != nil && !m.Spread {
		subject = local(m.Subject().Name)
	}
	f.P("        with %s(%s, %s):", f.helper(".._base.failures", "naming"), operation, subject)
	if m.Spread {
		f.P("            _one = %s", f.encode(m.Arguments[0], local(m.Arguments[0].Name), operation))
	} else {
		f.splitDurations("            ", m.Inputs(), "", nil)
	}
	f.P("            _request = %s(", f.wire(m.Domain, typeName(m.Request)))
	if m.Spread {
		for _, field := range m.Request.Values() {
			f.P("                %s=_one.%[1]s,", local(field.Name))
		}
	} else {
		f.wireArguments("                ", m.Inputs(), "", operation, nil)
	}
	if m.Pager != nil && m.Pager.Size != nil {
		f.P("                %s=%s,", local(m.Pager.Size.Name), f.limit(m.Pager.Size.Max))
	}
	f.P("            )")
}

// pages writes the loop of a pager.
func (f *file) pages(pager *descriptor.Pager, operation string) {
	next := "r." + local(pager.Next.Name)
	more := next + " is not None"
	if pager.More != nil {
		more = "r." + local(pager.More.Name)
	}
	f.P("        async for _page in %s(", f.use(".._core.method", "Pages"))
	f.P("            self._engine,")
	f.P("            %s,", operation)
	f.P("            _request,")
	f.P("            cursor=%s,", quoted(local(pager.Cursor.Name)))
	f.P("            more=lambda r: %s,", more)
	f.P("            following=lambda r: %s,", next)
	f.P("        ):")
	f.P("            for _one in _page.%s:", local(pager.Items.Name))
	f.fetchInto("                ", pager.Items.Field.Elem.Record, operation, "_one")
	f.P("                yield %s", f.decode(pager.Items.Elem, "_one"))
}
