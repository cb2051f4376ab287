package stream_test

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// S-10
func TestOneWriterForEachResource(t *testing.T) {
	w := newWorld(t, nil)
	a, other, stranger := w.begin(log), w.connect(), w.connect()
	stranger.FamilyNumber = 2
	equal(t, "same session", w.tryBegin(log), wire.CodeStreamSessionAlreadyActive)
	equal(t, "other session", other.tryBegin(log), wire.CodeStreamSessionAlreadyActive)
	equal(t, "other resource", other.tryBegin("r/a/y"), 0)
	equal(t, "other family", stranger.tryBegin(log), 0)
	for _, path := range []string{"r/a/*", "r/a", "r/__area__/x", "r/a/__realm__"} {
		equal(t, path, w.tryBegin(path), wire.CodeStreamInvalidSelector)
	}
	w.must(a.rollBack())
	equal(t, "after ROLLBACK", other.tryBegin(log), 0)
}

// S-10
func TestBoundsOfAppendSessions(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.StreamSessionsPerSessionMax, l.StreamSessionsPerFamilyMax = 2, 3 })
	a, other := w.begin("r/a/1"), w.connect()
	w.begin("r/a/2")
	equal(t, "third of a session", w.tryBegin("r/a/3"), wire.CodeStreamBusy)
	other.begin("r/a/3")
	equal(t, "fourth of a family", other.tryBegin("r/a/4"), wire.CodeStreamBusy)
	equal(t, "metric", w.Metric("fitz_stream_append_sessions"), 3)
	w.must(a.commit(true))
	other.begin("r/a/4")
}

// S-10: a resource counts from its BEGIN on, and after a restart.
func TestBoundsOfResources(t *testing.T) {
	path := func(n int) string {
		return fmt.Sprint("r/a/", n, strings.Repeat("x", bounds.RouteBytesMax-len(scheme+"r/a/1")))
	}
	for name, limits := range map[string]func(*bounds.Limits){
		"number": func(l *bounds.Limits) { l.StreamsPerFamilyMax = 2 },
		"bytes":  func(l *bounds.Limits) { l.StreamFamilyBytesMax = 2 * bounds.RouteBytesMax },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, limits)
			w.write(path(1), "a")
			a := w.begin(path(2))
			equal(t, "beside an open one", w.tryBegin(log), wire.CodeStreamBusy)
			w.must(a.rollBack())
			w.write(path(3))
			w.write(path(4), "b")
			for range 2 {
				equal(t, "third", w.tryBegin(log), wire.CodeStreamBusy)
				w.write(path(1), "c")
				equal(t, "metric", w.Metric("fitz_stream_resources"), 2)
				w.restart(0)
			}
		})
	}
}

// S-11
func TestExpectedOffset(t *testing.T) {
	w := newWorld(t, nil)
	for next := uint64(0); next < 4; next += 2 {
		a := w.begin(log)
		for right := next; right < next+2; right++ {
			for _, a.next = range []uint64{right - 1, right + 1, right + 1<<32, math.MaxUint64} {
				equal(t, fmt.Sprint(a.next, " for ", right), a.try(recordOf("wrong")), wire.CodeStreamConcurrencyConflict)
			}
			a.next = right
			a.add(fmt.Sprint(right))
		}
		w.must(a.commit(false))
	}
	w.expect(from(log, 0), "0 1 2 3 @4")
}

// S-12: the largest record is read in every scope, and fills a reply of the global one to its last byte.
func TestLargestRecord(t *testing.T) {
	for _, path := range []string{log, "r/a/" + strings.Repeat("x", bounds.RouteBytesMax-len(scheme+"r/a/"))} {
		w := newWorld(t, nil)
		a, room := w.begin(path), bounds.StreamRecordBytesMax-len(scheme+path)
		for _, metadata := range []int{1, 0, room} {
			r := wire.StreamAppendRequest{Body: make([]byte, room-metadata+1), Metadata: make([]byte, metadata), HasMetadata: true}
			equal(t, "one byte more", a.try(r), wire.CodeStreamRecordTooLarge)
			r.Body, r.Discriminator, r.HasDiscriminator = r.Body[1:], strings.Repeat("d", 100), true
			w.must(a.try(r))
		}
		w.must(a.commit(true))
		equal(t, "largest reply", w.read(from("**", 0)).size, bounds.ReplyValueMax)
		for _, selector := range []string{path, "r/a/*", "r/**", "**"} {
			for offset := range uint64(3) {
				p := w.read(from(selector, offset).maxBytes(0))
				e := p.Items[0].Content.Stored.Entry
				equal(t, "items, bytes, position", fmt.Sprint(len(p.Items), len(e.Body)+len(e.Metadata), p.position()), fmt.Sprint(1, room, offset+1))
			}
		}
		equal(t, "LAST", len(w.last(path).Entry.Metadata), room)
	}
}

// S-13
func TestBoundsOfACommit(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.StreamBatchEventsMax, l.StreamBatchBytesMax = 3, 10 })
	a := w.begin(log).add("a", "b", "c")
	equal(t, "fourth record", a.try(recordOf("")), wire.CodeStreamRecordTooLarge)
	w.must(a.commit(true))
	a = w.begin(log).add("dd:ddd")
	equal(t, "eleventh byte", a.try(wire.StreamAppendRequest{Body: []byte("eee"), Metadata: []byte("mmm"), HasMetadata: true}), wire.CodeStreamRecordTooLarge)
	w.must(a.add("fffff").commit(true))
	w.expect(from(log, 0), "a b c ddd fffff @5")
}

// S-14, S-18: offsets of the wider axes follow the order of the commits, not that of the appends.
func TestCommitAssignsOffsets(t *testing.T) {
	w := newWorld(t, nil)
	late := w.begin(log).add("e", "f")
	w.write("r/a/y", "a")
	w.write("r/b/x", "b", "c")
	w.write("s/a/x", "d")
	w.expect(from("**", 0), "a b c d @4")
	w.Advance(time.Second)
	w.must(late.commit(true))
	w.restart(0)
	w.write(log, "g")
	var got []string
	for _, item := range w.read(from("**", 4)).Items {
		e := item.Content.Stored.Entry
		got = append(got, fmt.Sprint(e.ResourceOffset, e.AreaOffset, e.RealmOffset, e.GlobalOffset))
		equal(t, "created_at", int64(e.CreatedAt), storetest.Start.Add(time.Second).UnixMilli())
	}
	equal(t, "offsets", strings.Join(got, ", "), "0 1 3 4, 1 2 4 5, 2 3 5 6")
	equal(t, "second COMMIT", w.Metric("fitz_stream_append_sessions"), 0)
}

// S-14, ST-06
func TestRefusedCommitLeavesItsSession(t *testing.T) {
	w := newWorld(t, nil)
	a := w.begin(log).add("a")
	value := domain.Encode(&wire.StreamCommitRequest{AppendSession: a.id})
	value[len(value)-1] = 2
	equal(t, "mode 2", w.SendValue(wire.TypeStreamCommit, value).Result(nil), wire.CodeStreamInvalidSelector)
	w.Fill(true)
	w.Advance(time.Second)
	equal(t, "APPEND on a full disk", a.try(recordOf("lost")), wire.CodeStreamBusy)
	equal(t, "COMMIT on a full disk", a.commit(true), wire.CodeStreamBusy)
	w.expect(from(log, 0), "@0")
	w.Fill(false)
	w.Advance(time.Second)
	w.must(a.add("b").commit(true))
	w.expect(from(log, 0), "a b @2")
}

// S-14
func TestNoResourceWithoutRecords(t *testing.T) {
	w := newWorld(t, nil)
	w.subscribe("**")
	w.write(log)
	w.must(w.begin(log).add("a").rollBack())
	for range 2 {
		w.Advance(time.Second)
		equal(t, "pushes", len(w.Pushes()), 0)
		equal(t, "metadata", w.info(log).HasMetadata, false)
		equal(t, "resources", w.Metric("fitz_stream_resources"), 0)
		w.restart(0)
	}
}

// S-15
func TestAppendSessionEnds(t *testing.T) {
	w := newWorld(t, nil)
	gone := func(why string, a *writer) {
		t.Helper()
		for _, code := range []wire.Code{a.try(recordOf("a")), a.commit(true), a.rollBack()} {
			equal(t, why, code, wire.CodeStreamSessionNotFound)
		}
	}
	a, idle := w.begin(log), domain.Ms(w.Limits.StreamSessionIdleMs)
	gone("unknown", &writer{client: w.client, id: a.id + 1})
	gone("foreign", &writer{client: w.connect(), id: a.id})
	w.must(a.add("kept").commit(false))
	gone("committed", a)

	a = w.begin(log)
	w.must(a.rollBack())
	gone("rolled back", a)

	a = w.begin(log)
	for range 2 {
		w.Advance(idle - time.Millisecond)
		a.add("forgotten")
	}
	w.Advance(idle)
	gone("idle", a)
	w.Advance(domain.WheelTick)

	other := w.connect()
	other.begin(log).add("left")
	other.End()
	equal(t, "next offset", w.begin(log).next, 1)
	w.expect(from(log, 0), "kept @1")
}

// S-16
func TestEmptyIsAbsent(t *testing.T) {
	w := newWorld(t, nil)
	a := w.begin(log).add("a")
	w.must(a.try(wire.StreamAppendRequest{Body: []byte("b"), HasMetadata: true, HasDiscriminator: true}))
	w.must(a.commit(true))
	w.expect(from(log, 0).where(same("")), "a b @2")
	equal(t, "metadata in READ", w.read(from(log, 1)).Items[0].Content.Stored.Entry.HasMetadata, false)
	equal(t, "metadata in LAST", w.last(log).Entry.HasMetadata, false)
}

// S-17, ST-03
func TestSyncFollowsTheFlush(t *testing.T) {
	w := newWorld(t, nil)
	w.must(w.begin(log).add("buffered").commit(false))
	equal(t, "flushes", w.Metric("fitz_storage_flush_seconds"), 0)
	w.Stall()
	commit := w.begin(log).add("sync").sendCommit(true)
	w.Settle()
	equal(t, "answered", commit.Answered(), false)
	w.Resume()
	w.must(commit.Result(nil))
	equal(t, "flushes", w.Metric("fitz_storage_flush_seconds"), 1)
	w.crash()
	w.expect(from(log, 0), "buffered sync @2")
}

// S-19, W-40: of the BEGIN requests behind a COMMIT, the first whose session is there gets the resource.
func TestBeginWaitsForCommit(t *testing.T) {
	w := newWorld(t, nil)
	leaving := w.connect()
	w.Stall()
	commit := w.begin(log).add("a", "b").sendCommit(true)
	leaving.sendBegin(log)
	first, second := w.sendBegin(log), w.sendBegin(log)
	leaving.End()
	w.begin("r/a/y")
	w.Settle()
	equal(t, "answered", first.Answered() || second.Answered(), false)
	w.Resume()
	w.must(commit.Result(nil))
	a, code := w.begun(first)
	w.must(code)
	equal(t, "next offset", a.next, 2)
	equal(t, "second", second.Result(nil), wire.CodeStreamSessionAlreadyActive)
}

// E-11
func TestDeadlinesOnAStalledDisk(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.StorageWaitingMax = 3 })
	w.Stall()
	commit := w.begin(log).add("a").sendCommit(true)
	begin, read := w.sendBegin(log), w.sendRead(from(log, 0))
	equal(t, "beyond storage_waiting_max", w.tryRead(from(log, 0)), wire.CodeStreamBusy)
	w.Advance(domain.Ms(w.Limits.CommandDeadlineStreamMs) - 1)
	equal(t, "answered", commit.Answered() || begin.Answered() || read.Answered(), false)
	w.Advance(1)
	equal(t, "COMMIT", commit.Result(nil), wire.CodeStreamBackendError)
	equal(t, "BEGIN", begin.Result(nil), wire.CodeStreamBusy)
	equal(t, "READ", read.Result(nil), wire.CodeStreamBusy)
	equal(t, "waiting readers", w.Metric("fitz_stream_waiting_readers"), 0)
	w.Resume()
	equal(t, "next offset", w.begin(log).next, 1)
}

// S-35
func TestIngestMetadata(t *testing.T) {
	const most = 8
	w := newWorld(t, func(l *bounds.Limits) { l.StreamIngestMetadataMax = most })
	begin := func(size int) (*writer, wire.Code) {
		return w.begun(w.Send(wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: scheme + log, IngestMetadata: make([]byte, size), HasIngestMetadata: true}))
	}
	_, code := begin(most + 1)
	equal(t, "beyond the bound", code, wire.CodeStreamInvalidSelector)
	a, code := begin(most)
	w.must(code)
	w.must(a.add("a").commit(true))
	equal(t, "metadata", w.last(log).Entry.HasMetadata, false)
	equal(t, "bytes", w.list(1)[log].Bytes, 1)
}

// S-36: the bound is one for all families, and every end of an append session gives its bytes back.
func TestBytesOfAllAppendSessions(t *testing.T) {
	const size = 10 * store.Overhead
	w := newWorld(t, func(l *bounds.Limits) { l.StreamBatchTotalBytesMax = 2 * size })
	body, stranger := strings.Repeat("b", size), w.connect()
	stranger.FamilyNumber = 2
	for name, end := range map[string]func(*writer){
		"COMMIT":   func(a *writer) { a.must(a.commit(false)) },
		"ROLLBACK": func(a *writer) { a.must(a.rollBack()) },
		"close":    func(a *writer) { a.End() },
		"idle":     func(*writer) { w.Advance(domain.Ms(w.Limits.StreamSessionIdleMs)/2 + time.Second) },
	} {
		holder := w.connect().begin(log).add(body)
		w.Advance(domain.Ms(w.Limits.StreamSessionIdleMs) / 2)
		a := stranger.begin(log)
		equal(t, "before "+name, a.try(recordOf(body)), wire.CodeStreamBusy)
		end(holder)
		w.must(a.add(body).commit(true))
	}
}

// hint is the JSON of a NOTIFY.
type hint struct {
	Event         string `json:"event"`
	FirstResource uint64 `json:"first_resource_offset"`
	LastResource  uint64 `json:"last_resource_offset"`
	FirstArea     uint64 `json:"first_area_offset"`
	LastArea      uint64 `json:"last_area_offset"`
	FirstRealm    uint64 `json:"first_realm_offset"`
	LastRealm     uint64 `json:"last_realm_offset"`
	BatchSize     uint64 `json:"batch_size"`

	id   uint64
	path string
}

// hints takes the pushes of a session. Each has exactly the fields of S-51, and the one event that the broker sends (S-52).
func (c client) hints() (all []hint) {
	c.t.Helper()
	for _, value := range c.Pushes() {
		var push wire.StreamNotify
		equal(c.t, "NOTIFY", push.DecodeValue(value), nil)
		h := hint{id: push.SubscriptionID, path: strings.TrimPrefix(push.ConcreteRoute, scheme)}
		equal(c.t, "JSON", json.Unmarshal([]byte(push.JSON), &h), nil)
		again, _ := json.Marshal(h)
		equal(c.t, "fields", push.JSON, string(again))
		equal(c.t, "event", h.Event, "committed")
		all = append(all, h)
	}
	return all
}

func (c client) expectHints(want ...hint) {
	c.t.Helper()
	if got := c.hints(); !slices.Equal(got, want) {
		c.t.Fatalf("hints %+v, want %+v", got, want)
	}
}

// S-50, S-51, S-52
func TestHintsAreMerged(t *testing.T) {
	w := newWorld(t, nil)
	w.write("r/b/x", "before")
	id, merge := w.subscribe("r/a/*"), domain.Ms(w.Limits.StreamNotifyMergeMs)
	w.write(log, "a", "b")
	w.expectHints(hint{"committed", 0, 1, 0, 1, 1, 2, 2, id, log})
	w.write(log, "c")
	w.write("r/a/y", "has a time of its own")
	w.write("r/b/x", "does not match")
	w.expectHints(hint{"committed", 0, 0, 3, 3, 4, 4, 1, id, "r/a/y"})
	w.Advance(merge - 1)
	w.write(log, "d", "e")
	w.expectHints()
	w.Advance(1)
	w.expectHints(hint{"committed", 2, 4, 2, 5, 3, 7, 3, id, log})
	w.write(log, "f")
	w.expectHints()
	w.Advance(merge)
	w.expectHints(hint{"committed", 5, 5, 6, 6, 8, 8, 1, id, log})
	w.Advance(merge)
	w.write(log, "g")
	w.expectHints(hint{"committed", 6, 6, 7, 7, 9, 9, 1, id, log})
}

// S-51: batch_size agrees with the offsets also when nobody was registered for a part of the time.
func TestHintsAcrossARegistration(t *testing.T) {
	w := newWorld(t, nil)
	w.subscribe(log)
	w.write(log, "a")
	w.write(log, "b")
	w.must(w.Call(wire.TypeStreamUnsubscribe, &wire.StreamUnsubscribeRequest{Selector: scheme + log}, nil))
	w.write(log, "c")
	id := w.subscribe(log)
	w.write(log, "d")
	w.Pushes()
	w.Advance(time.Second)
	w.expectHints(hint{"committed", 1, 3, 1, 3, 1, 3, 3, id, log})
}

// S-33, S-50, W-83
func TestHintsFollowTheFlush(t *testing.T) {
	w := newWorld(t, nil)
	slow := w.connect()
	id, ended := w.subscribe(log), slow.subscribe(log)
	slow.Full = true
	w.must(w.begin(log).add("a").commit(false))
	w.expectHints()
	w.Advance(domain.Ms(w.Limits.StorageFlushMs))
	w.expectHints(hint{"committed", 0, 0, 0, 0, 0, 0, 1, id, log})
	equal(t, "ended registrations", fmt.Sprint(slow.Ended()), fmt.Sprint([]uint64{ended}))
}
