package python

import (
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// blocking writes the base class of a domain's blocking client. Each method has the signature and the documentation of
// the async one, and calls it on the background event loop.
func (f *file) blocking(d *descriptor.Domain) error {
	f.section()
	f.P("class Blocking%sMethods(%s):", source.Pascal(d.Name), f.use("..sync._connection", "Domain"))
	f.docstring("    ", "The generated methods of the blocking "+d.Name+" client.")
	for _, m := range d.Methods() {
		f.blockingMethod(m)
	}
	return nil
}

func (f *file) blockingMethod(m *descriptor.Method) {
	result, bridge := f.resultType(m), "run"
	if m.Pager != nil {
		result, bridge = f.use("..sync._items", "Items")+"["+result+"]", "items"
	}
	f.P("")
	f.P("    def %s(%s) -> %s:", local(m.SDKName), f.parameters(m), result)
	f.docstring("        ", methodDoc(m)...)
	var arguments []string
	for _, v := range m.Inputs() {
		name := local(v.Name)
		if v.Shape == descriptor.Sequence {
			f.P("        %s = self._evaluated(%[1]s)", name)
		}
		arguments = append(arguments, name+"="+name)
	}
	if m.Attaches() {
		arguments = append(arguments, "attachment=attachment")
	}
	f.P("        return self._connection.%s(lambda _client: _client.%s.%s(%s))",
		bridge, local(m.Domain.Name), local(m.SDKName), strings.Join(arguments, ", "))
}
