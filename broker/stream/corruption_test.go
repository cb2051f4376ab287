package stream_test

import (
	"io"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// ST-13: a reader gets the records in front of a corrupt one and then an error. It never passes it unawares.
func TestReadEndsAtCorruption(t *testing.T) {
	w := newWorld(t, nil)
	w.write(log, "a")
	w.write(log, "b", "c")
	w.write("r/a/y", "d")
	w.Corrupt(store.StreamRecords.At(1, log, 1))
	for _, selector := range []string{log, "r/a/*", "**"} {
		equal(t, selector, w.read(from(selector, 0)).position(), 1)
		equal(t, selector, w.tryRead(from(selector, 1)), wire.CodeStorageCorrupt)
	}
	w.expect(from("**", 2), "c d @4")
	w.Corrupt(store.StreamCommits.At(1, "r/a", 3))
	equal(t, "a corrupt reference", w.tryRead(from("r/a/*", 3)), wire.CodeStorageCorrupt)
	w.Corrupt(store.StreamRecords.At(1, log, 2))
	equal(t, "LAST", w.Call(wire.TypeStreamLast, &wire.StreamLastRequest{Route: scheme + log}, nil), wire.CodeStorageCorrupt)
	equal(t, "the backup fails", store.IsCorruption(w.Store.Backup(t.Context(), io.Discard)), true)
}

// ST-13: retention and a drop remove what is in front of a corrupt record, and continue with the other streams.
func TestRetentionStopsAtCorruption(t *testing.T) {
	w := newWorld(t, nil, "**=age=1h")
	w.write(log, "a", "b", "c")
	w.write("r/a/y", "d")
	w.Corrupt(store.StreamRecords.At(1, log, 1))
	w.Advance(3 * time.Hour)
	equal(t, "first", w.first(log), 1)
	equal(t, "first of another stream", w.first("r/a/y"), 1)
	equal(t, "attempts", w.Metric("fitz_storage_corruptions_total"), 1)

	w.write("r/a/y", "e")
	changed, err := w.Stream().Drop(t.Context(), 1, w.selector("**"), 100, time.Time{}, false)
	equal(t, "the drop fails", store.IsCorruption(err), true)
	equal(t, "dropped", changed.Count, 1)
}
