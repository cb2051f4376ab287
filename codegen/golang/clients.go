package golang

import (
	"slices"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/output"
)

// clientFiles generates the file that adds the generated clients to Client, if there are any. The clients themselves are
// in the file of the methods, which is one layer lower.
func clientFiles(p *descriptor.Protocol) ([]output.File, error) {
	domains := slices.DeleteFunc(slices.Clone(p.Domains), func(d *descriptor.Domain) bool { return d.Client == nil })
	if len(domains) == 0 {
		return nil, nil
	}
	g := newLines(p, sdkPath)
	g.P("\nfunc init() {")
	g.P("generatedClients = func(base baseService) []service {\nreturn []service{")
	for _, d := range domains {
		g.P("&%sClient{base},", g.exported(d.Name))
	}
	g.P("}\n}\n}")
	for _, d := range domains {
		g.P("\n// %s returns the operations of the domain %s.", g.exported(d.Name), d.Name)
		g.P("func (c *Client) %s() *%[1]sClient { return serviceOf[*%[1]sClient](c.engine) }", g.exported(d.Name))
	}
	file, err := g.render("clients.go")
	return []output.File{file}, err
}

// client writes the type of a generated client, and its subscription.
func (g *lines) client(d *descriptor.Domain) {
	name := g.exported(d.Name)
	g.P("")
	g.comment(name+"Client has the operations of the domain "+d.Name+".", descriptor.Sentence(d.Client.Doc))
	g.P("type %sClient struct{ baseService }", name)
	if s := d.Client.Subscription; s != nil {
		g.subscribe(s)
		g.subscription(name+"Subscription", g.public(s.Item))
	}
}

// subscribe writes the method that subscribes, and the receiver of the pushes.
func (g *lines) subscribe(s *descriptor.Subscription) {
	name, method := g.exported(s.Domain.Name), g.exported(s.SDKName)
	feed, view := g.use(sdkNamesPath, name+"Feed"), g.use(wirePath, g.typeName(s.Push)+"View")
	text := "The subscription is restored and has gaps, like one to notices."
	if s.Domain.BrokerMayLack(s.Needs) {
		text += " It fails with conn.unsupported if the broker lacks the capability " + s.Needs + "."
	}
	opening := method + " "
	if s.Method.Doc == "" {
		opening = method + ": " // the doc of an operation is in the imperative
	}
	g.P("")
	g.comment(opening+descriptor.Lower(s.Doc)+".", text)
	g.P("func (c *%sClient) %s(ctx %s, selector string, o *SubscribeOptions) (*%[1]sSubscription, error) {",
		name, method, g.use("context", "Context"))
	g.P("s := &%sSubscription{}", name)
	g.P("s.items.own = func(pushed any) (%s, *NoticeGap) { return _decode%[1]s(pushed.(*%s).Owned()), nil }", g.public(s.Item), view)
	g.P("if err := s.items.open(ctx, c.engine, &%s, selector, o); err != nil {\nreturn nil, err\n}", feed)
	g.P("return s, nil\n}")

	id := s.Push.Fields[slices.IndexFunc(s.Push.Fields, func(f *descriptor.Field) bool { return f.Role == "registration" })]
	g.imports[routePath] = true
	g.P("\nfunc (*%sClient) receivers() receivers {", name)
	g.P("return receivers{%s: pushReceiver(&%s, func(value []byte) (uint64, any, error) {", g.use(wirePath, g.typeNumber(s.Push)), feed)
	g.P("view := &%s{}", view)
	g.P("err := view.DecodeValue(value)")
	g.P("if err == nil {\n_, err = %s(string(view.ConcreteRoute))\n}", grammarOf(g.exported(s.Domain.Scheme), "route"))
	g.P("return view.%s, view, err", g.fieldName(id))
	g.P("})}\n}")
}

// subscription writes the public type of a subscription, whose methods are those of NoticeSubscription.
func (g *lines) subscription(name, item string) {
	g.P("")
	g.comment(name + " is a stream that is restored after a reconnect, and has gaps where items are missing. " +
		"All methods may be called from any goroutine.")
	g.P("type %s struct{ items subscription[%s] }", name, item)
	g.P("")
	g.comment("Next returns the next item or gap, or waits for it. It fails as NoticeSubscription.Next does.")
	g.P("func (s *%s) Next(ctx context.Context) (%s, error) {", name, item)
	g.P("item, gap, err := s.items.next(ctx)\nitem.Gap = gap\nreturn item, err\n}")
	g.P("")
	g.comment("All yields items and gaps until the subscription ends; the error comes once and last. " +
		"The subscription is closed when the loop ends.")
	g.P("func (s *%s) All(ctx context.Context) %s[%s, error] {\nreturn stream(ctx, s.Next, s.Close)\n}", name, g.use("iter", "Seq2"), item)
	g.P("\n// Close ends the subscription at once. It is idempotent.")
	g.P("func (s *%s) Close() error { return s.items.close() }", name)
	g.P("\n// Pattern returns the selector that was subscribed to.")
	g.P("func (s *%s) Pattern() string { return s.items.pattern }", name)
}
