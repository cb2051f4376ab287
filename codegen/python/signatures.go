package python

import (
	"cmp"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// signed is a hand-written class, other than a blocking client, that leaves public signatures to a generated base class.
type signed struct {
	name          string // of the generated module, without its suffix
	class, module string
	base          imported // of the generated class, if it has one
}

var signedClasses = []signed{
	{"queue", "QueueClient", "_queue/client", imported{".queue_methods", "QueueMethods"}},
	{"stream", "StreamClient", "_stream/client", imported{".stream_methods", "StreamMethods"}},
	{"rpc", "RpcClient", "_rpc/client", imported{".rpc_methods", "RpcMethods"}},
	{name: "flow", class: "Flow", module: "_queue/scope/flow"},
	{name: "blocking_flow", class: "Flow", module: "sync/_flow"},
}

// signedClass writes the base class of a hand-written one.
func (f *file) signedClass(c signed) error {
	f.section()
	if c.base.item == "" {
		f.P("class %s:", c.class)
	} else {
		f.P("class %s(%s):", c.class, f.use(c.base.module, c.base.item))
	}
	f.docstring("    ", "The methods whose keyword arguments come from the specification.")
	f.signatures(c.module, c.class, false)
	return nil
}

// signatures writes a public method for each hand-written one such as _consume(self, handler, options: ConsumeOptions).
// It has the same docstring, takes each option as a keyword argument, and passes them on unchecked as a dictionary.
func (f *file) signatures(module, class string, isBlockingClient bool) {
	o := f.outline(module)
	for _, h := range o.classes[class] {
		if t := f.optionsTypeOf(h); t != nil {
			f.signature(o, h, t, isBlockingClient)
		}
	}
}

// optionsTypeOf returns the declared type of a private method's last parameter, or nil.
func (f *file) optionsTypeOf(h *header) *descriptor.OptionsType {
	for _, t := range f.Options {
		if h != nil && h.name[0] == '_' && h.parameters[len(h.parameters)-1] == "options: "+source.Pascal(t.Name) {
			return t
		}
	}
	return nil
}

func (f *file) signature(o outline, h *header, t *descriptor.OptionsType, isBlockingClient bool) {
	own := slices.DeleteFunc(slices.Clone(h.parameters[:len(h.parameters)-1]), func(p string) bool { return p == "*" })
	parameters, doc := append(slices.Clone(own), "*"), []string(nil)
	var entries []string
	for _, option := range options(t) {
		name := optionName(option)
		parameters = append(parameters, name+": "+f.optionType(option)+" | None = "+cmp.Or(f.optionDefault(t, option), "None"))
		doc, entries = append(doc, name+": "+t.Describe(option, Package.Language, optionName)), append(entries, quoted(name)+": "+name)
	}
	if !f.define(o, h, h.name[1:], parameters) {
		return
	}
	f.copyDocstring(h, doc...)
	if isBlockingClient {
		f.evaluateIterables(parameters)
	}
	await := ""
	if h.isAsync {
		await = "await "
	}
	passed := append(arguments(own), "options={"+strings.Join(entries, ", ")+"}")
	f.P("        return %sself.%s(%s)", await, h.name, strings.Join(passed, ", "))
	f.define(o, h, h.name, h.parameters)
	f.P("        raise NotImplementedError")
}

// define begins a method like a hand-written one, and reports whether it needs a body. An overload does not.
func (f *file) define(o outline, h *header, name string, parameters []string) bool {
	keyword, end := "def", ""
	if h.isAsync {
		keyword = "async def"
	}
	if h.decorators == "    @overload\n" {
		end = " ..."
	}
	f.adopt(o, h.decorators+strings.Join(h.parameters, " ")+" "+h.result)
	f.P("")
	f.P("%s    %s %s(%s) -> %s:%s", h.decorators, keyword, name, strings.Join(parameters, ", "), h.result, end)
	return end == ""
}

// copyDocstring writes the docstring of a hand-written method, followed by further paragraphs.
func (f *file) copyDocstring(h *header, paragraphs ...string) {
	const indent = "        "
	text := h.doc
	if len(paragraphs) > 0 {
		text += "\n\n" + indent + strings.Join(docLines(len(indent), paragraphs), "\n"+indent)
	}
	if strings.Contains(text, "\n") {
		text += "\n" + indent
	}
	f.P(`%s"""%s"""`, indent, text)
}
