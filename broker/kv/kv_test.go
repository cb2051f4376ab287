package kv_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	routes "github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// The model of package store sends random requests. These tests have what it cannot reach: the real bounds, and moments of their own.

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	route     = "kv://r/a/k"
	readOnly  = wire.KVTxModeReadOnly
	readWrite = wire.KVTxModeReadWrite
)

type client struct {
	testing.TB
	*storetest.Session
	route string
}

func connect(tb testing.TB, w *storetest.World) client { return client{tb, w.Session(), route} }

// start returns a world in memory with a first client.
func start(t *testing.T, limits func(*bounds.Limits)) (*storetest.World, client) {
	w := storetest.New(t, storetest.Options{Memory: true, Limits: limits})
	return w, connect(t, w)
}

func (c client) at(route string) client { return client{c.TB, c.Session, route} }

func (c client) expect(want wire.Code, r *storetest.Request, reply storetest.Decoder) {
	c.Helper()
	if got := r.Wait(reply); got != want {
		c.Fatalf("the result is %v, want %v", got, want)
	}
}

func (c client) sendBegin(mode wire.KVTxMode) *storetest.Request {
	return c.Send(wire.TypeKVBegin, &wire.KVBeginRequest{Route: c.route, Mode: mode})
}

func (c client) begin(mode wire.KVTxMode) tx {
	c.Helper()
	return c.begun(c.sendBegin(mode))
}

func (c client) begun(r *storetest.Request) tx {
	c.Helper()
	var reply wire.KVBeginReply
	c.expect(0, r, &reply)
	return tx{c, reply.Tx}
}

// write commits one pair.
func (c client) write(key, value string) {
	c.Helper()
	x := c.begin(readWrite)
	c.expect(0, x.put(key, value), nil)
	c.expect(0, x.commit(), nil)
}

type tx struct {
	client
	id uint64
}

// send encodes without a look at the bounds.
func (x tx) send(typ wire.MessageType, fields ...string) *storetest.Request {
	value := codec.AppendU64(nil, x.id)
	for _, field := range append([]string{x.route}, fields...) {
		value = append(codec.AppendU32(value, uint32(len(field))), field...)
	}
	return x.SendValue(typ, value)
}

func (x tx) put(key, value string) *storetest.Request { return x.send(wire.TypeKVPut, key, value) }
func (x tx) commit() *storetest.Request               { return x.send(wire.TypeKVCommit) }
func (x tx) touch() *storetest.Request                { return x.send(wire.TypeKVGet, "") }

const absent = "(absent)"

func (x tx) expectValue(key, want string) {
	x.Helper()
	reply := wire.KVGetReply{}
	if x.expect(0, x.send(wire.TypeKVGet, key), &reply); !reply.HasValue {
		reply.Value = []byte(absent)
	}
	if string(reply.Value) != want {
		x.Fatalf("%.20q has the value %.20q, want %.20q", key, reply.Value, want)
	}
}

func (x tx) scan(r wire.KVScanRequest) (page wire.KVScanReply) {
	x.Helper()
	r.Tx, r.Route = x.id, x.route
	x.expect(0, x.Send(wire.TypeKVScan, &r), &page)
	return page
}

func expectMetric(t *testing.T, w *storetest.World, name string, want float64) {
	t.Helper()
	if w.Settle(); w.Metric(name) != want {
		t.Fatalf("%s is %v, want %v", name, w.Metric(name), want)
	}
}

// K-01, K-18: the byte of COMMIT decides, else that of BEGIN, else the commit is buffered.
func TestPersistence(t *testing.T) {
	for _, row := range []struct {
		begin, commit string
		flushes       float64
	}{{"", "", 0}, {"\x00", "", 0}, {"\x01", "", 1}, {"", "\x00", 0}, {"", "\x01", 1}, {"\x01", "\x00", 0}, {"\x00", "\x01", 1}} {
		w, c := start(t, nil)
		c.set("first", "x") // it reserves a block of versions, which takes a flush
		before := w.Metric("fitz_storage_flush_seconds")
		begin := append(codec.AppendU32(nil, uint32(len(route))), route+"\x01"...)
		c.expect(wire.CodeKVInvalidMode, c.SendValue(wire.TypeKVBegin, slices.Concat(begin, []byte{2})), nil)
		x := c.begun(c.SendValue(wire.TypeKVBegin, append(begin, row.begin...)))
		c.expect(0, x.put("k", "v"), nil)
		commit := domain.Encode(&wire.KVCommitRequest{Tx: x.id, Route: route})
		c.expect(wire.CodeKVInvalidMode, c.SendValue(wire.TypeKVCommit, slices.Concat(commit, []byte{2})), nil)
		c.expect(0, c.SendValue(wire.TypeKVCommit, append(commit, row.commit...)), nil)
		expectMetric(t, w, "fitz_storage_flush_seconds", before+row.flushes)
	}
}

// K-02 to K-06, K-20, K-22.
func TestIsolation(t *testing.T) {
	w, c := start(t, nil)
	other, stranger := connect(t, w), connect(t, w)
	stranger.FamilyNumber = 2
	c.write("k", "old")
	writer := c.begin(readWrite)
	c.expect(wire.CodeKVIsolationConflict, c.sendBegin(readWrite), nil)
	c.expect(wire.CodeKVIsolationConflict, other.at("r/a/k").sendBegin(readWrite), nil)
	stranger.begin(readWrite).expectValue("k", absent)
	other.at(route+"k").begin(readWrite).expectValue("", absent)

	c.expect(0, writer.put("k", "new"), nil)
	reader := c.begin(readOnly)
	writer.expectValue("k", "new")
	tx{c.at("r/a/k"), writer.id}.expectValue("k", "new")
	c.expect(wire.CodeKVInvalidRoute, tx{c.at(route + "k"), writer.id}.commit(), nil)
	c.expect(wire.CodeKVTransactionNotFound, tx{other, writer.id}.commit(), nil)
	c.expect(0, writer.commit(), nil)
	c.expect(wire.CodeKVTransactionNotFound, writer.touch(), nil)

	reader.expectValue("k", "old")
	c.expect(0, reader.commit(), nil)
	reader = c.begin(readOnly)
	reader.expectValue("k", "new")
	c.expect(0, reader.send(wire.TypeKVRollback), nil)
}

func TestInvalidRoutes(t *testing.T) {
	_, c := start(t, nil)
	long := "r/a/" + strings.Repeat("k", bounds.RouteBytesMax-len("r/a/"))
	for _, text := range []string{"", "kv://r/a", "kv://r/a/*", "queue://r/a/k", "kv://r/a/k\x00", long} {
		c.expect(wire.CodeKVInvalidRoute, c.SendValue(wire.TypeKVBegin, append(codec.AppendU32(nil, uint32(len(text))), text+"\x00"...)), nil)
	}
}

// K-07, K-11: keys of no bytes, of 0xFF bytes and of the largest size, each with the largest value, are stored and fit a page.
func TestSizes(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c, longest := connect(t, w).at("r/a/k"), strings.Repeat("\xff", int(w.Limits.KVKeyBytesMax))
	largest := func(key string) string { return strings.Repeat("v", bounds.KVValueBytesMax-len("r/a/k")-len(key)) }
	keys := []string{"", "\x00", "\xff", longest}
	x := c.begin(readWrite)
	for _, key := range keys {
		c.expect(wire.CodeKVInvalidRoute, x.put(key, largest(key)+"v"), nil)
		c.expect(0, x.put(key, largest(key)), nil)
	}
	c.expect(wire.CodeKVInvalidRoute, x.put(longest+"k", ""), nil)
	c.expect(wire.CodeKVInvalidRoute, x.send(wire.TypeKVGet, longest+"k"), nil)
	c.expect(0, x.commit(), nil)
	w.Restart(0)
	w.Check()

	x = connect(t, w).begin(readOnly)
	for _, reverse := range []bool{false, true} {
		request := wire.KVScanRequest{Reverse: reverse, StartExclusive: true}
		for i, key := range keys {
			x.expectValue(key, largest(key))
			page := x.scan(request)
			if len(page.Pairs) != 1 || string(page.Pairs[0].Key) != key || page.HasMore != (i < len(keys)-1) {
				t.Fatalf("page %d has %d pairs, more: %t", i, len(page.Pairs), page.HasMore)
			}
			request.Start, request.HasStart = page.Pairs[0].Key, true
		}
		slices.Reverse(keys)
	}
}

// K-08, K-09, K-16, K-23: of several mistakes the first decides.
func TestOrderOfChecks(t *testing.T) {
	w, c := start(t, func(l *bounds.Limits) { l.KVTxMutationsMax, l.KVKeyBytesMax = 2, 1 })
	reader, writer := c.begin(readOnly), c.begin(readWrite)
	c.expect(0, writer.send(wire.TypeKVDelete, "k"), nil)
	c.expect(0, writer.send(wire.TypeKVInsert, "k", "v"), nil)
	elsewhere := c.at("kv://r/a/other")
	c.expect(wire.CodeKVTransactionNotFound, tx{elsewhere, 99}.send(wire.TypeKVInsert, "long", ""), nil)
	c.expect(wire.CodeKVInvalidRoute, tx{elsewhere, reader.id}.send(wire.TypeKVInsert, "k", ""), nil)
	c.expect(wire.CodeKVWriteInReadonly, reader.send(wire.TypeKVInsert, "long", ""), nil)
	c.expect(wire.CodeKVWriteInReadonly, reader.send(wire.TypeKVDeleteRange, "z", "a"), nil)
	c.expect(wire.CodeKVInvalidRoute, writer.send(wire.TypeKVInsert, "k", strings.Repeat("v", bounds.KVValueBytesMax-len(route))), nil)
	c.expect(wire.CodeKVInvalidRoute, writer.send(wire.TypeKVDeleteRange, "z", "a"), nil)
	c.expect(wire.CodeKVInvalidRoute, writer.send(wire.TypeKVDeleteRange, "a", "a"), nil)
	c.expect(wire.CodeKVKeyExists, writer.send(wire.TypeKVInsert, "k", ""), nil)
	c.expect(wire.CodeKVTransactionAborted, writer.send(wire.TypeKVInsert, "x", ""), nil)
	c.expect(wire.CodeKVTransactionNotFound, writer.commit(), nil)
	c.begin(readWrite).expectValue("k", absent)
	expectMetric(t, w, "fitz_kv_transaction_bytes", 0)
}

// K-16 at the default bounds, and one beyond.
func TestBudget(t *testing.T) {
	w, c := start(t, nil)
	const size = 1 << 15
	for value, operations := range map[string]int64{
		"": w.Limits.KVTxMutationsMax,
		strings.Repeat("v", size-bounds.KVMutationOverhead): w.Limits.KVTxBytesMax / size,
	} {
		x := c.begin(readWrite)
		for range operations {
			c.expect(0, x.put("", value), nil)
		}
		c.expect(wire.CodeKVTransactionAborted, x.put("", ""), nil)
	}
}

// K-24: the bound holds over families, and refuses only the operation.
func TestTotalBytes(t *testing.T) {
	const size = int64(bounds.KVMutationOverhead + len("r/a/k") + len("kv"))
	w, c := start(t, func(l *bounds.Limits) { l.KVTxTotalBytesMax = 2 * size })
	stranger := connect(t, w)
	stranger.FamilyNumber = 2
	first, second := c.begin(readWrite), stranger.begin(readWrite)
	c.expect(0, first.put("k", "v"), nil)
	c.expect(wire.CodeKVBusy, second.put("k", "vv"), nil)
	c.expect(0, second.put("k", "v"), nil)
	c.expect(wire.CodeKVBusy, second.put("", ""), nil)
	c.expect(0, first.commit(), nil)
	c.expect(0, second.put("", ""), nil)
	c.expect(0, second.commit(), nil)
	expectMetric(t, w, "fitz_kv_transaction_bytes", 0)
}

// K-14, K-15: kv_tx_per_family_max transactions are left open. They block no other family, and end with their time or their session.
func TestTransactionsLeftOpen(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	connect(t, w).write("k", "v")
	var clients []client
	for range w.Limits.KVTxPerFamilyMax / w.Limits.KVTxPerSessionMax {
		c := connect(t, w)
		for range w.Limits.KVTxPerSessionMax {
			c.begin(readOnly)
		}
		c.expect(wire.CodeKVBusy, c.sendBegin(readOnly), nil)
		clients = append(clients, c)
	}
	late, stranger := connect(t, w), connect(t, w)
	late.expect(wire.CodeKVBusy, late.sendBegin(readWrite), nil)
	stranger.FamilyNumber = 2
	stranger.write("k", "v")
	clients[0].End()
	late.write("k", "w")
	w.Advance(time.Minute)
	expectMetric(t, w, "fitz_kv_transactions", float64(w.Limits.KVTxPerFamilyMax-w.Limits.KVTxPerSessionMax))
	expectMetric(t, w, "fitz_storage_oldest_snapshot_seconds", 60)

	w.Advance(domain.Ms(w.Limits.KVTxIdleMs) - time.Minute)
	expectMetric(t, w, "fitz_kv_rollbacks_total", float64(w.Limits.KVTxPerFamilyMax))
	expectMetric(t, w, "fitz_storage_oldest_snapshot_seconds", 0)
	if n := storetest.KV(w).Remembered(); n != 0 {
		t.Errorf("%d sessions or routes are remembered", n)
	}
}

// K-14, K-25: use puts off the idle time, and not the age of a read-only transaction.
func TestIdleAndAge(t *testing.T) {
	w, c := start(t, func(l *bounds.Limits) { l.KVTxIdleMs, l.KVTxAgeMs = 1000, 1999 })
	reader, writer := c.begin(readOnly), c.begin(readWrite)
	for range 2 {
		w.Advance(999 * time.Millisecond)
		c.expect(0, reader.touch(), nil)
		c.expect(0, writer.put("k", "v"), nil)
	}
	w.Advance(time.Millisecond)
	c.expect(wire.CodeKVTransactionNotFound, reader.touch(), nil)
	c.expect(0, writer.touch(), nil)
	w.Advance(time.Second + domain.WheelTick)
	connect(t, w).begin(readWrite).expectValue("k", absent)
	c.expect(wire.CodeKVTransactionNotFound, writer.commit(), nil)
}

// slow is a session in which an operation takes long.
type slow struct {
	*storetest.Session
	during func()
}

func (s slow) Reply(peer.Call, []byte) bool {
	s.during()
	return true
}

// K-25: an operation that runs when the time is over keeps its snapshot. The next one finds none, however soon it comes.
func TestAgePassesDuringAnOperation(t *testing.T) {
	w, c := start(t, nil)
	x := c.begin(readOnly)
	w.Advance(time.Second)
	storetest.KV(w).Get(slow{c.Session, func() {
		w.Advance(domain.Ms(w.Limits.KVTxAgeMs))
		expectMetric(t, w, "fitz_kv_transactions", 1)
	}}, peer.Call{Type: wire.TypeKVGet}, wire.KVGetRequestView{Tx: x.id, Route: []byte(route)}, nil)
	c.expect(wire.CodeKVTransactionNotFound, x.touch(), nil)
}

// stalledCommit leaves a COMMIT of the key k waiting for the disk.
func stalledCommit(w *storetest.World, c client) *storetest.Request {
	x := c.begin(readWrite)
	c.expect(0, x.put("k", "new"), nil)
	w.Stall()
	return c.Send(wire.TypeKVCommit, &wire.KVCommitRequest{Tx: x.id, Route: c.route, HasExt: true, Ext: wire.KVCommitExt{Persistence: wire.KVPersistenceSync}})
}

// K-21, ST-04, W-40: BEGIN requests wait for the COMMIT of their route and start in their order. Nothing else waits, or sees its change.
func TestBeginWaitsForTheCommit(t *testing.T) {
	w, c := start(t, nil)
	other := connect(t, w)
	reader := c.begin(readOnly)
	commit := stalledCommit(w, c)
	waiting := []*storetest.Request{c.sendBegin(readOnly), c.sendBegin(readWrite), other.sendBegin(readWrite)}
	reader.expectValue("k", absent)
	c.at("kv://r/a/other").begin(readWrite)
	if w.Settle(); commit.Answered() || slices.ContainsFunc(waiting, (*storetest.Request).Answered) {
		t.Fatal("a request has not waited for the flush")
	}
	w.Resume()
	c.expect(0, commit, nil)
	c.begun(waiting[0]).expectValue("k", "new")
	c.begun(waiting[1]).expectValue("k", "new")
	c.expect(wire.CodeKVIsolationConflict, waiting[2], nil)
}

// K-14, K-21: a session that ends while its BEGIN waits leaves nothing, and the next BEGIN gets the route. Its own COMMIT goes on.
func TestSessionEndsWhileItsBeginWaits(t *testing.T) {
	w, c := start(t, nil)
	stalledCommit(w, c)
	c.sendBegin(readOnly)
	c.sendBegin(readWrite)
	other := connect(t, w)
	next := other.sendBegin(readWrite)
	c.End()
	w.Resume()
	other.begun(next).expectValue("k", "new")
	other.End()
	if n := storetest.KV(w).Remembered(); n != 0 {
		t.Errorf("%d sessions or routes are remembered", n)
	}
}

// E-11, K-17: at their deadline a COMMIT has the outcome unknown, and a BEGIN behind it is not accepted and never starts.
func TestDeadline(t *testing.T) {
	w, c := start(t, nil)
	commit, begin := stalledCommit(w, c), c.sendBegin(readWrite)
	if w.Advance(domain.Ms(w.Limits.CommandDeadlineKVMs) - 1); commit.Answered() || begin.Answered() {
		t.Fatal("answered before the deadline")
	}
	w.Advance(1)
	c.expect(wire.CodeKVBackendError, commit, nil)
	c.expect(wire.CodeKVBusy, begin, nil)
	w.Resume()
	c.begin(readWrite).expectValue("k", "new")
}

// K-17: a COMMIT or ROLLBACK that is not accepted frees the route. Another operation leaves the transaction usable.
func TestEndThatIsNotAccepted(t *testing.T) {
	for _, typ := range []wire.MessageType{wire.TypeKVCommit, wire.TypeKVRollback} {
		w, c := start(t, func(l *bounds.Limits) { l.StorageWaitingMax = 1 })
		ending, usable := c.at("kv://r/a/ending").begin(readWrite), c.at("kv://r/a/usable").begin(readWrite)
		stalledCommit(w, c)
		c.expect(wire.CodeKVBusy, ending.send(typ), nil)
		c.expect(wire.CodeKVBusy, usable.touch(), nil)
		w.Resume()
		ending.begin(readWrite)
		c.expect(0, usable.touch(), nil)
	}
}

// K-19, K-22: one NOTIFY for each registration counts the accepted operations. Nothing else writes or notifies.
func TestNotify(t *testing.T) {
	w, c := start(t, nil)
	for _, selector := range []string{"kv://r/a/**", route, "kv://r/other/*"} {
		c.expect(0, c.Send(wire.TypeKVSubscribe, &wire.KVSubscribeRequest{Pattern: selector}), nil)
	}
	w.Stall()
	c.expect(0, c.begin(readWrite).commit(), nil)
	x := c.begin(readWrite)
	c.expect(0, x.put("k", "v"), nil)
	c.expect(0, x.send(wire.TypeKVRollback), nil)
	w.Resume()

	x = c.at("r/a/k").begin(readWrite)
	c.expect(0, x.put("k", "v"), nil)
	c.expect(wire.CodeKVKeyExists, x.send(wire.TypeKVInsert, "k", "v"), nil)
	c.expect(0, x.send(wire.TypeKVDeleteRange, "a", "z"), nil)
	c.expect(0, x.commit(), nil)
	c.expect(0, c.Send(wire.TypeKVUnsubscribe, &wire.KVUnsubscribeRequest{Pattern: route}), nil)
	c.write("k", "v")
	w.Settle()
	hint := func(id, count uint64) []byte {
		return domain.Encode(&wire.KVNotify{SubscriptionID: id, ConcreteRoute: route, MutationCount: count})
	}
	if got := c.Pushes(); !slices.EqualFunc(got, [][]byte{hint(1, 2), hint(2, 2), hint(1, 1)}, bytes.Equal) {
		t.Errorf("pushes %q", got)
	}
}

// The admin interface lists the keyspaces of one family that have keys.
func TestRoutes(t *testing.T) {
	w, c := start(t, nil)
	stranger := connect(t, w)
	stranger.FamilyNumber = 2
	stranger.at("kv://r/a/a").write("k", "v")
	c.write("", "one")
	c.write("\xff", "two")
	c.at("r/a/kk").write("k", "")
	c.at("kv://r/b/k").write("k", "v")
	selector, err := routes.KV.ParseSelector("kv://r/a/*")
	var got []string
	if err == nil {
		err = storetest.KV(w).Routes(t.Context(), 1, selector, func(r adminapi.KVRoute) bool {
			got = append(got, fmt.Sprint(r.Route, " ", r.Keys, r.Bytes))
			return true
		})
	}
	if err != nil || !slices.Equal(got, []string{"kv://r/a/k 2 7", "kv://r/a/kk 1 1"}) {
		t.Errorf("%q, %v", got, err)
	}
}
