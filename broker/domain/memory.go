package domain

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Setup is the argument of New in a package that a domain file names as its handler.
type Setup struct {
	Env
	// Metrics takes the domain's collectors.
	Metrics prometheus.Registerer
}

// Registered is what that New returns, besides the handler that dispatch calls. Memory implements it.
type Registered interface {
	Domain
	Inspected
	// Subscriptions returns the number of registrations in all families.
	Subscriptions() int
}

// State is what a Memory keeps for one family. It is used only with the family lock.
type State interface {
	// Usage reports the use of each limit on the state, for the console.
	Usage(use Use)
}

// Memory is embedded in a domain that keeps its state in memory. It isolates families, serializes their requests, limits
// how many wait, keeps subscriptions and counts the metrics. The domain adds a method for each operation.
//
// The state is lost when the broker stops, and when a cluster changes its leader. Requests do not depend on the store.
type Memory[S State] struct {
	*Families[*memoryFamily[S]]
	core *Durable[*memoryFamily[S]]
}

// memoryFamily uses the registrations and the fan-out of Base, and never its store.
type memoryFamily[S State] struct {
	Base
	state S
}

func (*memoryFamily[S]) Serve(clock.Instant) {}
func (*memoryFamily[S]) Drop(uint64)         {}

// NewMemory returns a domain without families. newState makes a family's state at its first request.
func NewMemory[S State](env Env, t Traits, newState func() S) *Memory[S] {
	core := NewDurable(env, t, func() *memoryFamily[S] { return &memoryFamily[S]{state: newState()} })
	return &Memory[S]{core.Families, core}
}

// Result is the outcome of a command: a reply with its pushes, or an error. Make one with Reply or Fail.
type Result struct {
	reply  Message
	pushes []routedPush
	code   wire.Code
	text   string
}

type routedPush struct {
	route   pattern.Route
	message Message
}

// Reply returns the result of a command that succeeded. The message must be within the limits of its fields.
func Reply(m Message) Result { return Result{reply: m} }

// Fail returns the result of a command that changed nothing.
func Fail(code wire.Code, text string) Result { return Result{code: code, text: text} }

// Notify adds a push of the type Traits.Notify for every registration that matches a route. It follows the reply
// (W-45), and each receiver gets it with its own subscription ID.
func (r Result) Notify(route pattern.Route, m Message) Result {
	r.pushes = append(r.pushes, routedPush{route, m})
	return r
}

// Execute runs a command with the lock of the session's family, and sends its result. If too many requests wait for the
// lock, it rejects the request instead. bytes is about the size of the request. The command must not block, and must
// copy what it keeps of the request.
func (d *Memory[S]) Execute(s peer.Session, call peer.Call, bytes int, command func(state S) Result) {
	d.core.execute(s, call, bytes, func(f *memoryFamily[S], _ clock.Instant) {
		result := command(f.state)
		if result.reply == nil {
			f.ReplyError(s, call, result.code, result.text)
			return
		}
		s.Reply(call, Encode(result.reply))
		for _, push := range result.pushes {
			if f.subscribed(push.route) {
				// A large fan-out outlasts the request, whose buffer the route aliases.
				f.begin(event{route: push.route.Clone(), value: Encode(push.message)})
			}
		}
	})
}

// Register executes a subscribe request (W-91 to W-93).
func (d *Memory[S]) Register(s peer.Session, call peer.Call, sel pattern.Selector) {
	d.core.execute(s, call, len(sel.Text()), func(f *memoryFamily[S], _ clock.Instant) { f.Subscribe(s, call, sel) })
}

// Unregister executes an unsubscribe request, whose reply has no fields (W-95).
func (d *Memory[S]) Unregister(s peer.Session, call peer.Call, sel pattern.Selector) {
	d.core.execute(s, call, len(sel.Text()), func(f *memoryFamily[S], _ clock.Instant) { f.unsubscribe(s, call, sel) })
}

// ReplyDispatchError counts and answers a request in place of Execute, as if dispatch had rejected it.
func (d *Memory[S]) ReplyDispatchError(s peer.Session, call peer.Call, code wire.Code, text string) {
	d.core.ReplyDispatchError(s, call, code, text)
}

// Refuse implements dispatch.Refuser. A domain's own code calls ReplyDispatchError.
func (d *Memory[S]) Refuse(s peer.Session, call peer.Call, _ string, code wire.Code, text string) {
	d.ReplyDispatchError(s, call, code, text)
}

// CloseSession ends the session's registrations. The state stays.
func (d *Memory[S]) CloseSession(s peer.Session) { d.core.CloseSession(s) }

// Disconnect is CloseSession: no registration outlasts a connection.
func (d *Memory[S]) Disconnect(s peer.Session) bool { return d.core.Disconnect(s) }

// Status adds nothing, because the admin API has no section for the domain. Its metrics and Usage describe it.
func (*Memory[S]) Status(*adminapi.Status) {}

// Sample does nothing, because every metric in Traits is counted as it changes.
func (*Memory[S]) Sample() {}

// Subscriptions is part of Registered.
func (d *Memory[S]) Subscriptions() (n int) {
	for _, b := range d.All {
		n += b.Family.Len()
	}
	return n
}

// Holdings is part of Inspected.
func (d *Memory[S]) Holdings(s peer.Session, h *Holdings) {
	d.Look(s.Family(), func(f *memoryFamily[S]) { f.ListSubscriptions(s, h) })
}

// Usage is part of Inspected.
func (d *Memory[S]) Usage(family uint32, use Use) {
	d.Look(family, func(f *memoryFamily[S]) {
		f.Usage(use)
		f.state.Usage(use)
	})
}
