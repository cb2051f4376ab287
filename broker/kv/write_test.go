package kv_test

import (
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

type option func(*wire.KVWriteRequest)

func ifVersion(v uint64) option {
	return func(r *wire.KVWriteRequest) { r.IfVersion, r.HasIfVersion = v, true }
}

func ttl(ms uint64) option            { return func(r *wire.KVWriteRequest) { r.TTL, r.HasTTL = ms, true } }
func waitMs(ms uint32) option         { return func(r *wire.KVWriteRequest) { r.Wait = ms } }
func insert(r *wire.KVWriteRequest)   { r.Verb = wire.KVVerbInsert }
func remove(r *wire.KVWriteRequest)   { r.Verb = wire.KVVerbRemove }
func buffered(r *wire.KVWriteRequest) { r.Sync = false }

func (c client) sendWrite(key, value string, options ...option) *storetest.Request {
	request := &wire.KVWriteRequest{Route: c.route, Key: []byte(key), Value: []byte(value), Sync: true, Wait: 5000}
	for _, o := range options {
		o(request)
	}
	return c.Send(wire.TypeKVWrite, request)
}

func (c client) versionOf(r *storetest.Request) uint64 {
	c.Helper()
	var reply wire.KVWriteReply
	c.expect(0, r, &reply)
	return reply.Version
}

func (c client) set(key, value string, options ...option) uint64 {
	c.Helper()
	return c.versionOf(c.sendWrite(key, value, options...))
}

func (c client) sendRead(key string) *storetest.Request {
	return c.Send(wire.TypeKVRead, &wire.KVReadRequest{Route: c.route, Key: []byte(key)})
}

func (c client) expectRead(r *storetest.Request, want string) (reply wire.KVReadReply) {
	c.Helper()
	if c.expect(0, r, &reply); !reply.HasRow {
		reply.Row.Value = []byte(absent)
	}
	if string(reply.Row.Value) != want {
		c.Fatalf("the value is %.20q, want %.20q", reply.Row.Value, want)
	}
	return reply
}

func (c client) sendBeginWait() *storetest.Request {
	return c.Send(wire.TypeKVBeginWait, &wire.KVBeginWaitRequest{Route: c.route, Wait: 5000})
}

func (c client) expectWaiting(w *storetest.World, requests ...*storetest.Request) {
	c.Helper()
	w.Settle()
	for i, r := range requests {
		if r.Answered() {
			c.Fatalf("request %d is answered with %v", i, r.Result(nil))
		}
	}
}

func (c client) expectForgotten(w *storetest.World) {
	c.Helper()
	if w.Check(); storetest.KV(w).Remembered() != 0 {
		c.Fatalf("%d sessions and keyspaces are remembered", storetest.KV(w).Remembered())
	}
}

// K-42, K-43
func TestVersionsAndConditions(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c := connect(t, w)
	first := c.set("a", "1", ifVersion(0))
	c.expect(wire.CodeKVVersionConflict, c.sendWrite("a", "2", ifVersion(0)), nil)
	c.expect(wire.CodeKVKeyExists, c.sendWrite("a", "2", insert), nil)
	c.write("a", "3")
	c.expect(wire.CodeKVVersionConflict, c.sendWrite("a", "4", ifVersion(first)), nil)
	c.expect(wire.CodeKVVersionConflict, c.sendWrite("a", "", remove, ifVersion(first)), nil)
	second := c.expectRead(c.sendRead("a"), "3").Row.Version
	c.set("a", "", remove, ifVersion(second))
	c.expect(wire.CodeKVVersionConflict, c.sendWrite("a", "5", ifVersion(second)), nil)
	third := c.set("a", "6", insert, buffered)
	c.expectForgotten(w)
	lost := c.set("a", "7", buffered)
	w.PowerCut(0)
	c = connect(t, w)
	if fourth := c.set("a", "8"); first <= 1 || second <= first || third <= second || fourth <= lost {
		t.Fatalf("the versions are %d, %d, %d, %d and %d", first, second, third, lost, fourth)
	}
}

// K-41
func TestWriteLimits(t *testing.T) {
	_, c := start(t, nil)
	c = c.at("a/b/c")
	largest := strings.Repeat("v", bounds.KVValueBytesMax-len(c.route))
	c.set("", largest)
	c.expectRead(c.sendRead(""), largest)
	c.set("", largest[8:], ttl(1000))
	c.expectRead(c.sendRead(""), largest[8:])
	c.expect(wire.CodeKVInvalidRoute, c.sendWrite("a", "x", remove), nil)
	c.expect(wire.CodeKVInvalidRoute, c.sendWrite("a", "", remove, ttl(1)), nil)
	c.expect(wire.CodeKVInvalidRoute, c.sendWrite("a", "x", insert, ifVersion(0)), nil)
}

// K-40, K-41, K-43, ST-04
func TestWritesShareAFlushAndShowNothingEarly(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c, other := connect(t, w), connect(t, w)
	version := c.set("a", "0")
	c.set("quiet", "x")
	flushes := w.Metric("fitz_storage_flush_seconds")
	w.Stall()
	writes := []*storetest.Request{c.sendWrite("a", "1", ifVersion(version))}
	conflict, read, view := other.sendWrite("a", "2", ifVersion(version)), other.sendRead("a"), other.sendBegin(readOnly)
	for i := range 50 {
		writes = append(writes, c.sendWrite(strings.Repeat("k", i+1), "v", insert))
	}
	other.expectRead(other.sendRead("quiet"), "x")
	c.expectWaiting(w, append(writes, conflict, read, view)...)
	w.Resume()
	for _, r := range writes {
		c.expect(0, r, nil)
	}
	other.expect(wire.CodeKVVersionConflict, conflict, nil)
	other.expectRead(read, "1")
	other.begun(view).expectValue("a", "1")
	if n := w.Metric("fitz_storage_flush_seconds") - flushes; n > 2 {
		t.Fatalf("51 writes took %v flushes", n)
	}
}

// K-43: the state that a condition has read from the store is out of date when the lock is taken again.
func TestConditionSeesAWriteDuringItsRead(t *testing.T) {
	for name, meanwhile := range map[string]func(client){
		"write":       func(c client) { c.set("a", "other") },
		"transaction": func(c client) { c.write("a", "other") },
	} {
		t.Run(name, func(t *testing.T) {
			w, c := start(t, nil)
			other := connect(t, w)
			w.OnRead(func([]byte) {
				w.OnRead(nil)
				meanwhile(other)
			})
			c.expect(wire.CodeKVKeyExists, c.sendWrite("a", "mine", insert), nil)
			c.expectForgotten(w)
		})
	}
}

// K-45, K-46
func TestWritersAreServedInTurn(t *testing.T) {
	w, c := start(t, nil)
	version := c.set("a", "0")
	x, second, third := c.begin(readWrite), connect(t, w), connect(t, w)
	c.expect(wire.CodeKVIsolationConflict, second.sendWrite("a", "now", waitMs(0)), nil)
	stale, put, begin := second.sendWrite("a", "stale", ifVersion(version)), second.sendWrite("a", "2"), third.sendBeginWait()
	last, late, cancelled := second.sendWrite("a", "4"), second.sendWrite("a", "late", waitMs(50)), second.sendWrite("a", "cancelled")
	gone := connect(t, w)
	gone.sendWrite("a", "gone")
	gone.End()
	if !cancelled.Cancel() {
		t.Fatal("the write is not cancelled")
	}
	c.expect(wire.CodeRequestCancelled, cancelled, nil)
	w.Advance(60 * time.Millisecond)
	c.expect(wire.CodeKVIsolationConflict, late, nil)
	c.expectWaiting(w, stale, put, begin, last)
	if n := w.Metric("fitz_kv_writers_waiting"); n != 4 {
		t.Fatalf("%v writers wait", n)
	}
	c.expect(0, x.put("a", "1"), nil)
	c.expect(0, x.commit(), nil)
	c.expect(wire.CodeKVVersionConflict, stale, nil)
	c.expect(0, put, nil)
	y := third.begun(begin)
	y.expectValue("a", "2")
	c.expectWaiting(w, last)
	third.End()
	c.expect(0, last, nil)
	c.expectRead(c.sendRead("a"), "4")
	c.expectForgotten(w)
}

// K-45
func TestWaitingWritersAreBounded(t *testing.T) {
	w, c := start(t, func(l *bounds.Limits) { l.WritersWaitingPerSessionMax, l.WritersWaitingBytesMax = 2, 4000 })
	c.begin(readWrite)
	c.expectWaiting(w, c.sendWrite("a", "x"), c.sendBeginWait())
	c.expect(wire.CodeKVBusy, c.sendWrite("a", "x"), nil)
	other := connect(t, w)
	other.expect(wire.CodeKVBusy, other.sendWrite("a", strings.Repeat("x", 4000)), nil)
	other.expectWaiting(w, other.sendWrite("a", "x"))
}

// K-46: a client that only knows BEGIN gets its turn although the line is never empty.
func TestBeginIsNotStarvedByTheLine(t *testing.T) {
	w, c := start(t, nil)
	old := connect(t, w)
	x := c.begun(c.sendBeginWait())
	next, after := c.sendBeginWait(), c.sendBeginWait()
	old.expect(wire.CodeKVIsolationConflict, old.sendBegin(readWrite), nil)
	c.expect(0, x.commit(), nil)
	w.Advance(90 * time.Millisecond)
	c.expectWaiting(w, next, after)
	old.expect(0, old.begin(readWrite).commit(), nil)

	x = c.begun(next)
	old.expect(wire.CodeKVIsolationConflict, old.sendBegin(readWrite), nil)
	c.expect(0, x.commit(), nil)
	x = c.begun(after) // too soon for another gap
	w.Advance(time.Second)
	next = c.sendBeginWait()
	c.expect(0, x.commit(), nil)
	c.expectWaiting(w, next)
	w.Advance(110 * time.Millisecond) // an unused gap ends
	c.expect(0, c.begun(next).commit(), nil)
	c.expectForgotten(w)
}

func countRows(t *testing.T, w *storetest.World, table store.Table) (n int) {
	t.Helper()
	w.Settle()
	if err := w.Store.Each(table, func(store.Key, []byte) bool { n++; return true }); err != nil {
		t.Fatal(err)
	}
	return n
}

// K-44
func TestExpiry(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c := connect(t, w)
	for range 3 {
		c.set("renewed", "x", ttl(1000))
	}
	version := c.set("short", "x", ttl(500))
	c.set("kept", "x", ttl(500))
	c.set("kept", "y")
	c.set("kept by a transaction", "x", ttl(500))
	c.write("kept by a transaction", "y")
	if at := c.expectRead(c.sendRead("short"), "x").ExpiresAt; at != uint64(w.Clock.Wall().UnixMilli())+500 {
		t.Fatalf("the key expires at %d", at)
	}
	if n := countRows(t, w, store.KVExpiries); n != 4 {
		t.Fatalf("the index has %d entries for 4 keys", n)
	}
	c.expect(0, c.Send(wire.TypeKVSubscribe, &wire.KVSubscribeRequest{Pattern: route}), nil)
	view, open := c.begin(readOnly), c.begin(readWrite)
	w.Advance(499 * time.Millisecond)
	view.expectValue("short", "x")
	w.Advance(time.Millisecond)
	view.expectValue("short", absent)
	var hint wire.KVNotify
	if pushes := c.Pushes(); len(pushes) != 1 || hint.DecodeValue(pushes[0]) != nil || hint.MutationCount != 1 {
		t.Fatalf("the watcher got %x", pushes)
	}
	c.expect(0, open.commit(), nil)
	c.expect(wire.CodeKVVersionConflict, c.sendWrite("short", "y", ifVersion(version)), nil)
	c.expectRead(c.sendRead("kept"), "y")
	c.expectRead(c.sendRead("kept by a transaction"), "y")

	for i := range 600 { // more than one sweep takes
		c.sendWrite(strings.Repeat("k", i+1), "x", ttl(2000), buffered)
	}
	w.Check()
	w.Restart(time.Hour)
	c = connect(t, w)
	c.expectRead(c.sendRead("renewed"), absent) // before any sweep
	w.Advance(time.Millisecond)
	if rows, index := countRows(t, w, store.KVRows), countRows(t, w, store.KVExpiries); rows != 2 || index != 0 {
		t.Fatalf("%d keys and %d index entries are left", rows, index)
	}
	c.expectForgotten(w)
}

// K-44
func TestSweepSparesAKeyThatIsWrittenMeanwhile(t *testing.T) {
	w, c := start(t, nil)
	c.set("a", "old", ttl(100))
	var rewrite *storetest.Request
	w.OnRead(func(key []byte) {
		if store.Table(key[0]) == store.KVRows {
			w.OnRead(nil)
			w.Stall()
			rewrite = c.sendWrite("a", "new")
		}
	})
	w.Advance(100 * time.Millisecond)
	w.Resume()
	c.expect(0, rewrite, nil)
	c.expectRead(c.sendRead("a"), "new")
	c.expectForgotten(w)
}

// K-42: keys of data formats 1 and 2 have version 1, and mix with new ones.
func TestLegacyKeys(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	var batch store.Batch
	for _, key := range []string{"a", "c", "e", "g", "i"} {
		batch.Set(store.KVPairs.Key(1, "r/a/k", []byte(key)), []byte("old"))
	}
	w.Store.Submit(store.Change{Batch: batch})
	w.Restart(0)
	c := connect(t, w)
	if version := c.expectRead(c.sendRead("a"), "old").Row.Version; version != 1 {
		t.Fatalf("the version is %d", version)
	}
	c.expect(wire.CodeKVKeyExists, c.sendWrite("a", "new", insert), nil)
	c.set("b", "new")
	c.set("c", "new", ifVersion(1))
	c.set("e", "", remove)
	x := c.begin(readWrite)
	c.expect(0, x.send(wire.TypeKVDeleteRange, "f", "h"), nil)
	c.expect(0, x.put("j", "new"), nil)
	c.expect(0, x.commit(), nil)
	x = c.begin(readOnly)
	for reverse, want := range map[bool]string{false: "aold bnew cnew iold jnew ", true: "jnew iold cnew bnew aold "} {
		var page wire.KVScanReply
		c.expect(0, c.Send(wire.TypeKVScan, &wire.KVScanRequest{Tx: x.id, Route: route, Reverse: reverse}), &page)
		got := ""
		for _, p := range page.Pairs {
			got += string(p.Key) + string(p.Value) + " "
		}
		if got != want {
			t.Errorf("the scan is %q, want %q", got, want)
		}
	}
	w.Check()
}
