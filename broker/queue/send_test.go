package queue_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

//
func TestOptionsOutlastARestart(t *testing.T) {
	w := newWorld(t, attempts(1))
	w.Advance(1500 * time.Microsecond)
	e := withHeaders("a", "traceparent", "00-01", "Name", "", "name", "größe\n")
	equal(t, w.session().Call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{
		Route: jobs, Body: e.Body, Headers: e.Headers, HasHeaders: true, MaxAttempts: 3, HasMaxAttempts: true}, nil), 0)
	w.session().reserve(every, 1, 0).gets("a") // without its headers
	for attempt, want := range []string{"a", "a#2", "a#3"} {
		w.PowerCut(time.Second)
		s := w.session()
		d := s.take(1, want)[0]
		equal(t, fmt.Sprint(d.Headers), fmt.Sprint(e.Headers))
		equal(t, int64(d.SentAt), storetest.Start.UnixMilli()+1)
		equal(t, d.LastError, strings.Repeat("x", attempt))
		s.settle(after(0, outcome(d, again, d.LastError+"x")))
	}
	w.holds("a dead 3 xxx")
	w.Check()
}

//
func TestInvalidOptionsStoreNothing(t *testing.T) {
	w := inMemory(t, nil)
	s, good := w.session(), entry{Body: []byte("good")}
	for name, request := range map[string]*wire.QueueEnqueueBatchRequest{
		"empty batch":          batchOf("", 0),
		"empty name":           batchOf("", 0, good, withHeaders("", "", "value")),
		"name twice":           batchOf("", 0, good, withHeaders("", "a", "1", "b", "2", "a", "3")),
		"expiry at the delay":  batchOf("", 0, good, entry{Delay: 5, HasDelay: true, ExpiresAfter: 5, HasExpiresAfter: true}),
		"large body":           batchOf("", 0, entry{Body: make([]byte, bounds.QueueBodyMax-len(jobs)+1)}),
		"sequence without key": batchOf("", 1, good),
		"empty key":            {Route: jobs, Entries: []entry{good}, HasKey: true},
	} {
		if code := s.Call(wire.TypeQueueEnqueueBatch, request, nil); code != wire.CodeQueueBadRequest {
			t.Errorf("%s: %v", name, code)
		}
	}
	equal(t, s.Call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: jobs, HasKey: true}, nil), wire.CodeQueueBadRequest)
	equal(t, s.Call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: jobs, HasHeaders: true, Headers: []wire.QueueHeader{{}}}, nil),
		wire.CodeQueueBadRequest)
	equal(t, len(w.queues(every)), 0)
}

//
func TestBatchIsStoredWholeOrNotAtAll(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.QueueDepthMax = 4 })
	s, watcher := w.session(), w.watcher(jobs)
	first := s.send(entry{Body: []byte("a")}, entry{Body: []byte("b"), Delay: 1, HasDelay: true}, entry{Body: []byte("c")})
	watcher.hears("jobs:2,1,0")
	equal(t, s.Call(wire.TypeQueueEnqueueBatch, batchOf("k", 0, plain("d", "e")...), nil), wire.CodeQueueFull)
	equal(t, s.sendBatch(batchOf("k", 0, plain("f")...)).Duplicate, false) // the rejection has not used the key
	w.PowerCut(time.Second)
	for i, d := range w.session().take(9, "a b c f") {
		equal(t, d.MessageID, first+uint64(i))
	}
}

func TestBatchObeysARaisedDelayLimit(t *testing.T) {
	longer := 2 * bounds.Default().QueueDelaySecsMax
	w := inMemory(t, func(l *bounds.Limits) { l.QueueDelaySecsMax = longer })
	request := batchOf("", 0, entry{Body: []byte("a"), Delay: uint64(longer), HasDelay: true}, withHeaders("b", "k", "v"))
	r := w.session().SendValue(wire.TypeQueueEnqueueBatch, must(request.AppendValueWithin(nil, &w.Limits)))
	w.Settle()
	equal(t, r.Result(nil), 0)
	w.holds("a delayed 0", "b ready 0")
}

//
func TestHeadersAndKeysAreCharged(t *testing.T) {
	const overhead = bounds.QueueMessageOverhead
	w := inMemory(t, func(l *bounds.Limits) { l.QueueBytesMax = overhead + 10 })
	s := w.session()
	equal(t, s.Call(wire.TypeQueueEnqueueBatch, batchOf("", 0, withHeaders("a", "k", "v")), nil), wire.CodeQueueFull)
	w.Limits.QueueIndexBytesMax = int64(bounds.QueueOverhead + 4*len(jobs) + 2*overhead + len("r/a/jobs") + 1)
	equal(t, s.Call(wire.TypeQueueEnqueueBatch, batchOf("kk", 0, entry{}), nil), wire.CodeQueueFull)
	s.sendBatch(batchOf("k", 0, withHeaders("", "k", "v")))
}

//
func TestExpiry(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	s.send(expiring("finishes", 5), expiring("released", 5), expiring("backs off", 5), expiring("lost", 5), expiring("waits", 5), expiring("later", 60))
	taken := s.take(4, "finishes released backs off lost")
	s.settle(after(time.Hour, outcome(taken[2], again, "down")))
	w.Advance(5*time.Second - 1)
	w.counts(jobs, 2, 1, 3, 0)
	w.Advance(1)
	w.counts(jobs, 1, 0, 3, 2)
	s.settle(outcome(taken[0], complete, ""), outcome(taken[1], release, ""))
	s.end()
	w.Restart(time.Minute)
	w.holds("released dead 0 expired", "backs off dead 1 expired", "lost dead 1 expired", "waits dead 0 expired", "later dead 0 expired")
	w.Check()

	equal(t, must(w.adminRetry(jobs, all)).Count, 5)
	w.PowerCut(time.Hour)
	w.session().take(9, "released backs off lost waits later")
}

// timers fire in slices, and no request overtakes them.
func TestExpiredBacklogIsNeverDelivered(t *testing.T) {
	const n = 3 * bounds.QueueBatchMax
	w := inMemory(t, nil)
	s := w.session()
	for range 3 {
		entries := make([]entry, bounds.QueueBatchMax)
		for i := range entries {
			entries[i] = expiring("x", 1)
		}
		s.send(entries...)
	}
	s.send(plain("sound")...)
	w.Clock.Advance(time.Second)
	w.delivered(s.Send(wire.TypeQueueTake, taking(1, 0)), "")
	s.take(9, "sound")
	w.counts(jobs, 0, 0, 1, n)
}

//
func TestKeys(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.QueueIdleSecs, l.QueueKeysMax = 1, 2 })
	s := w.session()
	try := func(request *wire.QueueEnqueueBatchRequest) wire.Code {
		return s.Call(wire.TypeQueueEnqueueBatch, request, nil)
	}
	duplicate := func(key string, sequence, id uint64) {
		t.Helper()
		equal(t, fmt.Sprint(s.sendBatch(batchOf(key, sequence, plain("duplicate")...))), fmt.Sprint(wire.QueueEnqueueBatchReply{FirstID: id, Duplicate: true}))
	}
	equal(t, try(batchOf("k", 1, entry{})), wire.CodeQueueSequenceGap)
	duplicate("k", 0, s.sendBatch(batchOf("k", 0, plain("a", "b")...)).FirstID)
	w.Advance(time.Minute)
	equal(t, try(batchOf("k", 2, entry{})), wire.CodeQueueSequenceGap)
	latest := s.sendBatch(batchOf("k", 1, plain("c")...)).FirstID
	elsewhere := batchOf("k", 0, entry{})
	elsewhere.Route = mail
	equal(t, s.sendBatch(elsewhere).Duplicate, false)
	equal(t, try(batchOf("third", 0, entry{})), wire.CodeQueueFull)
	for _, d := range s.take(9, "a b c") {
		s.settle(outcome(d, complete, ""))
	}
	w.Advance(10 * time.Second)
	equal(t, len(w.queues(jobs)), 0)

	w.PowerCut(10 * time.Second)
	s = w.session()
	w.Advance(100*time.Second - 1)
	duplicate("k", 0, 0)
	duplicate("k", 1, latest)
	equal(t, [2]float64{w.Metric("fitz_queue_keys"), w.Metric("fitz_queue_duplicates_total")}, [2]float64{2, 2})
	w.Advance(1)
	equal(t, try(batchOf("k", 1, entry{})), wire.CodeQueueSequenceGap)
	equal(t, w.Store.Each(store.QueueKeys, func(store.Key, []byte) bool { return false }), nil)
	equal(t, s.sendBatch(batchOf("k", 0, entry{})).Duplicate, false)
}

//
func TestDuplicateIsAnsweredAfterTheOriginal(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueDepthMax = 1 })
	request := &wire.QueueEnqueueRequest{Route: jobs, Key: "k", HasKey: true}
	w.Stall()
	original, duplicate := w.session().request(wire.TypeQueueEnqueue, request), w.session().request(wire.TypeQueueEnqueue, request)
	equal(t, duplicate.Answered(), false)
	w.Resume()
	var first, second wire.QueueEnqueueReply
	equal(t, original.Result(&first)+duplicate.Result(&second), 0)
	equal(t, first, second)
}

func TestStagedJobsAppearWhenPublished(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.QueueDepthMax = 2 })
	s := w.session()
	job := must(queue.NewJob(routeOf(jobs), withHeaders("a", "due", "noon")))
	parked := s.request(wire.TypeQueueTake, taking(9, 30))
	w.Stall()
	w.Queue().Stage(1, func(staging *queue.Staging) {
		var batch store.Batch
		add := func(route string) string { return fmt.Sprint(staging.Add(&batch, routeOf(route), job)) }
		equal(t, add(jobs), "true <nil>")
		equal(t, add(jobs), "true <nil>")
		equal(t, add(jobs), "false queue_depth_max is reached")
		equal(t, add(mail), "true <nil>")
		w.Store.Submit(store.Change{Batch: batch, Done: staging.Publish})
	})
	w.Settle()
	equal(t, parked.Answered(), false)
	w.Resume()
	equal(t, w.delivered(parked, "a a").Deliveries[1].Headers[0].Value, "noon")
	w.PowerCut(0)
	w.Check()
	equal(t, w.status().Ready, 3)
}

// Invariant 12. The figures are those of format 1: two rows, and one write each to send and to complete.
func TestPlainMessageCostsNothingExtra(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.enqueue(mail, "takes a block of ids")
	before := w.changes()
	id := s.enqueue(jobs, "body")
	d := s.take(1, "body")[0]
	rows := 0
	for range w.Store.Scan([]byte{1}, []byte{0xff}, false, new(error)) {
		rows++
	}
	equal(t, rows, 1+2*2)
	row, _, _ := w.Store.Get(store.QueueMessages.At(1, "r/a/jobs", id))
	equal(t, string(row), string(store.AppendNumbers(nil, uint64(storetest.Start.UnixMilli()), 4, 0, 0, 0)))
	body, _, _ := w.Store.Get(store.QueueBodies.At(1, "", id))
	equal(t, string(body), "body")
	s.settle(outcome(d, complete, ""))
	equal(t, w.changes(), before+2)
	equal(t, queue.MessageBytes <= 112, true)
}
