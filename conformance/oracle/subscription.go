package oracle

import "slices"

// subscription is an operation whose registration is a generated subscription in every SDK.
type subscription struct {
	method
	push string // the full name of its message
}

// unsubscribe returns the name of the operation that ends its registration.
func (sub subscription) unsubscribe() string { return sub.request.domain.name + ".unsubscribe" }

// IsSubscription reports whether a name, such as counter.watch, is that of a generated subscription.
func (s *Spec) IsSubscription(name string) bool {
	return slices.ContainsFunc(s.subscriptions, func(sub subscription) bool { return sub.name == name })
}

// subscriptionExamples returns the messages and items of every generated subscription.
func (s *Spec) subscriptionExamples() []any {
	var all []any
	for _, sub := range s.subscriptions {
		d, push := sub.request.domain, s.byName[sub.push]
		full := s.example(push)
		least := bare(push.layout, full, keepLists)
		var pushes, items, registrations, needs []any
		for _, v := range slices.Concat(
			[]Value{full, bare(push.layout, full, emptyLists)}, edgeVariants(push.layout, full), laterVariants(push.layout, full, least),
		) {
			pushes, items = append(pushes, registered(push.layout, v, 1)), append(items, subscriptionItem(push.layout, v))
		}
		for id := uint64(1); id <= 3; id++ {
			registrations = append(registrations, map[string]any{
				"id": id, "reply": registered(sub.reply.layout, s.example(sub.reply), id), "push": registered(push.layout, full, id),
			})
		}
		if sub.missingCapability(s, nil) != "" {
			needs = append(needs, sub.needs)
		}
		selector := s.sampleRoute(d.scheme, true)
		unsubscribe := s.byName[sub.unsubscribe()]
		all = append(all, map[string]any{
			"name": sub.name, "domain": d.name, "number": d.number, "needs": needs, "refusal": sub.refusals(s)[0],
			"selector": selector, "invalid": d.scheme.name + s.grammar.separator,
			"subscribe":   s.selection(sub.request, selector),
			"unsubscribe": s.selection(unsubscribe, selector),
			"message":     push.name, "pushes": pushes, "items": items, "registrations": registrations,
		})
	}
	return all
}

// selection returns the name, the matcher and the in-flight cases of a request whose only field is a selector.
func (s *Spec) selection(request *message, selector string) map[string]any {
	cases, _ := s.InFlight(request.name)
	return map[string]any{
		"message": request.name, "request": map[string]any{request.layout.values()[0].name: selector}, "in_flight": cases,
	}
}

// registered returns a reply or push that belongs to a registration.
func registered(l *layout, v Value, id uint64) any {
	for _, f := range l.fields {
		if f.registration {
			v = with(v, f.name, id)
		}
	}
	return plain(v)
}

// subscriptionItem returns the matcher of a push as a driver reports it.
func subscriptionItem(l *layout, push Value) map[string]any {
	values := publicFields(l, push, asResult)
	for _, f := range l.fields {
		if f.registration {
			values[f.name] = absent
		}
	}
	values["route"], values["concrete_route"] = values["concrete_route"], absent
	return map[string]any{"values": values}
}
