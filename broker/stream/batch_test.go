package stream_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/broker/stream"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// batch is an APPEND_BATCH, by default with sync and a wait of a second.
type batch struct{ wire.StreamAppendBatchRequest }

func to(path string, records ...string) batch {
	b := batch{wire.StreamAppendBatchRequest{Route: scheme + path, Sync: true, Wait: 1000}}
	for _, text := range records {
		r := recordOf(text)
		b.Records = append(b.Records, wire.StreamNewRecord{Body: r.Body, Discriminator: r.Discriminator})
	}
	return b
}

func (b batch) at(offset uint64) batch {
	b.ExpectedOffset, b.HasExpectedOffset = offset, true
	return b
}

func (b batch) buffered() batch {
	b.Sync = false
	return b
}

func (c client) sendBatch(b batch) *storetest.Request {
	return c.Send(wire.TypeStreamAppendBatch, &b.StreamAppendBatchRequest)
}

func (c client) tryBatch(b batch) wire.Code {
	c.t.Helper()
	return c.Call(wire.TypeStreamAppendBatch, &b.StreamAppendBatchRequest, nil)
}

func (c client) firstOffset(r *storetest.Request) uint64 {
	c.t.Helper()
	var reply wire.StreamAppendBatchReply
	c.must(r.Result(&reply))
	return reply.FirstOffset
}

// put appends a batch and returns its first offset.
func (w *world) put(b batch) uint64 {
	w.t.Helper()
	r := w.sendBatch(b)
	w.Settle()
	return w.firstOffset(r)
}

func (c client) sendBeginWait(path string) *storetest.Request {
	return c.Send(wire.TypeStreamBeginWait, &wire.StreamBeginWaitRequest{Route: scheme + path, Wait: 1000})
}

// S-70
func TestBatchIsCheckedAsAnAppendSession(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.StreamBatchEventsMax = 3 })
	equal(t, "no records", w.put(to(log).at(0)), 0)
	equal(t, "resources", len(w.list(1)), 0)
	equal(t, "first", w.put(to(log, "a", "d:b").at(0)), 0)
	equal(t, "stale", w.tryBatch(to(log, "x").at(1)), wire.CodeStreamConcurrencyConflict)
	equal(t, "stale without records", w.tryBatch(to(log).at(3)), wire.CodeStreamConcurrencyConflict)
	equal(t, "too many", w.tryBatch(to(log, "x", "x", "x", "x")), wire.CodeStreamRecordTooLarge)
	largest := strings.Repeat("x", bounds.StreamRecordBytesMax-len(scheme+log))
	equal(t, "too large", w.tryBatch(to(log, "x", largest+"x")), wire.CodeStreamRecordTooLarge)
	equal(t, "next", w.put(to(log)), 2)
	w.expect(from(log, 0).where(same("d")), "[0] b @2")
	equal(t, "largest", w.put(to(log, largest)), 2)
	equal(t, "fetched", len(w.fetch(after("**", 2)).Records[0].Body), len(largest))
	w.Fill(true)
	w.Advance(time.Second)
	equal(t, "full disk", w.tryBatch(to(log, "x")), wire.CodeStreamBusy)
}

// S-71, ST-04
func TestAppendsToOneStreamShareAnFsync(t *testing.T) {
	w := newWorld(t, nil)
	w.Stall()
	w.sendBatch(to(log, "holds up the disk"))
	w.Settle()
	var requests []*storetest.Request
	for i := range uint64(64) {
		requests = append(requests, w.connect().sendBatch(to(log, "x").at(1+i)))
	}
	conflict, next, begin := w.sendBatch(to(log, "x").at(0)), w.sendBatch(to(log)), w.sendBegin(log)
	w.Settle()
	for _, r := range []*storetest.Request{requests[0], conflict, next, begin} {
		equal(t, "answered before the fsync", r.Answered(), false)
	}
	w.Resume()
	equal(t, "fsyncs", w.Metric("fitz_storage_flush_seconds"), 2)
	for i, r := range requests {
		equal(t, "offset", w.firstOffset(r), uint64(1+i))
	}
	equal(t, "conflict", conflict.Result(nil), wire.CodeStreamConcurrencyConflict)
	equal(t, "next offset", w.firstOffset(next), 65)
	a, _ := w.begun(begin)
	equal(t, "next offset of BEGIN", a.next, 65)
	w.crash()
	equal(t, "after a crash", w.put(to(log)), 65)
}

// S-72
func TestWritersWaitInOrder(t *testing.T) {
	w := newWorld(t, nil)
	holder, other, leaver := w.begin(log).add("a"), w.connect(), w.connect()
	first, cancelled := other.sendBatch(to(log, "b")), other.sendBatch(to(log, "cancelled"))
	leaver.sendBatch(to(log, "gone"))
	session, last := other.sendBeginWait(log), w.sendBatch(to(log, "d"))
	impatient := to(log, "x")
	impatient.Wait = 0
	equal(t, "without a wait", w.tryBatch(impatient), wire.CodeStreamSessionAlreadyActive)
	equal(t, "BEGIN", w.tryBegin(log), wire.CodeStreamSessionAlreadyActive)
	equal(t, "gauge", w.Metric("fitz_stream_writers_waiting"), 5)
	equal(t, "CANCEL", cancelled.Cancel(), true)
	equal(t, "cancelled", cancelled.Result(nil), wire.CodeRequestCancelled)
	leaver.End()

	w.must(holder.commit(true))
	equal(t, "first", w.firstOffset(first), 1)
	var opened wire.StreamBeginWaitReply
	w.must(session.Result(&opened))
	equal(t, "behind the new session", last.Answered(), false)
	w.must((&writer{other, opened.AppendSession, opened.NextOffset}).add("c").commit(true))
	w.expect(from(log, 0), "a b c d @4")

	w.begin(log)
	late := other.sendBatch(to(log, "x"))
	w.Advance(time.Second - time.Millisecond)
	equal(t, "before its wait is over", late.Answered(), false)
	w.Advance(domain.WheelTick + time.Millisecond)
	equal(t, "late", late.Result(nil), wire.CodeStreamSessionAlreadyActive)
}

// S-72: the holder never creates the stream, and more writers wait than one slice starts.
func TestLongQueueOfWritersFollowsARollback(t *testing.T) {
	w := newWorld(t, nil)
	holder := w.connect().begin(log)
	var requests []*storetest.Request
	for range bounds.StorageSliceMax + 2 {
		requests = append(requests, w.sendBatch(to(log, "x")))
	}
	holder.End()
	requests = append(requests, w.sendBatch(to(log, "x")))
	w.Check()
	for i, r := range requests {
		equal(t, "offset", w.firstOffset(r), uint64(i))
	}
}

// share returns the checked share of a commit with one record for each part, and holds its lock.
func (w *world) share(parts ...batch) (*stream.Share, *domain.Rejection) {
	s := w.Stream().NewShare(1)
	for i, b := range parts {
		r, _ := route.Stream.ParseRoute(b.Route)
		part := wire.CommitPartAppend{Body: b.Records[0].Body, ExpectedOffset: b.ExpectedOffset, HasExpectedOffset: b.HasExpectedOffset}
		equal(w.t, "Add", s.Add(i, r, part, store.Files{}), nil)
	}
	equal(w.t, "Prepare", s.Prepare(), nil)
	s.Lock().Lock()
	return s, s.Check()
}

// S-70, S-77
func TestShareCountsItsEarlierParts(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.StreamsPerFamilyMax = 3 })
	w.put(to("r/a/y", "deleted"))
	w.must(w.delete("r/a/y"))
	w.begin("r/a/held")
	for want, parts := range map[string][]batch{
		fmt.Sprint(1, wire.CodeStreamConcurrencyConflict, ""):          {to(log, "x").at(0), to(log, "x").at(0)},
		fmt.Sprint(3, wire.CodeStreamBusy, ""):                         {to("r/a/1", "x"), to("r/a/1", "x"), to("r/a/2", "x"), to("r/a/3", "x")},
		fmt.Sprint(1, wire.CodeStreamSessionAlreadyActive, "r/a/held"): {to(log, "x"), to("r/a/held", "x")},
	} {
		s, no := w.share(parts...)
		s.Lock().Release()()
		equal(t, "rejection", fmt.Sprint(no.Part, no.Code, no.Occupied), want)
	}

	w.put(to(log, "a").buffered()) // the share's fsync is reported before this one's
	s, no := w.share(to(log, "b").at(1), to("r/a/y", "c").at(1), to(log, "d").at(2))
	equal(t, "rejection", no, nil)
	var change store.Change
	results := make([]uint64, 3)
	s.Apply(&change.Batch, results)
	change.Done = func() {
		s.Lock().Lock()
		s.Publish()
		s.Lock().Release()()
	}
	w.Store.Submit(change)
	s.Lock().Release()()
	w.Check()
	equal(t, "offsets", fmt.Sprint(results), "[1 1 2]")
	equal(t, "readable", w.list(1)[log].Next, 3)
	w.expect(from("r/a/*", 0), "a b c d @5")
}

// S-72, S-74
func TestLongWaitsAreClamped(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.StreamSessionIdleMs = 2 * bounds.WriterWaitMsMax })
	w.begin(log)
	const forever = 1<<32 - 1
	batch, read := to(log, "x"), after(log, 0)
	batch.Wait, read.Wait = forever, forever
	appending, fetching := w.sendBatch(batch), w.sendFetch(read)
	beginning := w.Send(wire.TypeStreamBeginWait, &wire.StreamBeginWaitRequest{Route: scheme + log, Wait: forever})
	w.Advance(domain.Ms(bounds.StreamFetchWaitMsMax) + domain.WheelTick)
	equal(t, "FETCH", fetching.Answered(), true)
	w.Advance(domain.Ms(bounds.WriterWaitMsMax - bounds.StreamFetchWaitMsMax))
	for _, writer := range []*storetest.Request{appending, beginning} {
		equal(t, "answered", writer.Answered(), true)
		equal(t, "code", writer.Result(nil), wire.CodeStreamSessionAlreadyActive)
	}
}
