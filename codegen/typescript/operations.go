package typescript

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// pure marks a call that a bundler leaves out when nobody needs its result.
const pure = "/* @__PURE__ */"

// operationName is the name of the constant that describes an operation. Each of its other methods has its
// own, because errors and spans name the method.
func operationName(op *descriptor.Operation) string {
	name := constantName(op.Domain, op.Name)
	if op.API != nil && op.API.Other {
		name += "_" + source.Camel(op.SDKName)
	}
	return name
}

// operation writes what is known of a request.
func (f *file) operation(op *descriptor.Operation) {
	name := operationName(op)
	request := typeName(op.Request)
	var typ string
	if op.Reply != nil {
		typ = fmt.Sprintf("%s<%s, %s>", f.useType("../base/operation.js", "Operation"), request, typeName(op.Reply))
	} else {
		typ = fmt.Sprintf("%s<%s>", f.useType("../base/operation.js", "OneWay"), request)
	}
	subject, check := "() => ''", "() => {}"
	for _, field := range op.Request.Fields {
		if field.Kind == descriptor.Route {
			parse := f.use("../base/pattern.js", "parse"+descriptor.Capital(field.Type))
			subject = fmt.Sprintf("(request) => request.%s", property(field))
			check = fmt.Sprintf("($text) => void %s(%s, $text)", parse, f.use("./routes.js", source.Camel(op.Domain.Scheme)+"Routes"))
			break
		}
	}
	f.P("")
	f.doc("", descriptor.Sentence(op.Doc), op.Refusals())
	f.P("export const %s: %s = {", name, typ)
	f.P("  name: %s,", quoted(op.Text()))
	f.P("  domain: %s,", quoted(op.Domain.Name))
	f.P("  type: %d,", op.Number)
	f.P("  readOnly: %t,", op.ReadOnly)
	for _, trait := range op.Traits() {
		f.P("  %s: %t,", source.Camel(trait.Name), trait.Value)
	}
	f.P("  subject: %s,", subject)
	f.P("  check: %s,", check)
	f.needs(op)
	f.wait(op)
	f.P("  request: %s,", f.codec(op.Request))
	if op.Reply != nil {
		f.P("  reply: %s,", f.codec(op.Reply))
	}
	f.P("};")
}

// needs writes which capabilities a request of an operation needs, if it can need any. The needs of
// a list's items for one capability share one pass over the list.
func (f *file) needs(op *descriptor.Operation) {
	parameter, terms := "", []string{}
	for _, needs := range groupNeeds(op.RequestNeeds()) {
		term := f.use("./session.js", "Capability") + "." + source.Camel(needs[0].Capability)
		if condition := needCondition(needs); condition != "" {
			parameter, term = "request", fmt.Sprintf("(%s ? %s : 0n)", condition, term)
		}
		terms = append(terms, term)
	}
	if len(terms) > 0 {
		f.P("  needs: (%s) => %s,", parameter, strings.Join(terms, " | "))
	}
}

// groupNeeds puts together the needs that have the same capability and the same list, or none.
func groupNeeds(needs []descriptor.Need) (groups [][]descriptor.Need) {
	for _, need := range needs {
		i := slices.IndexFunc(groups, func(group []descriptor.Need) bool {
			return group[0].Capability == need.Capability && group[0].List == need.List
		})
		if i < 0 {
			groups = append(groups, []descriptor.Need{need})
		} else {
			groups[i] = append(groups[i], need)
		}
	}
	return groups
}

// needCondition is the expression that tells whether a request has any need of a group. It is empty
// if every request does.
func needCondition(needs []descriptor.Need) string {
	list, owner := needs[0].List, "request."
	if list != nil {
		owner = "item."
	}
	var alternatives []string
	for _, need := range needs {
		var conditions []string
		if need.Form != nil {
			conditions = append(conditions, isForm(need.Form))
		}
		if need.Field != nil {
			conditions = append(conditions, owner+property(need.Field)+" !== undefined")
		}
		if len(conditions) == 0 {
			return ""
		}
		alternatives = append(alternatives, strings.Join(conditions, " && "))
	}
	condition := strings.Join(alternatives, " || ")
	if list == nil {
		return condition
	}
	items := "request." + property(list)
	if list.Optional() {
		items += "?"
	}
	return items + ".some((item) => " + condition + ")"
}

// wait writes how long the broker may hold back the reply to a generated long poll, and how a
// resent one shrinks.
func (f *file) wait(op *descriptor.Operation) {
	if op.API == nil || op.Wait == nil {
		return
	}
	wait := "$request." + property(op.Wait)
	if op.Wait.Optional() {
		wait += " ?? " + f.limit(cmp.Or(op.Wait.Default, &descriptor.Limit{}))
	}
	f.P("  waitMs: ($request) => Number(%s) * %d,", wait, op.Wait.Milliseconds())
	if !op.ReadOnly {
		return
	}
	least := f.limit(cmp.Or(op.Wait.Min, &descriptor.Limit{}))
	rest := fmt.Sprintf("Math.max(Math.ceil(Number(%s) - $ms / %d), Number(%s))", wait, op.Wait.Milliseconds(), least)
	parameters, fields := "$request, $ms", property(op.Wait)+": "+widened(op.Wait, rest)
	if known := op.KnownFor(); known != nil {
		parameters += ", $knownMs"
		fields += fmt.Sprintf(", %[1]s: $knownMs > 0 ? ($request.%[1]s ?? 0n) + BigInt($knownMs) : $request.%[1]s", property(known))
	}
	shortened := fmt.Sprintf("({ ...$request, %s })", fields)
	if op.Wait.Optional() { // an option that is not set stays so while there is nothing to subtract
		shortened = fmt.Sprintf("($ms === 0 || Number(%s) === 0 ? $request : %s)", wait, shortened)
	}
	f.P("  afterWaiting: (%s) => %s,", parameters, shortened)
}

// feed writes how the registrations of a domain are made and ended.
func (f *file) feed(feed *descriptor.Feed) {
	d, begin, end := feed.Subscribe.Domain, feed.Subscribe, feed.Unsubscribe
	parameters, key := "selector", "selector"
	if feed.ByID() {
		parameters, key = "_, id", "id"
	}
	f.P("")
	f.doc("", "Makes and ends the registrations of the domain.")
	f.P("export const %s: %s<%s, %s, %s> = {", variable(d.Full("feed")), f.useType("../base/operation.js", "Feed"),
		typeName(begin.Request), typeName(begin.Reply), typeName(end.Request))
	f.P("  domain: %d,", d.Number)
	f.P("  subscribe: %s,", operationName(begin))
	f.P("  unsubscribe: %s,", operationName(end))
	f.P("  byId: %t,", feed.ByID())
	f.P("  begin: (selector) => ({ %s: selector }),", property(feed.Selector))
	f.P("  end: (%s) => ({ %s: %s }),", parameters, property(feed.Key), key)
	f.P("  id: (reply) => reply.%s,", property(feed.ID))
	f.P("};")
}

// codec makes a codec of the functions of a record.
func (f *file) codec(r *descriptor.Record) string {
	return fmt.Sprintf("%s %s(write%s, read%s%s)", pure, f.use("../base/codec.js", "codec"), typeName(r), typeName(r), openArg(r))
}

func openArg(r *descriptor.Record) string {
	if r.Open {
		return ", true"
	}
	return ""
}

// message writes a message that is no request.
func (f *file) message(r *descriptor.Record) {
	f.P("")
	f.doc("", descriptor.Sentence(r.Doc))
	f.P("export const %s: %s<%s> = %s %s(%d, write%s, read%s%s);", constantName(r.Domain, r.Name), f.useType("../base/operation.js", "Message"), typeName(r),
		pure, f.use("../base/operation.js", "message"), r.Message.Number, typeName(r), typeName(r), openArg(r))
}
