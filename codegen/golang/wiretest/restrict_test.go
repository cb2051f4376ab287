package wiretest

import (
	"bytes"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Invariant 12: a delivery without later fields costs an older session no copy, and one with them
// loses only those.
func TestRestrictToCopiesOnlyAValueWithACarrier(t *testing.T) {
	limits := bounds.Default()
	reply := wire.QueueTakeReply{Deliveries: []wire.QueueDelivery{{MessageID: 1, Attempt: 1, Body: []byte("job"), HasBody: true}}}
	plain, err := reply.AppendValue(nil)
	if err != nil {
		t.Fatal(err)
	}
	var got []byte
	allocations := testing.AllocsPerRun(10, func() { got = wire.RestrictTo(0, wire.TypeQueueTake, plain, &limits) })
	if allocations != 0 || &got[0] != &plain[0] || len(got) != len(plain) {
		t.Errorf("%x became %x with %v allocations", plain, got, allocations)
	}
	reply.Deliveries[0].MaxAttempts, reply.Deliveries[0].HasMaxAttempts = 3, true
	carrying, err := reply.AppendValue(nil)
	if got := wire.RestrictTo(0, wire.TypeQueueTake, carrying, &limits); err != nil || !bytes.Equal(got, plain) {
		t.Errorf("%x became %x, want %x: %v", carrying, got, plain, err)
	}
}
