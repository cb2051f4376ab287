package rpc

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var histories = flag.Int("histories", 1000, "random histories of TestModel")

// model is rpc.md with plain lists. It predicts every frame but the 302, of which it checks that each is allowed and none is missing.
type model struct {
	*harness
	*rand.Rand
	fail     func(format string, args ...any)
	now      int64 // ms
	sessions [4]*session
	workers  []*modelWorker
	calls    []*modelCall // by age
	finished map[*session][]uuid
	passed   map[*session]bool // had no room since time last moved
	want     map[report]int
}

type modelWorker struct {
	terms
	session *session
	pattern pattern.Selector
}

type modelCall struct {
	wire.RPCCallRequest
	route      pattern.Route
	deadline   int64
	caller     *session
	worker     *modelWorker
	invocation uuid
	sequence   uint64
}

// Each call ends in exactly one way, and no credit is lost or doubled.
func TestModel(t *testing.T) {
	for seed := range *histories {
		m := &model{Rand: rand.New(rand.NewPCG(uint64(seed), 0)), finished: map[*session][]uuid{}, passed: map[*session]bool{}, want: map[report]int{}}
		m.fail = func(format string, args ...any) { t.Fatalf("seed %d: %s", seed, fmt.Sprintf(format, args...)) }
		m.harness = newHarness(func(l *bounds.Limits) {
			l.RPCRunningMax, l.RPCPendingMax, l.RPCPendingPerRouteMax, l.RPCPendingPerSessionMax = 1+m.Int64N(9), 1+m.Int64N(9), 1+m.Int64N(5), 1+m.Int64N(3)
			l.RPCTimeoutMs, l.RPCDeadlineMs, l.RPCCancelGraceMs = 60, 70, 30
			l.RPCMatchStepsMax = pick(m, 16, l.RPCMatchStepsMax)
		})
		for i := range m.sessions {
			m.sessions[i] = m.session()
		}
		for range 100 {
			m.step(pick(m, m.sessions[:]...))
			m.check()
		}
		for _, s := range m.sessions {
			m.close(s)
			m.check()
		}
		f := m.Find(1).Family
		x := &f.index
		if len(f.parties)+len(f.calls)+len(f.invocations)+len(f.waiting)+len(f.lines)+f.deadlines.Len()+
			len(x.pools)+len(x.workers)+x.woken.Len()+x.stalled.Len()+int(x.bytes) != 0 {
			m.fail("something is left: %+v", f)
		}
	}
}

func pick[T any](m *model, from ...T) T { return from[m.IntN(len(from))] }

func (m *model) where(is func(*modelCall) bool) []*modelCall {
	return slices.DeleteFunc(slices.Clone(m.calls), func(c *modelCall) bool { return !is(c) })
}

func (m *model) first(is func(*modelCall) bool) *modelCall {
	if at := slices.IndexFunc(m.calls, is); at >= 0 {
		return m.calls[at]
	}
	return nil
}

func (m *model) count(is func(*modelCall) bool) int64 { return int64(len(m.where(is))) }

func waits(c *modelCall) bool { return c.worker == nil }
func runs(c *modelCall) bool  { return c.worker != nil }

func (m *model) calledBy(s *session, id uuid) *modelCall {
	return m.first(func(c *modelCall) bool { return c.caller == s && c.CallID == id })
}

func (m *model) servedBy(s *session, id uuid) *modelCall {
	return m.first(func(c *modelCall) bool { return runs(c) && c.worker.session == s && c.invocation == id })
}

func (m *model) step(s *session) {
	id, action := idOf(m.IntN(4)), m.IntN(40)
	if running := m.where(runs); action < 11 && len(running) > 0 && m.IntN(5) > 0 {
		c := pick(m, running...)
		s, id = pick(m, s, c.worker.session, c.worker.session, c.worker.session), c.invocation
	}
	switch {
	case action < 8:
		m.respond(s, id)
	case action < 11:
		if c := m.servedBy(s, id); c != nil && c.caller == nil {
			m.end(c)
		}
		s.send(wire.TypeRPCCancel, &wire.RPCCancel{Note: wire.RPCNote{Kind: wire.RPCNoteKindDone, Done: wire.RPCNoteDone{CallID: id}}})
	case action < 25:
		m.call(s, id)
	case action < 29:
		m.want[report{s, id, m.giveUp(s, id)}]++
		s.giveUp(id)
	case action < 35:
		m.register(s, action < 32)
	case action < 38:
		m.tick()
	case action < 39:
		s.full, m.passed[s] = !s.full, true
	default:
		m.close(s)
	}
}

func (m *model) register(s *session, add bool) {
	text := pick(m, "rpc://**", "rpc://a/*", "rpc://a/b", "rpc://*/b")
	same := func(w *modelWorker) bool { return w.session == s && w.pattern.Text() == text }
	if !add {
		m.workers = slices.DeleteFunc(m.workers, same)
		s.send(wire.TypeRPCUnsubscribeWorker, &wire.RPCUnsubscribeWorkerRequest{Pattern: text})
		return
	}
	w := &modelWorker{session: s, terms: terms{credit: 1 + m.Uint32N(3), cancellation: pick(m, true, false)}}
	w.pattern, _ = route.RPC.ParseSelector(text)
	if w.label = s.serve(text, int(w.credit), w.cancellation); !slices.ContainsFunc(m.workers, same) {
		m.workers = append(m.workers, w)
	}
}

func (m *model) call(s *session, id uuid) {
	c := &modelCall{caller: s, deadline: m.now + m.limits.RPCTimeoutMs}
	c.CallID, c.Route, c.Body = id, pick(m, "rpc://a/b", "rpc://a/c", "rpc://c/b"), fmt.Append(nil, m.serial)
	c.route, _ = route.RPC.ParseRoute(c.Route)
	if c.HasExt = pick(m, true, false); c.HasExt {
		c.Ext.Budget = 10 * m.Uint32N(9)
		c.deadline = m.now + min(m.limits.RPCDeadlineMs, int64(c.Ext.Budget))
	}
	s.send(wire.TypeRPCCall, &c.RPCCallRequest)
	full := m.count(waits) == m.limits.RPCPendingMax ||
		m.count(func(o *modelCall) bool { return waits(o) && o.Route == c.Route }) == m.limits.RPCPendingPerRouteMax ||
		m.count(func(o *modelCall) bool { return waits(o) && o.caller == s }) == m.limits.RPCPendingPerSessionMax
	switch {
	case m.calledBy(s, id) != nil:
		m.tell(c, wire.CodeRPCDuplicateCorrelation)
	case !slices.ContainsFunc(m.workers, func(w *modelWorker) bool { return w.pattern.Matches(c.route) }):
		m.tell(c, wire.CodeRPCRouteNotRegistered)
	case c.deadline == m.now:
		m.tell(c, wire.CodeRPCTimeout)
	case full && len(m.invoked) == 0 && !m.mustRun(c):
		m.tell(c, wire.CodeRPCBackpressure)
	default:
		m.calls = append(m.calls, c)
	}
}

func (m *model) respond(s *session, id uuid) {
	f := frame{last: m.IntN(3) > 0}
	switch c := m.servedBy(s, id); {
	case c == nil || c.caller == nil:
	case m.IntN(10) == 0:
		f.sequence = pick(m, c.sequence-1, c.sequence+1)
		m.tell(c, wire.CodeRPCInvalidSequence)
		m.end(c)
	default:
		f.sequence, c.sequence = c.sequence, c.sequence+1
		if m.tell(c, f); f.last {
			m.end(c)
		} else if !c.HasExt {
			c.deadline = m.now + m.limits.RPCTimeoutMs
		}
	}
	s.send(wire.TypeRPCResponse, &wire.RPCResponse{CallID: id, Sequence: f.sequence, Last: f.last})
}

func (m *model) giveUp(s *session, id uuid) wire.RPCCancelStatus {
	switch c := m.calledBy(s, id); {
	case c == nil && slices.Contains(m.finished[s], id):
		return wire.RPCCancelStatusFinished
	case c == nil:
		return wire.RPCCancelStatusUnknown
	case waits(c):
		m.end(c)
		return wire.RPCCancelStatusRemoved
	case !c.worker.cancellation:
		return wire.RPCCancelStatusUnsupported
	case c.worker.session.full:
		return wire.RPCCancelStatusUndelivered
	default:
		m.abandon(c, wire.RPCStopReasonRequested)
		return wire.RPCCancelStatusSignalled
	}
}

func (m *model) tick() {
	ms := 10 * (1 + m.Int64N(2))
	m.now += ms
	var closed []*session
	for _, c := range m.where(func(c *modelCall) bool { return c.deadline <= m.now }) {
		if c.caller == nil {
			closed = append(closed, c.worker.session)
			m.want[report{to: c.worker.session, what: wire.CloseCancelGraceExceeded}]++
			continue
		}
		m.tell(c, wire.CodeRPCTimeout)
		m.abandon(c, wire.RPCStopReasonBrokerDeadline)
	}
	m.advance(ms)
	maps.DeleteFunc(m.passed, func(s *session, _ bool) bool { return !s.full })
	for _, s := range closed {
		m.check()
		m.close(s)
	}
}

func (m *model) close(s *session) {
	m.workers = slices.DeleteFunc(m.workers, func(w *modelWorker) bool { return w.session == s })
	for _, c := range slices.Clone(m.calls) {
		if runs(c) && c.worker.session == s {
			m.tell(c, wire.CodeRPCWorkerNotFound)
			m.end(c)
		} else if c.caller == s {
			m.abandon(c, wire.RPCStopReasonCallerGone)
		}
	}
	m.CloseSession(s)
	if at := slices.Index(m.sessions[:], s); at >= 0 {
		m.sessions[at] = m.session()
	}
}

func (m *model) tell(c *modelCall, what any) {
	if c.caller != nil {
		m.want[report{c.caller, c.CallID, what}]++
	}
}

func (m *model) abandon(c *modelCall, why wire.RPCStopReason) {
	if runs(c) && c.worker.cancellation && c.worker.session.full {
		m.want[report{to: c.worker.session, what: wire.CloseSlowConsumer}]++
	}
	if waits(c) || !c.worker.cancellation || c.worker.session.full {
		m.end(c)
		return
	}
	m.want[report{c.worker.session, c.invocation, why}]++
	m.finished[c.caller] = append(m.finished[c.caller], c.CallID)
	c.caller, c.deadline = nil, m.now+m.limits.RPCCancelGraceMs
}

func (m *model) end(c *modelCall) {
	m.finished[c.caller] = append(m.finished[c.caller], c.CallID)
	m.calls = m.where(func(o *modelCall) bool { return o != c })
}

func (m *model) free(w *modelWorker) int64 {
	return int64(w.credit) - m.count(func(c *modelCall) bool { return c.worker == w })
}

// mayRun is P-04, P-06, P-10 and P-17.
func (m *model) mayRun(c *modelCall, w *modelWorker) bool {
	head := m.first(func(o *modelCall) bool { return waits(o) && o.Route == c.Route })
	return (head == nil || head == c) && w.pattern.Matches(c.route) && m.free(w) > 0 && m.count(runs) < m.limits.RPCRunningMax &&
		(w.cancellation || m.servedBy(w.session, c.CallID) == nil)
}

func (m *model) mustRun(c *modelCall) bool {
	return slices.ContainsFunc(m.workers, func(w *modelWorker) bool { return !m.passed[w.session] && m.mayRun(c, w) })
}

func (m *model) dispatched(i invocation) {
	// A worker without cancellation cannot see which of its registrations was chosen.
	label := m.Find(1).Family.invocations[key{i.to.number, i.CallID}].worker.label
	at := slices.IndexFunc(m.workers, func(w *modelWorker) bool { return w.label == label && w.session == i.to })
	c := m.first(func(c *modelCall) bool { return waits(c) && c.Route == i.Route && slices.Equal(c.Body, i.Body) })
	if at < 0 || c == nil || !m.mayRun(c, m.workers[at]) || m.servedBy(i.to, i.CallID) != nil {
		m.fail("%+v must not be dispatched", i)
	}
	c.worker, c.invocation = m.workers[at], i.CallID
	if fresh := c.worker.cancellation; fresh == (i.CallID == c.CallID) || i.HasExt != (fresh && c.HasExt) || i.HasExt && int64(i.Ext.Budget) != c.deadline-m.now {
		m.fail("%+v for %+v", i, c)
	}
}

func (m *model) check() {
	m.advance(0)
	if !maps.Equal(m.told, m.want) {
		m.fail("got %v, want %v", m.told, m.want)
	}
	for _, i := range m.invoked {
		m.dispatched(i)
	}
	m.invoked = nil
	clear(m.told)
	clear(m.want)
	if c := m.first(func(c *modelCall) bool { return waits(c) && m.mustRun(c) }); c != nil {
		m.fail("%+v waits although a worker is free", c)
	}
	want := adminapi.RPC{Workers: uint64(len(m.workers)), Waiting: uint64(m.count(waits)), Running: uint64(m.count(runs))}
	for _, w := range m.workers {
		want.FreeCredit += uint64(m.free(w))
	}
	var status adminapi.Status
	if m.Status(&status); status.RPC != want {
		m.fail("status %+v, want %+v", status.RPC, want)
	}
}
