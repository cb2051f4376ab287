package store_test

import (
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// writeDeletionLayouts stores a tombstone with its counters, and the head of a stream whose deletion is unfinished. No time may pass
// afterwards, or retention would finish that.
func writeDeletionLayouts(t *testing.T, w *storetest.World, s *storetest.Session) {
	call := func(typ wire.MessageType, request domain.Message) {
		t.Helper()
		if code := s.Call(typ, request, nil); code != 0 {
			t.Fatalf("%v: %v", typ, code)
		}
	}
	appendRecords := func(route string, count int) {
		records := make([]wire.StreamNewRecord, count)
		for i := range records {
			records[i].Body = []byte("deleted")
		}
		call(wire.TypeStreamAppendBatch, &wire.StreamAppendBatchRequest{Route: route, Records: records, Sync: true})
	}
	const buried, again = "stream://r/a/buried", "stream://r/a/again"
	appendRecords(buried, 1)
	appendRecords(again, 2)
	w.Advance(time.Second)
	appendRecords(buried, 2)
	call(wire.TypeStreamDelete, &wire.StreamDeleteRequest{Route: buried}) // uses up the budget of retention
	call(wire.TypeStreamDelete, &wire.StreamDeleteRequest{Route: again})
	appendRecords(again, 1)
}

// describeIdentity writes the row of the data's identity, with its random part replaced.
func describeIdentity(t *testing.T, out io.Writer) {
	row := store.Restored(storetest.Start)[0]
	floor, ok := store.ReadNumbers(row.Value, new(uint64))
	if !ok {
		t.Fatalf("the identity %x does not begin with a number", row.Value)
	}
	fmt.Fprintf(out, "identity %x = (uvarint) %x\n", row.Key, floor)
}

// writeStreamControlLayouts stores a record with headers, and the retention that a client has set.
func writeStreamControlLayouts(t *testing.T, s *storetest.Session) {
	const route = "stream://r/a/controlled"
	record := wire.StreamNewRecord{
		Body: []byte("body"), Metadata: []byte("met"), Discriminator: "di",
		Headers: []wire.StreamHeader{{Key: "name", Value: "value"}, {Key: "empty"}}, HasHeaders: true,
	}
	batch := &wire.StreamAppendBatchRequest{Route: route, Records: []wire.StreamNewRecord{record}, Sync: true}
	if code := s.Call(wire.TypeStreamAppendBatch, batch, nil); code != 0 {
		t.Fatalf("append: %v", code)
	}
	limits := &wire.StreamSetRetentionRequest{Route: route, MaxAge: 7_000_000, HasMaxAge: true, MaxBytes: 900, HasMaxBytes: true}
	if code := s.Call(wire.TypeStreamSetRetention, limits, nil); code != 0 {
		t.Fatalf("retention: %v", code)
	}
}
