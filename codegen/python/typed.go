package python

import (
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// typedKeywords names the TypedDict of each untyped method whose options a typed handle passes on.
var typedKeywords = []struct{ name, domain, method string }{
	{"Send", "queue", "send"}, {"SendMany", "queue", "send_many"}, {"Consume", "queue", "consume"},
	{"Append", "stream", "append"}, {"Read", "stream", "read"}, {"ConsumeStream", "stream", "consume"},
	{"Set", "kv", "set"}, {"Delete", "kv", "delete"}, {"Scan", "kv", "scan"},
	{"Subscribe", "notice", "subscribe"}, {"Call", "rpc", "call"}, {"Serve", "rpc", "serve"},
}

// typedKeywords writes the types of the typed handles' **options.
func (f *file) typedKeywords() error {
	f.P("")
	f.P("Duration: %s = %s", f.use("typing", "TypeAlias"), f.durationType())
	for _, k := range typedKeywords {
		client, class := f.outline("_"+k.domain+"/client"), source.Pascal(k.domain)+"Client"
		f.section()
		if t := f.optionsTypeOf(client.method(class, "_"+k.method)); t != nil {
			f.P("%s: TypeAlias = %s", k.name, f.givenType(t))
			continue
		}
		f.P("class %s(%s, total=False):", k.name, f.use("typing", "TypedDict"))
		f.docstring("    ", "The options of `fitzwire."+class+"."+k.method+"`.")
		if h := client.method(class, k.method); h != nil {
			star := slices.IndexFunc(h.parameters, func(p string) bool { return strings.HasPrefix(p, "*") })
			for _, p := range h.parameters[star+1:] {
				field, _, _ := strings.Cut(p, " = ")
				f.P("    %s", f.adopt(client, field))
			}
		}
		for _, m := range f.Methods() {
			if m.Domain.Name == k.domain && m.SDKName == k.method {
				f.keywordFields(m)
			}
		}
	}
	return nil
}

// keywordFields writes the options of a generated method as the fields of a TypedDict.
func (f *file) keywordFields(m *descriptor.Method) {
	for _, v := range m.Options {
		f.P("    %s: %s", local(v.Name), optional(f.annotation(v, asParameter)))
	}
	if m.Attaches() {
		f.P("    attachment: %s | None", f.use(".._transfer.attachment", "Attachment"))
	}
}

// typedHandles writes the base classes of the blocking typed handles. A method that such a class does not define itself is
// the async one without its awaits, which then calls the blocking client.
func (f *file) typedHandles() error {
	async, blocking := f.outline("typed/_handles"), f.outline("typed/sync/_handles")
	for name, module := range map[string]string{
		"Client": "..sync", "QueueMessage": "..sync", "Items": "..typed.sync._iterators", "StreamReader": "..typed.sync._iterators",
	} {
		async.imports[name] = imported{module, name}
	}
	for _, class := range []string{"Queue", "Stream", "Kv", "Notice", "Call"} {
		f.section()
		f.P("class %s%s:", class, f.adopt(async, async.bases[class]))
		f.docstring("    ", "The generated methods of `fitzwire.typed.sync."+class+"`.")
		f.P("")
		f.P("    _blocking: bool = True")
		for _, h := range async.classes[class] {
			if blocking.method(class, h.name) == nil {
				f.P("")
				f.P("    def %s(%s) -> %s:", h.name, f.adopt(async, strings.Join(h.parameters, ", ")), f.adopt(async, h.result))
				f.copyDocstring(h)
				f.P("%s", f.adopt(async, strings.ReplaceAll(h.body, "await ", "")))
			}
		}
	}
	return nil
}
