package kv_test

import (
	"slices"
	"testing"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func byHolder(n int) func(*wire.KVWriteRequest) {
	return func(r *wire.KVWriteRequest) { r.Holder, r.HasHolder = holderID(n), true }
}

// expectFence checks whether a commit that is fenced with a version of the key "k" is applied.
func (c client) expectFence(version uint64, want bool) {
	c.Helper()
	check := wire.CommitPart{Kind: wire.CommitPartKindCheck, Check: wire.CommitPartCheck{Route: route, Key: []byte("k"), Version: version}}
	var reply wire.CommitApplyReply
	c.expect(0, c.sendCommit(check, putPart("plan", "x")), &reply)
	if got := reply.Verdict.Kind == wire.CommitVerdictKindCommitted; got != want {
		c.Fatalf("a check of version %d gives %+v", version, reply.Verdict)
	}
}

// K-64
func TestHolderChangesItsValue(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c := connect(t, w)
	token := c.hold("k", 1)
	x := c.watch("")
	between, latest := c.set("k", "a", byHolder(1)), c.set("k", "b", byHolder(1))
	x.expectNow("k=b")
	for range 2 {
		if r := c.expectRead(c.sendRead("k"), "b"); r.Row.Version != latest || latest <= token || r.ExpiresAt == 0 {
			t.Fatalf("the key with the token %d is %+v", token, r)
		}
		if again := c.hold("k", 1); again != token {
			t.Fatalf("a resent HOLD returns %d, want %d", again, token)
		}
		c.expectFence(token, true)
		c.expectFence(latest, true)
		c.expectFence(between, false)
		c.expect(wire.CodeKVVersionConflict, c.sendWrite("k", "c", ifVersion(token)), nil)
		w.Restart(0)
		w.Check()
		c = connect(t, w)
	}
	next := c.sendHold("k", 2, 30000)
	w.Advance(holdTime - tick)
	c.set("k", "c", byHolder(1))
	c.expectWaiting(w, next)
	w.Advance(2 * tick)
	c.granted(w, next)
	c.expectFence(token, false)
}

// K-64
func TestOnlyTheHolderKeepsTheHold(t *testing.T) {
	_, c := start(t, nil)
	c.expect(wire.CodeKVHoldLost, c.sendWrite("k", "a", byHolder(1)), nil)
	token := c.hold("k", 1)
	c.expect(wire.CodeKVHoldLost, c.sendWrite("k", "a", byHolder(2)), nil)
	c.expect(wire.CodeKVInvalidRoute, c.sendWrite("k", "", byHolder(1), remove), nil)
	c.expect(wire.CodeKVInvalidRoute, c.sendWrite("k", "a", byHolder(1), ttl(1000)), nil)
	c.expect(wire.CodeKVInvalidRoute, c.sendWrite("k", "a", byHolder(1), ifVersion(token)), nil)

	x := c.begin(readWrite)
	behind := c.sendWrite("k", "late", byHolder(1))
	c.expect(0, x.put("k", "plain"), nil)
	c.expect(0, x.commit(), nil)
	c.expect(wire.CodeKVHoldLost, behind, nil)
	c.expectRead(c.sendRead("k"), "plain")
}

// expectPermanent compares the keys of the PERMANENT pushes since the last call.
func (c client) expectPermanent(want ...string) {
	c.Helper()
	var got []string
	for _, value := range c.Pushes() {
		var push wire.KVPermanent
		if err := push.DecodeValue(value); err != nil || push.ConcreteRoute != route {
			c.Fatalf("the push is %+v: %v", push, err)
		}
		got = append(got, string(push.Key))
	}
	if !slices.Equal(got, want) {
		c.Fatalf("the keys %q are reported as permanent, want %q", got, want)
	}
}

// K-65
func TestPermanentKeyIsReported(t *testing.T) {
	for name, step := range map[string]struct {
		write func(client)
		want  []string
	}{
		"put":          {func(c client) { c.set("k", "x") }, []string{"k"}},
		"transaction":  {func(c client) { c.transact(wire.TypeKVPut, "k", "x") }, []string{"k"}},
		"commit":       {func(c client) { c.expect(0, c.sendCommit(putPart("k", "x")), nil) }, []string{"k"}},
		"with a ttl":   {func(c client) { c.set("k", "x", ttl(60000)) }, nil},
		"the holder's": {func(c client) { c.set("k", "x", byHolder(1)) }, nil},
		"increment":    {func(c client) { c.expect(0, c.sendIncrement("k", 1, 0), nil) }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			w, old := start(t, nil)
			first, holder, early, late := connect(t, w), connect(t, w), connect(t, w), connect(t, w)
			for _, c := range []client{first, holder, early, late} {
				c.Wanted = wire.CapKVUpdates
			}
			first.hold("k", 1)
			first.End()
			holder.expect(0, holder.sendExtend("k", 1), nil)
			early.sendHold("k", 2, 30000)
			old.sendHold("k", 3, 30000)
			early.expectPermanent()
			step.write(holder)
			holder.expectPermanent(step.want...)
			early.expectPermanent(step.want...)
			step.write(holder)
			early.sendHold("k", 2, 30000)
			late.sendHold("k", 4, 30000)
			late.expectPermanent(step.want...)
			for _, c := range []client{holder, early, old} {
				c.expectPermanent()
			}

			holder.set("k", "", remove)
			late.expectPermanent()
			holder.set("k", "again")
			late.expectPermanent("k")
		})
	}
}
