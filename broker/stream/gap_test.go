package stream_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// purge deletes a stream and waits until its records are removed.
func (w *world) purge(path string) {
	w.must(w.delete(path))
	w.Advance(time.Second)
}

func (c client) expectRemoved(selector string, position uint64) {
	c.t.Helper()
	equal(c.t, fmt.Sprint(selector, " from ", position), c.tryFetch(after(selector, position).strict()), wire.CodeStreamRecordsRemoved)
}

// S-75
func TestFetchPassesGapsOfOtherStreams(t *testing.T) {
	w := newWorld(t, nil, "r/a/brief=age=1s")
	w.put(to(log, "a", "b"))
	w.put(to("r/a/y", "y", "y"))
	w.put(to(log, "c"))
	w.put(to("r/a/brief", "z"))
	w.Advance(2 * time.Second)
	w.purge("r/a/y")
	for range 2 {
		for _, selector := range []string{"r/*/x", "*/*/x", "*/a/x"} {
			w.expectFetch(after(selector, 0).strict(), "a b c @6/6")
			w.expectFetch(after(selector, 2).strict(), "c @6/6")
			w.expectFetch(after(selector, 2), "c @6/6 -3")
		}
		w.expectRemoved("r/**", 2)
		w.restart(0)
	}
	w.drop(log, 1)
	w.expectFetch(after("r/*/x", 2).strict(), "c @6/6")
	w.expectRemoved("r/*/x", 0)

	w.purge(log)
	follower := w.sendFetch(after("r/*/x", 5).strict().waiting())
	w.put(to("r/b/x", "d"))
	w.expectFetched(follower, "d @7/7")
}

// S-75
func TestFetchFailsAtAGapWithAMatchingRecord(t *testing.T) {
	const lost = "r/b/x"
	for name, lose := range map[string]func(*world){
		"dropped":   func(w *world) { w.put(to(lost, "kept")); w.drop(lost, 1) },
		"emptied":   func(w *world) { w.drop(lost, 1) },
		"expired":   func(w *world) { w.Advance(time.Hour) },
		"deleted":   func(w *world) { w.purge(lost) },
		"tombstone": func(w *world) { w.purge(lost); w.restart(0) },
		"recreated": func(w *world) { w.purge(lost); w.put(to(lost, "new")) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, nil, lost+"=age=1h")
			w.put(to(log, "a"))
			w.put(to("r/a/y", "y"))
			w.put(to(lost, "lost"))
			w.put(to(log, "b"))
			w.purge("r/a/y")
			lose(w)
			for _, selector := range []string{"r/*/x", "*/*/x"} {
				equal(t, "next", w.fetch(after(selector, 0).strict()).Next, 1)
				w.expectRemoved(selector, 1)
				w.expectRemoved(selector, 2)
			}
		})
	}
}

// S-75: a matching record that is removed during the read is either returned or reported.
func TestGapThatOpensDuringAFetchIsNotPassed(t *testing.T) {
	for pair := 1; pair <= 8; pair++ {
		w := newWorld(t, nil)
		w.put(to("r/a/y", "y"))
		w.put(to(log, "a"))
		w.put(to("r/b/x", "b"))
		w.put(to(log, "c"))
		w.purge("r/a/y")
		w.during(pair, func() { w.drop("r/b/x", 1) })
		var got fetched
		q := after("r/*/x", 0).strict()
		if code := w.Call(wire.TypeStreamFetch, &q.StreamFetchRequest, &got); code != wire.CodeStreamRecordsRemoved {
			equal(t, fmt.Sprint("removal at pair ", pair), got.String(), "a b c @4/4")
		}
		w.OnRead(nil)
	}
}

// S-75
func TestGapIsNotCheckedAmongTooManyStreams(t *testing.T) {
	w := newWorld(t, nil)
	w.put(to("r/a/y", "y"))
	w.purge("r/a/y")
	for i := range bounds.StorageSliceMax - 1 {
		w.put(to(fmt.Sprint("r/b/", i), "z").buffered())
	}
	w.put(to("s/a/y", "another scope"))
	w.must(w.tryFetch(after("r/*/x", 0).strict()))
	w.put(to(log, "a"))
	w.expectRemoved("r/*/x", 0)
}

// S-75, ST-16
func TestGapIsNotPassedAfterASalvageHasLostRecords(t *testing.T) {
	w := newWorld(t, nil)
	w.put(to("r/a/y", "y"))
	w.purge("r/a/y")
	w.expectFetch(after("r/*/x", 0).strict(), "@1/1")
	var batch store.Batch
	batch.Set(store.StreamGaps.Key(1, "r", nil), store.AppendNumbers(nil, 0))
	w.Store.Submit(store.Change{Batch: batch})
	w.Settle()
	w.expectRemoved("r/*/x", 0)
}

// S-75
func TestFetchWithoutAGapChecksNoStreams(t *testing.T) {
	w := newWorld(t, nil)
	w.put(to("r/a/y", "y"))
	w.purge("r/a/y")
	w.put(to(log, "a"))
	q := after("r/*/x", 1)
	equal(t, "reads", w.reads(func() { w.fetch(q.strict()) }), w.reads(func() { w.fetch(q) }))
}
