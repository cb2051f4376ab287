package consumer_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// S-92
func TestOrderOfEachStream(t *testing.T) {
	for order, want := range map[wire.StreamConsumerOrder]string{
		wire.StreamConsumerOrderStream: "a c|b d", wire.StreamConsumerOrderNone: "a b c d|",
	} {
		w := inMemory(t, nil)
		equal(t, w.create(creation{Queue: jobs, Selector: every, Order: order, HasOrder: true}), 0)
		w.append(area+"x", "a b")
		w.append(area+"y", "c d")
		w.append("stream://r/other/x", "e")
		equal(t, w.complete(9)+"|"+w.complete(9), want)
		w.is(reading, "position=4 unread=0 unfinished=0 removed=0")
		equal(t, w.Metric("fitz_stream_consumer_jobs_total"), 4)
	}
}

// S-92
func TestOnlySyncedRecordsMakeJobs(t *testing.T) {
	w := start(t, storetest.Options{})
	w.feed(every, 0)
	buffered := appending(area+"x", "a")
	buffered.Sync = false
	w.must(wire.TypeStreamAppendBatch, buffered, nil)
	w.is(reading, "position=0 unread=0 unfinished=0 removed=0")
	w.Advance(time.Second)
	w.has("a")
}

// S-94
func TestWindowCountsUnfinishedJobs(t *testing.T) {
	w := inMemory(t, nil)
	w.feed(every, 2)
	w.append(area+"x", "a b c d e")
	w.is(windowFull, "position=2 unread=3 unfinished=2 removed=0")
	equal(t, w.complete(1), "a")
	w.is(windowFull, "position=3 unread=2 unfinished=2 removed=0")
	equal(t, w.work(1, wire.QueueOutcomeReject), "b")
	w.is(windowFull, "position=4 unread=1 unfinished=2 removed=0")

	w.must(wire.TypeQueueConfigure, &wire.QueueConfigureRequest{Route: jobs, Paused: true, HasPaused: true}, nil)
	w.must(wire.TypeQueuePurge, &wire.QueuePurgeRequest{Route: jobs}, nil)
	w.is(reading, "position=5 unread=0 unfinished=1 removed=0")
	w.has("e")
	w.logs(0, "has stopped")
}

// S-94: dead letters keep their bytes in the queue, but not in the window.
func TestWindowCountsBytes(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.StreamConsumerWindowBytesMax = 1000 })
	w.feed(every, 0)
	large := record{Body: make([]byte, 2000)}
	w.appendRecords(area+"x", large, large, large)
	w.is(windowFull, "position=1 unread=2 unfinished=1 removed=0")
	w.work(1, wire.QueueOutcomeReject)
	w.is(windowFull, "position=2 unread=1 unfinished=1 removed=0")
	w.must(wire.TypeQueuePurge, &wire.QueuePurgeRequest{Route: jobs}, nil)
	w.is(reading, "position=3 unread=0 unfinished=1 removed=0")
}

// S-94, without a small window.
func TestFullQueueStopsAConsumer(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.QueueDepthMax, l.StreamConsumerSmallWindowMax = 3, 0 })
	w.feed(every, 0)
	w.append(area+"x", "a b c d e")
	w.is(queueFull, "position=3 unread=2 unfinished=3 removed=0")
	w.Advance(time.Minute)
	w.logs(1, `reason="queue_depth_max is reached"`)
	equal(t, w.complete(1)+w.complete(1), "ab")
	w.is(reading, "position=5 unread=0 unfinished=3 removed=0")
	w.has("c d e")
}

// S-94: a replica can start, and an operator can act, while nothing can be added.
func TestFullDiskStopsAConsumer(t *testing.T) {
	w := start(t, storetest.Options{})
	w.feed(every, 1)
	w.append(area+"x", "a b c")
	w.Fill(true)
	w.Advance(time.Second)
	equal(t, w.complete(1), "a")
	w.is(queueFull, "position=1 unread=2 unfinished=0 removed=0")
	w.feed(every, 1)
	equal(t, w.create(creation{Queue: jobs + "2", Selector: every}), wire.CodeStreamBusy)
	equal(t, w.seek(seek{Position: 2, HasPosition: true}), 2)
	w.Fill(false)
	w.Advance(2 * time.Second)
	w.has("c")
	w.Fill(true)
	w.Advance(time.Second)
	equal(t, w.delete(jobs), true)
}

// S-94
func TestCorruptRecordStopsAConsumer(t *testing.T) {
	w := start(t, storetest.Options{})
	w.append(area+"x", "a b c")
	w.Corrupt(store.StreamRecords.At(1, "r/a/x", 1))
	w.feed(every, 0)
	w.Advance(time.Minute)
	w.is(corrupt, "position=1 unread=2 unfinished=1 removed=0")
	w.logs(1, "a stream consumer has stopped")
	w.seek(seek{Position: 2, HasPosition: true})
	w.is(reading, "position=3 unread=0 unfinished=2 removed=0")
	w.has("a c")
}

// S-94
func TestRemovedRecordsAreCounted(t *testing.T) {
	for _, selector := range []string{every, area + "x"} {
		w := start(t, storetest.Options{Retention: retaining(t, every, "age=1m")})
		w.feed(selector, 1)
		w.append(area+"x", "a b c")
		w.Advance(62 * time.Second)
		w.is(reading, "position=3 unread=0 unfinished=1 removed=2")
		w.logs(1, `"records were removed before a stream consumer read them" family=1 queue=`+jobs+" offsets=2")

		w.append(area+"x", "d")
		w.must(wire.TypeStreamDelete, &wire.StreamDeleteRequest{Route: area + "x"}, nil)
		w.Advance(time.Minute)
		w.logs(1, "offsets=1")
		equal(t, w.Metric("fitz_stream_consumer_removed_total"), 3)
		w.PowerCut(0)
		w.append(area+"x", "e")
		equal(t, w.complete(1), "a")
		w.is(reading, "position=5 unread=0 unfinished=1 removed=3")

		equal(t, w.delete(jobs), true)
		w.feed(selector, 0) // what was removed before its creation is no loss
		w.is(reading, "position=5 unread=0 unfinished=2 removed=0")
	}
}

// S-94
func TestRemovedRecordsOfOtherRoutesAreNoCertainLoss(t *testing.T) {
	w := inMemory(t, nil)
	w.feed("stream://r/*/x", 1)
	deleteOther := func() {
		w.append(area+"other", "o o o")
		w.must(wire.TypeStreamDelete, &wire.StreamDeleteRequest{Route: area + "other"}, nil)
		w.Advance(time.Minute)
	}
	deleteOther()
	w.append(area+"x", "a b")
	w.is(windowFull, "position=4 unread=1 unfinished=1 removed=0")
	deleteOther() // behind the consumer's stop, so it cannot know the route
	equal(t, w.complete(1), "a")
	w.is(reading, "position=8 unread=0 unfinished=1 removed=3")
	w.logs(1, `"a stream consumer may have missed removed records" family=1 queue=`+jobs+" up_to=3")
	w.logs(0, "records were removed")
}

// Records that make no job cost one write a second, and those of other routes are not even read.
func TestPassedOffsetsAreStoredInRounds(t *testing.T) {
	w := start(t, storetest.Options{Retention: retaining(t, area+"y", "bytes=1")})
	equal(t, w.create(creation{Queue: jobs, Selector: "stream://*/a/x", TypePrefix: "w", HasTypePrefix: true}), 0)
	writes := 0
	w.Follow(func(batches []store.Batch) {
		for _, b := range batches {
			if store.Table(b[len(b)-1].Key[0]) == store.StreamConsumers {
				writes++
			}
		}
	}).Close()
	for range 20 {
		w.append(area+"x", "no")
		w.append(area+"y", "wanted elsewhere")
	}
	w.is(reading, "position=60 unread=0 unfinished=0 removed=0")
	equal(t, w.Metric("fitz_stream_examined_total"), 20)
	w.Advance(time.Minute)
	equal(t, writes, 1)
	w.PowerCut(0)
	w.append(area+"x", "wanted")
	w.is(reading, "position=61 unread=0 unfinished=1 removed=0")
}

// A page that was read before a seek or a delete must make no jobs after it.
func TestChangeDuringAReadDiscardsThePage(t *testing.T) {
	for _, change := range []func(*storetest.Session){
		func(s *storetest.Session) {
			s.Send(wire.TypeStreamSeekConsumer, &seek{Queue: jobs, Start: end, HasStart: true})
		},
		func(s *storetest.Session) {
			s.Send(wire.TypeStreamDeleteConsumer, &wire.StreamDeleteConsumerRequest{Queue: jobs})
		},
	} {
		w := inMemory(t, nil)
		w.feed(every, 0)
		changed := false
		w.OnRead(func(key []byte) {
			if store.Table(key[0]) == store.StreamCommits && !changed {
				changed = true
				change(w.session())
			}
		})
		w.append(area+"x", "a")
		equal(t, changed, true)
		w.has("")
	}
}

// A backlog neither waits for each fsync, nor keeps other consumers or families waiting.
func TestConsumersTakeTurns(t *testing.T) {
	noPassing := func(l *bounds.Limits) { l.StreamConsumerPassedStreamsMax = 0 }
	w := start(t, storetest.Options{Memory: true, Families: 2, Limits: noPassing})
	neighbour := w.session()
	neighbour.FamilyNumber = 2
	for range 6 {
		w.append(area+"x", strings.Repeat("a ", bounds.StorageSliceMax))
	}
	equal(t, neighbour.Call(wire.TypeStreamAppendBatch, appending(area+"x", "b"), nil), 0)
	w.Stall()
	w.session().Send(wire.TypeStreamCreateConsumer, &creation{Queue: jobs, Selector: every})
	w.session().Send(wire.TypeStreamCreateConsumer, &creation{Queue: jobs + "2", Selector: every})
	neighbour.Send(wire.TypeStreamCreateConsumer, &creation{Queue: jobs, Selector: every})
	made := func() string {
		var counts []int64
		for _, q := range []struct {
			family uint32
			route  string
		}{{1, jobs}, {1, jobs + "2"}, {2, jobs}} {
			counts = append(counts, w.Queue().Unfinished(q.family, queueRoute(t, q.route)).Jobs)
		}
		return fmt.Sprint(counts)
	}
	for range 3 {
		w.Consumer().ServeTurn()
	}
	equal(t, made(), "[1024 1024 1]")
	w.Settle()
	equal(t, made(), "[4096 4096 1]")
	w.Resume()
	equal(t, made(), "[6144 6144 1]")
}
