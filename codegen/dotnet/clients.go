package dotnet

import (
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// clients writes the classes of the domains that have no hand-written one. Methods.cs adds their methods.
func (f *file) clients() error {
	var decoders []string
	for _, d := range f.Domains {
		if d.Client == nil {
			continue
		}
		f.client(d)
		s := d.Client.Subscription
		if s == nil {
			continue
		}
		// The SDK reads the ID first, so that a push that it cannot decode ends only its own registration.
		if id := s.Push.Fields[0]; id.Role != "registration" || id.Type != "u64" || id.Optional() {
			return descriptor.Errorf(id.Pos, "the push of a generated subscription begins with its registration's ID, a u64")
		}
		decoders = append(decoders, clientName(d)+".Decoder")
	}
	f.P("")
	f.P("internal static class GeneratedClients")
	f.P("{")
	f.summary("    ", "Decode the pushes of the generated subscriptions.")
	f.P("    public static PushDecoder[] Decoders { get; } = [%s];", strings.Join(decoders, ", "))
	f.P("}")
	return nil
}

func clientName(d *descriptor.Domain) string { return source.Pascal(d.Name) + "Client" }

// client writes the class of a domain, and its property of FitzClient.
func (f *file) client(d *descriptor.Domain) {
	name := clientName(d)
	f.P("")
	f.P("public partial class FitzClient")
	f.P("{")
	f.summary("    ", "The operations of the domain "+d.Name+".")
	f.P("    public virtual %s %s => field ??= new(Engine);", name, accessorName(d))
	f.P("}")
	f.P("")
	f.summary("", descriptor.Sentence(d.Client.Doc))
	f.P("public partial class %s", name)
	f.P("{")
	f.P("    private readonly Engine? _engine;")
	f.P("")
	f.summary("    ", "For tests of programs, which override what they need.")
	f.P("    protected %s()", name)
	f.P("    {")
	f.P("    }")
	f.P("")
	f.P("    internal %s(Engine engine) => _engine = engine;", name)
	f.P("")
	f.P("    private Engine Engine => _engine ?? throw new NotSupportedException(%s);", quoted(d.Name+" without a client"))
	if d.Client.Subscription != nil {
		f.decoder(d)
		f.subscribe(d)
	}
	f.P("}")
}

// decoder writes how a push becomes an item of the domain's subscription.
func (f *file) decoder(d *descriptor.Domain) {
	push := d.Client.Subscription.Push
	f.P("")
	f.summary("    ", "Decodes the pushes of its subscription.")
	f.P("    internal static PushDecoder Decoder { get; } =")
	f.P("        PushDecoder.Of(Wire.Feeds.%s, Wire.Messages.%s, push =>", domainMember(d), typeName(push))
	f.P("        {")
	for _, field := range push.Values() {
		if field.Kind == descriptor.Route && !field.Optional() {
			f.P("            Wire.Routes.%s.Parse%s(push.%s);", grammarName(d.Scheme), source.Pascal(field.Type), wireProperty(field))
		}
	}
	f.P("            return Conversions.Decode(push);")
	f.P("        });")
}

// subscribe writes the method that opens the domain's subscription.
func (f *file) subscribe(d *descriptor.Domain) {
	s := d.Client.Subscription
	selector := parameter(d.Feed().Selector.Name)
	doc := []string{
		descriptor.Sentence(s.Doc),
		"Each item is a " + source.Pascal(s.Item.Name) + " or a NoticeGap. When the reader is too slow the oldest items " +
			"are dropped, and after a reconnect the subscription is restored. Both leave a gap.",
	}
	if s.Domain.BrokerMayLack(s.Needs) {
		doc = append(doc, "It fails with conn.unsupported if the broker lacks the capability "+s.Needs+".")
	}
	f.P("")
	f.summary("    ", append(doc, s.Refusals())...)
	f.P("    public virtual Task<NoticeSubscription> %sAsync(", source.Pascal(s.SDKName))
	f.P("        string %s, SubscribeOptions? options = null, CancellationToken cancellationToken = default) =>", selector)
	f.P("        NoticeSubscription.OpenAsync(Engine, Wire.Feeds.%s, %s, options, cancellationToken);",
		domainMember(d), selector)
}

// isItem reports whether a subscription yields the type.
func isItem(t *descriptor.Type) bool {
	return t.Record != nil && t.Record.Part == descriptor.MessagePart
}
