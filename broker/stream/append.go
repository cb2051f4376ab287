package stream

import (
	"cmp"
	"fmt"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	textOccupied       = "another append session holds the resource"
	textRecordTooLarge = "route, body and metadata exceed stream_record_bytes_max"
	textWithHeaders    = "route, body, metadata and headers exceed stream_record_bytes_max"
	textCommitTooLarge = "the commit would exceed stream_batch_events_max or stream_batch_bytes_max"
)

func textConflict(next, expected uint64) string {
	return fmt.Sprintf("concurrency conflict: the next offset is %d, not %d", next, expected)
}

// check returns why a record cannot be appended to a route, or nil. A reply must be able to return it (S-12, S-81).
func (r record) check(route pattern.Route) *domain.Rejection {
	_, metadata, body := r.parts()
	room := bounds.StreamRecordBytesMax - len(route.Text()) - len(metadata) - len(r.storedHeaders())
	switch problem := domain.CheckItem(r.files(), len(body), room); {
	case len(body) > room && r.hasHeaders():
		return &domain.Rejection{Code: wire.CodeStreamRecordTooLarge, Text: textWithHeaders}
	case len(body) > room:
		return &domain.Rejection{Code: wire.CodeStreamRecordTooLarge, Text: textRecordTooLarge}
	case problem != "":
		return &domain.Rejection{Code: wire.CodeAttachmentBadRequest, Text: problem}
	}
	return nil
}

// write is an append without an append session: an APPEND_BATCH, or one part of a commit across domains.
type write struct {
	route       pattern.Route
	records     []record
	files       domain.ItemFiles // of an APPEND_BATCH; a commit holds its own
	bytes       uint64
	expected    uint64
	hasExpected bool
	past        past // of the route
}

func (w *write) add(rec record) {
	w.records = append(w.records, rec)
	w.bytes += rec.size()
}

// checkSize applies the limits of an append session (S-12, S-13). It needs no lock.
func (w *write) checkSize(limits *bounds.Limits) *domain.Rejection {
	for _, rec := range w.records {
		if no := rec.check(w.route); no != nil {
			return no
		}
	}
	if int64(len(w.records)) > limits.StreamBatchEventsMax || int64(w.bytes) > limits.StreamBatchBytesMax {
		return &domain.Rejection{Code: wire.CodeStreamRecordTooLarge, Text: textCommitTooLarge}
	}
	return nil
}

// nextOffset returns the next offset of a write's resource, which is nil if it is not in memory.
func (w *write) nextOffset(r *resource) uint64 {
	if r == nil {
		return w.past.end()
	}
	return r.next[inResource]
}

// checkWrite decides whether a write to a resource without another writer can be applied. earlier is the number of records that the same
// request appends to it first, and slots is what the request's earlier writes take; the write adds its own.
func (f *family) checkWrite(w *write, r *resource, earlier uint64, slots *usage) *domain.Rejection {
	if next := w.nextOffset(r) + earlier; w.hasExpected && w.expected != next {
		return &domain.Rejection{Code: wire.CodeStreamConcurrencyConflict, Text: textConflict(next, w.expected)}
	}
	if len(w.records) == 0 || earlier > 0 || r.hasSlot() {
		return nil
	}
	*slots = slots.plus(usageOf(w.route))
	if reason := f.noSlot(*slots); reason != "" {
		return &domain.Rejection{Code: wire.CodeStreamBusy, Text: reason}
	}
	return nil
}

// put adds the records of a checked write to a batch, and returns the offset of the first. It changes nothing else: applyWrite follows.
func (f *family) put(w *write, r *resource, batch *store.Batch) (first uint64) {
	first = w.nextOffset(r)
	for i, rec := range w.records {
		batch.Set(store.StreamRecords.At(f.Number, w.route.Path(), first+uint64(i)), rec)
	}
	return first
}

// applyWrite accepts the records that put has added to a batch, and returns their resource.
func (f *family) applyWrite(w *write, r *resource, batch *store.Batch) *resource {
	if r == nil {
		r = f.create(w.route, w.past)
	}
	f.accept(r, batch, len(w.records), w.bytes)
	return r
}

// AppendBatch appends records in one request. It holds nothing while it waits for its fsync, so appends to one resource share it (S-70, S-71).
func (d *Domain) AppendBatch(s peer.Session, call peer.Call, r pattern.Route, req wire.StreamAppendBatchRequestView) {
	w := &write{route: r.Clone(), records: make([]record, 0, req.Records.Len()), expected: req.ExpectedOffset, hasExpected: req.HasExpectedOffset}
	files, code, text := domain.ParseFiles(req.Files.Owned(), req.Records.Len())
	if code != 0 {
		d.CountAndReplyError(s, call, code, text)
		return
	}
	w.files = files
	for rec := range req.Records.All() {
		headers := rec.Headers.Owned()
		if no := checkHeaders(headers); no != nil {
			d.CountAndReplyError(s, call, no.Code, no.Text)
			return
		}
		w.add(newRecord(rec.Discriminator, rec.Metadata, rec.Body, files.Of(len(w.records)), headers...))
	}
	if no := w.checkSize(d.Limits); no != nil {
		d.CountAndReplyError(s, call, no.Code, no.Text)
		return
	}
	need := store.Adding
	if len(w.records) == 0 {
		need = store.Reading
	}
	path, sync, wait := w.route.Path(), req.Sync, domain.Ms(int64(req.EffectiveWait()))
	bytes := len(w.route.Text()) + int(w.bytes) + len(w.records)*store.Overhead
	d.Execute(s, call, need, bytes, func(f *family, now clock.Instant) {
		f.lookUp(s, call, inResource, path, func(p past) {
			w.past = p
			if r, _ := f.resources.Get(path); f.taken(r) {
				f.await(r, s, call, now.Add(wait), bytes, files, func(call peer.Call) { f.appendBatch(s, call, w, r, sync) })
			} else {
				f.appendBatch(s, call, w, r, sync)
			}
		})
	})
}

func (f *family) appendBatch(s peer.Session, call peer.Call, w *write, r *resource, sync bool) {
	if no := f.checkWrite(w, r, 0, &usage{}); no != nil {
		f.afterWrites(r, s, call, func(call peer.Call) { f.ReplyError(s, call, no.Code, no.Text) }, nil)
		return
	}
	batch := make(store.Batch, 0, len(w.records)+commitOps)
	reply := domain.Encode(&wire.StreamAppendBatchReply{FirstOffset: f.put(w, r, &batch)})
	if len(batch) == 0 {
		f.afterWrites(r, s, call, func(call peer.Call) { s.Reply(call, reply) }, nil)
		return
	}
	reason := f.Store.NoRoom(batch)
	if call.Parked {
		reason = cmp.Or(f.Store.Recheck(store.Adding), reason)
	}
	if reason != "" {
		f.ReplyError(s, call, wire.CodeStreamBusy, reason)
		return
	}
	hold, ok := f.HoldFiles(s, call, w.files...)
	if !ok {
		return
	}
	defer hold.Release()
	r = f.applyWrite(w, r, &batch)
	f.submitCommit(r, batch, f.Hold(s, call), reply, sync)
	f.evictVacant()
}

// submitCommit hands the batch of the commit that was accepted last to the store. The reply precedes what the commit wakes (S-17, S-53).
func (f *family) submitCommit(r *resource, batch store.Batch, request *domain.Pending, reply []byte, sync bool) {
	sequence := f.accepted
	change := store.Change{Batch: batch}
	if !sync {
		change.Within = store.Buffered
		change.Flushed = func() { f.Do(func() { f.publishUpTo(sequence) }) }
	}
	change.Done = func() {
		f.Do(func() {
			r.writing--
			request.Reply(reply)
			if sync {
				f.publishUpTo(sequence)
			}
			f.review(r)
		})
	}
	f.Store.Submit(change)
}

// afterWrites calls answer once the changes that were submitted for a resource are done, because its reply reveals them (ST-04). If the
// request's deadline passes first, it calls late instead. The resource and late may be nil.
func (f *family) afterWrites(r *resource, s peer.Session, call peer.Call, answer func(peer.Call), late func()) {
	if r == nil || r.writing == 0 {
		answer(call)
		return
	}
	request := f.Postpone(s, call)
	f.Submit(nil, store.Buffered, func() {
		if request.Take() {
			answer(request.Call)
		} else if late != nil {
			late()
		}
	})
}
