package dotnet

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// methods writes the generated methods of all clients, and their public types.
func (f *file) methods() error {
	for _, t := range f.PublicTypes() {
		f.declare(t)
	}
	for _, m := range f.Methods() {
		f.options(m)
		f.P("")
		f.P("public partial class %s", clientName(m.Domain))
		f.P("{")
		f.method(m)
		f.stringOverload(m)
		f.P("}")
	}
	f.conversions()
	f.fetchers()
	return nil
}

// options writes a record of init properties, so that a further option breaks no caller, not even a compiled one.
func (f *file) options(m *descriptor.Method) {
	if m.OptionsName == "" {
		return
	}
	f.P("")
	f.summary("", m.OptionsDoc())
	f.P("public sealed record %s", source.Pascal(m.OptionsName))
	if !m.Attaches() {
		f.properties(m.Options)
		return
	}
	f.P("{")
	f.members(m.Options)
	f.P("")
	f.summary("    ", "An attachment that an upload has returned, or that was received. The default is none.")
	f.P("    public Attachment? Attachment { get; init; }")
	f.P("}")
}

// returnType returns the task or asynchronous sequence that a method returns.
func returnType(m *descriptor.Method) string {
	switch {
	case m.Pager != nil:
		return "IAsyncEnumerable<" + fieldType(m.Output()) + ">"
	case m.Result != nil:
		return "Task<" + source.Pascal(m.Result.Name) + ">"
	case m.Returns != nil:
		return "Task<" + fieldType(m.Returns) + ">"
	}
	return "Task"
}

// isKey reports whether an argument is a key of KV, to whose type both strings and bytes convert.
func isKey(m *descriptor.Method, v *descriptor.Value) bool {
	return m.Domain.Name == "kv" && v.Name == "key" && v.Shape == descriptor.Bytes
}

// header writes the documentation of a method and returns its name and parameters. Bytes have the given type.
func (f *file) header(m *descriptor.Method, bytes string, doc ...string) string {
	f.summary("    ", doc...)
	parameters := ""
	for _, v := range m.Arguments {
		typ := fieldType(v)
		if isKey(m, v) {
			typ = "KvKey"
		} else if v.Shape == descriptor.Bytes {
			typ = bytes
		}
		parameters += typ + " " + parameter(v.Name) + ", "
		f.P(`    /// <param name="%s">%s</param>`, strings.TrimPrefix(parameter(v.Name), "@"), escaped(v.Documentation()))
	}
	if m.OptionsName != "" {
		parameters += source.Pascal(m.OptionsName) + "? options = null, "
		f.P(`    /// <param name="options">The options, or null for the defaults.</param>`)
	}
	f.P(`    /// <param name="cancellationToken">Cancels the call.</param>`)
	return fmt.Sprintf("%sAsync(%sCancellationToken cancellationToken = default)", source.Pascal(m.SDKName), parameters)
}

func (f *file) method(m *descriptor.Method) {
	operation, async := "Wire.Operations."+operationName(m.Operation), "async "
	if m.Pager != nil {
		async = ""
	}
	signature := f.header(m, bytesType, m.Documentation()...)
	f.P("    public virtual %s%s %s", async, returnType(m), signature)
	f.P("    {")
	f.request(m)
	call := asking(m, operation, "Request()")
	if large, found := m.Request.LargeValue(); found {
		call = f.offer(m, large, operation)
	}
	ask := "await " + call + ".ConfigureAwait(Loop.IsCurrent)"
	if namesLargeValue(m.Reply) {
		f.P("        Wire.%s _named = %s;", typeName(m.Reply), ask)
		ask = whole(m, "_named", "cancellationToken")
	}
	switch {
	case m.Pager != nil:
		f.pages(m, operation)
	case len(m.Failures()) > 0:
		f.P("        Wire.%s _reply = %s;", typeName(m.Reply), ask)
		for _, failure := range m.Failures() {
			f.P("        if ((ulong)_reply.%s == %d) throw Failures.Named(%s, %s, Failures.Of(%s, %s));", wireProperty(failure.Field),
				failure.Value, quoted(m.Text()), subjectOf(m), quoted(failure.FailsWith), quoted(failure.Text()))
		}
		f.P("        return Conversions.%s(_reply);", decoderName(m.Result))
	case m.Result != nil:
		f.P("        return Conversions.%s(%s);", decoderName(m.Result), ask)
	case m.Returns != nil && slices.ContainsFunc(m.Reply.Fields, (*descriptor.Field).NamesFiles):
		f.P("        Wire.%s _reply = %s;", typeName(m.Reply), ask)
		f.P("        return await Download.BodyAsync(Engine, %s, _reply.%s, Files.Of(_reply.Files), cancellationToken)",
			parameter(m.Subject().Name), wireProperty(m.Returns.Field))
		f.P("            .ConfigureAwait(Loop.IsCurrent);")
	case m.Returns != nil:
		f.P("        Wire.%s _reply = %s;", typeName(m.Reply), ask)
		f.P("        return %s;", decodeField(m.Returns, "_reply"))
	default:
		f.P("        %s;", ask)
	}
	f.P("    }")
}

// subjectOf returns the expression for the route that a method's errors name.
func subjectOf(m *descriptor.Method) string {
	if m.Subject() == nil || m.Spread {
		return `""`
	}
	return parameter(m.Subject().Name)
}

// asking returns the call that sends a request of a method.
func asking(m *descriptor.Method, operation, request string) string {
	method := "AskAsync"
	switch {
	case m.Attaches():
		method, request = "AskWithFilesAsync", request+", options.Attachment"
	case slices.ContainsFunc(m.Request.Fields, (*descriptor.Field).NamesFiles):
		method, request = "AskWithFilesAsync", request+", null"
	case m.Domain.Name == "kv" && m.WaitsForWriter: // retried while the broker is busy, like a put
		method = "WriteAsync"
	case m.Domain.Name == "queue" && len(m.Operation.Idempotent) > 0: // resent like a send with a key
		method = "AskResendingAsync"
	}
	return fmt.Sprintf("Engine.%s(%s, %s, cancellationToken)", method, operation, request)
}

// stringOverload writes the twin of a method that takes strings in place of bytes.
func (f *file) stringOverload(m *descriptor.Method) {
	isBytes := func(v *descriptor.Value) bool { return v.Shape == descriptor.Bytes && !isKey(m, v) }
	if !slices.ContainsFunc(m.Arguments, isBytes) {
		return
	}
	arguments := ""
	for _, v := range m.Arguments {
		if isBytes(v) {
			arguments += "System.Text.Encoding.UTF8.GetBytes(" + parameter(v.Name) + "), "
		} else {
			arguments += parameter(v.Name) + ", "
		}
	}
	if m.OptionsName != "" {
		arguments += "options, "
	}
	f.P("")
	signature := f.header(m, "string", m.Documentation()[0], "This overload sends strings as UTF-8.")
	f.P("    public virtual %s %s =>", returnType(m), signature)
	f.P("        %sAsync(%scancellationToken);", source.Pascal(m.SDKName), arguments)
}

// request writes the local function that checks the arguments and builds the request.
func (f *file) request(m *descriptor.Method) {
	subject, operation, typ := subjectOf(m), quoted(m.Text()), "Wire."+typeName(m.Request)
	if len(m.Options) > 0 {
		f.P("        options ??= new();")
	}
	f.P("        %s Request() => Failures.Before(%s, %s, () =>", typ, operation, subject)
	f.P("        {")
	if m.Spread {
		f.P("            var _one = %s;", f.encode(m.Arguments[0], parameter(m.Arguments[0].Name), operation))
	}
	f.P("            return new %s", typ)
	f.P("            {")
	if m.Spread {
		for _, field := range m.Request.Values() {
			f.P("                %s = _one.%s,", wireProperty(field), wireProperty(m.Arguments[0].Record.Find(field.Name)))
		}
	} else {
		for _, v := range m.Arguments {
			f.P("                %s = %s,", wireProperty(v.Field), f.encodeField(v, parameter(v.Name), operation))
		}
	}
	for _, v := range m.Options {
		f.initializers("                ", v, "options."+f.property(v), operation)
	}
	if m.Pager != nil && m.Pager.Size != nil {
		f.P("                %s = %d,", wireProperty(m.Pager.Size), m.Pager.Size.Max.Value)
	}
	f.P("            };")
	f.P("        });")
}

func (f *file) pages(m *descriptor.Method, operation string) {
	pager := m.Pager
	if !namesLargeValue(pager.Items.Field.Elem.Record) {
		f.walk("return", pager, operation, decodeField(pager.Items, "r"), "cancellationToken")
		return
	}
	f.walk("var _listed =", pager, operation, "r."+wireProperty(pager.Items.Field), "CancellationToken.None")
	f.P("        return Pages.Convert(")
	f.P("            _listed,")
	f.P("            async (_item, _token) => %s,", decode(pager.Items.Elem, whole(m, "_item", "_token")))
	f.P("            cancellationToken);")
}

// walk writes the statement that lists the items of all pages. items is their expression for the reply r.
func (f *file) walk(start string, pager *descriptor.Pager, operation, items, token string) {
	next, cursor := "r."+wireProperty(pager.Next), wireProperty(pager.Cursor)
	more := next + " is not null"
	if pager.More != nil {
		more = "r." + wireProperty(pager.More)
	}
	f.P("        %s Pages.Walk(", start)
	f.P("            Engine,")
	f.P("            %s,", operation)
	f.P("            Request,")
	f.P("            items: r => %s,", items)
	f.P("            more: r => %s,", more)
	f.P("            resume: (request, r) => request with { %s = %s },", cursor, next)
	f.P("            cursor: request => request.%s,", cursor)
	f.P("            %s);", token)
}

// wait writes how long the broker may park the request of a generated method, and how a resend
// shortens that.
func (f *file) wait(op *descriptor.Operation) {
	if op.API == nil || !op.Parks {
		return
	}
	units := "request." + wireProperty(op.Wait)
	switch {
	case op.Wait.Optional() && op.Wait.Default != nil:
		units += " ?? " + op.Wait.Default.Literal()
	case op.Wait.Optional():
		units += " ?? 0"
	}
	f.P("        Parks = true,")
	f.P("        Wait = request => Units.Time(%s, %d),", units, op.Wait.Milliseconds())
	if !op.ReadOnly { // only a read is resent
		return
	}
	least := "0"
	if op.Wait.Min != nil {
		least = op.Wait.Min.Literal()
	}
	shorter := fmt.Sprintf("request with { %s = Units.Ceiling<%s>(rest, %d, least: %s) }",
		wireProperty(op.Wait), typeOf(op.Wait), op.Wait.Milliseconds(), least)
	if op.Wait.Optional() { // setting it could need a capability
		shorter = fmt.Sprintf("request.%s is null ? request : %s", wireProperty(op.Wait), shorter)
	}
	f.P("        Shorten = (request, rest) => %s,", shorter)
	if field := op.KnownFor(); field != nil {
		f.P("        AddWaited = (request, waited) => request with { %[1]s = (request.%[1]s ?? 0) + waited },",
			wireProperty(field))
	}
}

// needs writes which capabilities a request of an operation needs, if it can need any.
func (f *file) needs(op *descriptor.Operation) {
	needs := op.RequestNeeds()
	for _, field := range op.Request.Fields {
		if (field.NamesUpload() || field.NamesLargeValue()) && field.Needs != "" { // the SDK sets it, so it is no option of a method
			needs = append(needs, descriptor.Need{Capability: field.Needs, Field: field})
		}
	}
	var terms []string
	for _, need := range needs {
		term := "Capability." + source.Pascal(need.Capability)
		switch {
		case need.List != nil:
			term = fmt.Sprintf("(%s ? %s : 0)", itemNeed(need), term)
		case need.Field != nil:
			term = fmt.Sprintf("(request.%s is null ? 0 : %s)", wireProperty(need.Field), term)
		}
		terms = append(terms, term)
	}
	if len(terms) > 0 {
		f.P("        Needs = request => %s,", strings.Join(terms, " | "))
	}
}
