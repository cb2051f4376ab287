package python

import (
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// blocking writes a domain's blocking client, or the base class of the hand-written one. Each method has the signature
// and the documentation of the async one, and calls it on the background event loop.
func (f *file) blocking(d *descriptor.Domain) error {
	s, base := subscription(d), f.use("..sync._connection", "Domain")
	if s != nil {
		f.declareBlockingSubscription(s)
	}
	f.section()
	if d.Client != nil {
		f.P("class %s(%s):", clientName(d), base)
		f.docstring("    ", "The blocking form of `fitzwire."+clientName(d)+"`.")
	} else {
		f.P("class Blocking%sMethods(%s):", source.Pascal(d.Name), base)
		f.docstring("    ", "The generated methods of the blocking "+d.Name+" client.")
	}
	for _, m := range d.Methods() {
		f.blockingMethod(m)
	}
	if s != nil {
		f.blockingSubscribeMethod(s)
	}
	if d.Client == nil {
		c := forwardedClient(d.Name, clientName(d))
		f.forward(c)
		f.signatures(c.blocking, c.class, true)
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
