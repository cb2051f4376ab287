package domain

import (
	"container/list"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const textWaitOver = "the wait has timed out"

// Waiter is a parked request. The kit abandons it at its deadline, at a CANCEL, and when its
// connection ends.
type Waiter struct {
	alarm[*Waiter]
	request

	kit       *Kit
	timeout   wire.Code
	caller    *caller // nil unless it waits
	place     *list.Element
	dequeue   []func() // take it out of each WaitQueue
	onAbandon []func()
}

// Wait parks the command's request for at most a duration, after which it fails with the code
// timeout. The command returns the result, and a later command or callback answers the waiter. The
// operation needs `parks: true`.
//
// Without a positive duration, and at domain_waiters_per_session_max or domain_waiters_max, the
// result is an error and the waiter has ended already. Wait panics in a callback, and if the command
// has parked its request before.
func (k *Kit) Wait(d time.Duration, timeout wire.Code) (*Waiter, Result) {
	s, b := k.step.session, k.base
	if s == nil || k.step.waiter != nil {
		panic("domain: only a command can call Wait, and only once")
	}
	w, owner := &Waiter{request: k.step.request, kit: k, timeout: timeout}, k.callers[s.Number()]
	switch {
	case d <= 0:
		return w, Fail(timeout, textWaitOver)
	case int64(owner.waiters.Len()) >= b.Limits.DomainWaitersPerSessionMax:
		return w, Fail(b.traits.NotAccepted, "the session has reached domain_waiters_per_session_max")
	case int64(k.waiters.Len()) >= b.Limits.DomainWaitersMax:
		return w, Fail(b.traits.NotAccepted, "the tenant has reached domain_waiters_max")
	}
	w.call = s.Park(s.Hold(w.call))
	if w.call.Type.WaitsForWriter() {
		s.AnnounceParked(w.call)
	}
	w.at, w.caller = b.Clock.Now().Add(d), owner
	w.place = owner.waiters.PushBack(w)
	k.waiters.Add(w)
	k.step.waiter = w
	return w, Result{waits: true}
}

// Session returns the session of the request.
func (w *Waiter) Session() peer.Session { return w.session }

// Waiting reports whether the request is neither answered nor abandoned.
func (w *Waiter) Waiting() bool { return w.caller != nil }

// Reply is Answer with a reply.
func (w *Waiter) Reply(m Message) bool { return w.Answer(Reply(m)) }

// Fail is Answer with an error.
func (w *Waiter) Fail(code wire.Code, text string) bool { return w.Answer(Fail(code, text)) }

// Answer ends the wait with a result of Reply, Fail or Kit.Reject. It does nothing and returns
// false if the wait has ended.
func (w *Waiter) Answer(r Result) bool {
	k := w.kit
	k.requireStep("Answer")
	if !w.Waiting() {
		return false
	}
	w.end()
	k.step.outputs = k.appendResult(k.step.outputs, w.request, r)
	return true
}

// OnAbandon calls f if the kit abandons the request. It does nothing if the wait has ended.
func (w *Waiter) OnAbandon(f func()) {
	if w.Waiting() {
		w.onAbandon = append(w.onAbandon, f)
	}
}

// end takes the waiter out of all tables, and returns the functions of OnAbandon.
func (w *Waiter) end() (onAbandon []func()) {
	w.kit.waiters.Remove(w)
	w.caller.waiters.Remove(w.place)
	for _, dequeue := range w.dequeue {
		dequeue()
	}
	onAbandon = w.onAbandon
	w.caller, w.place, w.dequeue, w.onAbandon = nil, nil, nil, nil
	return onAbandon
}

// abandon fails the request at once. The error promises nothing, so it waits for no sync.
func (w *Waiter) abandon(code wire.Code, text string) {
	w.kit.base.ReplyError(w.session, w.call, code, text)
	w.kit.runCallbacks(w.end()...)
}

// cancel abandons the waiter of a call, and reports whether there was one (W-70 to W-76).
func (k *Kit) cancel(s peer.Session, call peer.Call) bool {
	owner := k.callers[s.Number()]
	if owner == nil {
		return false
	}
	for e := owner.waiters.Front(); e != nil; e = e.Next() {
		if w := e.Value.(*Waiter); w.call.Label == call.Label {
			w.abandon(wire.CodeRequestCancelled, wire.TextCancelled)
			return true
		}
	}
	return false
}

// WaitQueue keeps each route's waiters in the order of their arrival, each with a value. A waiter
// leaves it when its wait ends, so the limits on waiters apply. The zero value is empty.
type WaitQueue[V any] struct {
	byPath map[string]*list.List // of queued[V]
}

type queued[V any] struct {
	waiter *Waiter
	value  V
}

// Add appends a waiter to a route's queue, unless its wait has ended.
func (q *WaitQueue[V]) Add(r pattern.Route, w *Waiter, value V) {
	if !w.Waiting() {
		return
	}
	if q.byPath == nil {
		q.byPath = map[string]*list.List{}
	}
	path := strings.Clone(r.Path())
	if q.byPath[path] == nil {
		q.byPath[path] = list.New()
	}
	queue := q.byPath[path]
	place := queue.PushBack(queued[V]{w, value})
	w.dequeue = append(w.dequeue, func() {
		queue.Remove(place)
		if queue.Len() == 0 {
			delete(q.byPath, path)
		}
	})
}

// First returns a route's oldest waiter, or nil. It stays the first until its wait ends.
func (q *WaitQueue[V]) First(r pattern.Route) (*Waiter, V) {
	var first queued[V]
	if queue := q.byPath[r.Path()]; queue != nil {
		first = queue.Front().Value.(queued[V])
	}
	return first.waiter, first.value
}

// Len returns the number of a route's waiters.
func (q *WaitQueue[V]) Len(r pattern.Route) int {
	if queue := q.byPath[r.Path()]; queue != nil {
		return queue.Len()
	}
	return 0
}
