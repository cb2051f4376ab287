package commit_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func increment(key string, amount int64) wire.CommitPart {
	return wire.CommitPart{Kind: wire.CommitPartKindIncrement, Increment: wire.CommitPartIncrement{Route: keyspace, Key: []byte(key), Amount: amount}}
}

// K-53
func TestIncrementInACommit(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c := connect(t, w)
	if sum := int64(c.committed(c.start(record("r"), increment("a", -5)))[1]); sum != -5 {
		t.Fatalf("the sum is %d", sum)
	}
	c.committed(c.start(put(keyspace, "text", "x")))
	c.rejected(c.start(record("s"), increment("a", 1), increment("text", 1)), 2, wire.CodeKVNotAnInteger)
	c.rejected(c.start(increment("a", 1), increment("a", 1)), 1, wire.CodeKVInvalidRoute)
	endless := increment("b", 1)
	endless.Increment.TTL, endless.Increment.HasTTL = bounds.KVTTLMsMax+1, true
	c.rejected(c.start(endless), 0, wire.CodeKVInvalidRoute)
	c.expect("-5[r] []")

	w.Stall()
	first, second := c.start(increment("a", 10)), c.start(increment("a", 10))
	w.Resume()
	if a, b := c.committed(first)[0], c.committed(second)[0]; a != 5 || b != 15 {
		t.Fatalf("the sums are %d and %d", a, b)
	}
	w.Fill(true)
	w.Advance(time.Second)
	if code := c.start(increment("a", 1)).Wait(nil); code != wire.CodeCommitBusy {
		t.Fatalf("on a full disk the result is %v", code)
	}
	w.Check()
}

// K-63: a check with the version of a held key succeeds exactly as long as that hold lasts.
func TestCheckFencesWithAHeldKey(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c := connect(t, w)
	hold := func(holder byte) uint64 {
		var reply wire.KVHoldReply
		c.must(wire.TypeKVHold, &wire.KVHoldRequest{Route: keyspace, Key: []byte("leader"), Holder: [16]byte{holder}, TTL: 1000}, &reply)
		return reply.Version
	}
	first := hold(1)
	c.committed(c.start(check("leader", first), put(keyspace, "a", "1")))
	w.PowerCut(time.Hour)
	c = connect(t, w)
	c.committed(c.start(check("leader", first), put(keyspace, "a", "2")))
	w.Advance(time.Second)
	c.rejected(c.start(check("leader", first), put(keyspace, "a", "3")), 0, wire.CodeKVVersionConflict)
	second := hold(2)
	c.rejected(c.start(check("leader", first), put(keyspace, "a", "4")), 0, wire.CodeKVVersionConflict)
	c.committed(c.start(check("leader", second), record("r")))
	c.expect("2[r] []")
}
