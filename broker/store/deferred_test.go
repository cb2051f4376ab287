package store_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// ST-02, ST-03
func TestDeferredBatchWaitsForTheNextChangeOrItsTime(t *testing.T) {
	const delay = bounds.StorageFlushMs * time.Millisecond / 2
	w := storetest.New(t, storetest.Options{})
	key := store.QueueReasons.At(1, "", 1)
	set := func(value string) store.Batch { return store.Batch{{Key: key, Value: []byte(value)}} }
	w.Settle()
	before := w.Metric("fitz_storage_flush_seconds")
	expect := func(want string, flushes float64) {
		t.Helper()
		w.Settle()
		if value, _, _ := w.Store.Get(key); string(value) != want {
			t.Fatalf("the value is %q, want %q", value, want)
		}
		expectMetric(t, w, "fitz_storage_flush_seconds", before+flushes)
	}

	w.Store.Defer(set("first"))
	expect("", 0)
	w.Store.Submit(store.Change{Batch: set("second")})
	expect("second", 1)

	w.Advance(delay / 2)
	w.Store.Defer(set("third"))
	w.Advance(delay / 2) // the time of the first
	expect("second", 1)
	w.Advance(delay / 2)
	expect("third", 2)

	w.Store.Defer(set("last"))
	w.Restart(0)
	if value, _, _ := w.Store.Get(key); string(value) != "last" {
		t.Errorf("after a restart the value is %q", value)
	}
}
