package stream_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func (c client) sendDelete(path string) *storetest.Request {
	return c.Send(wire.TypeStreamDelete, &wire.StreamDeleteRequest{Route: scheme + path})
}

func (c client) delete(path string) wire.Code {
	c.t.Helper()
	return c.Call(wire.TypeStreamDelete, &wire.StreamDeleteRequest{Route: scheme + path}, nil)
}

// rows counts the rows of a table.
func (w *world) rows(table store.Table) (n int) {
	equal(w.t, "scan", w.Store.Each(table, func(store.Key, []byte) bool { n++; return true }), nil)
	return n
}

// S-76: the deletion is complete at once, while its records are removed over a long time and a crash.
func TestDeleteOfALargeStream(t *testing.T) {
	const size = 3 * bounds.StorageSliceMax
	w := newWorld(t, func(l *bounds.Limits) { l.StreamRetentionBytesPerSec, l.StreamsPerFamilyMax = 10_000, 2 })
	w.put(to("r/a/y", "kept"))
	w.fill(log, size, "x")
	a := w.begin(log)
	equal(t, "with an append session", w.delete(log), wire.CodeStreamSessionAlreadyActive)
	w.must(a.rollBack())
	w.must(w.delete(log))
	w.crash()
	equal(t, "records that are still stored", w.rows(store.StreamRecords) > bounds.StorageSliceMax, true)
	equal(t, "listed", len(w.list(1)), 1)
	equal(t, "GET_METADATA, LAST", w.info(log).HasMetadata || w.last(log).HasEntry, false)
	w.expectFetch(after(log, 0), fmt.Sprint("@", size, "/", size, " -", size))
	w.expect(from("**", 0), fmt.Sprint("kept @", size+1))
	w.put(to("r/a/z", "takes its slot"))
	equal(t, "at the limit", w.tryBatch(to(log, "x")), wire.CodeStreamBusy)
	w.must(w.delete("r/a/z"))

	equal(t, "continues", w.put(to(log, "new")), size)
	for range 2 {
		w.expectFetch(after("r/a/*", 0), fmt.Sprint("kept new @", size+3, "/", size+3, " -", size+1))
		equal(t, "listed", fmt.Sprint(w.list(1)[log].First, w.list(1)[log].Bytes, w.info(log).Metadata.RecordCount), fmt.Sprint(size, 3, 1))
		w.Check()
		w.Advance(time.Minute)
	}
	equal(t, "rows", fmt.Sprint(w.rows(store.StreamRecords), w.rows(store.StreamCommits), w.rows(store.StreamHeads)), "2 6 2")
}

// S-76, ST-04, ST-06
func TestDeleteTakesItsPlaceAmongAppends(t *testing.T) {
	w := newWorld(t, nil)
	w.must(w.delete(log))
	equal(t, "rows for an unknown stream", w.rows(store.StreamHeads)+w.rows(store.StreamTombstones), 0)
	w.Stall()
	w.sendBatch(to(log, "a").buffered())
	deleted, again, info := w.sendDelete(log), w.sendDelete(log), w.Send(wire.TypeStreamGetMetadata, &wire.StreamGetMetadataRequest{Route: scheme + log})
	w.sendBatch(to(log, "b"))
	read := w.sendFetch(after("**", 0))
	w.Settle()
	equal(t, "answered before the fsync", deleted.Answered() || again.Answered() || info.Answered() || read.Answered(), false)
	w.Resume()
	w.must(deleted.Result(nil) | again.Result(nil))
	w.expectFetched(read, "b @2/2 -1")
	w.Check()
	w.Fill(true)
	w.Advance(time.Second)
	w.must(w.delete(log))
	w.Advance(time.Second)
	equal(t, "rows", w.rows(store.StreamRecords)+w.rows(store.StreamHeads), 0)
}

// S-77, S-18: also when the whole area and realm have left memory.
func TestEmptyStreamsYieldTheirSlots(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.StreamsPerFamilyMax = 2 }, "**=age=1s")
	for round := range uint64(2) {
		for n := range uint64(5) {
			equal(t, "offset", w.put(to(fmt.Sprint(n, "/a/x"), "x")), round)
			r := w.fetch(after("**", 5*round+n)).Records[0]
			equal(t, "wider offsets", fmt.Sprint(r.AreaOffset, r.RealmOffset, r.GlobalOffset), fmt.Sprint(round, round, 5*round+n))
			w.Advance(3 * time.Second)
		}
		w.restart(0)
		w.Check()
		equal(t, "loaded", w.Metric("fitz_stream_resources"), 2)
		equal(t, "last offset of an evicted one", fmt.Sprint(w.info("0/a/x").HasMetadata, w.info("0/a/x").Metadata.Last), fmt.Sprint(true, round))
		w.expectFetch(after("0/a/*", 0), fmt.Sprint("@", round+1, "/", round+1, " -", round+1))
	}
	w.must(w.delete("0/a/x"))
	w.restart(0)
	equal(t, "evicted, then deleted", w.info("0/a/x").HasMetadata, false)
}

// S-18: while one append looks for the tombstone, its stream comes and goes once more.
func TestLookupOfATombstoneIsOvertaken(t *testing.T) {
	for others, want := range map[int]wire.Code{0: 0, bounds.StorageSliceMax + 1: wire.CodeStreamBusy} {
		w := open(t, storetest.Options{Memory: true})
		w.put(to(log, "a"))
		w.must(w.delete(log))
		w.Advance(time.Second)
		s := w.Stream().NewShare(1)
		r, _ := w.selector(log).Point()
		s.Add(0, r, wire.CommitPartAppend{ExpectedOffset: 2, HasExpectedOffset: true}, store.Files{})
		s.Prepare()
		w.put(to(log, "b"))
		w.must(w.delete(log))
		w.Advance(time.Second)
		for n := range others {
			w.must(w.begin(fmt.Sprint("other/a/", n)).rollBack())
		}
		s.Lock().Lock()
		var got wire.Code
		if no := s.Check(); no != nil {
			got = no.Code
		}
		s.Lock().Release()()
		equal(t, "result", got, want)
	}
}
