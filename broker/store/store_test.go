package store_test

import (
	"bytes"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const kvRoute = "kv://r/a/k"

// client is a session whose requests must have the expected result.
type client struct {
	*testing.T
	*storetest.Session
}

func (c client) expect(want wire.Code, typ wire.MessageType, request domain.Message, reply storetest.Decoder) {
	c.Helper()
	if got := c.Call(typ, request, reply); got != want {
		c.Fatalf("%v has the result %v, want %v", typ, got, want)
	}
}

func (c client) begin(mode wire.KVTxMode) uint64 {
	c.Helper()
	var reply wire.KVBeginReply
	c.expect(0, wire.TypeKVBegin, &wire.KVBeginRequest{Route: kvRoute, Mode: mode}, &reply)
	return reply.Tx
}

func put(tx uint64, size int) *wire.KVPutRequest {
	return &wire.KVPutRequest{Tx: tx, Route: kvRoute, Key: []byte("k"), Value: make([]byte, size)}
}

func commit(tx uint64) *wire.KVCommitRequest { return &wire.KVCommitRequest{Tx: tx, Route: kvRoute} }

func enqueue(size int) *wire.QueueEnqueueRequest {
	return &wire.QueueEnqueueRequest{Route: queueRoute, Body: make([]byte, size)}
}

func expectMetric(t *testing.T, w *storetest.World, name string, want float64) {
	t.Helper()
	if got := w.Metric(name); got != want {
		t.Fatalf("%s is %v, want %v", name, got, want)
	}
}

// ST-03: what gathers during one flush shares the next.
func TestOneFlushForManyChanges(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	client{t, w.Session()}.expect(0, wire.TypeQueueEnqueue, enqueue(1), nil)
	before := w.Metric("fitz_storage_flush_seconds")
	w.Stall()
	var requests []*storetest.Request
	for range 64 {
		requests = append(requests, w.Session().Send(wire.TypeQueueEnqueue, enqueue(1)))
		w.Settle()
	}
	w.Advance(2 * time.Second)
	expectMetric(t, w, "fitz_storage_writing_seconds", 2)
	w.Resume()
	expectMetric(t, w, "fitz_storage_flush_blocking", 1) // as on every simulated file system
	for _, r := range requests {
		if code := r.Result(nil); code != 0 {
			t.Fatal(code)
		}
	}
	expectMetric(t, w, "fitz_storage_flush_seconds", before+2)
	expectMetric(t, w, "fitz_storage_pending_bytes", 0)
	expectMetric(t, w, "fitz_storage_writing_seconds", 0)
}

// counting is an engine that counts its writes.
type counting struct {
	store.Engine
	writes atomic.Int64
}

func (c *counting) Apply(batches []store.Batch, flush bool) error {
	c.writes.Add(1)
	return c.Engine.Apply(batches, flush)
}

// A flusher that starts with the first change of a burst needs two flushes or more for it. The scheduler splits only some bursts.
func TestSessionsThatAreReadyShareAFlush(t *testing.T) {
	const bursts, sessions = 1000, 8
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	limits, engine := bounds.Default(), &counting{Engine: store.Memory(bounds.StorageMemoryBytesMax)}
	s := store.New(&limits, clock.System(), metrics.NewStorage(prometheus.NewRegistry()), func(err error) { panic(err) })
	defer s.Close()
	if err := s.Open(engine); err != nil {
		t.Fatal(err)
	}
	for range bursts {
		var flushed sync.WaitGroup
		flushed.Add(sessions)
		for range sessions {
			go s.Submit(store.Change{Batch: store.Batch{{Key: []byte("k")}}, Done: flushed.Done})
		}
		flushed.Wait()
	}
	if got := engine.writes.Load(); got > bursts*3/2 {
		t.Fatalf("%d flushes for %d bursts", got, bursts)
	}
}

// ST-03: later changes do not put off the flush of a buffered one, and an idle store flushes nothing.
func TestBufferedChangesAreFlushedInTime(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c := client{t, w.Session()}
	c.expect(0, wire.TypeKVWrite, &wire.KVWriteRequest{Route: kvRoute, Sync: true}, nil) // the first write flushes a block of versions
	before := w.Metric("fitz_storage_flush_seconds")
	for range 5 {
		expectMetric(t, w, "fitz_storage_flush_seconds", before)
		tx := c.begin(wire.KVTxModeReadWrite)
		c.expect(0, wire.TypeKVPut, put(tx, 1), nil)
		c.expect(0, wire.TypeKVCommit, commit(tx), nil)
		w.Advance(domain.Ms(w.Limits.StorageFlushMs) / 10)
	}
	expectMetric(t, w, "fitz_storage_flush_seconds", before+1)
	w.Advance(time.Hour)
	expectMetric(t, w, "fitz_storage_flush_seconds", before+1)
}

// ST-06 for every domain.
func TestReserve(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c, definition := client{t, w.Session()}, &wire.ScheduleCreateRequest{Route: schedules + "x", Cron: "0 12 * * *"}
	c.expect(0, wire.TypeQueueEnqueue, enqueue(1), nil)
	c.expect(0, wire.TypeScheduleCreate, definition, nil)
	tx := c.begin(wire.KVTxModeReadWrite)
	c.expect(0, wire.TypeKVPut, put(tx, 1), nil)
	var begun wire.StreamBeginReply
	c.expect(0, wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: streamRoute}, &begun)
	w.Fill(true)
	w.Advance(time.Second)

	c.expect(wire.CodeKVBusy, wire.TypeKVCommit, commit(tx), nil)
	c.expect(wire.CodeKVTransactionNotFound, wire.TypeKVCommit, commit(tx), nil) // K-17
	tx = c.begin(wire.KVTxModeReadWrite)
	c.expect(wire.CodeKVBusy, wire.TypeKVPut, put(tx, 1), nil)
	c.expect(wire.CodeKVBusy, wire.TypeKVInsert, put(tx, 1), nil)
	c.expect(wire.CodeQueueFull, wire.TypeQueueEnqueue, enqueue(1), nil)
	c.expect(wire.CodeStreamBusy, wire.TypeStreamAppend, &wire.StreamAppendRequest{AppendSession: begun.AppendSession}, nil)
	c.expect(wire.CodeScheduleBackendError, wire.TypeScheduleCreate, definition, nil)
	if w.Store.Status().Problem == "" {
		t.Error("the status has no problem")
	}

	c.expect(0, wire.TypeKVGet, &wire.KVGetRequest{Tx: tx, Route: kvRoute}, nil)
	c.expect(0, wire.TypeKVDelete, &wire.KVDeleteRequest{Tx: tx, Route: kvRoute}, nil)
	c.expect(0, wire.TypeKVDeleteRange, &wire.KVDeleteRangeRequest{Tx: tx, Route: kvRoute, End: []byte("z")}, nil)
	c.expect(0, wire.TypeKVCommit, commit(tx), nil)
	var work wire.QueueReserveReply
	c.expect(0, wire.TypeQueueReserve, &wire.QueueReserveRequest{Selector: queueRoute, Reservation: 3600}, &work)
	c.expect(0, wire.TypeQueueComplete, &wire.QueueCompleteRequest{Route: queueRoute, MessageID: work.Messages[0].MessageID, Token: work.Messages[0].Token}, nil)
	c.expect(0, wire.TypeStreamRead, &wire.StreamReadRequest{Selector: streamRoute, Limit: 1}, nil)
	c.expect(0, wire.TypeScheduleCancel, &wire.ScheduleCancelRequest{Route: definition.Route}, nil)

	w.Fill(false)
	w.Advance(time.Second)
	c.expect(0, wire.TypeQueueEnqueue, enqueue(1), nil)
}

// ST-06: beside a snapshot a removal frees nothing, so it may take half of the reserve and no more.
func TestRemovalBesideASnapshot(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c := client{t, w.Session()}
	snapshot := c.begin(wire.KVTxModeReadOnly)
	remove := &wire.KVDeleteRequest{Tx: c.begin(wire.KVTxModeReadWrite), Route: kvRoute}
	leave := func(free uint64, want wire.Code) {
		t.Helper()
		w.Leave(free)
		w.Advance(time.Second)
		w.Store.Status() // looks at the space, as a write would
		c.expect(want, wire.TypeKVDelete, remove, nil)
	}
	leave(bounds.StorageReserveBytes/2, 0)
	leave(bounds.StorageReserveBytes/2-1, wire.CodeKVBusy)
	c.expect(0, wire.TypeKVCommit, commit(snapshot), nil)
	leave(0, 0)
}

// ST-06: what is too large for the free space is refused as a whole, and a smaller part of it is not.
func TestLargeChangeNeedsRoom(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c, keys := client{t, w.Session()}, bounds.RecordValueMax/bounds.KVKeyBytesMax+1
	transact := func(want wire.Code, n int, mutate func(tx uint64, key []byte)) {
		t.Helper()
		tx := c.begin(wire.KVTxModeReadWrite)
		for i := range n {
			mutate(tx, bytes.Repeat([]byte{byte(i)}, bounds.KVKeyBytesMax))
		}
		c.expect(want, wire.TypeKVCommit, commit(tx), nil)
	}
	transact(0, keys, func(tx uint64, key []byte) {
		c.expect(0, wire.TypeKVPut, &wire.KVPutRequest{Tx: tx, Route: kvRoute, Key: key}, nil)
	})
	w.Fill(true)
	w.Advance(time.Second)
	remove := func(tx uint64, key []byte) {
		c.expect(0, wire.TypeKVDelete, &wire.KVDeleteRequest{Tx: tx, Route: kvRoute, Key: key}, nil)
	}
	transact(wire.CodeKVBusy, keys, remove)
	transact(0, keys/2, remove)
	transact(0, keys, remove) // half of them are absent
}

// ST-06: so is a commit of a stream, whose session stays usable.
func TestLargeAppendNeedsRoom(t *testing.T) {
	const records, size = 100, 30_000
	w := storetest.New(t, storetest.Options{Limits: func(l *bounds.Limits) { l.StorageReserveBytes = size }})
	c := client{t, w.Session()}
	var begun wire.StreamBeginReply
	c.expect(0, wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: streamRoute}, &begun)
	for i := range uint64(records) {
		c.expect(0, wire.TypeStreamAppend, &wire.StreamAppendRequest{AppendSession: begun.AppendSession, ExpectedOffset: i, Body: make([]byte, size)}, nil)
	}
	w.Leave(2 * records * size)
	w.Advance(time.Second)
	c.expect(wire.CodeStreamBusy, wire.TypeStreamCommit, &wire.StreamCommitRequest{AppendSession: begun.AppendSession}, nil)
	w.Fill(false)
	w.Advance(time.Second)
	c.expect(0, wire.TypeStreamCommit, &wire.StreamCommitRequest{AppendSession: begun.AppendSession}, nil)
}

// ST-06: many small changes at once take no more room than a large one may.
func TestSmallChangesShareTheRoom(t *testing.T) {
	const size = 30_000
	w := storetest.New(t, storetest.Options{Limits: func(l *bounds.Limits) { l.StorageReserveBytes = size }})
	c := client{t, w.Session()}
	tx := c.begin(wire.KVTxModeReadWrite)
	c.expect(0, wire.TypeKVPut, put(tx, 2*size), nil)
	w.Leave(80 * size)
	w.Advance(time.Second)
	w.Stall()
	for range 9 {
		c.Send(wire.TypeQueueEnqueue, enqueue(size))
	}
	c.expect(wire.CodeKVBusy, wire.TypeKVCommit, commit(tx), nil)
	last := c.Send(wire.TypeQueueEnqueue, enqueue(size))
	c.expect(wire.CodeQueueFull, wire.TypeQueueEnqueue, enqueue(size), nil)
	if w.Resume(); last.Result(nil) != 0 {
		t.Error("the tenth is refused")
	}
	c.expect(0, wire.TypeQueueEnqueue, enqueue(size), nil)
}

// merging is an engine that has no free space until it has rested often enough.
type merging struct {
	store.Engine
	rests atomic.Int64 // that are left
	calls []string
}

func (m *merging) Space() (free, total uint64) {
	if total = 1 << 40; m.rests.Load() > 0 {
		return 0, total
	}
	return total, total
}

func (m *merging) Rest() bool {
	m.calls = append(m.calls, "rest")
	return m.rests.Add(-1) >= 0
}

func (m *merging) Apply(batches []store.Batch, flush bool) error {
	m.calls = append(m.calls, fmt.Sprint(len(batches), flush))
	return m.Engine.Apply(batches, flush)
}

// ST-06, ST-03: deep in the reserve a write waits for the engine, and what was answered before is flushed first.
func TestWriteWaitsForRoom(t *testing.T) {
	limits, m := bounds.Default(), &merging{Engine: store.Memory(1 << 30)}
	s := store.New(&limits, clock.NewManual(time.Time{}), metrics.NewStorage(prometheus.NewRegistry()), func(err error) { panic(err) })
	if err := s.Open(m); err != nil {
		t.Fatal(err)
	}
	write := func(size int) {
		done := make(chan struct{})
		s.Submit(store.Change{Batch: store.Batch{{Key: keyOf(0), Value: make([]byte, size)}}, Within: store.Buffered, Done: func() { close(done) }})
		<-done
	}
	m.calls = nil // Open has stored the identity
	m.rests.Store(2)
	write(1 << 20) // after so much the store looks at the space
	write(1)
	s.Close()
	if got, want := strings.Join(m.calls, ", "), "1 false, 0 true, rest, rest, 1 false, 0 true"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// ST-06: on a full disk a removal writes no more than the keys that it removes.
func TestRemovalsLeaveTheReserve(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	c, long := client{t, w.Session()}, strings.Repeat("x", 10_000)
	tx := c.begin(wire.KVTxModeReadWrite)
	for _, key := range []string{"a", "b", "c", "d", "e", "f"} {
		c.expect(0, wire.TypeKVPut, &wire.KVPutRequest{Tx: tx, Route: kvRoute, Key: []byte(key)}, nil)
	}
	c.expect(0, wire.TypeKVCommit, commit(tx), nil)
	w.Fill(true)
	w.Advance(time.Second)

	tx = c.begin(wire.KVTxModeReadWrite)
	for _, key := range []string{"f", long} {
		c.expect(0, wire.TypeKVDelete, &wire.KVDeleteRequest{Tx: tx, Route: kvRoute, Key: []byte(key)}, nil)
	}
	for start, end := range map[string]string{"a" + long: "d" + long, "y" + long: "z" + long} {
		c.expect(0, wire.TypeKVDeleteRange, &wire.KVDeleteRangeRequest{Tx: tx, Route: kvRoute, Start: []byte(start), End: []byte(end)}, nil)
	}
	w.Stall()
	committed := c.Send(wire.TypeKVCommit, commit(tx))
	w.Store.Sample()
	if bytes := w.Metric("fitz_storage_pending_bytes"); bytes == 0 || bytes >= float64(len(long)) {
		t.Errorf("removing four short keys writes %v bytes", bytes)
	}
	w.Resume()
	var left wire.KVScanReply
	c.expect(0, wire.TypeKVScan, &wire.KVScanRequest{Tx: c.begin(wire.KVTxModeReadOnly), Route: kvRoute}, &left)
	if code := committed.Result(nil); code != 0 || len(left.Pairs) != 2 || string(left.Pairs[0].Key)+string(left.Pairs[1].Key) != "ae" {
		t.Errorf("COMMIT has the result %v and leaves %q", code, left.Pairs)
	}
}

// What waits for a stalled disk is bounded in bytes and in number.
func TestWhatWaitsIsBounded(t *testing.T) {
	for name, limit := range map[string]func(*bounds.Limits){
		"storage_pending_bytes_max": func(l *bounds.Limits) { l.StoragePendingBytesMax = 25_000 },
		"storage_waiting_max":       func(l *bounds.Limits) { l.StorageWaitingMax = 3 },
	} {
		t.Run(name, func(t *testing.T) {
			w := storetest.New(t, storetest.Options{Limits: limit})
			c := client{t, w.Session()}
			w.Stall()
			for range 3 {
				if c.Send(wire.TypeQueueEnqueue, enqueue(10_000)).Answered() {
					t.Fatal("a request within the bound is answered")
				}
			}
			c.expect(wire.CodeQueueFull, wire.TypeQueueEnqueue, enqueue(1), nil)
			w.Resume()
			c.expect(0, wire.TypeQueueEnqueue, enqueue(1), nil)
		})
	}
}

// ST-08, K-25: storage_memory_bytes_max also bounds the old values that read-only transactions keep, and they keep only those that they see.
func TestMemoryCountsWhatSnapshotsKeep(t *testing.T) {
	const size = 10_000
	w := storetest.New(t, storetest.Options{Memory: true})
	c := client{t, w.Session()}
	overwrite := func() {
		t.Helper()
		tx := c.begin(wire.KVTxModeReadWrite)
		c.expect(0, wire.TypeKVPut, put(tx, size), nil)
		c.expect(0, wire.TypeKVCommit, commit(tx), nil)
	}
	expectValues := func(n int) {
		t.Helper()
		if got := w.Store.Status().Bytes / size; got != uint64(n) {
			t.Fatalf("%d values are counted, want %d", got, n)
		}
	}
	overwrite()
	oldest := c.begin(wire.KVTxModeReadOnly)
	for range 20 {
		tx := c.begin(wire.KVTxModeReadOnly)
		overwrite()
		c.expect(0, wire.TypeKVCommit, commit(tx), nil)
		expectValues(2)
	}
	for range 7 {
		c.begin(wire.KVTxModeReadOnly)
		overwrite()
	}
	expectValues(9)
	c.expect(0, wire.TypeKVCommit, commit(oldest), nil)
	expectValues(8)
	c.End()
	expectValues(1)
}
