package rpc

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const headedRoute = "rpc://r/a"

var traced = []wire.RPCHeader{{Key: "traceparent", Value: "00-ü"}, {Key: "empty"}}

func (h *harness) worker(wanted wire.Capabilities, cancellation bool) *session {
	s := h.session()
	s.wanted = wanted
	s.serve(headedRoute, 1, cancellation)
	return s
}

func (s *session) callWith(n int, budget uint32, body []byte, headers []wire.RPCHeader) {
	s.send(wire.TypeRPCCall, &wire.RPCCallRequest{
		CallID: idOf(n), Route: headedRoute, Body: body, Ext: wire.RPCBudgetExt{Budget: budget}, HasExt: true,
		Headers: headers, HasHeaders: headers != nil,
	})
}

// P-28: the second call waits, while the buffer of its record is overwritten.
func TestWorkerGetsTheHeadersOfRunningAndQueuedCalls(t *testing.T) {
	for _, cancellation := range []bool{false, true} {
		h := newHarness(nil)
		h.worker(wire.CapCallHeaders, cancellation)
		caller := h.session()
		caller.callWith(1, 900, nil, traced)
		caller.callWith(2, 900, nil, traced[1:])
		h.advance(100)
		h.invoked[0].answer()
		for i, m := range h.invoked {
			if fmt.Sprint(m.Headers) != fmt.Sprint(traced[i:]) || m.Ext.Budget != uint32(900-100*i) || len(h.invoked) != 2 {
				t.Errorf("cancellation %v, call %d: %+v", cancellation, i, m.RPCInvoke)
			}
		}
	}
}

// P-28
func TestOlderWorkerGetsTheSameBytes(t *testing.T) {
	for _, cancellation := range []bool{false, true} {
		for _, budget := range []uint32{900, bounds.RPCBudgetMsMax} {
			plain, headed := newHarness(nil), newHarness(nil)
			plain.worker(0, cancellation)
			headed.worker(0, cancellation)
			plain.session().send(wire.TypeRPCCall, &wire.RPCCallRequest{
				CallID: idOf(1), Route: headedRoute, Body: []byte("b"), Ext: wire.RPCBudgetExt{Budget: budget}, HasExt: budget == 900,
			})
			headed.session().callWith(1, budget, []byte("b"), traced)
			want, got := plain.invoked[0].RPCInvoke, headed.invoked[0].RPCInvoke
			if !bytes.Equal(encoded(got.AppendValue(nil)), encoded(want.AppendValue(nil))) {
				t.Errorf("%+v, want %+v", got, want)
			}
		}
	}
}

// P-20, P-28
func TestCallWithHeadersAndNoTimeoutLastsWhileFramesCome(t *testing.T) {
	h := newHarness(func(l *bounds.Limits) { l.RPCTimeoutMs, l.RPCDeadlineMs = 1000, 2000 })
	worker, caller := h.worker(wire.CapCallHeaders, true), h.session()
	caller.callWith(1, bounds.RPCBudgetMsMax, nil, traced)
	if budget := h.invoked[0].Ext.Budget; budget != bounds.RPCBudgetMsMax {
		t.Errorf("the worker's budget is %d", budget)
	}
	timedOut := report{caller, idOf(1), wire.CodeRPCTimeout}
	for sequence := range uint64(5) {
		h.advance(900)
		worker.send(wire.TypeRPCResponse, &wire.RPCResponse{CallID: h.invoked[0].CallID, Sequence: sequence})
	}
	if h.told[timedOut] != 0 {
		t.Fatal("the call has ended between its frames")
	}
	if h.advance(1300); h.told[timedOut] != 1 {
		t.Fatal("the idle call has not ended")
	}
}

// P-28
func TestLargestCallWithHeadersReachesItsWorker(t *testing.T) {
	h := newHarness(nil)
	h.worker(wire.CapCallHeaders, true)
	headers := []wire.RPCHeader{{Key: "k", Value: strings.Repeat("v", bounds.RPCHeadersBytesMax-9)}}
	empty := encoded((&wire.RPCCallRequest{Route: headedRoute, Headers: headers, HasHeaders: true}).AppendValue(nil))
	body := make([]byte, bounds.RecordValueMax-len(empty))
	h.session().callWith(1, 900, body, headers)
	if len(h.invoked) != 1 || len(h.invoked[0].Body) != len(body) || h.invoked[0].Headers[0] != headers[0] {
		t.Fatalf("%d calls arrived, and the caller was told %v", len(h.invoked), h.told)
	}
}

// P-28
func TestInvalidHeaderNamesFailTheCall(t *testing.T) {
	h := newHarness(nil)
	h.worker(wire.CapCallHeaders, true)
	caller := h.session()
	for n, headers := range [][]wire.RPCHeader{{{Value: "v"}}, {{Key: "a"}, {Key: "b"}, {Key: "a"}}} {
		caller.callWith(n, 900, nil, headers)
		if h.told[report{caller, idOf(n), wire.CodeRPCBackendError}] != 1 || len(h.invoked) > 0 {
			t.Errorf("%v: the caller was told %v", headers, h.told)
		}
	}
}
