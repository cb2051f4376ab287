package consumer_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// S-92, S-98: power fails at random operations of the disk, while records are appended and jobs finish.
// A job is finished by rejecting it, so the queue keeps every job that was ever made. Streams
// outgrow their shares, so the consumer passes them and catches up, within a limit in some runs.
func TestEachRecordMakesOneJobAcrossPowerCuts(t *testing.T) {
	seeds := uint64(6)
	if *full {
		seeds = 300
	}
	passed := uint32(0)
	for seed := range seeds {
		limits := func(l *bounds.Limits) { l.StreamConsumerPassedStreamsMax = []int64{9, 1}[seed/3%2] }
		w, random := start(t, storetest.Options{Seed: seed, Limits: limits}), rand.New(rand.NewPCG(seed, 1))
		selector := []string{every, "stream://**", "stream://*/a/*"}[seed%3]
		equal(t, w.create(creation{
			Queue: jobs, Selector: selector, Window: 10, HasWindow: true, ExceptTypes: []string{"skip"}, HasExceptTypes: true,
		}), 0)
		for range 12 {
			w.CutAfter(1 + random.IntN(25))
			for s := w.session(); !w.Dark(); {
				churn(w, s, random)
			}
			w.PowerCut(time.Second)
			passed += w.info().PassedStreams
		}
		for w.info().Lag > 0 {
			equal(t, w.work(100, wire.QueueOutcomeReject) != "", true)
		}
		var made, stored []string
		for _, job := range w.peek(jobs) {
			made = append(made, header(job.Headers, "fitz-stream")+"@"+header(job.Headers, "fitz-offset")+"="+string(job.Body))
		}
		var page wire.StreamFetchReply
		w.must(wire.TypeStreamFetch, &wire.StreamFetchRequest{Selector: selector, Limit: 1000}, &page)
		equal(t, page.Next, page.End)
		for _, r := range page.Records {
			if string(r.Body) != "skip" {
				stored = append(stored, fmt.Sprintf("%s@%d=%s", r.ConcreteRoute, r.ResourceOffset, r.Body))
			}
		}
		slices.SortStableFunc(made, byStream)
		slices.SortStableFunc(stored, byStream)
		if len(stored) == 0 || strings.Join(made, " ") != strings.Join(stored, " ") {
			t.Fatalf("seed %d:\njobs    %q\nrecords %q", seed, made, stored)
		}
		w.Check()
		w.Close()
	}
	if passed == 0 {
		t.Fatal("no power cut has met a passed stream")
	}
}

// byStream orders "route@offset=body" by its route alone.
func byStream(a, b string) int {
	return strings.Compare(a[:strings.Index(a, "@")], b[:strings.Index(b, "@")])
}

// churn does one random thing, whose reply a power cut may take.
func churn(w world, s *storetest.Session, random *rand.Rand) {
	switch random.IntN(5) {
	case 0:
		w.Advance(time.Second)
	case 1, 2:
		var taken wire.QueueTakeReply
		if s.Call(wire.TypeQueueTake, taking(3), &taken) == 0 && len(taken.Deliveries) > 0 {
			s.Call(wire.TypeQueueSettle, settling(wire.QueueOutcomeReject, taken.Deliveries), nil)
		}
	default:
		words := []string{"skip", "%d", "%[1]d skip %[1]dx", "%[1]d %[1]da %[1]db skip %[1]dc %[1]dd"}[random.IntN(4)]
		if words != "skip" {
			words = fmt.Sprintf(words, random.Uint32())
		}
		request := appending([]string{area + "x", area + "y", "stream://r/b/x"}[random.IntN(3)], words)
		request.Sync = random.IntN(2) == 0
		s.Call(wire.TypeStreamAppendBatch, request, nil)
	}
}

func TestRestoreReturnsToThePositionOfTheBackup(t *testing.T) {
	w := start(t, storetest.Options{})
	w.feed(every, 1)
	w.append(area+"x", "a b")
	var backup bytes.Buffer
	equal(t, w.Store.Backup(t.Context(), &backup), nil)
	equal(t, w.complete(1)+w.complete(1), "ab")
	w.append(area+"x", "c")
	w.Restore(backup.Bytes())
	w.append(area+"x", "d")
	equal(t, w.complete(1)+w.complete(1)+w.complete(1), "abd")
	summary, err := w.Consumer().Check()
	equal(t, fmt.Sprint(summary, err), "stream consumers: 1<nil>")
}

// ST-16
func TestSalvage(t *testing.T) {
	definition, position := store.StreamConsumers.Key(1, "r/a/jobs", nil), store.StreamConsumers.Key(1, "r/a/jobs", []byte("p"))
	const name = `the consumer of "queue://r/a/jobs"`
	for _, c := range []struct {
		damage     store.Op
		lost, jobs string
	}{
		{store.Op{Verb: store.Delete, Key: definition}, "tenant 1, " + name, "a"},
		{store.Op{Verb: store.Set, Key: definition, Value: []byte{1}}, "tenant 1, " + name + " is malformed", "a"},
		{
			store.Op{Verb: store.Delete, Key: position},
			"tenant 1, the position of " + name + ", which starts again at the first record", "a a b",
		},
		{store.Op{Verb: store.Set, Key: position, Value: store.AppendNumbers(nil, 99, 0)}, "", "a b"},
	} {
		w := start(t, storetest.Options{})
		w.feed(every, 0)
		w.append(area+"x", "a")
		equal(t, strings.Join(w.Repair(store.Batch{c.damage}), "|"), c.lost)
		w.append(area+"x", "b")
		w.has(c.jobs)
		w.Check()
	}
}
