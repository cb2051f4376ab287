// Package counter serves the domain of spec/domains/counter.yaml. Dispatch has decoded and authorized each request, and
// has checked its route and the limits of its fields.
package counter

import (
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/kit"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// values is the state of one family.
type values = domain.Values[int64]

// Domain implements dispatch.CounterHandler.
type Domain struct{ *domain.Memory[*values] }

// New returns a domain in which every route has the value 0.
func New(setup domain.Setup) *Domain {
	traits := kit.CounterTraits(setup.Env, metrics.NewCounter(setup.Metrics))
	return &Domain{domain.NewMemory(setup.Env, traits, func() *values {
		return domain.NewValues[int64]("counter_routes_max", setup.Limits.CounterRoutesMax)
	})}
}

// Get replies with a route's value.
func (d *Domain) Get(s peer.Session, call peer.Call, r pattern.Route, req wire.CounterGetRequestView) {
	d.Memory.Execute(s, call, len(req.Route), func(v *values) domain.Result {
		return domain.Reply(&wire.CounterGetReply{Value: v.Get(r)})
	})
}

// Put sets a route's value.
func (d *Domain) Put(s peer.Session, call peer.Call, r pattern.Route, req wire.CounterPutRequestView) {
	d.Memory.Execute(s, call, len(req.Route), func(v *values) domain.Result {
		return set(v, r, req.Value, &wire.CounterPutReply{})
	})
}

// set stores a value, replies and notifies the subscribers. The value 0 takes no memory.
func set(v *values, r pattern.Route, value int64, reply domain.Message) domain.Result {
	if value == 0 {
		v.Delete(r)
	} else if !v.Put(r, value) {
		return domain.Fail(wire.CodeCounterFull, "the family has reached counter_routes_max")
	}
	return domain.Reply(reply).Notify(r, &wire.CounterNotify{ConcreteRoute: r.Text(), Value: value})
}

// Subscribe registers a selector.
func (d *Domain) Subscribe(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.CounterSubscribeRequestView) {
	d.Memory.Register(s, call, sel)
}

// Unsubscribe removes a registration.
func (d *Domain) Unsubscribe(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.CounterUnsubscribeRequestView) {
	d.Memory.Unregister(s, call, sel)
}
