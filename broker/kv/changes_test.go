package kv_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// watch is the client's side of CHANGES.
type watch struct {
	client
	prefix string
	cursor []byte
}

const reset = "(reset)"

func (c client) watch(prefix string) *watch {
	c.Helper()
	x := &watch{client: c, prefix: prefix}
	x.expectNews(x.poll(30000), reset)
	return x
}

func (x *watch) poll(waitMs uint32) *storetest.Request {
	return x.Send(wire.TypeKVChanges, &wire.KVChangesRequest{Route: x.route, Prefix: []byte(x.prefix), Cursor: x.cursor, Wait: waitMs})
}

// expectNews takes the cursor of a reply, which it compares as "key=value -removed".
func (x *watch) expectNews(r *storetest.Request, want string) (reply wire.KVChangesReply) {
	x.Helper()
	if !r.Answered() {
		x.Fatalf("the watcher of %q has no reply, want %.80q", x.prefix, want)
	}
	x.expect(0, r, &reply)
	var got []string
	if reply.Reset {
		got = append(got, reset)
	}
	for _, p := range reply.Pairs {
		got = append(got, fmt.Sprintf("%s=%s", p.Key, p.Value))
	}
	for _, k := range reply.Removed {
		got = append(got, fmt.Sprintf("-%s", k.Key))
	}
	if strings.Join(got, " ") != want {
		x.Fatalf("the watcher of %q gets %.80q, want %.80q", x.prefix, strings.Join(got, " "), want)
	}
	x.cursor = reply.Cursor
	return reply
}

func (x *watch) expectNow(want string) wire.KVChangesReply {
	x.Helper()
	return x.expectNews(x.poll(0), want)
}

// view is the keys of a prefix.
type view map[string]string

func (v view) String() string {
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(v)) {
		pairs = append(pairs, key+"="+v[key])
	}
	return strings.Join(pairs, " ")
}

// scanPrefix reads a keyspace that fits one page.
func (c client) scanPrefix(prefix string) view {
	c.Helper()
	x, found := c.begin(readOnly), view{}
	for _, p := range x.scan(wire.KVScanRequest{}).Pairs {
		if strings.HasPrefix(string(p.Key), prefix) {
			found[string(p.Key)] = string(p.Value)
		}
	}
	c.expect(0, x.commit(), nil)
	return found
}

func (c client) expectScan(prefix, want string) {
	c.Helper()
	if got := c.scanPrefix(prefix).String(); got != want {
		c.Fatalf("the keys are %q, want %q", got, want)
	}
}

func (c client) sendCommit(parts ...wire.CommitPart) *storetest.Request {
	return c.Send(wire.TypeCommitApply, &wire.CommitApplyRequest{Parts: parts, Wait: 5000})
}

func putPart(key, value string) wire.CommitPart {
	return wire.CommitPart{Kind: wire.CommitPartKindPut, Put: wire.CommitPartPut{Route: route, Key: []byte(key), Value: []byte(value)}}
}

func removePart(key string) wire.CommitPart {
	return wire.CommitPart{Kind: wire.CommitPartKindRemove, Remove: wire.CommitPartRemove{Route: route, Key: []byte(key)}}
}

// transact commits one request of a transaction.
func (c client) transact(typ wire.MessageType, fields ...string) {
	c.Helper()
	x := c.begin(readWrite)
	c.expect(0, x.send(typ, fields...), nil)
	c.expect(0, x.commit(), nil)
}

// K-50
func TestChangesFollowEveryWrite(t *testing.T) {
	w, c := start(t, nil)
	x := c.watch("p/")
	for _, step := range []struct {
		do   func()
		want string
	}{
		{func() { c.set("p/a", "1") }, "p/a=1"},
		{func() { c.set("p/a", "", remove) }, "-p/a"},
		{func() { c.write("p/", "2") }, "p/=2"},
		{func() { c.transact(wire.TypeKVDelete, "p/") }, "-p/"},
		{func() { c.sendCommit(putPart("p/c", "3"), putPart("q", "4"), putPart("p/b", "5"), removePart("p/a")) }, "p/b=5 p/c=3 -p/a"},
		{func() { c.sendIncrement("p/n", 6, 1000) }, "p/n=6"},
		{func() { w.Advance(1010 * time.Millisecond) }, "-p/n"},
		{func() { c.sendHold("p/h", 1, 0) }, "p/h=1"},
		{func() { c.sendRelease("p/h", 1) }, "-p/h"},
		{func() { c.sendHold("p/h", 2, 0) }, "p/h=2"},
		{func() { w.Advance(holdTime + 10*time.Millisecond) }, "-p/h"},
	} {
		parked := x.poll(30000)
		c.expectWaiting(w, parked)
		step.do()
		w.Settle()
		x.expectNews(parked, step.want)
	}
	w.Advance(bounds.KVWatchIdleMs * time.Millisecond)
	c.expectForgotten(w)
}

// K-50
func TestWatcherWaitsForItsOwnPrefix(t *testing.T) {
	w, c := start(t, func(l *bounds.Limits) { l.FanoutSliceMax = 2 })
	prefixes := []string{"", "a", "a", "a", "aa", "ab", "ab", "abb", "abc", "abcd", "b"}
	var watches []*watch
	var parked []*storetest.Request
	for i, prefix := range prefixes {
		watches = append(watches, connect(t, w).watch(prefix))
		parked = append(parked, watches[i].poll(1000))
	}
	stranger := connect(t, w)
	stranger.FamilyNumber = 2
	stranger.set("abc", "x")
	c.at(route+"2").set("abc", "x")
	c.expectWaiting(w, parked...)
	c.set("abc", "1")
	w.Settle()
	for range 3 {
		c.set("c", strings.Repeat("v", 40000))
	}
	c.transact(wire.TypeKVDeleteRange, "c", "d")
	w.Advance(990 * time.Millisecond)
	for i, prefix := range prefixes {
		if strings.HasPrefix("abc", prefix) {
			watches[i].expectNews(parked[i], "abc=1")
		} else {
			c.expectWaiting(w, parked[i])
		}
	}
	w.Advance(10 * time.Millisecond)
	last := len(prefixes) - 1
	watches[last].expectNews(parked[last], "")
	expectMetric(t, w, "fitz_kv_watch_resets_total", 0)
}

// K-50, ST-04
func TestWatcherSeesOnlyWhatIsDone(t *testing.T) {
	w, c := start(t, nil)
	x, behind := c.watch(""), c.watch("")
	c.set("a", "0")
	w.Stall()
	writer := c.begin(readWrite)
	c.expect(0, writer.put("a", "1"), nil)
	c.expect(0, writer.put("b", "1"), nil)
	writer.commit()
	x.expectNow("a=0")
	parked := x.poll(30000)
	c.expectWaiting(w, parked)
	w.Resume()
	x.expectNews(parked, "a=1 b=1")
	behind.expectNow("a=1 b=1")

	parked = x.poll(30000)
	c.Full = true
	c.set("a", "2")
	w.Settle()
	x.expectNews(parked, "")
	x.expectNow("a=2")
}

// K-50, T-23
func TestChangesNameFiles(t *testing.T) {
	w, c := start(t, nil)
	c.Wanted = wire.CapTransfer
	able, unable := c.watch(""), connect(t, w).watch("")
	first, second := able.poll(30000), unable.poll(30000)
	c.set("a", "1", withFiles(store.Files{Attachment: c.Upload([]byte("file"))}))
	w.Settle()
	if with, without := able.expectNews(first, "a=1").Files, unable.expectNews(second, "a=1").Files; len(with) != 1 || len(without) != 0 {
		t.Fatalf("the files are %+v and %+v", with, without)
	}
	c.set("a", "2")
	c.set("b", "", withFiles(store.Files{Body: c.Upload([]byte("body"))}))
	if files := able.expectNow("a=2 b=").Files; len(files) != 1 || files[0].Index != 1 || !files[0].IsBody {
		t.Fatalf("the files are %+v", files)
	}
	c.expect(wire.CodeAttachmentUnsupported, unable.poll(0), nil)
}

// K-51
func TestResets(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c := connect(t, w)
	x := c.watch("m/")
	future := slices.Clone(x.cursor)
	future[len(future)-1]++
	for _, cursor := range [][]byte{c.watch("m").cursor, c.at(route + "2").watch("m/").cursor, []byte("x"), future} {
		x.cursor = cursor
		x.expectNow(reset)
	}
	expectMetric(t, w, "fitz_kv_watch_resets_total", 4)

	for _, r := range [][3]string{ // the start and end of a deleted range, and the reply
		{"a", "m/", ""}, {"m0", "z", ""}, {"a", "m/\x00", reset}, {"m/x", "m/y", reset}, {"m/\xff", "z", reset}, {"", "z", reset},
	} {
		parked := x.poll(10)
		c.transact(wire.TypeKVDeleteRange, r[0], r[1])
		w.Advance(10 * time.Millisecond)
		x.expectNews(parked, r[2])
	}

	half := strings.Repeat("v", 32000)
	for range 3 { // one key takes room once
		c.set("m/a", half)
	}
	c.set("m/b", half)
	late := c.watch("m/")
	x.expectNow("m/a=" + half + " m/b=" + half)
	c.set("m/a", half)
	c.set("m/b", half)
	between := c.watch("m/")
	c.set("m/c", half)
	late.expectNow(reset)
	between.expectNow("m/c=" + half)

	many := c.begin(readWrite)
	for i := range bounds.KVChangesPageMax + 1 {
		c.expect(0, many.put(fmt.Sprint("m/", i), ""), nil)
	}
	c.expect(0, many.commit(), nil)
	late.expectNow(reset)

	w.Restart(0)
	late.client = connect(t, w)
	late.expectNow(reset)
	late.expectNow("")
}

// K-51
func TestWatchesAreBounded(t *testing.T) {
	w, c := start(t, func(l *bounds.Limits) { l.KVWatchedBytesMax, l.KVChangesBytesMax, l.KVWatchIdleMs = 1100, 600, 1000 })
	a, b, third := c.watch("a"), c.watch("b"), &watch{client: c, prefix: "c"}
	c.expect(wire.CodeKVBusy, third.poll(0), nil)
	c.set("a", "1")
	c.set("b1", "1")
	c.set("b2", "1")
	a.expectNow(reset)
	b.expectNow("b1=1 b2=1")

	parked := a.poll(30000)
	w.Advance(5 * time.Second)
	third.expectNow(reset)
	c.set("a", "2")
	w.Settle()
	a.expectNews(parked, "a=2")
	w.Advance(990 * time.Millisecond)
	a.expectNow("")
	w.Advance(time.Second)
	c.expectForgotten(w)
	a.expectNow(reset)
}

// K-51, K-60
func TestParkedRequestsAreBounded(t *testing.T) {
	w, c := start(t, func(l *bounds.Limits) { l.KVParkedPerSessionMax, l.KVParkedBytesMax = 2, 900 })
	c.set("taken", "x")
	x, other := c.watch("p"), connect(t, w)
	changes, claim := x.poll(30000), c.sendHold("taken", 1, 30000)
	c.expect(wire.CodeKVBusy, x.poll(30000), nil)
	c.expect(wire.CodeKVBusy, c.sendHold("taken", 2, 30000), nil)
	x.expectNow("")
	other.sendHold("taken", 3, 30000)
	c.expect(wire.CodeKVBusy, other.sendHold("taken", 4, 30000), nil)
	expectMetric(t, w, "fitz_kv_parked_requests", 3)

	for _, r := range []*storetest.Request{changes, claim} {
		if !r.Cancel() {
			t.Fatal("the request is not cancelled")
		}
		c.expect(wire.CodeRequestCancelled, r, nil)
	}
	other.End()
	expectMetric(t, w, "fitz_kv_parked_requests", 0)
	endless := x.poll(1 << 31)
	c.set("taken", "", remove)
	w.Advance(bounds.KVWaitMsMax * time.Millisecond)
	x.expectNews(endless, "")
	expectMetric(t, w, "fitz_kv_holds_expired_total", 0)
	w.Advance(bounds.KVWatchIdleMs * time.Millisecond)
	c.expectForgotten(w)
}

// BenchmarkWatchedWrite measures a write until every watcher has its reply and has asked again.
func BenchmarkWatchedWrite(b *testing.B) {
	for _, size := range []struct{ keys, watchers int }{{100, 0}, {100_000, 0}, {100, 1}, {100_000, 1}, {100, 100}, {100_000, 100}} {
		b.Run(fmt.Sprintf("keys=%d/watchers=%d", size.keys, size.watchers), func(b *testing.B) {
			w := storetest.New(b, storetest.Options{Memory: true})
			c := connect(b, w)
			for i := range size.keys {
				c.set(fmt.Sprint("flags/", i), "off", buffered)
			}
			watches, parked := make([]*watch, size.watchers), make([]*storetest.Request, size.watchers)
			for i := range watches {
				watches[i] = connect(b, w).watch("flags/")
			}
			b.ReportAllocs()
			for n := 0; b.Loop(); n++ {
				for i, x := range watches {
					parked[i] = x.poll(30000)
				}
				c.sendWrite(fmt.Sprint("flags/", n%size.keys), "on", buffered)
				w.Settle()
				for i, x := range watches {
					var reply wire.KVChangesReply
					if code := parked[i].Result(&reply); code != 0 || len(reply.Pairs) != 1 {
						b.Fatalf("the reply is %v, %+v", code, reply)
					}
					x.cursor = reply.Cursor
				}
			}
		})
	}
}
