package python

import (
	"slices"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// clientName is the class of a domain's generated client, in fitzwire and in fitzwire.sync.
func clientName(d *descriptor.Domain) string { return source.Pascal(d.Name) + "Client" }

// subscriptionName is the class that a generated subscription returns, in fitzwire and in fitzwire.sync.
func subscriptionName(s *descriptor.Subscription) string {
	return source.Pascal(s.Item.Name) + "Subscription"
}

// subscription returns the generated subscription of a domain, or nil.
func subscription(d *descriptor.Domain) *descriptor.Subscription {
	if d.Client == nil {
		return nil
	}
	return d.Client.Subscription
}

// clientClasses returns the public classes of a domain's generated client.
func clientClasses(d *descriptor.Domain) (names []string) {
	if d.Client != nil {
		names = append(names, clientName(d))
	}
	if s := subscription(d); s != nil {
		names = append(names, subscriptionName(s))
	}
	return names
}

// generatedClients returns the domains whose clients are generated.
func (f *file) generatedClients() []*descriptor.Domain {
	return slices.DeleteFunc(f.ClientDomains(), func(d *descriptor.Domain) bool { return d.Client == nil })
}

// clients writes the base class of Client.
func (f *file) clients() error {
	f.accessors("engine", f.use(".._core.engine", "Engine"), methodsModule)
	return nil
}

// blockingClients writes the base class of the blocking Client, and what fitzwire.sync exports of generated clients.
func (f *file) blockingClients() error {
	var names []string
	for _, d := range f.generatedClients() {
		for _, name := range clientClasses(d) {
			names = append(names, f.use("."+blockingModule(d), name))
		}
	}
	f.all(names)
	f.accessors("connection", f.use("..sync._connection", "Connection"), blockingModule)
	f.forward(forwardedRoot)
	return nil
}

// accessors writes a class that has each generated client as an attribute.
func (f *file) accessors(parameter, class string, module func(*descriptor.Domain) string) {
	f.section()
	f.P("class GeneratedDomains:")
	f.docstring("    ", "Holds the clients of the domains that are generated entirely.")
	f.P("")
	f.P("    def __init__(self, %s: %s) -> None:", parameter, class)
	f.P("        self._%s = %[1]s", parameter)
	for _, d := range f.generatedClients() {
		f.P("        self.%s: %s = %[2]s(%s)", local(d.Name), f.use("."+module(d), clientName(d)), parameter)
		f.docstring("        ", descriptor.Sentence(d.Client.Doc))
	}
}

// subscriptionClassDoc describes what a generated subscription returns.
func subscriptionClassDoc(s *descriptor.Subscription) string {
	return "Yields each " + source.Pascal(s.Item.Name) + ", and a NoticeGap where some may be missing. It is restored " +
		"after a reconnect, and ends when it is closed or when the program has no reference to it any more."
}

// subscribeHead writes the signature and the documentation of a generated subscription.
func (f *file) subscribeHead(s *descriptor.Subscription, result string) {
	f.P("")
	f.P("    def %s(self, selector: str, *, buffer: int = %s) -> %s:",
		local(s.SDKName), f.use(".defaults", "SUBSCRIPTION_BUFFER"), result)
	doc := s.Doc + " The subscription is restored and has gaps, like one to notices."
	if s.Domain.BrokerMayLack(s.Needs) {
		doc += " It fails with conn.unsupported if the broker lacks the capability " + s.Needs + "."
	}
	f.docstring("        ", doc, s.Refusals(),
		"selector: "+descriptor.Sentence(s.Domain.Feed().Selector.Doc),
		"buffer: How many items may stay unread. Beyond that, the oldest are replaced by a gap.")
}

// declareSubscription writes the class of a subscription, and how its pushes are read.
func (f *file) declareSubscription(s *descriptor.Subscription) {
	d := s.Domain
	id := s.Push.Fields[slices.IndexFunc(s.Push.Fields, func(f *descriptor.Field) bool { return f.Role == "registration" })]
	f.section()
	f.P("class %s(%s[%s]):", subscriptionName(s), f.use(".._core.subscription", "RestoredSubscription"), f.public(s.Item))
	f.docstring("    ", subscriptionClassDoc(s))
	f.section()
	f.P("_PUSHES: %s = %s(", f.use("typing", "Final"), f.helper(".._core.subscription", "pushes"))
	f.P("    %s,", f.of(d, feedConstant(d)))
	f.P("    %s,", f.of(d, exchangeConstant(s.Push.Full())))
	f.P("    %s,", f.use(".routes", constant(d.Scheme)+"_ROUTES"))
	f.P("    lambda push: (push.%s, %s(push)),", local(id.Name), f.converter("decode", s.Item))
	f.P(")")
}

func (f *file) subscribeMethod(s *descriptor.Subscription) {
	f.subscribeHead(s, f.use(".._base.opening", "Opening")+"["+subscriptionName(s)+"]")
	f.P("        return Opening(%s(%s, self._engine, _PUSHES, selector, buffer))",
		f.helper(".._core.subscription", "subscribe_as"), subscriptionName(s))
}

func (f *file) declareBlockingSubscription(s *descriptor.Subscription) {
	f.section()
	f.P("class %s(%s[%s]):", subscriptionName(s), f.use("..sync._subscription", "RestoredSubscription"), f.public(s.Item))
	f.docstring("    ", subscriptionClassDoc(s))
}

func (f *file) blockingSubscribeMethod(s *descriptor.Subscription) {
	f.subscribeHead(s, subscriptionName(s))
	f.P("        return %s(self._connection.run(lambda _client: _client.%s.%s(selector, buffer=buffer)))",
		subscriptionName(s), local(s.Domain.Name), local(s.SDKName))
}
