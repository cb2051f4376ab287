package e2e_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// K-63: an earlier leader may answer an EXTEND until the next one opens, so the duration counts from then.
func TestHeldKeyCountsFromTheTakeover(t *testing.T) {
	s := newSuccession(t)
	hold := func(holder byte) *rawclient.Client {
		c := rawclient.Dial(t, rawclient.TCP, address(s.Broker, rawclient.TCP))
		s.clients = append(s.clients, c)
		c.Connect()
		c.Request(1, wire.TypeKVHold, &wire.KVHoldRequest{Route: blobs, Key: []byte("leader"), Holder: [16]byte{holder}, TTL: 1000})
		return c
	}
	granted := func(c *rawclient.Client) {
		t.Helper()
		if err := new(wire.KVHoldReply).DecodeValue(c.Expect(1, wire.TypeKVHold)); err != nil {
			t.Fatal(err)
		}
	}
	granted(hold(1))
	s.crash(successionStart.Add(time.Hour))
	s.advance(990 * time.Millisecond)
	hold(2).ExpectRefusal(1, wire.TypeKVHold, wire.CodeKVKeyExists)
	s.advance(20 * time.Millisecond)
	granted(hold(2))
}
