package e2e_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"testing"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func serveCalls(c *rawclient.Client, pattern string, credit uint32) {
	c.Request(0, wire.TypeRPCSubscribeWorker, &wire.RPCSubscribeWorkerRequest{Pattern: pattern, MaxConcurrent: credit})
	c.Expect(0, wire.TypeRPCSubscribeWorker)
}

// P-19: frames that wait only for a processor close no caller.
func TestBurstOfFrames(t *testing.T) {
	const burst = 200
	each(t, func(t *testing.T, _ *broker.Broker, dial func() *rawclient.Client) {
		c := dial()
		c.Connect()
		serveCalls(c, "rpc://a", 1)
		c.Request(0, wire.TypeRPCCall, &wire.RPCCallRequest{Route: "rpc://a"})
		c.Expect(0, wire.TypeRPCInvoke)
		var frames [][]byte
		for i := range uint64(burst) {
			frames = append(frames, rawclient.Encode(t, wire.TypeRPCResponse, &wire.RPCResponse{Sequence: i}))
		}
		c.Send(frames...)
		for _, frame := range frames {
			if got := c.Next(); !bytes.Equal(got, frame) {
				t.Fatalf("got %x, want %x", got, frame)
			}
		}
	}, "--limit", "session_rpc_frames_max=2")
}

// Callers that never read and workers that never answer cost no more than the named bounds.
func TestDeafCallersAndMuteWorkers(t *testing.T) {
	peers := 1000
	if hurried() {
		peers = 50
	}
	const callsEach, sessionCost, callCost = 5, 32 << 10, 1 << 10 // a session with both its ends; a call without its body
	pending, running, outbound := peers/2, 3*peers, peers<<14
	b := start(t, "--limit", fmt.Sprintf("rpc_pending_max=%d,rpc_running_max=%d,outbound_total_bytes_max=%d,rpc_timeout_ms=3600000", pending, running, outbound))
	before := alive()
	dial := func() *rawclient.Client {
		c := rawclient.Dial(t, rawclient.TCP, address(b, rawclient.TCP))
		_ = c.Conn.(*net.TCPConn).SetReadBuffer(4096)
		c.Connect()
		return c
	}
	var w *rawclient.Client
	for range peers {
		w = dial()
		serveCalls(w, "rpc://*", bounds.RPCWorkerCreditMax)
	}
	call := wire.RPCCallRequest{Route: "rpc://a", Body: make([]byte, 1000)} // the workers have room for all that run
	for i := range peers {
		c := dial()
		for n := range callsEach {
			call.CallID = [16]byte{byte(n), byte(i), byte(i >> 8)}
			c.Request(0, wire.TypeRPCCall, &call)
		}
	}
	eventually(t, "not all calls were executed", func() bool {
		return sum(t, b, "fitz_rpc_failures_total") == float64(peers*callsEach-pending-running)
	})
	if w, r := sum(t, b, "fitz_rpc_waiting_calls"), sum(t, b, "fitz_rpc_running_calls"); int(w) != pending || int(r) != running {
		t.Errorf("%v calls wait and %v run", w, r)
	}
	within := func() {
		cost, most := alive()-before, pending*len(call.Body)+(pending+running)*callCost+outbound+2*peers*sessionCost
		if t.Logf("%d bytes of at most %d", cost, most); cost > int64(most)*memoryFactor {
			t.Fail()
		}
	}
	within()
	// One worker begins an answer without an end, until its caller is closed for not reading (P-19).
	frame := wire.RPCResponse{CallID: [16]byte(w.Expect(0, wire.TypeRPCInvoke)), Body: make([]byte, 60_000)}
	for ; sum(t, b, "fitz_rpc_frames_dropped_total") == 0; within() {
		for range 50 {
			w.Request(0, wire.TypeRPCResponse, &frame)
			frame.Sequence++
		}
	}
}

func TestAdminListsWorkers(t *testing.T) {
	each(t, func(t *testing.T, b *broker.Broker, dial func() *rawclient.Client) {
		c := dial()
		incarnation := fmt.Sprintf("%016x", c.Connect().Lifecycle.SessionIncarnation)
		serveCalls(c, "rpc://a/*", 3)
		serveCalls(c, "rpc://b", 1)
		c.Request(0, wire.TypeRPCCall, &wire.RPCCallRequest{Route: "rpc://a/b"})
		c.Expect(0, wire.TypeRPCInvoke)
		_, body := get(t, b.Addresses()["admin"], settings.AdminPathRPCWorkers+"?family=1&pattern=rpc://a/**", "")
		var page adminapi.RPCWorkers
		want := adminapi.RPCWorker{Pattern: "rpc://a/*", SessionIncarnation: incarnation, Credit: 3, Running: 1}
		if err := json.Unmarshal([]byte(body), &page); err != nil || len(page.Workers) != 1 || page.Workers[0] != want {
			t.Errorf("%s, %v", body, err)
		}
	})
}
