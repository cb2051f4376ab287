package queue_test

import (
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// large is a world with the memtables and the cache of a broker.
func large(t testing.TB) world {
	return newWorld(t, func(l *bounds.Limits) { *l = bounds.Default() })
}

func (w world) status() adminapi.QueueStatus {
	var s adminapi.Status
	w.Queue().Status(&s)
	return s.Queue
}

// Work follows the messages that are returned: not the depth, and not those that were completed before.
func TestWorkFollowsTheMessagesReturned(t *testing.T) {
	const batch = 1000
	total, depth := size(6000, 10_000_000), size(3000, 500_000)
	w := large(t)
	s := w.session()
	reads := w.countReads()
	for sent, done := 0, 0; done < total; done += batch {
		n := min(total, done+depth) - sent
		w.many(n, func(i int) *request { return s.offer(jobs, strconv.Itoa(sent+i), 0) })
		sent += n
		messages := s.reserve(jobs, batch, 0).messages()
		w.many(batch, func(i int) *request {
			if string(messages[i].Body) != strconv.Itoa(done+i) {
				t.Fatalf("message %d is %s", done+i, messages[i].Body)
			}
			return s.finish(messages[i])
		})
	}
	s.reserve(jobs, batch, 0).gets("")
	equal(t, w.Metric("fitz_queue_examined_total"), float64(total))
	equal(t, reads.Load(), int64(total-queue.ShortQueue)) // the first came to a short queue
	w.Check()
}

// A backlog of small bodies is read ahead, each body once. Nothing else is, and every message has its own body whatever the cache holds.
func TestReadAhead(t *testing.T) {
	const n = 2 * bounds.QueueCacheBodiesMax
	for name, c := range map[string]struct {
		messages, queues, bytes int
		ahead                   bool
	}{
		"backlog":        {n, 1, bounds.QueueCacheBodyMax, true},
		"two in turn":    {n, 2, 10, true},
		"short queue":    {10, 1, 10, false},
		"one among many": {n, 20, 10, false},
		"large bodies":   {100, 1, bounds.QueueCacheBodyMax + 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := inMemory(t, nil)
			s := w.session()
			body := func(i int) string { return fmt.Sprintf("%0*d", c.bytes, i) }
			w.many(c.messages, func(i int) *request { return s.offer(numbered(i%c.queues), body(i), 0) })
			w.Queue().Evict()
			reads := w.countReads()
			for i := range c.messages {
				s.reserve(numbered(i%c.queues), 1, 0).gets(body(i))
				if i == 0 {
					equal(t, reads.Load() > 1, c.ahead)
				}
			}
			equal(t, reads.Load(), int64(c.messages))
			w.Advance(10 * time.Second)
			s.reserve(numbered(0), 1, 0).gets(body(0))
		})
	}
}

// The store is not asked for a body that has just come, unless that is large or delayed.
func TestFreshBodiesAreNotRead(t *testing.T) {
	w := inMemory(t, nil)
	s, reads := w.session(), w.countReads()
	for _, c := range []struct {
		bytes int
		delay uint64
		reads int64
	}{{0, 0, 0}, {bounds.QueueCacheBodyMax, 0, 0}, {bounds.QueueCacheBodyMax + 1, 0, 1}, {1, 1, 1}} {
		body := strings.Repeat("x", c.bytes)
		equal(t, s.try(jobs, body, c.delay), 0)
		w.Advance(time.Second)
		m := s.reserve(jobs, 1, 0).messages()[0]
		equal(t, string(m.Body), body)
		equal(t, s.complete(m), 0)
		equal(t, reads.Swap(0), c.reads)
	}
}

// no delay ends early, or later than 50 ms after its time.
func TestManyDelaysInOneSecond(t *testing.T) {
	const steps, step = 200, 5 * time.Millisecond
	each := size(20, 500)
	w := inMemory(t, nil)
	s := w.session()
	for range steps {
		w.many(each, func(i int) *request { return s.offer(numbered(i%10), "m", 3600) })
		w.Advance(step)
	}
	w.Advance(time.Hour - time.Second - 1)
	for i := range steps + 11 {
		most, least := min(i, steps)*each, min(max(i-10, 0), steps)*each
		if ready := int(w.status().Ready); ready < least || ready > most {
			t.Fatalf("%d are ready at step %d, want %d to %d", ready, i, least, most)
		}
		w.Advance(step)
	}
}

// one deep queue gets no more than the others, and queues without a message cost nothing.
func TestWildcardIsFairOverManyQueues(t *testing.T) {
	const rounds = 3
	queues := size(1000, int(bounds.Default().QueueWildcardQueuesMax))
	w := inMemory(t, func(l *bounds.Limits) {
		l.QueueWildcardQueuesMax = int64(queues)
		l.QueueReservationsPerSessionMax = int64(rounds*queues + 2) // the session completes nothing
	})
	s := w.session()
	w.many(queues, func(int) *request { return s.offer(numbered(0), "deep", 0) })
	w.many(rounds*queues, func(i int) *request { return s.offer(numbered(i/rounds), "m", 0) })
	selectors := []string{every, "queue://r/a/*", "queue://**/a/**"}
	taken := 0
	for i := 0; taken < rounds*queues; i++ {
		for _, m := range s.reserve(selectors[i%3], uint32(min(1+i%50, rounds*queues-taken)), 0).messages() {
			equal(t, m.ConcreteRoute, numbered(taken%queues))
			taken++
		}
	}
	s.reserve(every, 2, 0).gets("deep deep")
	equal(t, w.Metric("fitz_queue_examined_total"), float64(taken+2))
}

// each message answers one request, the one that has waited longest, and the cost does not grow with the line.
func TestManyParkedSessions(t *testing.T) {
	n := size(1000, 10_000)
	w := inMemory(t, func(l *bounds.Limits) { l.QueueWaitersPerQueueMax = int64(n) })
	selectors := []string{jobs, every, "queue://r/*/jobs"}
	for range n { // in front of them, as many that do not read
		s := w.session()
		s.reserve(every, 1, 30)
		s.Full = true
	}
	line := make([]reserving, n)
	for i := range line {
		line[i] = w.session().reserve(selectors[i%3], 9, 30)
	}
	producer := w.session()
	for i, r := range line {
		r.waits()
		producer.enqueue(jobs, strconv.Itoa(i))
		r.gets(strconv.Itoa(i))
	}
	equal(t, w.status().Parked, uint64(n))
	equal(t, w.Metric("fitz_queue_examined_total"), float64(n))
	if looks := w.Queue().LooksAtParked(); looks > uint64(2*n*2*len(selectors)) {
		t.Errorf("%d looks at %d requests", looks, 2*n)
	}
}

// inSlices runs begin and then every turn of the domain, and checks that none of them changes a count by more than two slices.
func (w world) inSlices(count func() uint64, begin func()) {
	w.t.Helper()
	before := count()
	begin()
	for more := true; more; more = w.Queue().ServeTurn() {
		after := count()
		if change := max(after, before) - min(after, before); change > 2*bounds.StorageSliceMax {
			w.t.Fatalf("%d in one turn", change)
		}
		before = after
	}
	w.Settle()
}

// A consumer takes all that a session may, and goes silent or away. No turn is long, and everything comes back in order.
func TestConsumerThatHoldsEverything(t *testing.T) {
	n := size(4*bounds.QueueBatchMax, int(bounds.Default().QueueReservationsPerSessionMax))
	w := inMemory(t, func(l *bounds.Limits) { l.QueueReservationsPerSessionMax = int64(n) })
	s := w.session()
	reserved := func() uint64 { return w.status().Reserved }
	w.many(n, func(i int) *request { return s.offer(jobs, strconv.Itoa(i), 0) })
	var requests []reserving
	takeAll := func() {
		requests = nil
		w.Stall()
		s.offer(jobs, "last", 0)
		for range n / bounds.QueueBatchMax {
			requests = append(requests, s.ask(jobs, 10, bounds.QueueBatchMax, 0))
		}
		w.inSlices(reserved, func() {
			w.Unstall()
			w.Store.Flush()
		})
		for i, r := range requests {
			equal(t, string(r.messages()[0].Body), strconv.Itoa(i*bounds.QueueBatchMax))
		}
		equal(t, reserved(), uint64(n))
	}
	takeAll()
	equal(t, s.reserve(jobs, 1, 0).Result(nil), wire.CodeQueueFull)
	w.inSlices(reserved, func() { w.Clock.Advance(10 * time.Second) })
	equal(t, reserved(), 0)

	takeAll()
	w.inSlices(reserved, s.End)
	w.counts(jobs, uint64(n+2), 0, 0, 0)
	equal(t, w.Queue().Clients(), 0)
}

// W-96: many queues that become ready at once, each with many watchers, are notified in slices.
func TestHintsOfOneStepAreSliced(t *testing.T) {
	const queues, each = 100, 50
	w := inMemory(t, nil)
	s := w.session()
	w.many(queues, func(i int) *request { return s.offer(numbered(i), "m", 1) })
	var watchers []session
	for range each {
		watchers = append(watchers, w.watcher(every))
	}
	heard := uint64(0)
	w.inSlices(func() uint64 {
		for _, watcher := range watchers {
			heard += uint64(len(watcher.Pushes()))
		}
		return heard
	}, func() { w.Clock.Advance(time.Second) })
	equal(t, heard, queues*each)
}

func heap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// cost returns the bytes that the domain keeps after fill. The store forgets its keys, so that they are not counted.
func cost(t *testing.T, fill func(w world, s session)) int {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueReservationsPerSessionMax, l.QueueIdleSecs = 1<<30, 1 })
	s := w.session()
	s.enqueue("queue://first/of/family", "")
	before := heap()
	fill(w, s)
	w.Store.Submit(store.Change{Batch: store.Batch{{Verb: store.DeleteRange, Key: []byte{0}, Value: []byte{0xff}}}})
	w.Store.Flush()
	w.Settle()
	defer runtime.KeepAlive(w)
	return heap() - before
}

// what is charged covers what is kept.
//
//fitz:tier bulky
func TestMemoryIsWithinItsCharge(t *testing.T) {
	within := func(what string, n, charge int, fill func(w world, s session)) {
		bytes := cost(t, fill) / n
		if t.Logf("%s: %d bytes of %d", what, bytes, charge); bytes > charge {
			t.Fail()
		}
	}
	n := size(10_000, 500_000)
	within("ready message", n, bounds.QueueMessageOverhead, func(w world, s session) {
		w.many(n, func(int) *request { return s.offer(jobs, strings.Repeat("x", 100), 0) })
	})
	within("reserved message", n, bounds.QueueMessageOverhead, func(w world, s session) {
		w.many(n, func(int) *request { return s.offer(jobs, "", 0) })
		w.many(n/1000, func(int) *request { return s.ask(jobs, 10, 1000, 0).Request })
	})
	within("requeued message with headers and a reason", n, bounds.QueueMessageOverhead, func(w world, s session) {
		text := strings.Repeat("x", 500)
		for range n / 100 {
			s.send(slices.Repeat([]entry{withHeaders("", "k", text)}, 100)...)
		}
		for range n / 100 {
			var reply wire.QueueTakeReply
			equal(t, s.Call(wire.TypeQueueTake, taking(100, 0), &reply), 0)
			for _, d := range reply.Deliveries {
				s.Send(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: jobs, Settlements: []settlement{after(0, outcome(d, again, text))}})
			}
		}
		w.Queue().Evict()
	})
	within("message with a key", n, 2*bounds.QueueMessageOverhead, func(w world, s session) {
		w.many(n, func(i int) *request { return s.Send(wire.TypeQueueEnqueueBatch, batchOf(strconv.Itoa(i), 0, entry{})) })
	})

	n = size(500, 10_000)
	for _, length := range []int{6, bounds.RouteBytesMax/3 - 4} {
		name := func(i int) string { return fmt.Sprintf("queue://%0[1]*[2]d/%0[1]*[2]d/%0[1]*[2]d", length, i) }
		within(fmt.Sprint("queue with a route of ", len(name(0))), n, bounds.QueueOverhead+4*len(name(0))+bounds.QueueMessageOverhead, func(w world, s session) {
			w.many(n, func(i int) *request { return s.offer(name(i), "", 0) })
		})
	}
	within("queue in groups that longer ones have begun", n, bounds.QueueOverhead, func(w world, s session) {
		long := strings.Repeat("x", bounds.RouteBytesMax-50)
		for i := range n {
			for _, format := range []string{"queue://%[2]s/%[1]d/%[1]d", "queue://%[1]d/%[2]s/%[1]d", "queue://%[1]d/%[1]d/%[2]s"} {
				route := fmt.Sprintf(format, i, long)
				s.enqueue(route, "")
				s.complete(s.reserve(route, 1, 0).messages()[0])
			}
			s.enqueue(fmt.Sprintf("queue://%[1]d/%[1]d/%[1]d", i), "")
			w.Advance(2 * time.Second)
		}
	})
}

//
//
//fitz:tier bulky
func TestDefaultsTakeAThousandWorkersAndAMillionJobs(t *testing.T) {
	w := inMemory(t, nil)
	for range 1000 {
		equal(t, w.session().Send(wire.TypeQueueTake, taking(1, 30)).Answered(), false)
	}
	const n, each = 1_000_000, 1024 + bounds.QueueMessageOverhead
	l := bounds.Default()
	equal(t, l.QueueDepthMax >= n && l.QueueBytesMax >= n*each && l.QueueIndexBytesMax >= 2*n*bounds.QueueMessageOverhead, true)
}
