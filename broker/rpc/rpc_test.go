package rpc

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/subscription"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/dispatch"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// harness is a domain behind dispatch. Only the test moves its time and serves its turns.
type harness struct {
	*Domain
	time    *clock.Manual
	table   *dispatch.Table
	serial  uint64
	invoked []invocation
	told    map[report]int // all else that sessions got
}

type invocation struct {
	to *session
	wire.RPCInvoke
}

// report is a frame, a wire.Code, a status, a reason to stop or one to close.
type report struct {
	to   *session
	id   uuid
	what any
}

type frame struct {
	sequence uint64
	last     bool
}

var unregistered = metrics.NewRPC(nil)

func newHarness(change func(*bounds.Limits)) *harness {
	limits := bounds.Default()
	if change != nil {
		change(&limits)
	}
	h := &harness{time: clock.NewManual(time.Time{}), told: map[report]int{}}
	h.Domain = New(limits, 1, h.time, unregistered)
	h.table = dispatch.New(limits, dispatch.Handlers{RPC: h.Domain})
	return h
}

func (h *harness) advance(ms int64) {
	for h.time.Advance(domain.Ms(ms)); h.ServeTurn(); {
	}
}

type session struct {
	peer.Session // what the domain does not use
	h            *harness
	number       uint64
	family       uint32
	full         bool      // it has no room for what goes to a worker
	refused      wire.Code // of its last 300
	sentAway     bool
	wanted       wire.Capabilities
}

func (h *harness) session() *session {
	h.serial++
	return &session{h: h, number: h.serial, family: 1}
}

func (s *session) Number() uint64                                      { return s.number }
func (s *session) Family() uint32                                      { return s.family }
func (s *session) SentAway() bool                                      { return s.sentAway }
func (s *session) Wants(c wire.Capabilities) bool                      { return s.wanted.Has(c) }
func (s *session) Announced(wire.Capabilities) bool                    { return true }
func (s *session) Authorize(wire.AccessLevel, pattern.Selector) bool   { return true }
func (s *session) AuthorizeRoute(wire.AccessLevel, pattern.Route) bool { return true }
func (s *session) Reply(call peer.Call, _ []byte) bool                 { return s.Refuse(call, 0, "") }
func (s *session) Close(reason wire.CloseReason)                       { s.h.told[report{to: s, what: reason}]++ }

func (s *session) Refuse(_ peer.Call, code wire.Code, _ string) bool {
	s.refused = code
	return true
}

func (s *session) Relay(typ wire.MessageType, value []byte) peer.NotifyResult {
	var response wire.RPCResponseView
	var m wire.RPCLifecycleView
	switch {
	case typ == wire.TypeRPCResponse:
		must(response.DecodeValue(value))
		r := report{s, response.CallID, frame{response.Sequence, response.Last}}
		if refusal, ok := wire.DecodeRefusal(response.Body); ok {
			r.what = refusal.Code
		}
		s.h.told[r]++
	case typ == wire.TypeRPCLifecycle && m.DecodeValue(value) == nil && m.Signal.Kind == wire.RPCSignalKindOutcome:
		s.h.told[report{s, m.Signal.Outcome.CallID, m.Signal.Outcome.Status}]++
	case s.full:
		return peer.Full
	case typ == wire.TypeRPCLifecycle:
		s.h.told[report{s, m.Signal.Stop.CallID, m.Signal.Stop.Reason}]++
	default:
		i := invocation{to: s}
		must(i.DecodeValue(value))
		s.h.invoked = append(s.h.invoked, i)
	}
	return peer.Enqueued
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// send dispatches a record and returns its label. The buffer is overwritten afterwards (D-8).
func (s *session) send(typ wire.MessageType, m interface{ AppendValue([]byte) ([]byte, error) }) uint64 {
	value := encoded(m.AppendValue(nil))
	s.h.serial++
	s.h.table.Dispatch(s, peer.Call{Type: typ, Label: s.h.serial}, value)
	clear(value)
	return s.h.serial
}

func idOf(n int) (id uuid) {
	binary.BigEndian.PutUint64(id[8:], uint64(n))
	return id
}

func (s *session) serve(pattern string, credit int, cancellation bool) uint64 {
	return s.send(wire.TypeRPCSubscribeWorker, &wire.RPCSubscribeWorkerRequest{
		Pattern: pattern, MaxConcurrent: uint32(credit), HasExt: true, Ext: wire.RPCWorkerExt{Cancellation: cancellation}})
}

func (s *session) call(n int, route string) {
	s.send(wire.TypeRPCCall, &wire.RPCCallRequest{CallID: idOf(n), Route: route})
}

func (s *session) giveUp(id uuid) {
	note := wire.RPCNote{Kind: wire.RPCNoteKindGiveUp, GiveUp: wire.RPCNoteGiveUp{CallID: id, Reason: wire.RPCCallerReasonRequested}}
	s.send(wire.TypeRPCCancel, &wire.RPCCancel{Note: note})
}

func (i invocation) answer() {
	i.to.send(wire.TypeRPCResponse, &wire.RPCResponse{CallID: i.CallID, Last: true})
}

// P-05, for one route and for a new one with every call.
func TestRotationIsEven(t *testing.T) {
	const calls, workers = 10_000, 7
	for _, routes := range []int{1, calls} {
		h := newHarness(nil)
		for i := range workers {
			h.session().serve([]string{"rpc://**", "rpc://a/*", "rpc://*/*"}[i%3], 1+i, i%2 == 0)
		}
		caller, served := h.session(), map[*session]int{}
		for i := range calls {
			caller.call(i, fmt.Sprint("rpc://a/", i%routes))
			served[h.invoked[i].to]++
			h.invoked[i].answer()
		}
		for _, n := range served {
			if n != calls/workers && n != calls/workers+1 {
				t.Fatalf("%d routes: %v", routes, served)
			}
		}
	}
}

// P-06 with the default bounds.
func TestWaitingCallsAreBounded(t *testing.T) {
	for _, c := range []struct{ bound, callers, routes int }{
		{bounds.RPCPendingPerRouteMax, 8, 1}, {bounds.RPCPendingPerSessionMax, 1, 8}, {bounds.RPCPendingMax, 8, 8},
	} {
		h := newHarness(nil)
		w := h.session()
		w.serve("rpc://*", 1, true)
		w.call(0, "rpc://busy")
		callers := make([]*session, c.callers)
		for i := range callers {
			callers[i] = h.session()
		}
		for i := range c.bound + 1 {
			callers[i%c.callers].call(i, fmt.Sprint("rpc://", i%c.routes))
		}
		if len(h.told) != 1 || h.told[report{callers[c.bound%c.callers], idOf(c.bound), wire.CodeRPCBackpressure}] != 1 {
			t.Errorf("%+v: %v", c, h.told)
		}
		// P-23: deadlines are served in slices, and all of them.
		h.time.Advance(domain.Ms(bounds.RPCTimeoutMs))
		if h.ServeTurn(); len(h.told) > 2+bounds.RPCDeadlinesPerTurnMax {
			t.Errorf("%d frames in one turn", len(h.told))
		}
		if h.advance(0); h.waiting.Used() != 0 {
			t.Errorf("%d calls wait behind their deadline", h.waiting.Used())
		}
	}
}

// P-17 with the default bound, which families share.
func TestRunningCallsAreBounded(t *testing.T) {
	h := newHarness(nil)
	for range bounds.RPCRunningMax / bounds.RPCWorkerCreditMax {
		h.session().serve("rpc://a", bounds.RPCWorkerCreditMax, true)
	}
	caller, other := h.session(), h.session()
	for i := range bounds.RPCRunningMax {
		caller.call(i, "rpc://a")
	}
	other.family = 2
	other.serve("rpc://a", 1, true)
	other.call(0, "rpc://a")
	if h.advance(bounds.RPCRetryMs); len(h.invoked) != bounds.RPCRunningMax || len(h.told) != 0 {
		t.Fatalf("%d calls run; %v", len(h.invoked), h.told)
	}
	h.invoked[0].answer()
	if h.advance(bounds.RPCRetryMs); h.invoked[len(h.invoked)-1].to != other {
		t.Error("the free place is not used")
	}
}

func TestRegistrationsAreBounded(t *testing.T) {
	sel, _ := route.RPC.ParseSelector("rpc://a")
	for _, limit := range []func(*bounds.Limits){
		func(l *bounds.Limits) { l.RPCFamilyBytesMax = subscription.TrieCharge(sel) },
		func(l *bounds.Limits) { l.SubsPerFamilyMax = 1 },
	} {
		h := newHarness(limit)
		first, second := h.session(), h.session()
		first.serve("rpc://a", 1, true)
		if second.serve("rpc://a", 1, true); first.refused != 0 || second.refused != wire.CodeRPCBackpressure {
			t.Errorf("codes %v and %v", first.refused, second.refused)
		}
		h.CloseSession(first)
		if second.serve("rpc://a", 1, true); second.refused != 0 {
			t.Errorf("code %v although there is room", second.refused)
		}
	}
}

// P-05: the root and two nodes are entered, and one more step must be left to take what was found.
func TestSearchIsBounded(t *testing.T) {
	for steps, calls := range map[int64]int{3: 0, 4: 1} {
		h := newHarness(func(l *bounds.Limits) { l.RPCMatchStepsMax = steps })
		s := h.session()
		s.serve("rpc://*/*", 1, true)
		if s.call(1, "rpc://a/b"); len(h.invoked) != calls || h.told[report{s, idOf(1), wire.CodeRPCBackpressure}] != 1-calls {
			t.Errorf("%d steps: %v, %v", steps, h.invoked, h.told)
		}
	}
}

// P-10: a caller cannot take the id that the next call of another registration would get.
func TestFreshIDIsUnused(t *testing.T) {
	h := newHarness(nil)
	s := h.session()
	s.serve("rpc://old", 1, false)
	s.serve("rpc://new", 2, true)
	s.call(1, "rpc://new")
	next := h.invoked[0].CallID
	next[len(next)-1]++
	s.send(wire.TypeRPCCall, &wire.RPCCallRequest{CallID: next, Route: "rpc://old"})
	if s.call(2, "rpc://new"); h.invoked[2].CallID == next {
		t.Error("two calls have one id")
	}
}

// P-34, P-35.
func TestFinishedCallsAreForgotten(t *testing.T) {
	h := newHarness(nil)
	s := h.session()
	s.serve("rpc://a", 1, true)
	for i := range bounds.CancelMemoryMax + 1 {
		s.call(i, "rpc://a")
		h.invoked[i].answer()
	}
	for i, want := range []wire.RPCCancelStatus{wire.RPCCancelStatusUnknown, wire.RPCCancelStatusFinished} {
		if s.giveUp(idOf(i)); h.told[report{s, idOf(i), want}] != 1 {
			t.Errorf("call %d is not %v", i, want)
		}
	}
}

// P-05: a pattern that is costly to match with the calls that wait holds up no other call, and finds its own.
func TestWaitingCallsAreSearchedInSlices(t *testing.T) {
	h := newHarness(nil)
	s, deep := h.session(), strings.Repeat("a/", 60)
	s.serve("rpc://a/**", 1, true)
	s.serve("rpc://other", 1, true)
	for i := range 100 {
		s.call(i, fmt.Sprint("rpc://", deep, i))
	}
	s.serve("rpc://**/"+deep+"99", 1, true)
	s.call(100, "rpc://other")
	if h.advance(0); len(h.invoked) != 3 || h.invoked[1].Route != "rpc://other" {
		t.Errorf("%v", h.invoked)
	}
}
