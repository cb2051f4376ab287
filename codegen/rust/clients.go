package rust

import "github.com/fitzwire/fitz/codegen/descriptor"

// generatedClients returns the domains that have no hand-written code.
func (f *file) generatedClients() (all []*descriptor.Domain) {
	for _, d := range f.Domains {
		if d.Client != nil {
			all = append(all, d)
		}
	}
	return all
}

// declareClients writes the public part of the generated clients: their types, accessors and subscriptions.
func (f *file) declareClients() {
	if len(f.Subscriptions()) > 0 {
		f.P("")
		f.P("pub use crate::core::subscription::{Subscription, SubscriptionEvent};")
	}
	for _, d := range f.generatedClients() {
		f.P("")
		f.comment("", descriptor.Sentence(d.Client.Doc))
		f.P("#[derive(Clone)]")
		f.P("pub struct %s(pub(crate) std::sync::Arc<crate::core::engine::Open>);", clientName(d))
		f.P("")
		f.P("impl crate::Client {")
		f.P("    /// The operations of the domain `%s`.", d.Name)
		f.P("    #[must_use]")
		f.P("    pub fn %s(&self) -> &%s {", function(d.Name), clientName(d))
		f.P("        &self.generated.%s", member(d.Name))
		f.P("    }")
		f.P("}")
		if d.Client.Subscription != nil {
			f.subscription(d.Client.Subscription)
		}
	}
}

func (f *file) subscription(s *descriptor.Subscription) {
	f.P("")
	f.P("impl %s {", clientName(s.Domain))
	f.comment("    ", s.Doc)
	f.P("    ///")
	f.comment("    ", "When the reader is too slow, the oldest items are dropped. After a reconnect the subscription is restored. "+
		"Both leave a gap.")
	f.P("    ///\n    /// # Errors\n    ///")
	failure := "config.invalid for an invalid selector or option, "
	if s.Domain.BrokerMayLack(s.Needs) {
		failure += "conn.unsupported if the broker lacks the capability " + s.Needs + ", "
	}
	f.comment("    ", failure+"or the error of the request. "+s.Refusals())
	f.P("    pub async fn %s(&self, selector: impl AsRef<str>, options: crate::SubscribeOptions) -> Result<Subscription<%s>, Error> {",
		function(s.SDKName), typeIdentifier(s.Item.Name))
	f.P("        let request = %s { %s: selector.as_ref().to_owned(), %s: () };",
		wire(s.Request), member(s.Domain.Feed().Selector.Name), extensible)
	f.P("        crate::core::subscription::subscribe_items(&self.0, request, options).await")
	f.P("    }")
	f.P("}")
}

// clients writes what the hand-written client holds of the generated ones.
func (f *file) clients() error {
	domains, open := f.generatedClients(), "open"
	if len(domains) == 0 {
		open = "_"
	}
	f.P("")
	f.P("#[derive(Clone)]")
	f.P("pub(crate) struct Clients {")
	for _, d := range domains {
		f.P("    pub %s: super::methods::%s,", member(d.Name), clientName(d))
	}
	f.P("}")
	f.P("")
	f.P("impl Clients {")
	f.P("    pub fn new(%s: &std::sync::Arc<%s>) -> Self {", open, f.use("core::engine", "Open"))
	f.P("        Self {")
	for _, d := range domains {
		f.P("            %s: super::methods::%s(open.clone()),", member(d.Name), clientName(d))
	}
	f.P("        }")
	f.P("    }")
	f.P("}")
	f.P("")
	f.P("/// Returns the services that hand pushes to the generated subscriptions.")
	f.P("pub(crate) fn services() -> Vec<Box<dyn %s>> {", f.use("core::service", "Service"))
	f.P("    vec![")
	for _, s := range f.Subscriptions() {
		f.P("        Box::new(%s {", f.use("core::method", "Pushes"))
		f.P("            domain: %d,", s.Domain.Number)
		f.P("            read: |push: %s| {", wire(s.Push))
		f.P("                %s(&super::routes::%s, &push.concrete_route)?;",
			f.use("core::method", "check_pushed_route"), constant(s.Domain.Scheme))
		f.P("                Ok(super::methods::decode_%s(push))", s.Item.Name)
		f.P("            },")
		f.P("        }),")
	}
	f.P("    ]")
	f.P("}")
	return nil
}
