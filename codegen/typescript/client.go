package typescript

import (
	"slices"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// entryModule is the module that programs import for a domain's client, as seen from the generated files.
func entryModule(d *descriptor.Domain) string {
	if d.Client == nil {
		return "../" + d.Name + ".js"
	}
	return "./" + d.Name + "_client.js"
}

// client writes the entry point of a domain with a generated client: the class and its accessor.
func (f *file) client(d *descriptor.Domain) error {
	class, subscription := source.Pascal(d.Name)+"Client", d.Client.Subscription
	f.moduleName = d.Name
	f.P("")
	f.P("export type * from '%s';", methodsModule(d))
	f.P("export type { %s };", class)
	if subscription != nil {
		f.source(subscription)
	}
	f.P("")
	f.doc("", descriptor.Sentence(d.Client.Doc))
	base := f.use(methodsModule(d), source.Pascal(d.Name)+"Methods")
	if subscription == nil {
		f.P("class %s extends %s {}", class, base)
	} else {
		f.P("class %s extends %s {", class, base)
		f.subscribingMembers(subscription)
		f.P("}")
	}
	f.P("")
	f.doc("", "Returns the "+d.Name+" operations of a client.")
	f.P("export function %s(client: %s): %s {", variable(d.Name), f.useType("../client.js", "Client"), class)
	f.P("  return new %s(client.engine);", class)
	f.P("}")
	return nil
}

// source writes how the pushes of a subscription become its items.
func (f *file) source(s *descriptor.Subscription) {
	d, route := s.Domain, s.Push.Find("concrete_route")
	push := f.use(module(d), constantName(d, s.Push.Name))
	id := s.Push.Fields[slices.IndexFunc(s.Push.Fields, func(f *descriptor.Field) bool { return f.Role == "registration" })]
	f.P("")
	f.P("const $source: %s<%s> = {", f.useType("../core/registration.js", "Source"), f.structType(s.Item, asOutput))
	f.P("  feed: %s,", f.use(module(d), variable(d.Full("feed"))))
	f.P("  decoders: {")
	f.P("    [%s.type]($value, $engine) {", push)
	f.P("      const $push = %s.decode($value);", push)
	f.P("      %s(%s, $push.%s);", f.use("../base/pattern.js", "parseRoute"),
		f.use("./routes.js", source.Camel(d.Scheme)+"Routes"), property(route))
	f.P("      return [$push.%s, %s($engine, $push)];", property(id), f.converter("decode", s.Item))
	f.P("    },")
	f.P("  },")
	f.P("};")
}

// subscribingMembers writes the members of a client with a subscription.
func (f *file) subscribingMembers(s *descriptor.Subscription) {
	engine := f.useType("../core/engine.js", "Engine")
	f.P("  readonly #engine: %s;", engine)
	f.P("")
	f.P("  /** @internal */")
	f.P("  constructor(engine: %s) {", engine)
	f.P("    super(engine);")
	f.P("    this.#engine = engine;")
	f.P("  }")
	doc := s.Doc + " The subscription is restored after a reconnect and has gaps, like one to notices."
	if s.Domain.BrokerMayLack(s.Needs) {
		doc += " It fails with conn.unsupported if the broker lacks the capability " + s.Needs + "."
	}
	f.P("")
	f.doc("  ", doc, s.Refusals())
	f.P("  async %s(selector: string, options: %s = {}): Promise<%s<%s>> {", methodName(s.Operation),
		f.useType(optionsModule, "SubscribeOptions"), f.useType("../core/subscription.js", "EventSubscription"),
		f.structType(s.Item, asOutput))
	f.P("    %s(options, %s);", f.use("../core/unknown.js", "checkOptions"),
		f.use(optionsModule, optionNamesOf("subscribe_options")))
	f.P("    return await %s(this.#engine, $source, selector, options);", f.use("../core/subscription.js", "subscribeTo"))
	f.P("  }")
}
