package consumer_test

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// smallShares is a window in which each stream has a share of four jobs, which is also its half.
const smallShares = 9

// numbers returns the words from first to last.
func numbers(first, last int) string {
	var words []string
	for n := first; n <= last; n++ {
		words = append(words, strconv.Itoa(n))
	}
	return strings.Join(words, " ")
}

// passes checks the passed streams of the consumer of jobs.
func (w world) passes(want string) {
	w.t.Helper()
	i := w.info()
	equal(w.t, strings.TrimSpace(fmt.Sprint(i.PassedStreams, i.PassedOffsets, " ", i.FurthestPassed)), want)
}

// drain completes jobs until none is ready, without any time passing, and returns their bodies.
func (w world) drain() string {
	w.t.Helper()
	var bodies []string
	for {
		w.Settle()
		batch := w.complete(100)
		if batch == "" {
			return strings.Join(bodies, " ")
		}
		bodies = append(bodies, batch)
	}
}

// hold reserves the first ready job for good, as a handler that hangs would.
func (w world) hold() {
	w.t.Helper()
	w.Settle()
	w.must(wire.TypeQueueTake, taking(1), nil)
}

// S-98
func TestFailingStreamIsPassed(t *testing.T) {
	w := start(t, storetest.Options{})
	w.append(area+"x", numbers(1, 50))
	w.append(area+"y", "a b")
	w.append(area+"x", numbers(51, 60))
	w.feed(every, smallShares)
	w.is(reading, "position=62 unread=56 unfinished=6 removed=0")
	w.passes("1 56 " + area + "x")
	equal(t, w.listed().FurthestPassed, area+"x")
	w.hold()
	equal(t, w.drain(), "a b")

	w.Advance(2 * time.Second)
	var backup bytes.Buffer
	equal(t, w.Store.Backup(t.Context(), &backup), nil)
	w.Restore(backup.Bytes())
	w.append(area+"x", "61")
	w.passes("1 57 " + area + "x")
	equal(t, w.drain(), numbers(1, 61))
	w.is(reading, "position=63 unread=0 unfinished=0 removed=0")
	w.PowerCut(0)
	w.passes("0 0")
	w.Check()
}

// S-98: jobs outlast their records, so a consumer with room passes nothing.
func TestStreamIsNotPassedWhileTheWindowHasRoom(t *testing.T) {
	w := inMemory(t, nil)
	w.feed(every, 0)
	w.append(area+"x", numbers(1, 300))
	w.passes("0 0")
	w.must(wire.TypeStreamDelete, &wire.StreamDeleteRequest{Route: area + "x"}, nil)
	equal(t, w.drain(), numbers(1, 300))
}

// S-98
func TestHalfOfTheWindowsBytesStartsPassing(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.StreamConsumerWindowBytesMax = 100_000 })
	w.feed(every, 0)
	for range 12 {
		w.must(wire.TypeStreamAppendBatch,
			&wire.StreamAppendBatchRequest{Route: area + "x", Sync: true, Records: []record{{Body: make([]byte, 10_000)}}}, nil)
	}
	w.is(reading, "position=12 unread=7 unfinished=5 removed=0")
}

// S-98: the loss shows while the streams are stuck, also beyond those that one round checks.
func TestRemovedRecordsOfStuckStreamsAreReported(t *testing.T) {
	const streams = 20
	w := inMemory(t, func(l *bounds.Limits) { l.StreamConsumerStreamJobsMax = 4 })
	w.feed(every, 200)
	w.append(area+"a", numbers(1, 101)) // fills half of the window, and keeps its passed record
	for n := range streams {
		w.append(area+"x"+strconv.Itoa(n), numbers(1, 6))
	}
	w.is(reading, "position=221 unread=41 unfinished=180 removed=0")
	w.must(wire.TypeStreamDelete, &wire.StreamDeleteRequest{Route: area + "x9"}, nil) // the last by name
	for range 4 {
		w.Advance(time.Second)
		w.Settle()
	}
	w.is(reading, "position=221 unread=39 unfinished=180 removed=2")
	w.logs(1, "records were removed")
}

// S-98
func TestShareOfAStream(t *testing.T) {
	for _, c := range []struct {
		window, width uint32
		windowBytes   int64
		want          uint64
	}{{2000, 1, 64 << 20, 100}, {300, 1, 64 << 20, 30}, {300, 40, 64 << 20, 80}, {0, 1, 10_000, 4}} {
		w := inMemory(t, func(l *bounds.Limits) { l.StreamConsumerWindowBytesMax = c.windowBytes })
		w.must(wire.TypeQueueConfigure,
			&wire.QueueConfigureRequest{Route: jobs, GroupConcurrency: c.width, HasGroupConcurrency: true}, nil)
		w.feed(every, c.window)
		w.append(area+"first", numbers(1, 1000)) // fills half of the window
		half := w.info().Unfinished
		w.append(area+"x", numbers(1, 200))
		equal(t, w.info().Unfinished-half, c.want)
		equal(t, w.info().Lag, 1200)
	}
}

// S-98: without room for another passed stream, a stream fills the window.
func TestPassedStreamsAreLimited(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.StreamConsumerPassedStreamsMax = 1 })
	w.append(area+"x", numbers(1, 10))
	w.append(area+"y", numbers(1, 30))
	w.feed(every, smallShares)
	w.is(windowFull, "position=15 unread=31 unfinished=9 removed=0")
	w.passes("1 6 " + area + "x")
	equal(t, len(strings.Fields(w.drain())), 40)
}

// S-98: passed streams that fill the window leave turns to the position.
func TestPassedStreamsDoNotStarveThePosition(t *testing.T) {
	w := inMemory(t, nil)
	w.append(area+"x", numbers(1, 100))
	w.append(area+"y", numbers(1, 100))
	w.append(area+"z", numbers(1, 100))
	w.append(area+"late", "late")
	w.feed(every, 10)
	order := strings.Fields(w.drain())
	equal(t, len(order), 301)
	equal(t, strings.Contains(strings.Join(order[:50], " "), "late"), true)
}

// S-98
func TestRemovedRecordsOfAPassedStreamAreCountedOnce(t *testing.T) {
	w := start(t, storetest.Options{Retention: retaining(t, area+"x", "age=100s")})
	w.feed(every, 5)
	w.append(area+"x", numbers(1, 10))
	w.Advance(81 * time.Second)
	equal(t, w.troubles(), "0 1")

	w.append(area+"y", "a b") // the position stops at b
	w.append(area+"x", "11 12 13")
	w.must(wire.TypeStreamDelete, &wire.StreamDeleteRequest{Route: area + "x"}, nil)
	w.append(area+"x", "14")
	w.hold()
	equal(t, w.drain(), "a b")
	w.is(reading, "position=16 unread=7 unfinished=4 removed=3")
	w.Advance(2 * time.Second)
	w.PowerCut(0)
	equal(t, w.drain(), "1 2 3 4 14")
	w.is(reading, "position=16 unread=0 unfinished=0 removed=9")
}

// S-98
func TestDeletedPassedStreamContinuesWithItsNewRecords(t *testing.T) {
	for records, want := range map[string]string{"": "1 2 3 4", "new": "1 2 3 4 new"} {
		w := start(t, storetest.Options{})
		w.feed(every, smallShares)
		w.append(area+"x", numbers(1, 10))
		w.Settle()
		w.must(wire.TypeStreamDelete, &wire.StreamDeleteRequest{Route: area + "x"}, nil)
		w.Advance(time.Minute)
		if records != "" {
			w.append(area+"x", records)
		}
		equal(t, w.drain(), want)
		equal(t, w.info().Removed, 6)
		w.passes("0 0")
	}
}

// S-98
func TestSeekKeepsPassedRecords(t *testing.T) {
	for _, c := range []struct {
		to   seek
		want string
	}{
		{seek{Start: end, HasStart: true}, numbers(1, 4)},
		{seek{}, numbers(1, 4) + " " + numbers(1, 10)},
		{seek{Position: 2, HasPosition: true}, numbers(1, 4) + " " + numbers(3, 10)},
		{seek{Position: 7, HasPosition: true}, numbers(1, 10)},
		{seek{Position: 10, HasPosition: true}, numbers(1, 10)},
	} {
		w := start(t, storetest.Options{})
		w.feed(every, smallShares)
		w.append(area+"x", numbers(1, 10))
		w.passes("1 6 " + area + "x")
		w.seek(c.to)
		w.PowerCut(0)
		equal(t, w.drain(), c.want)
		w.passes("0 0")
	}
}

// S-98: a stream catches up while the position, which a seek has moved back, is stopped before it.
func TestCatchingUpEndsAtThePosition(t *testing.T) {
	w := start(t, storetest.Options{})
	w.feed(every, smallShares)
	w.append(area+"x", numbers(1, 6))
	w.append(area+"y", "a")
	w.append(area+"x", numbers(7, 10))
	w.passes("1 6 " + area + "x")
	w.Corrupt(store.StreamRecords.At(1, "r/a/y", 0))
	w.seek(seek{Position: 6, HasPosition: true})
	equal(t, w.drain(), "1 a 2 3 4 5 6")
	w.seek(seek{Position: 7, HasPosition: true})
	equal(t, w.drain(), numbers(7, 10))
}

// S-98
func TestUpdateAndDeleteApplyToPassedStreams(t *testing.T) {
	w := start(t, storetest.Options{})
	w.feed("stream://r/*/*", smallShares)
	w.append(area+"x", numbers(1, 7))
	w.append("stream://r/b/y", "a b c d e")
	w.passes("2 4 " + area + "x")
	w.must(wire.TypeStreamUpdateConsumer, &update{
		Queue: jobs, Selector: "stream://r/*/x", Window: smallShares, HasWindow: true,
		ExceptTypes: []string{"6"}, HasExceptTypes: true,
	}, nil)
	w.PowerCut(0)
	equal(t, w.drain(), "1 a 2 b 3 c 4 d 5 7")

	w.append(area+"x", numbers(11, 20))
	w.Advance(2 * time.Second)
	equal(t, w.delete(jobs), true)
	w.PowerCut(0) // a row that is left would fail the start
	w.Check()
}

// S-98
func TestCorruptRecordStopsOnlyItsPassedStream(t *testing.T) {
	w := start(t, storetest.Options{})
	w.feed(every, smallShares)
	w.append(area+"x", numbers(1, 8))
	w.Settle()
	w.Corrupt(store.StreamRecords.At(1, "r/a/x", 5))
	equal(t, w.drain(), numbers(1, 5))
	w.append(area+"y", "a")
	w.Advance(time.Minute)
	equal(t, w.drain(), "a")
	w.is(corrupt, "position=9 unread=3 unfinished=0 removed=0")
	w.logs(1, "offset 5 of the passed stream")
	equal(t, w.troubles(), "1 0")
	w.seek(seek{Position: 9, HasPosition: true})
	equal(t, w.drain(), "7 8")
	w.is(reading, "position=9 unread=0 unfinished=0 removed=0")
}

// ST-16
func TestSalvageNoticesALostPassedStream(t *testing.T) {
	for damage, want := range map[string]string{"sr/a/x": numbers(1, 4) + " " + numbers(1, 6), "": numbers(1, 4)} {
		w := start(t, storetest.Options{})
		w.feed(every, smallShares)
		w.append(area+"x", numbers(1, 6))
		w.Advance(2 * time.Second)
		lost := w.Repair(store.Batch{{Verb: store.Delete, Key: store.StreamConsumers.Key(1, "r/a/jobs", []byte(damage))}})
		equal(t, len(lost), 1)
		equal(t, w.drain(), want)
		w.Check()
	}
}
