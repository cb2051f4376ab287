package outbox

import (
	"encoding/json"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	path, otherPath     = "r/a/q", "r/a/other"
	stream, otherStream = "stream://r/a/s", "stream://r/a/other"

	storeBytes, pendingBytesMax = 16 << 20, 4 << 20
	wait                        = 10 * time.Second // for a busy stream
)

var (
	busy    = &domain.AppendFailure{Text: "busy", Transient: true}
	noSpace = &domain.AppendFailure{Text: "no space"}
)

// lock stands for the lock of a family. The test runs what is queued, so nothing is concurrent.
type lock chan func()

func (l lock) Do(f func())   { l <- f }
func (l lock) Then(f func()) { l <- f }
func (l lock) Turn() uint64  { return 0 }

type counter struct {
	prometheus.Counter
	total int
}

func (c *counter) Add(n float64) { c.total += int(n) }

// fixture stands for the family and for the streams.
type fixture struct {
	*Outbox
	t      *testing.T
	clock  *clock.Manual
	limits bounds.Limits
	data   *store.Store
	wheel  *timer.Wheel
	lock   lock
	log    strings.Builder

	streamIsReset bool                             // in the policy of every queue
	failures      map[string]*domain.AppendFailure // of appends, by stream
	records       map[string][]domain.OwnRecord    // by stream
	tries         []int                            // the number of records in each append, also a failed one

	appendedTotal, gapsTotal counter
}

func newFixture(t *testing.T) *fixture { return newFixtureWith(t, nil) }

func newFixtureWith(t *testing.T, quotas store.Quotas) *fixture {
	x := &fixture{
		t: t, clock: clock.NewManual(time.Unix(1000, 0)), limits: bounds.Default(),
		failures: map[string]*domain.AppendFailure{}, records: map[string][]domain.OwnRecord{},
	}
	x.limits.StoragePendingBytesMax, x.limits.QueueEndingWaitMs = pendingBytesMax, wait.Milliseconds()
	x.data = store.New(&x.limits, x.clock, metrics.NewStorage(nil), func(err error) { t.Error(err) })
	x.data.Divide(1, quotas)
	if err := x.data.Open(store.Memory(storeBytes)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(x.data.Close)
	x.restart()
	return x
}

// restart replaces the outbox with one that has only the stored rows.
func (x *fixture) restart() {
	x.flush()
	x.wheel, x.lock = &timer.Wheel{}, make(lock, 99)
	shared := &domain.Shared{Env: domain.NewEnv(&x.limits, x.clock, x.data, slog.New(slog.NewTextHandler(&x.log, nil)))}
	x.Outbox = New(Env{
		Family: &domain.Base{Shared: shared, Turns: x.lock, Number: 1, Store: x.data.For(1)}, Wheel: x.wheel,
		Metrics: &metrics.Queue{EndingsAppendedTotal: &x.appendedTotal, EndingGapsTotal: &x.gapsTotal},
		Streams: x, HasStream: func(string) bool { return !x.streamIsReset },
	})
	for _, table := range []store.Table{store.QueueEndingGaps, store.QueueEndings} {
		err := x.data.Each(table, func(k store.Key, value []byte) bool { return x.Load(table, k, value) })
		if err != nil {
			x.t.Fatal(err)
		}
	}
}

func (x *fixture) AppendOwn(
	_ uint32, to pattern.Route, records []domain.OwnRecord, with store.Batch,
) *domain.AppendFailure {
	x.tries = append(x.tries, len(records))
	if len(with) != len(records) {
		x.t.Errorf("%d records come with %d deletions", len(records), len(with))
	}
	if failure := x.failures[to.Text()]; failure != nil {
		return failure
	}
	x.records[to.Text()] = append(x.records[to.Text()], records...)
	x.submit(with)
	return nil
}

func (x *fixture) submit(batch store.Batch) { x.data.Submit(store.Change{Batch: batch}) }

func (x *fixture) flush() {
	if err := x.data.Flush(); err != nil {
		x.t.Fatal(err)
	}
}

// add submits an ending, and returns the key of its row.
func (x *fixture) add(path string, e rows.Ending) []byte {
	var batch store.Batch
	x.Add(&batch, path, &e)
	x.submit(batch)
	return batch[0].Key
}

func completion(stream string, id uint64) rows.Ending {
	return rows.Ending{Stream: stream, ID: id, State: wire.QueueJobStateCompleted}
}

func (x *fixture) complete(path, stream string, ids ...uint64) {
	for _, id := range ids {
		x.add(path, completion(stream, id))
	}
}

// fire expires the timers that are due, and reports whether there were any.
func (x *fixture) fire() (fired bool) {
	for item := range x.wheel.Expired(x.clock.Now(), 100) {
		item.(timer.Task).Expire()
		fired = true
	}
	return fired
}

// work does all that needs neither the store nor time.
func (x *fixture) work() {
	for x.fire() || len(x.lock) > 0 {
		if len(x.lock) > 0 {
			(<-x.lock)()
		}
	}
}

// run advances the clock, and does all that is due then.
func (x *fixture) run(after time.Duration) {
	x.clock.Advance(after)
	x.flush()
	for more := true; more; more = len(x.lock) > 0 {
		x.work()
		x.flush()
	}
}

// stall makes the store write nothing until release is called.
func (x *fixture) stall() (release func()) {
	stalled, released := make(chan struct{}), make(chan struct{})
	x.data.Submit(store.Change{Done: func() {
		close(stalled)
		<-released
	}})
	<-stalled
	release = sync.OnceFunc(func() { close(released) })
	x.t.Cleanup(release)
	return release
}

func (x *fixture) set(key, value []byte) { x.submit(store.Batch{{Key: key, Value: value}}) }

// fill submits that many bytes of other data.
func (x *fixture) fill(bytes int) { x.set(rows.BodyKey(1, 1), make([]byte, bytes)) }

// members are what the tests read of a record's body.
type members struct {
	ID            uint64 `json:"id,string"`
	Error, Result string
	ResultBase64  []byte `json:"result_base64"`
}

func (x *fixture) bodies(stream string) []members {
	bodies := make([]members, len(x.records[stream]))
	for i, r := range x.records[stream] {
		if err := json.Unmarshal(r.Body, &bodies[i]); err != nil {
			x.t.Fatal(err)
		}
	}
	return bodies
}

func (x *fixture) expectStream(stream string, want ...uint64) {
	x.t.Helper()
	var got []uint64
	for _, b := range x.bodies(stream) {
		got = append(got, b.ID)
	}
	if !slices.Equal(got, want) {
		x.t.Errorf("%s has %v, want %v", stream, got, want)
	}
}

func (x *fixture) expectQueue(path string, pending, gaps uint64) {
	x.t.Helper()
	if x.Pending(path) != pending || x.Gaps(path).Count != gaps {
		x.t.Errorf("%s has %d pending and %+v, want %d and %d", path, x.Pending(path), x.Gaps(path), pending, gaps)
	}
}

func (x *fixture) expectCause(path, part string) {
	x.t.Helper()
	if cause := x.Gaps(path).Cause; !strings.Contains(cause, part) {
		x.t.Errorf("the cause is %q, want %q", cause, part)
	}
}

// expectIdle checks that nothing is pending, neither in memory nor in the store.
func (x *fixture) expectIdle() {
	x.t.Helper()
	pending, timers := x.Len(), x.wheel.Len()
	x.restart()
	if pending != 0 || timers != 0 || x.Len() != 0 {
		x.t.Errorf("%d endings, %d timers and %d rows are left", pending, timers, x.Len())
	}
}

func TestEndingsReachTheirOwnStreamsInOrder(t *testing.T) {
	x := newFixture(t)
	x.complete(path, stream, 3, 1)
	x.complete(path, otherStream, 5)
	x.complete(path, stream, 2)
	x.expectQueue(path, 4, 0)
	x.run(0)
	x.expectStream(stream, 3, 1, 2)
	x.expectStream(otherStream, 5)
	x.expectIdle()
	if x.appendedTotal.total != 4 || x.gapsTotal.total != 0 {
		t.Errorf("the metrics count %d records and %d gaps", x.appendedTotal.total, x.gapsTotal.total)
	}
}

func TestEndingIsAppendedOnlyAfterTheStoreHasItsBatch(t *testing.T) {
	x := newFixture(t)
	x.complete(path, stream, 1)
	x.fire()
	x.complete(path, stream, 2) // after the outbox has begun to wait for the store
	release := x.stall()
	x.complete(path, stream, 3)
	x.work()
	x.expectStream(stream, 1)
	x.expectQueue(path, 2, 0)
	release()
	x.run(0)
	x.expectStream(stream, 1, 2, 3)
	x.expectIdle()
}

func TestLongBacklogIsAppendedInPages(t *testing.T) {
	x := newFixture(t)
	var ids []uint64
	for id := range uint64(bounds.StorageSliceMax + 1) {
		ids = append(ids, id+1)
	}
	x.complete(path, stream, ids...)
	x.run(0)
	x.expectStream(stream, ids...)
	for id := range uint64(20) {
		e := completion(stream, id+1)
		e.Result = make([]byte, bounds.QueueResultBytesMax)
		x.add(path, e)
	}
	x.run(0)
	if want := []int{bounds.StorageSliceMax, 1, 16, 4}; !slices.Equal(x.tries, want) { // 16 results fill 256 KiB
		t.Errorf("the pages have %v records, want %v", x.tries, want)
	}
}

func TestLongBacklogWaitsForTheStoreBetweenItsPages(t *testing.T) {
	const pages = 40
	x := newFixture(t)
	for id := range uint64(pages) {
		x.complete(path, []string{stream, otherStream}[id%2], id+1)
	}
	x.fire()
	release := x.stall()
	x.work()
	early := len(x.tries)
	release()
	x.run(0)
	if early != 16 || len(x.tries) != pages {
		t.Errorf("%d of %d pages were appended while the store stalled, want 16 of %d", early, len(x.tries), pages)
	}
}

func TestBusyStreamDelaysOnlyItsOwnQueues(t *testing.T) {
	x := newFixture(t)
	x.failures[stream] = busy
	x.complete(path, stream, 1, 2)
	x.run(0)
	x.complete(path, stream, 3)
	x.run(time.Second)
	if !slices.Equal(x.tries, []int{2, 1}) {
		t.Errorf("the tries have %v records, but one is enough for a retry", x.tries)
	}
	x.complete(otherPath, otherStream, 4)
	x.run(0)
	x.expectStream(otherStream, 4)
	x.expectQueue(path, 3, 0)
	x.failures[stream] = nil
	x.run(time.Second)
	x.expectStream(stream, 1, 2, 3)
	x.expectIdle()
}

func TestEndingsBecomeGapsWhenTheirStreamStaysBusy(t *testing.T) {
	x := newFixture(t)
	x.failures[stream] = busy
	x.complete(path, stream, 1, 2)
	x.run(0)
	x.run(wait - time.Second)
	x.expectQueue(path, 2, 0)
	x.run(time.Second)
	x.expectQueue(path, 0, 2)
	x.expectIdle()
}

func TestSuccessfulAppendRestartsTheWait(t *testing.T) {
	x := newFixture(t)
	x.failures[stream], x.failures[otherStream] = busy, busy
	x.complete(path, stream, 1)
	x.complete(path, otherStream, 2)
	x.run(0)
	x.failures[stream] = nil
	x.run(wait - time.Second)
	x.run(wait - time.Second)
	x.expectQueue(path, 1, 0)
	x.run(time.Second)
	x.expectQueue(path, 0, 1)
}

func TestQueueBeyondTheLimitLosesItsOldestEndings(t *testing.T) {
	x := newFixture(t)
	x.limits.QueuePendingEndingsMax = 3
	x.complete(path, stream, 1, 2, 3, 4, 5)
	x.run(0)
	x.expectStream(stream, 3, 4, 5)
	x.expectQueue(path, 0, 2)
	x.expectCause(path, "queue_pending_endings_max")
	x.expectIdle()
}

func TestFamilyBeyondTheLimitWaitsForNoBusyStream(t *testing.T) {
	x := newFixture(t)
	x.limits.QueuePendingEndingsMax, x.failures[stream] = 3, busy
	x.complete(path, stream, 1, 2, 3)
	x.run(0)
	x.complete(otherPath, stream, 4)
	x.run(0)
	x.expectQueue(path, 3, 0)
	x.expectQueue(otherPath, 0, 1)
}

func TestEndingsWaitForAFullStoreWithOneTimer(t *testing.T) {
	x := newFixture(t)
	x.fill(storeBytes - 1<<20)
	x.complete(path, stream, 1, 2)
	x.complete(otherPath, otherStream, 3)
	for range 90 { // which is far beyond the wait for a busy stream
		x.run(time.Second)
	}
	x.expectQueue(path, 2, 0)
	if lines := strings.Count(x.log.String(), "wait for room"); x.wheel.Len() != 1 || len(x.tries) != 0 || lines != 2 {
		t.Errorf("the wait has %d timers, %d appends and %d log lines", x.wheel.Len(), len(x.tries), lines)
	}
	x.complete(path, stream, 4)
	x.fill(0)
	x.run(time.Second)
	x.expectStream(stream, 1, 2, 4)
	x.expectStream(otherStream, 3)
	x.expectIdle()
}

func TestEndingsMoveUpToAQuarterBeyondTheQuota(t *testing.T) {
	const quota = 1 << 20
	x := newFixtureWith(t, store.Quotas{1: quota})
	x.fill(quota + quota/4 - 4096)
	x.complete(path, stream, 1)
	x.run(0)
	x.expectStream(stream, 1)
	x.fill(quota + quota/4)
	x.complete(path, stream, 2)
	x.run(0)
	x.run(2 * wait)
	x.expectQueue(path, 1, 0)
	x.fill(quota)
	x.run(time.Second)
	x.expectStream(stream, 1, 2)
	x.expectIdle()
}

func TestFullStoreCostsTheLargestQueueOnlyTheExcess(t *testing.T) {
	x := newFixture(t)
	x.limits.QueuePendingEndingsMax = 5
	x.fill(storeBytes - 1<<20)
	x.complete(otherPath, otherStream, 1, 2)
	x.complete(path, stream, 3, 4, 5, 6, 7)
	x.run(0)
	x.run(time.Second)
	x.run(time.Second)
	x.expectQueue(otherPath, 2, 0)
	x.expectQueue(path, 3, 2)
	x.expectCause(path, "queue_pending_endings_max")
	x.fill(0)
	x.run(time.Second)
	x.expectStream(stream, 5, 6, 7)
	x.expectStream(otherStream, 1, 2)
	x.expectIdle()
}

//
func TestFullStoreCostsManyQueuesOnlyTheExcess(t *testing.T) {
	const queues = 20
	for _, each := range []int{1, 3} { // with one, an equal share of the limit is less than an ending
		x := newFixture(t)
		limit := int64(queues*each - 4)
		x.limits.QueuePendingEndingsMax = limit
		x.fill(storeBytes - 1<<20)
		for i := range queues * each {
			x.complete(path+strconv.Itoa(i%queues), stream, uint64(i+1))
		}
		x.run(0)
		x.run(time.Second)
		x.run(time.Second)
		if x.Len() != limit || x.gapsTotal.total != 4 {
			t.Errorf("%d endings are pending and %d are gaps, want %d and 4", x.Len(), x.gapsTotal.total, limit)
		}
		x.fill(0)
		x.run(time.Second)
		if got := len(x.records[stream]); int64(got) != limit {
			t.Errorf("the stream has %d endings, want %d", got, limit)
		}
		x.expectIdle()
	}
}

func TestWaitForRoomDoesNotCountAsABusyStream(t *testing.T) {
	x := newFixture(t)
	x.complete(path, stream, 1)
	for _, failure := range []*domain.AppendFailure{busy, {Text: "too large", NoRoom: true}, busy, nil} {
		x.expectQueue(path, 1, 0)
		x.failures[stream] = failure
		x.run(2 * wait)
	}
	x.expectStream(stream, 1)
	x.expectIdle()
}

func TestStoreThatIsBehindMakesNoGapsHoweverLongItTakes(t *testing.T) {
	x := newFixture(t)
	x.failures[stream] = busy
	x.complete(path, stream, 1)
	x.run(0)
	x.failures[stream] = nil
	x.clock.Advance(wait)
	x.fire() // the store falls behind after this try has begun
	release := x.stall()
	x.fill(pendingBytesMax)
	x.work()
	x.clock.Advance(wait)
	x.work()
	x.expectQueue(path, 1, 0)
	release()
	x.run(time.Second)
	x.expectStream(stream, 1)
}

func TestCorruptRowIsOneGap(t *testing.T) {
	x := newFixture(t)
	x.complete(path, stream, 1)
	x.set(x.add(path, completion(stream, 2)), []byte("corrupt"))
	x.complete(path, stream, 3)
	x.run(0)
	x.expectStream(stream, 1, 3)
	x.expectQueue(path, 0, 1)
	x.expectCause(path, "storage corrupt")
	x.expectIdle()
}

func TestGapsAddUpAndOutlastARestartUntilTheyAreReset(t *testing.T) {
	x := newFixture(t)
	x.failures[stream], x.failures[otherStream] = &domain.AppendFailure{Text: "earlier"}, noSpace
	x.complete(path, stream, 1, 2)
	x.run(0)
	x.complete(path, otherStream, 3)
	x.run(time.Second)
	x.restart()
	if want := (rows.Gaps{Count: 3, AtMs: 1_001_000, Cause: noSpace.Text}); x.Gaps(path) != want {
		t.Errorf("the gaps are %+v, want %+v", x.Gaps(path), want)
	}
	var batch store.Batch
	x.ForgetGaps(&batch, path)
	x.submit(batch)
	x.expectQueue(path, 0, 0)
	x.restart()
	x.expectQueue(path, 0, 0)
}

func TestQueueWithoutAStreamKeepsNoGaps(t *testing.T) {
	x := newFixture(t)
	x.complete(path, stream, 1, 2)
	x.failures[stream], x.streamIsReset = noSpace, true
	x.run(0)
	x.expectQueue(path, 0, 0)
	x.expectIdle()
	if x.gapsTotal.total != 2 {
		t.Errorf("the metric counts %d gaps, want 2", x.gapsTotal.total)
	}
}

func TestGapsAreLoggedOnceAMinute(t *testing.T) {
	x := newFixture(t)
	x.failures[stream] = noSpace
	for earlier := range 5 {
		x.complete(path, stream, 1)
		x.run(30 * time.Second)
		if lines := strings.Count(x.log.String(), "\n"); lines != earlier/2+1 {
			t.Fatalf("after %d gaps the log has:\n%s", earlier+1, &x.log)
		}
	}
}

func TestRestartAppendsEachPendingEndingOnceAndBeforeNewOnes(t *testing.T) {
	x := newFixture(t)
	x.complete(path, stream, 1)
	x.run(0)
	x.complete(path, stream, 2)
	lost := x.add(path, completion(stream, 3))
	x.complete(path, stream, 4)
	x.complete(otherPath, otherStream, 5)
	x.submit(store.Batch{{Verb: store.Delete, Key: lost}}) // as a salvage does
	x.restart()
	x.expectQueue(path, 2, 0)
	x.complete(path, stream, 6)
	x.run(0)
	x.expectStream(stream, 1, 2, 4, 6)
	x.expectStream(otherStream, 5)
	x.expectQueue(path, 0, 0)
	x.expectIdle()
}

func TestMalformedRowsAreNotLoaded(t *testing.T) {
	x := newFixture(t)
	if x.Load(store.QueueEndings, store.Split(store.QueueEndings.At(1, path, 0)), []byte("corrupt")) ||
		x.Load(store.QueueEndingGaps, store.Key{Family: 1, Name: path}, nil) {
		t.Error("a malformed row is valid")
	}
	x.expectIdle()
}

func TestDeadLetterKeepsTheErrorOfItsEarlierAttempt(t *testing.T) {
	for name, c := range map[string]struct {
		deadOf  string
		between func(*fixture) // the death and the append
		want    string
	}{
		"it fails again": {outcome.DeadOfOperator, func(x *fixture) {
			x.run(0)
			x.set(rows.ReasonKey(1, 1), []byte("later"))
		}, "earlier"},
		"a crash loses the copy":        {outcome.DeadOfUnconfirmed, (*fixture).restart, "earlier"},
		"its last attempt had no error": {outcome.DeadOfAttempts, func(*fixture) {}, ""},
	} {
		x := newFixture(t)
		x.failures[stream] = busy
		x.set(rows.ReasonKey(1, 1), []byte("earlier"))
		x.add(path, rows.Ending{Stream: stream, ID: 1, State: wire.QueueJobStateDead, DeadOf: c.deadOf})
		c.between(x)
		x.failures[stream] = nil
		x.run(time.Second)
		if got := x.bodies(stream); len(got) != 1 || got[0].Error != c.want {
			t.Errorf("%s: the stream has %+v, want the error %q", name, got, c.want)
		}
		x.expectIdle()
	}
}

func TestRecordIsTheDocumentedJSON(t *testing.T) {
	x := newFixture(t)
	x.add(path, rows.Ending{
		Stream: stream, ID: 17, State: wire.QueueJobStateDead, Attempts: 3, FinishedMs: 1500,
		Group: "g", Unique: "u", DeadOf: outcome.DeadOfAttempts, Error: "a < b",
	})
	x.run(0)
	const want = `{"queue":"queue://r/a/q","id":"17","state":"dead","attempts":3,` +
		`"finished_at":"1970-01-01T00:00:01.500Z","group":"g","unique":"u","cause":"attempts","error":"a < b"}`
	r := x.records[stream][0]
	if r.Type != "dead" || string(r.Body) != want || !MayBeEnding(r.Body) || QueueOf(r.Body) != "queue://"+path {
		t.Errorf("the record has the type %s and the body %s", r.Type, r.Body)
	}
	if other := []byte(`{"queue":"queue://r/a/q","id":"17"}`); QueueOf(other) != "" || MayBeEnding([]byte("text")) {
		t.Error("another record is taken for an ending")
	}
}

func TestResultIsTextUnlessItIsBinaryOrItsEscapesAreTooLong(t *testing.T) {
	for result, isText := range map[string]bool{
		"é\x00": true, "\xff": false,
		strings.Repeat("a", bounds.QueueResultBytesMax):    true,
		strings.Repeat("\x00", bounds.QueueResultBytesMax): false,
	} {
		x, e := newFixture(t), completion(stream, 1)
		e.Result = []byte(result)
		x.add(path, e)
		x.run(0)
		if b := x.bodies(stream)[0]; b.Result+string(b.ResultBase64) != result || (b.Result != "") != isText {
			t.Errorf("%.9q becomes the text %.9q and the bytes %.9q", result, b.Result, b.ResultBase64)
		}
	}
}
