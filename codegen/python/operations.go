package python

import (
	"fmt"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// operation writes what is known of a request.
func (f *file) operation(op *descriptor.Operation) {
	class, types := "OneWay", typeName(op.Request)
	if op.Reply != nil {
		class, types = "Operation", types+", "+typeName(op.Reply)
	}
	subject, check := `lambda _: ""`, "lambda _: None"
	for _, field := range op.Request.Fields {
		if field.Kind == descriptor.Route {
			parse := f.use(".._base.pattern", "parse_"+field.Type)
			subject = "lambda request: request." + local(field.Name)
			check = fmt.Sprintf("lambda text: %s(%s, text)", parse, f.use(".routes", constant(op.Domain.Scheme)+"_ROUTES"))
			break
		}
	}
	f.P("")
	f.P("%s: %s[%s[%s]] = %s(", operationConstant(op), f.use("typing", "Final"), f.use(".._base.operation", class), types, class)
	f.P("    name=%s,", quoted(op.Text()))
	f.P("    domain=%s,", quoted(op.Domain.Name))
	f.P("    type=%d,", op.Number)
	f.P("    read_only=%s,", boolean(op.ReadOnly))
	for _, trait := range op.Traits() {
		f.P("    %s=%s,", trait.Name, boolean(trait.Value))
	}
	f.P("    subject=%s,", subject)
	f.P("    check=%s,", check)
	f.needs(op)
	f.shortened(op)
	f.P("    request=%s,", f.codec(op.Request))
	if op.Reply != nil {
		f.P("    reply=%s,", f.codec(op.Reply))
	}
	f.P(")")
	f.docstring("", descriptor.Sentence(op.Doc), op.Refusals(), descriptor.Rules(op.Clauses))
}

// shortened writes how a long poll that may be resent asks for only the rest of its wait. That is
// never zero, which may select a default.
func (f *file) shortened(op *descriptor.Operation) {
	if op.API == nil || op.Wait == nil || !op.ReadOnly {
		return
	}
	least := "1"
	if op.Wait.Min != nil {
		least = "1, " + f.limit(op.Wait.Min)
	}
	f.P("    shortened=lambda request, seconds, waited: %s(", f.use("dataclasses", "replace"))
	f.P("        request,")
	f.P("        %s=max(round(seconds * %d), %s),", local(op.Wait.Name), 1000/op.Wait.Milliseconds(), least)
	if known := op.KnownFor(); known != nil {
		f.P("        %[1]s=(request.%[1]s or 0) + int(waited * 1000) or None,", local(known.Name))
	}
	f.P("    ),")
}

// otherMethod writes the copy of an operation by whose name errors and hooks know one of its other
// methods. The method may need a capability that the operation does not.
func (f *file) otherMethod(m *descriptor.Method) {
	f.P("")
	operation := operationConstant(m.Operation)
	if needs := m.Method.Needs; needs != "" {
		operation = fmt.Sprintf("%s(%s, %s)", f.use(".._base.operation", "needing"), operation,
			f.need(descriptor.Need{Capability: needs}))
	}
	f.P("%s: Final = %s(%s, name=%s)", methodConstant(m), f.use("dataclasses", "replace"), operation, quoted(m.Text()))
}

// feedConstant is the name of the constant that feed writes.
func feedConstant(d *descriptor.Domain) string { return constant(d.Name) + "_FEED" }

// feed writes how the registrations of a domain are made and ended.
func (f *file) feed(feed *descriptor.Feed) {
	d, begin, end := feed.Subscribe.Domain, feed.Subscribe, feed.Unsubscribe
	key := "selector"
	if feed.ByID() {
		key = "id"
	}
	f.P("")
	f.P("%s: %s[%s[%s, %s, %s]] = Feed(", feedConstant(d), f.use("typing", "Final"),
		f.use(".._base.operation", "Feed"), typeName(begin.Request), typeName(begin.Reply), typeName(end.Request))
	f.P("    domain=%d,", d.Number)
	f.P("    subscribe=%s,", operationConstant(begin))
	f.P("    unsubscribe=%s,", operationConstant(end))
	f.P("    by_id=%s,", boolean(feed.ByID()))
	f.P("    begin=lambda selector: %s(%s=selector),", typeName(begin.Request), local(feed.Selector.Name))
	f.P("    end=lambda selector, id: %s(%s=%s),", typeName(end.Request), local(feed.Key.Name), key)
	f.P("    id=lambda reply: reply.%s,", local(feed.ID.Name))
	f.P(")")
	f.docstring("", "Makes and ends the registrations of the domain.")
}

// codec makes a codec of the functions of a record.
func (f *file) codec(r *descriptor.Record) string {
	return fmt.Sprintf("%s(%s)", f.use(".._base.codec", "Codec"), functions(r))
}

// functions are the arguments of a codec.
func functions(r *descriptor.Record) string {
	open := ""
	if r.Open {
		open = ", open=True"
	}
	return fmt.Sprintf("write=%s, read=%s%s", writer(r), reader(r), open)
}

// message writes a message that is no request.
func (f *file) message(r *descriptor.Record) {
	f.P("")
	f.P("%s: %s[%s[%s]] = Message(type=%d, %s)", exchangeConstant(r.Full()), f.use("typing", "Final"), f.use(".._base.operation", "Message"), typeName(r),
		r.Message.Number, functions(r))
	f.docstring("", descriptor.Sentence(r.Doc), descriptor.Rules(r.Clauses))
}

func boolean(value bool) string {
	if value {
		return "True"
	}
	return "False"
}
