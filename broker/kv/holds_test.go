package kv_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	holdTime = 3 * time.Second
	tick     = 10 * time.Millisecond
)

func holderID(n int) [16]byte { return [16]byte{byte(n), byte(n >> 8)} }

// sendHold asks for holdTime, with the holder's number as the value.
func (c client) sendHold(key string, holder int, waitMs uint32) *storetest.Request {
	return c.Send(wire.TypeKVHold, &wire.KVHoldRequest{
		Route: c.route, Key: []byte(key), Value: fmt.Append(nil, holder), Holder: holderID(holder), TTL: uint64(holdTime.Milliseconds()), Wait: waitMs,
	})
}

func (c client) held(r *storetest.Request) uint64 {
	c.Helper()
	var reply wire.KVHoldReply
	c.expect(0, r, &reply)
	return reply.Version
}

// granted is held for a HOLD that must not wait any longer.
func (c client) granted(w *storetest.World, r *storetest.Request) uint64 {
	c.Helper()
	if w.Settle(); !r.Answered() {
		c.Fatal("the HOLD still waits")
	}
	return c.held(r)
}

func (c client) hold(key string, holder int) uint64 {
	c.Helper()
	return c.held(c.sendHold(key, holder, 0))
}

func (c client) sendExtend(key string, holder int) *storetest.Request {
	return c.Send(wire.TypeKVExtend, &wire.KVExtendRequest{Route: c.route, Key: []byte(key), Holder: holderID(holder)})
}

func (c client) sendRelease(key string, holder int) *storetest.Request {
	return c.Send(wire.TypeKVRelease, &wire.KVReleaseRequest{Route: c.route, Key: []byte(key), Holder: holderID(holder), Wait: 5000})
}

func (c client) expectReleased(r *storetest.Request, want bool) {
	c.Helper()
	var reply wire.KVReleaseReply
	if c.expect(0, r, &reply); reply.Released != want {
		c.Fatalf("released is %v", reply.Released)
	}
}

// K-60
func TestClaimsAreServedInTurn(t *testing.T) {
	w, c := start(t, nil)
	first := c.hold("k", 1)
	if r := c.expectRead(c.sendRead("k"), "1"); r.Row.Version != first {
		t.Fatalf("the key is %+v", r)
	}
	c.expect(wire.CodeKVKeyExists, c.sendHold("k", 2, 0), nil)
	gone := connect(t, w)
	gone.sendHold("k", 3, 30000)
	brief, second, third := c.sendHold("k", 4, 100), c.sendHold("k", 5, 30000), c.sendHold("k", 6, 30000)
	gone.End()
	w.Advance(100 * time.Millisecond)
	c.expect(wire.CodeKVKeyExists, brief, nil)
	c.expectReleased(c.sendRelease("k", 1), true)
	next := c.granted(w, second)
	w.Advance(holdTime - tick)
	c.expectWaiting(w, third)
	w.Advance(tick)
	if last := c.granted(w, third); next <= first || last <= next {
		t.Fatalf("the versions are %d, %d and %d", first, next, last)
	}
	expectMetric(t, w, "fitz_kv_held_keys", 1)

	x := c.begin(readWrite)
	c.expect(wire.CodeKVIsolationConflict, c.sendHold("free", 1, 0), nil)
	nextWriter, claim := c.sendBeginWait(), c.sendHold("free", 1, 30000)
	w.Advance(holdTime)
	x.expectValue("k", absent)
	c.expectWaiting(w, claim)
	c.expect(0, x.commit(), nil)
	c.granted(w, claim)
	c.expect(0, c.begun(nextWriter).commit(), nil)
	w.Advance(holdTime)
	expectMetric(t, w, "fitz_kv_holds_expired_total", 3)
	c.expectForgotten(w)
}

// K-60
func TestLongWaitsKeepTheirPlace(t *testing.T) {
	w, c := start(t, nil)
	const longest = bounds.KVWaitMsMax
	c.set("k", "ordinary")
	claims := []*storetest.Request{
		c.sendHold("k", 1, longest), c.sendHold("k", 2, longest), c.sendHold("k", 3, longest), c.sendHold("k", 4, longest),
	}
	w.Advance(10 * time.Second)
	newcomer := c.sendHold("k", 5, longest)
	w.Advance(20 * time.Second)
	for _, claim := range claims {
		c.expect(wire.CodeKVKeyExists, claim, nil)
	}
	expectMetric(t, w, "fitz_kv_parked_requests", 1)
	w.Advance(4 * time.Second)
	third := c.sendHold("k", 3, 10000)
	c.set("k", "", remove)
	c.granted(w, third) // the key does not wait for those that are away
	second := c.sendHold("k", 2, longest)
	c.expectReleased(c.sendRelease("k", 4), false)
	w.Advance(time.Second)
	late := c.sendHold("k", 1, longest)
	for _, next := range []*storetest.Request{second, newcomer, late} {
		c.set("k", "", remove)
		c.granted(w, next)
	}
	w.Advance(holdTime)
	expectMetric(t, w, "fitz_kv_parked_requests", 0)
	c.expectForgotten(w)
}

// K-53, K-60: a copy or a sum of a held key must not block its successors for good.
func TestHeldKeyReportsItsEnd(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c := connect(t, w)
	c.set("plain", "x")
	end := uint64(storetest.Start.Add(holdTime).UnixMilli())
	expectEnd := func(read *storetest.Request, value string) {
		t.Helper()
		if got := c.expectRead(read, value).ExpiresAt; got != end {
			t.Fatalf("READ reports %d, want %d", got, end)
		}
		x := c.begin(readOnly)
		for _, id := range []uint64{0, x.id} {
			e := c.expectEntries(c.sendGetMany(id, "plain", "k", "none"), "x", value, absent).Entries
			if e[0].ExpiresAt != 0 || e[1].ExpiresAt != end || e[2].ExpiresAt != 0 {
				t.Fatalf("GET_MANY reports %+v, want %d", e, end)
			}
		}
		c.expect(0, x.commit(), nil)
	}
	w.Stall()
	claim, early := c.sendHold("k", 1, 0), c.sendRead("k")
	w.Resume()
	c.held(claim)
	expectEnd(early, "1")
	w.Advance(time.Second)
	expectEnd(c.sendRead("k"), "1")
	c.expect(0, c.sendExtend("k", 1), nil)
	end += 1000
	expectEnd(c.sendRead("k"), "1")

	c.expectSum(c.sendIncrement("k", 1, 60000), 2)
	expectEnd(c.sendRead("k"), "2")
	claim = c.sendHold("k", 2, 30000)
	w.Advance(holdTime - tick)
	c.expectWaiting(w, claim)
	w.Advance(2 * tick)
	c.granted(w, claim)
	c.set("k", "permanent")
	end = 0
	expectEnd(c.sendRead("k"), "permanent")
}

// K-60
func TestEveryRemovalServesTheNextClaim(t *testing.T) {
	w, c := start(t, nil)
	for _, removeKey := range []func(){
		func() { c.set("k", "", remove) },
		func() { c.transact(wire.TypeKVDelete, "k") },
		func() { c.transact(wire.TypeKVDeleteRange, "a", "z") },
		func() { c.sendCommit(removePart("k")) },
		func() { w.Advance(time.Second + tick) },
	} {
		c.set("k", "ordinary", ttl(1000))
		claim := c.sendHold("k", 1, 30000)
		c.expectWaiting(w, claim)
		removeKey()
		c.granted(w, claim)
		c.expectRead(c.sendRead("k"), "1")
		w.Check()
	}
}

// K-60
func TestResentHold(t *testing.T) {
	w, c := start(t, nil)
	again := connect(t, w)
	w.Stall()
	original, resent, rival := c.sendHold("k", 1, 0), again.sendHold("k", 1, 0), c.sendHold("k", 2, 0)
	c.expect(wire.CodeKVBusy, c.sendExtend("k", 1), nil)
	w.Advance(holdTime + tick) // which does not count before the fsync
	c.expectWaiting(w, original, resent, rival)
	w.Resume()
	c.expect(wire.CodeKVKeyExists, rival, nil)
	version := c.held(original)
	w.Advance(holdTime - tick)
	if c.held(resent) != version || c.hold("k", 1) != version {
		t.Fatal("a resent HOLD has another version")
	}
	w.Advance(holdTime - tick)
	c.expectRead(c.sendRead("k"), "1")
	c.expect(wire.CodeKVInvalidRoute, c.Send(wire.TypeKVHold, &wire.KVHoldRequest{Route: route, Key: []byte("k"), Holder: holderID(1), TTL: 60000}), nil)

	original, rival = c.sendHold("k", 2, 30000), c.sendHold("k", 3, 30000)
	resent = again.sendHold("k", 2, 30000)
	c.expect(wire.CodeKVKeyExists, original, nil)
	w.Advance(tick)
	c.granted(w, resent)
	c.expectWaiting(w, rival)
}

// K-61
func TestExtend(t *testing.T) {
	w, c := start(t, func(l *bounds.Limits) { l.StorageWaitingMax = 1 })
	version := c.hold("k", 1)
	c.expect(wire.CodeKVHoldLost, c.sendExtend("k", 2), nil)
	c.expect(wire.CodeKVHoldLost, c.sendExtend("other", 1), nil)
	x, writer := c.watch(""), c.begin(readWrite)
	parked := x.poll(30000)
	w.Settle()
	changes, _ := w.Store.Idle()
	for range 3 {
		w.Advance(holdTime - tick)
		c.expect(0, c.sendExtend("k", 1), nil)
	}
	c.expectWaiting(w, parked)
	if now, _ := w.Store.Idle(); now != changes || c.expectRead(c.sendRead("k"), "1").Row.Version != version {
		t.Fatal("EXTEND has written")
	}
	c.expect(0, writer.commit(), nil)

	w.Stall()
	c.sendWrite("other", "x")
	c.expect(wire.CodeKVBusy, c.sendRead("k"), nil)
	c.expect(0, c.sendExtend("k", 1), nil)
	w.Clock.Advance(holdTime) // without a turn in which the key could be removed
	c.expect(wire.CodeKVHoldLost, c.sendExtend("k", 1), nil)
	w.Resume()
	c.expectRead(c.sendRead("k"), absent)
}

// K-61
func TestAnyWriteEndsAHold(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c := connect(t, w)
	for _, key := range []string{"commit", "delete", "increment", "put", "range", "rangf", "rolled back", "write"} {
		c.hold(key, 1)
	}
	c.expect(0, c.sendCommit(putPart("commit", "x")), nil)
	c.transact(wire.TypeKVDelete, "delete")
	c.expectSum(c.sendIncrement("increment", 1, 0), 2)
	c.write("put", "x")
	c.transact(wire.TypeKVDeleteRange, "range", "rangf")
	x := c.begin(readWrite)
	c.expect(0, x.put("rolled back", "x"), nil)
	c.expect(0, x.send(wire.TypeKVRollback), nil)
	c.set("write", "x")
	for _, key := range []string{"commit", "delete", "increment", "put", "range", "write"} {
		c.expect(wire.CodeKVHoldLost, c.sendExtend(key, 1), nil)
		c.expectReleased(c.sendRelease(key, 1), false)
	}
	w.Check()
	w.PowerCut(0)
	c = connect(t, w)
	expectMetric(t, w, "fitz_kv_held_keys", 2)
	c.expectRead(c.sendRead("increment"), "2")
	w.Advance(holdTime)
	c.expectScan("", "commit=x put=x write=x")
	c.expectForgotten(w)
}

// K-62
func TestRelease(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c := connect(t, w)
	c.hold("k", 1)
	claim, x := c.sendHold("k", 2, 30000), c.begin(readWrite)
	c.expectReleased(c.sendRelease("k", 2), false)
	c.expect(wire.CodeRequestCancelled, claim, nil)
	release, resent := c.sendRelease("k", 1), c.sendRelease("k", 1)
	c.expectWaiting(w, release)
	w.Stall()
	c.expect(0, x.commit(), nil)
	c.expectWaiting(w, release, resent)
	w.Resume()
	c.expectReleased(release, true)
	c.expectReleased(resent, false)
	c.expectForgotten(w)
	w.PowerCut(0)
	connect(t, w).expectScan("", "")
}

// K-60, K-62, ST-06
func TestHoldsOnAFullDisk(t *testing.T) {
	w, c := start(t, func(l *bounds.Limits) { l.KVHeldBytesMax = 600 })
	version := c.hold("a", 1)
	c.hold("b", 1)
	c.expect(wire.CodeKVBusy, c.sendHold("c", 1, 30000), nil)
	w.Fill(true)
	w.Advance(time.Second)
	c.expect(0, c.sendExtend("a", 1), nil)
	if c.hold("a", 1) != version {
		t.Fatal("a resent HOLD has another version")
	}
	c.expectReleased(c.sendRelease("a", 1), true)
	c.expect(wire.CodeKVBusy, c.sendHold("a", 1, 0), nil)

	reader := c.begin(readOnly) // with its snapshot the store takes no removal either
	w.Advance(holdTime)
	c.expect(wire.CodeKVHoldLost, c.sendExtend("b", 1), nil)
	c.expectScan("", "b=1")
	c.expect(0, reader.commit(), nil)
	w.Advance(time.Second)
	c.expectScan("", "")
	w.Fill(false)
	w.Advance(time.Second)
	c.hold("c", 1)
	c.hold("d", 1)
}

// K-63
func TestEachLifetimeCountsAfresh(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c := connect(t, w)
	version := c.hold("k", 1)
	c.End()
	var backup bytes.Buffer
	if err := w.Store.Backup(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}
	for _, next := range []func(){
		func() { w.PowerCut(24 * time.Hour) },
		func() { w.Restart(-48 * time.Hour) },
		func() { w.Restore(backup.Bytes()) },
		func() { w.Repair(nil) },
	} {
		next()
		w.Clock.SetWall(w.Clock.Wall().Add(time.Hour))
		w.Advance(holdTime - tick)
		c = connect(t, w)
		if c.expect(0, c.sendExtend("k", 1), nil); c.hold("k", 1) != version {
			t.Fatal("the version has changed")
		}
	}
	w.Restart(0)
	w.Advance(holdTime)
	if connect(t, w).hold("k", 2) <= version {
		t.Fatal("the version has not risen")
	}
}

// ST-16: a mark that does not belong to its row must not delete that row later.
func TestSalvageDropsMarksWithoutTheirRow(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c := connect(t, w)
	for _, key := range []string{"lost", "malformed", "written"} {
		c.hold(key, 1)
	}
	markOf := func(key string) []byte { return store.KVHolds.Key(1, "r/a/k", []byte(key)) }
	mark, _, _ := w.Store.Get(markOf("written"))
	c.set("written", "x")
	var damage store.Batch
	damage.Set(markOf("written"), mark)
	w.Store.Submit(store.Change{Batch: damage})
	w.Settle()
	if _, err := storetest.KV(w).Check(); err == nil {
		t.Fatal("the check accepts a mark of an earlier version")
	}
	damage = nil
	damage.Set(markOf("malformed"), []byte("x"))
	damage.Delete(store.KVRows.Key(1, "r/a/k", []byte("lost")))
	if lost := w.Repair(damage); len(lost) != 1 {
		t.Fatalf("the losses are %q", lost)
	}
	w.Check()
	w.Advance(holdTime)
	connect(t, w).expectScan("", "malformed=1 written=x")
}
