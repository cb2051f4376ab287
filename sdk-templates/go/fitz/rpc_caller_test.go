package fitz

import (
	"bytes"
	"testing"

	"github.com/fitzwire/fitz/generated/go/wire"
)

func TestCallAndAnswerAreEncodedInOneAllocation(t *testing.T) {
	body := bytes.Repeat([]byte("b"), 30_000)
	call := &wire.RPCCallRequest{Route: "rpc://a/b/c", Body: body, HasExt: true, Ext: wire.RPCBudgetExt{Budget: 5}}
	answer := &wire.RPCResponse{Last: true, Body: body}
	for name, c := range map[string]struct {
		encode func() ([]byte, error)
		want   []byte
	}{
		"call":   {func() ([]byte, error) { return encodeCall(call) }, appendControl(nil, wire.TypeRPCCall, call)},
		"answer": {func() ([]byte, error) { return encodeFrame(answer) }, appendControl(nil, wire.TypeRPCResponse, answer)},
	} {
		allocations := testing.AllocsPerRun(10, func() {
			if got, err := c.encode(); err != nil || !bytes.Equal(got, c.want) {
				t.Fatalf("the %s differs from its record: %v", name, err)
			}
		})
		if allocations != 1 {
			t.Errorf("the %s takes %v allocations", name, allocations)
		}
	}
}
