package rpc

import (
	"cmp"
	"container/list"
	"encoding/binary"
	"math"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/broker/attachment"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// lineKey names a line. Calls with a greater payload have lines of their own, so that others can pass them (T-31).
type lineKey struct {
	path    string
	payload domain.Payload
}

// line has the waiting calls of one route with one kind of payload.
type line struct {
	route pattern.Route
	calls list.List // of *call, the oldest first
}

// place finds a worker or a place in line for a new call. The code is 0, or why there is neither.
func (f *family) place(c *call, r pattern.Route, body []byte) (wire.Code, string) {
	defer func() { clear(f.matched) }()
	if !f.match(r) {
		return wire.CodeRPCBackpressure, "too many patterns to search"
	}
	if code, text := f.screen(c); code != 0 {
		return code, text
	}
	if c.deadline <= f.now {
		return wire.CodeRPCTimeout, textBudget
	}
	limits, l := &f.domain.limits, f.lines[lineKey{r.Path(), c.payload()}]
	if l == nil && c.review == clock.Never && f.dispatch(c, r, body, f.matched...) == dispatched {
		return 0, ""
	}
	if c.crowdsPipes() {
		return wire.CodeRPCBackpressure, "no worker is free, and waiting calls may use only three quarters of attachment_pipe_bytes_max"
	}
	if f.waitingOn(r) >= limits.RPCPendingPerRouteMax || c.caller.waiting >= limits.RPCPendingPerSessionMax ||
		!f.domain.waiting.Take(f.number, 1) {
		return wire.CodeRPCBackpressure, "too many calls are waiting for a worker"
	}
	if l == nil {
		l = &line{route: r.Clone()}
		f.lines[lineKey{l.route.Path(), c.payload()}] = l
	}
	f.serial++
	c.line, c.number, c.body = l, f.serial, slices.Clone(body) // D-8
	c.inLine = l.calls.PushBack(c)
	c.caller.waiting++
	f.waiting = append(f.waiting, c)
	for _, p := range f.matched {
		if p.until == 0 {
			p.from = c.number
		}
		p.until = c.number
		f.index.wake(p)
	}
	return 0, ""
}

// waitingOn returns the number of calls that wait on a route.
func (f *family) waitingOn(r pattern.Route) (n int64) {
	for p := range domain.Payloads {
		if l := f.lines[lineKey{r.Path(), p}]; l != nil {
			n += int64(l.calls.Len())
		}
	}
	return n
}

// match finds the pools of a route. False: that takes too long (P-05).
func (f *family) match(r pattern.Route) bool {
	f.matched = f.matched[:0]
	f.index.trie.Match(&f.walk, r.Path(), math.MaxUint64)
	steps := int(f.domain.limits.RPCMatchStepsMax)
	for entry := f.walk.Next(&steps); entry != nil; entry = f.walk.Next(&steps) {
		f.matched = append(f.matched, entry.Value)
	}
	return f.walk.Done()
}

// search returns where the waiting calls from that number on begin.
func (f *family) search(number uint64) int {
	at, _ := slices.BinarySearchFunc(f.waiting, number, func(c *call, n uint64) int { return cmp.Compare(c.number, n) })
	return at
}

// leaveLine takes a waiting call out of its line.
func (f *family) leaveLine(c *call) {
	if at := f.search(c.number); at == 0 {
		f.waiting[0], f.waiting = nil, f.waiting[1:]
	} else {
		f.waiting = slices.Delete(f.waiting, at, at+1)
	}
	if unlist(&c.line.calls, &c.inLine); c.line.calls.Len() == 0 {
		delete(f.lines, lineKey{c.line.route.Path(), c.payload()})
	} else if c.passedOver { // those behind it may have had a worker all along
		f.match(c.line.route)
		for _, p := range f.matched {
			f.index.wake(p)
		}
		clear(f.matched)
	}
	c.line, c.body, c.review = nil, nil, clock.Never
	c.caller.waiting--
	f.domain.waiting.Release(f.number, 1)
}

// dispatchWaiting ends a turn: it gives waiting calls to the workers that have become ready. The pools stay woken, and take turns, while
// rpc_running_max is reached or the turn has no steps left.
func (f *family) dispatchWaiting() {
	x, steps := &f.index, int(f.domain.limits.RPCMatchStepsMax)
	for steps > 0 && x.woken.Len() > 0 && f.domain.running.Fits(f.number, 1) {
		p := x.woken.Front().Value.(*pool)
		unlist(&x.woken, &p.woken)
		f.pass(p, &steps)
	}
	f.unfinished = steps <= 0
	// Nothing reports room in a session, or a place that another family has freed.
	if f.retry == clock.Never && x.woken.Len()+x.stalled.Len() > 0 {
		f.retry = f.now.Add(domain.Ms(bounds.RPCRetryMs))
	}
}

// pass gives the waiting calls that match a pool to its workers, the oldest first (P-06). It counts the steps down.
func (f *family) pass(p *pool, steps *int) {
	left := p.resume > p.from // a call that matches stays in line
	segments := strings.Count(p.entry.Selector.Path(), "/") + 1
	for at := f.search(max(p.from, p.resume)); at < len(f.waiting) && f.waiting[at].number <= p.until; {
		c := f.waiting[at]
		if !left {
			p.from = c.number
		}
		if p.ready.Len() == 0 {
			return
		}
		if *steps <= 0 {
			f.index.wake(p)
			p.resume = c.number
			return
		}
		if *steps--; c.inLine.Prev() != nil {
			at++
			continue
		}
		if *steps -= segments * c.line.route.Len(); !p.entry.Selector.Matches(c.line.route) {
			at++
			continue
		}
		if c.deadline <= f.now {
			f.expire(c)
			continue
		}
		switch f.dispatch(c, c.line.route, c.body, p) {
		case dispatched:
			f.leaveLine(c)
		case noWorker:
			at, left = at+1, true
		case noPlace:
			f.index.wake(p)
			return
		}
	}
	if !left {
		p.until = 0
	}
}

// attempt is the result of dispatch.
type attempt uint8

const (
	dispatched attempt = iota
	noWorker
	noPlace // rpc_running_max
)

// dispatch gives a call to the next worker of these pools that takes it.
func (f *family) dispatch(c *call, r pattern.Route, body []byte, pools ...*pool) attempt {
	for w := f.choose(c, pools); w != nil; w = f.choose(c, pools) {
		if !f.domain.running.Take(f.number, 1) {
			return noPlace
		}
		m := wire.RPCInvoke{CallID: c.id, Route: r.Text(), Body: body}
		if w.cancellation {
			m.CallID, m.HasExt, m.Ext.Budget = f.freshID(w), c.budgeted, uint32(c.deadline.Sub(f.now).Milliseconds())
		}
		if c.headers != nil && w.session.Wants(wire.CapCallHeaders) {
			f.addHeaders(c, &m)
		}
		if c.transfer != nil {
			f.nameFiles(c, &m)
		}
		f.value = encoded(m.AppendValue(f.value[:0]))
		if w.session.Relay(wire.TypeRPCInvoke, f.value) == peer.Enqueued {
			f.index.takeCredit(w)
			c.headers = nil
			c.transfer.each((*attachment.Link).Start)
			c.worker, c.invocation, c.serving = w, m.CallID, f.party(w.session).serving.PushBack(c)
			f.invocations[key{w.session.Number(), m.CallID}] = c
			return dispatched
		}
		f.domain.running.Release(f.number, 1)
		f.index.stall(w)
	}
	return noWorker
}

// choose returns the worker whose turn it is (P-05), or nil.
func (f *family) choose(c *call, pools []*pool) (next *worker) {
	for _, p := range pools {
		e := p.ready.Front()
		for e != nil && (e.Value.(*worker).takes < c.payload() || f.confuses(c, e.Value.(*worker))) {
			e = e.Next()
		}
		if e != nil && (next == nil || e.Value.(*worker).since < next.since) {
			next = e.Value.(*worker)
		}
	}
	return next
}

// confuses reports whether a worker would get the call under the id of another one that its session runs (P-10), and notes that in both.
func (f *family) confuses(c *call, w *worker) bool {
	if w.cancellation {
		return false
	}
	other := f.invocations[key{w.session.Number(), c.id}]
	if other != nil {
		c.passedOver, other.inTheWay = true, true
	}
	return other != nil
}

// freshID returns an id that the session of a worker does not know (P-10). Callers choose those of its other registrations.
func (f *family) freshID(w *worker) (id uuid) {
	binary.BigEndian.PutUint64(id[:], w.label)
	for {
		f.serial++
		if binary.BigEndian.PutUint64(id[8:], f.serial); f.invocations[key{w.session.Number(), id}] == nil {
			return id
		}
	}
}
