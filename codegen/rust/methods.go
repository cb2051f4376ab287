package rust

import (
	"fmt"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// methods writes the generated methods of all clients, and their public types.
func (f *file) methods() error {
	f.use("base::error", "Error")
	for _, t := range f.PublicTypes() {
		f.declare(t)
	}
	f.declareClients()
	for _, m := range f.Methods() {
		f.options(m)
		f.P("")
		f.P("impl crate::%s {", clientName(m.Domain))
		f.method(m)
		f.P("}")
	}
	f.sendPart()
	return nil
}

// options writes a builder with private fields, so that a further option breaks no caller.
func (f *file) options(m *descriptor.Method) {
	if m.OptionsName == "" {
		return
	}
	name := typeIdentifier(m.OptionsName)
	f.P("")
	f.comment("", m.OptionsDoc())
	f.P("#[derive(Clone, Debug, Default)]")
	f.P("pub struct %s {", name)
	for _, v := range m.Options {
		f.P("    pub(crate) %s: %s,", member(v.Name), fieldType(v))
	}
	if m.Attaches() {
		f.P("    attachment: Option<crate::Attachment>,")
	}
	if len(m.Options) == 0 {
		f.P("    _private: (),")
		f.P("}")
		return
	}
	f.P("}")
	f.P("")
	f.P("impl %s {", name)
	f.setters(m.Options)
	if m.Attaches() {
		f.P("")
		f.comment("    ", "An attachment that an upload has returned, or that was received. The default is none.")
		f.P("    #[must_use]")
		f.P("    pub fn attachment(mut self, attachment: impl Into<Option<crate::Attachment>>) -> Self {")
		f.P("        self.attachment = attachment.into();")
		f.P("        self")
		f.P("    }")
	}
	f.P("}")
}

// resultType returns the type that a method returns, or that a pager yields.
func resultType(m *descriptor.Method) string {
	switch {
	case m.Result != nil:
		return typeIdentifier(m.Result.Name)
	case m.Output() != nil:
		return fieldType(m.Output())
	}
	return "()"
}

// argument returns the type of a method's parameter, and the expression that makes it the value's own type.
func argument(v *descriptor.Value) (typ, owned string) {
	name := variable(v.Name)
	switch v.Shape {
	case descriptor.String:
		return "impl AsRef<str>", name + ".as_ref().to_owned()"
	case descriptor.Bytes:
		return "impl AsRef<[u8]>", name + ".as_ref().to_vec()"
	}
	return setterParameter(v)
}

func (f *file) method(m *descriptor.Method) {
	doc, parameters := m.Documentation(), "&self"
	f.comment("    ", doc[0])
	for _, v := range m.Arguments {
		typ, _ := argument(v)
		parameters += ", " + variable(v.Name) + ": " + typ
		f.P("    ///")
		f.comment("    ", variable(v.Name)+": "+v.Documentation())
	}
	if len(m.Options) > 0 {
		parameters += ", options: " + typeIdentifier(m.OptionsName)
	} else if m.OptionsName != "" {
		parameters += ", _options: " + typeIdentifier(m.OptionsName)
	}
	f.P("    ///\n    /// # Errors\n    ///")
	f.comment("    ", "config.invalid for an invalid argument, or the error of the request. "+doc[1])
	if m.Pager != nil {
		f.P("    #[must_use]")
		f.P("    pub fn %s(%s) -> crate::Updates<Result<%s, Error>> {", function(m.SDKName), parameters, resultType(m))
		f.request(m)
		f.pages(m)
		f.P("    }")
		return
	}
	f.P("    pub async fn %s(%s) -> Result<%s, Error> {", function(m.SDKName), parameters, resultType(m))
	f.request(m)
	ask := f.ask(m, "request?") + ".await"
	switch {
	case movesValues(m):
		f.askWithValues(m)
		f.failures(m)
		f.P("        Ok(%s)", f.returned(m))
	case len(m.Failures()) > 0:
		f.P("        let r = %s?;", ask)
		f.failures(m)
		f.P("        Ok(%s)", f.returned(m))
	case m.Result != nil:
		f.P("        %s.map(self::decode_%s)", ask, m.Result.Name)
	case m.Returns != nil && filesOf(m.Reply) != nil:
		f.P("        let r = %s?;", ask)
		f.P("        let files = crate::transfer::bodies::Files::of(r.%s.as_ref(), 0);", member(filesOf(m.Reply).Name))
		f.P("        crate::transfer::bodies::whole_body(self.0.engine(), %s.as_ref(), %s, files).await", variable(m.Subject().Name), f.decodeField(m.Returns))
	case m.Returns != nil:
		f.P("        let r = %s?;", ask)
		f.P("        Ok(%s)", f.returned(m))
	default:
		f.P("        %s.map(|_| ())", ask)
	}
	f.P("    }")
}

// failures writes the statements that fail for some values of the reply r.
func (f *file) failures(m *descriptor.Method) {
	route := `""`
	if m.Subject() != nil && !m.Spread {
		route = variable(m.Subject().Name) + ".as_ref()"
	}
	for _, failure := range m.Failures() {
		f.P("        if matches!(r.%s, %s::%s) {", member(failure.Field.Name), wireEnum(failure.Field.Enum), variant(failure.Name))
		f.P("            return Err(crate::base::error::failure(crate::Code::%s, %s).named(%s, %s));",
			source.Pascal(failure.FailsWith), quoted(failure.Text()), f.operationName(m), route)
		f.P("        }")
	}
}

// ask returns the future that sends a method's request.
func (f *file) ask(m *descriptor.Method, request string) string {
	call, client := "crate::core::method::ask", "&self.0"
	switch {
	case writesKey(m):
		call = "crate::durable::writing::ask_to_write"
	case m.Domain.Name == "queue" && len(m.Operation.Idempotent) > 0: // resent like a send with a key
		call, client = "crate::queue::send::ask_resending", "self.0.engine()"
	case m.SendsMessages(): // its request must implement the hand-written trait Carrier
		call, client = "crate::queue::send::ask_traced", "self.0.engine()"
	}
	if client == "&self.0" { // these functions also borrow the request
		request = "&" + request
	}
	return fmt.Sprintf("%s(%s, %s, %s, %s)", call, client, f.operationName(m), request, ownNeeds(m))
}

// returned is the expression that makes a method's result of its reply r.
func (f *file) returned(m *descriptor.Method) string {
	switch {
	case m.Result != nil:
		return "self::decode_" + m.Result.Name + "(r)"
	case m.Returns != nil:
		return f.decodeField(m.Returns)
	}
	return "drop(r)"
}

// ownNeeds returns the capabilities that a method needs for its result, besides those of its
// request.
func ownNeeds(m *descriptor.Method) string {
	if m.Method.Needs == "" {
		return "0"
	}
	return "super::session::capability::" + constant(m.Method.Needs)
}

// writesKey reports whether a method writes a key, so that it is retried as kv.set is (K-31).
func writesKey(m *descriptor.Method) bool {
	return m.Domain.Name == "kv" && m.WaitsForWriter
}

// operationName returns the constant by which errors and spans name a method.
func (f *file) operationName(m *descriptor.Method) string {
	return f.use("generated", "names") + "::operation::" + constant(m.Domain.Full(m.SDKName))
}

// request writes the statement that checks the arguments and builds the request, as a Result.
func (f *file) request(m *descriptor.Method) {
	subject, operation := `""`, f.operationName(m)
	if m.Subject() != nil && !m.Spread {
		subject = variable(m.Subject().Name) + ".as_ref()"
	}
	f.P("        let request = crate::core::method::checked(%s, %s, || {", operation, subject)
	if m.Spread {
		f.P("            let one = %s;", f.encode(m.Arguments[0], variable(m.Arguments[0].Name), operation))
	}
	f.P("            Ok(%s {", wire(m.Request))
	if m.Spread {
		for _, field := range m.Request.Values() {
			f.P("                %s: one.%[1]s,", member(field.Name))
		}
	} else {
		for _, v := range m.Arguments {
			_, owned := argument(v)
			f.P("                %s: %s,", member(v.Name), f.encodeField(v, owned, operation))
		}
	}
	for _, v := range m.Options {
		f.initialize("                ", v, "options."+member(v.Name), operation)
	}
	if m.Attaches() {
		f.P("                %s: crate::transfer::bodies::attached(options.attachment),", member(filesOf(m.Request).Name))
	}
	if m.Pager != nil {
		f.pageSize(m.Pager.Size)
	}
	f.P("                ..Default::default()")
	f.P("            })")
	f.P("        });")
}

func (f *file) pageSize(size *descriptor.Field) {
	if size == nil {
		return
	}
	most := f.limit(size.Max)
	if size.Max.Bound != nil && size.Bits != 64 {
		most += " as " + f.typeOf(size)
	}
	if size.Optional() {
		most = "Some(" + most + ")"
	}
	f.P("                %s: %s,", member(size.Name), most)
}

func (f *file) pages(m *descriptor.Method) {
	pager := m.Pager
	next := "r." + member(pager.Next.Name)
	more := next + ".is_some()"
	if pager.More != nil {
		more = "r." + member(pager.More.Name)
	}
	binding, items := "", f.decodeField(pager.Items)
	fetches := hasLargeValue(pager.Items.Field.Elem.Record)
	if fetches { // each item is decoded after its value is fetched
		binding, items = "let items = ", "r."+member(pager.Items.Field.Name)
	}
	f.P("        %scrate::core::method::paged(&self.0, %s, request, %s, |request| &mut request.%s, |r| crate::core::method::Page {",
		binding, f.operationName(m), ownNeeds(m), member(pager.Cursor.Name))
	f.P("            more: %s,", more)
	f.P("            next: %s,", next)
	f.P("            items: %s,", items)
	if !fetches {
		f.P("        })")
		return
	}
	f.P("        });")
	f.P("        %s::fetch_each(self.0.engine(), %s.as_ref(), items, |one| %s)",
		valuesModule, variable(m.Subject().Name), f.decode(pager.Items.Elem, "one"))
}
