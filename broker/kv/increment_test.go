package kv_test

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func (c client) sendIncrement(key string, amount int64, ttlMs uint64) *storetest.Request {
	return c.Send(wire.TypeKVIncrement, &wire.KVIncrementRequest{Route: c.route, Key: []byte(key), Amount: amount, TTL: ttlMs, HasTTL: ttlMs > 0})
}

func (c client) expectSum(r *storetest.Request, want int64) {
	c.Helper()
	var reply wire.KVIncrementReply
	if c.expect(0, r, &reply); reply.Value != want {
		c.Fatalf("the sum is %d, want %d", reply.Value, want)
	}
}

func withFiles(f store.Files) option {
	return func(r *wire.KVWriteRequest) { r.Files, r.HasFiles = domain.ListFiles(r.Files, 0, f), true }
}

func (x tx) putFor(key, value string, ttlMs uint64) {
	x.Helper()
	request := &wire.KVPutRequest{Tx: x.id, Route: x.route, Key: []byte(key), Value: []byte(value), TTL: ttlMs, HasTTL: ttlMs > 0}
	x.expect(0, x.Send(wire.TypeKVPut, request), nil)
}

// K-53
func TestIncrement(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c := connect(t, w)
	c.expectSum(c.sendIncrement("least", math.MinInt64, 0), math.MinInt64)
	c.expect(wire.CodeKVNotAnInteger, c.sendIncrement("least", -1, 0), nil)
	c.expectSum(c.sendIncrement("least", math.MaxInt64, 0), -1)
	c.expectSum(c.sendIncrement("most", math.MaxInt64, 0), math.MaxInt64)
	c.expect(wire.CodeKVNotAnInteger, c.sendIncrement("most", 1, 0), nil)
	c.expectSum(c.sendIncrement("most", 0, 0), math.MaxInt64)
	for _, text := range []string{"", "x", "1.0", " 1", "1\n", "0x1", "1_0", "9223372036854775808", strings.Repeat("0", 30)} {
		w.Stall() // so that the value is once in flight and once in the store
		c.sendWrite("text", text)
		early := c.sendIncrement("text", 1, 0)
		c.expectWaiting(w, early)
		w.Resume()
		c.expect(wire.CodeKVNotAnInteger, early, nil)
		c.expect(wire.CodeKVNotAnInteger, c.sendIncrement("text", 1, 0), nil)
		c.expectRead(c.sendRead("text"), text)
	}

	x := c.begin(readWrite)
	c.expect(0, x.put("n", "40"), nil)
	first, second := c.sendIncrement("n", 1, 0), c.sendIncrement("n", 1, 0)
	c.expectWaiting(w, first, second)
	c.expect(0, x.commit(), nil)
	c.expectSum(first, 41)
	c.expectSum(second, 42)
	c.expectForgotten(w)
	w.PowerCut(0)
	c = connect(t, w)
	c.expectRead(c.sendRead("n"), "42")
}

// K-53
func TestIncrementKeepsExpiryAndAttachment(t *testing.T) {
	w, c := start(t, nil)
	c.Wanted = wire.CapTransfer
	c.expectSum(c.sendIncrement("window", 1, 1000), 1)
	w.Advance(600 * time.Millisecond)
	c.expectSum(c.sendIncrement("window", 1, 1000), 2)
	w.Advance(410 * time.Millisecond)
	expectMetric(t, w, "fitz_kv_expired_total", 1)
	c.expectSum(c.sendIncrement("window", 1, 0), 1)

	c.set("attached", "1", withFiles(store.Files{Attachment: c.Upload([]byte("file"))}))
	c.expectSum(c.sendIncrement("attached", 1, 1000), 2)
	w.Advance(3 * bounds.AttachmentIdleMs * time.Millisecond)
	files := c.expectRead(c.sendRead("attached"), "2").Files
	if payload, code := c.Download(files[0].ID); string(payload) != "file" {
		t.Fatalf("the attachment is %q, %v", payload, code)
	}
	c.expectForgotten(w)
}

// K-54
func TestTTLInATransaction(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c := connect(t, w)
	x := c.begin(readWrite)
	for _, key := range []string{"a", "b", "overwritten", "cleared", "deleted"} {
		x.putFor(key, "v", 1000)
	}
	x.putFor("later", "v", 2000)
	x.putFor("overwritten", "w", 0)
	c.expect(0, x.send(wire.TypeKVDeleteRange, "c", "d"), nil)
	c.expect(0, x.send(wire.TypeKVDelete, "deleted"), nil)
	w.Advance(time.Minute)
	x.expectValue("a", "v")
	c.expect(0, x.commit(), nil)
	w.Check()
	w.Advance(990 * time.Millisecond)
	c.expectScan("", "a=v b=v later=v overwritten=w")
	w.Advance(20 * time.Millisecond)
	expectMetric(t, w, "fitz_kv_expired_total", 2)
	w.Restart(time.Second)
	c = connect(t, w)
	expectMetric(t, w, "fitz_kv_expired_total", 1)
	c.expectScan("", "overwritten=w")
	c.expectForgotten(w)
}
