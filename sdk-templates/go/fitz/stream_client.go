package fitz

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// StreamClient appends to logs and reads them. There is one log for each route such as stream://acme/orders/17.
type StreamClient struct{ baseService }

// StreamEntry is a record that is to be appended.
type StreamEntry struct {
	Body     []byte
	Metadata []byte
	Type     string // what the filter of a read or a consumer looks at

	// Headers are strings that readers and consumers get with the record: at most 24 (stream_headers_max), of 3 KiB in
	// all.
	Headers map[string]string
}

// Append stores records at the end of a log, all or none, and returns the offset of the first. Without records it
// returns the next offset. Up to 1024 records (stream_append_records_max) of 64 KiB in all are one request. More need an
// append session, which other writers of the log wait for, at most for the request timeout.
//
// After an error with the outcome unknown, and after the error of ctx, the records may have been stored. After any
// other they were not.
func (s *StreamClient) Append(
	ctx context.Context, route string, o *WriteOptions, entries ...StreamEntry,
) (uint64, error) {
	return s.append(ctx, route, o, nil, entries)
}

var appendOperation = sdk.StreamAppendBatchOperation.Named(sdk.OpStreamAppend)

// errNeedsSession means that records do not fit one request.
var errNeedsSession = errors.New("the records need an append session")

// append stores records in one request if they fit, and otherwise in an append session (S-60).
func (s *StreamClient) append(
	ctx context.Context, route string, o *WriteOptions, expected *uint64, entries []StreamEntry,
) (first uint64, err error) {
	ctx, done := s.engine.beginMoving(ctx, appendOperation, route, s.engine.counted(len(entries)))
	defer func() {
		err = in(sdk.OpStreamAppend, route, err)
		done(err)
	}()
	if o.attachment() != nil && (len(entries) != 1 || expected != nil) {
		return 0, errStrayAttachment
	}
	records, err := s.newRecords(ctx, route, entries)
	if err != nil {
		return 0, err
	}
	files, err := s.uploadLargeRecords(ctx, route, records, o.attachment())
	if err != nil {
		return 0, err
	}
	if first, err = s.appendBatch(ctx, route, o, expected, records, files); err == errNeedsSession {
		return s.appendInSession(ctx, route, o, expected, records, files)
	}
	return first, err
}

// newRecords returns entries in their wire form, with the headers of Hooks.Inject where they fit (S-66).
func (s *StreamClient) newRecords(ctx context.Context, route string, entries []StreamEntry) ([]wire.StreamNewRecord, error) {
	records := make([]wire.StreamNewRecord, len(entries))
	for i, e := range entries {
		r := &records[i]
		r.Body, r.Metadata, r.Discriminator = e.Body, e.Metadata, e.Type
		r.Headers, r.HasHeaders = listHeaders[wire.StreamHeader](e.Headers)
		if err := checkRecordHeaders(r.Headers); err != nil {
			return nil, invalid(err)
		}
	}
	if len(records) > 0 && s.engine.injects() {
		traceRecords(route, records, s.engine.injected(ctx))
	}
	return records, nil
}

// traceRecords adds headers to the records that have room for them, unless their commit could become too large.
func traceRecords(route string, records []wire.StreamNewRecord, added []header) {
	total := 0
	for _, r := range records {
		inline := min(len(r.Body), bounds.StreamRecordBytesMax)
		total += len(route) + inline + len(r.Metadata) + len(r.Discriminator) + headersSize(r.Headers) + headersSize(added)
	}
	if total > bounds.StreamBatchBytesMax {
		return
	}
	for i := range records {
		r := &records[i]
		limit := recordBodyMax(route, r.Metadata, r.Discriminator)
		r.Headers, r.HasHeaders = mergeWithin(r.Headers, added, len(r.Body), limit, checkRecordHeaders)
	}
}

// recordNeeds returns the capabilities that a broker must have for records.
func recordNeeds(records []wire.StreamNewRecord) wire.Capabilities {
	return appendOperation.NeedsOf(&wire.StreamAppendBatchRequest{Records: records})
}

// uploadLargeRecords uploads the bodies that fit no record, and takes them out of the records.
func (s *StreamClient) uploadLargeRecords(
	ctx context.Context, route string, records []wire.StreamNewRecord, attachment *Attachment,
) (all []file, err error) {
	if !slices.ContainsFunc(records, func(r wire.StreamNewRecord) bool { return mayNeedFiles(r.Body, attachment) }) {
		return nil, nil
	}
	if err := appendOperation.Check(route); err != nil {
		return nil, invalid(err)
	}
	parcels := make([]parcel, len(records))
	for i, r := range records {
		limit := recordBodyMax(route, r.Metadata, r.Discriminator) - headersSize(r.Headers)
		parcels[i] = parcel{route: route, body: &records[i].Body, limit: limit, attachment: attachment}
	}
	err = s.engine.uploadLargeBodies(ctx, parcels, func(files []file) error {
		all = files
		return nil // an append session takes any number of records
	})
	return all, err
}

// recordFiles returns the files of one record, as those of a request that has no other.
func recordFiles(all []file, index int) (files []file) {
	for _, f := range all {
		if int64(f.Index) == int64(index) {
			f.Index = 0
			files = append(files, f)
		}
	}
	return files
}

func (s *StreamClient) appendBatch(
	ctx context.Context, route string, o *WriteOptions, expected *uint64, records []wire.StreamNewRecord, files []file,
) (uint64, error) {
	c, op := s.engine, appendOperation
	size := wire.StreamAppendBatchRequestMinSize + len(route)
	if expected != nil {
		size += 8
	}
	if len(files) > 0 {
		size += 1 + 4 + len(files)*wire.StreamFileMinSize // with the flag and the count
	}
	for _, r := range records {
		size += wire.StreamNewRecordMinSize + len(r.Body) + len(r.Metadata) + len(r.Discriminator)
		if r.HasHeaders {
			const framing = 16 // more than the record's index and flags in the trailing list, and that list's count
			size += framing + headersSize(r.Headers)
		}
	}
	if size > bounds.RecordValueMax || len(records) > bounds.StreamAppendRecordsMax {
		return 0, errNeedsSession
	}
	batch := &wire.StreamAppendBatchRequest{Route: route, Records: records, Sync: o.sync(), Wait: c.writerWaitMs()}
	batch.ExpectedOffset, batch.HasExpectedOffset = optional(expected)
	batch.Files, batch.HasFiles = listFiles[wire.StreamFile](files)
	d, err := newDraft(op, route, batch)
	if err != nil {
		return 0, err
	}
	var reply wire.StreamAppendBatchReply
	err = c.resend(ctx, recordNeeds(records), size, func(s *session) error {
		if !s.fits(op.Type, d.encoded()) {
			return errNeedsSession
		}
		return s.write(ctx, op.Type, d, &reply)
	})
	return reply.FirstOffset, err
}

func (s *StreamClient) appendInSession(
	ctx context.Context, route string, o *WriteOptions, expected *uint64, records []wire.StreamNewRecord, files []file,
) (first uint64, err error) {
	c := s.engine
	var begun wire.StreamBeginWaitReply
	begin := step{wire.TypeStreamBeginWait, &wire.StreamBeginWaitRequest{Route: route, Wait: c.writerWaitMs()}, &begun}
	rollback := func() step {
		request := &wire.StreamRollbackRequest{AppendSession: begun.AppendSession}
		return step{typ: wire.TypeStreamRollback, message: request}
	}
	err = c.transact(ctx, appendOperation, route, begin, rollback, func(ctx context.Context, t *transaction) error {
		if first = begun.NextOffset; expected != nil && *expected != first {
			text := fmt.Sprintf("the next offset is %d, not %d", first, *expected)
			return ownRefusal(wire.CodeStreamConcurrencyConflict, text)
		}
		if err := t.session.require(recordNeeds(records)); err != nil {
			return err
		}
		for i, e := range records {
			record := &wire.StreamAppendRequest{
				AppendSession: begun.AppendSession, ExpectedOffset: first + uint64(i), Body: e.Body,
				Metadata: e.Metadata, HasMetadata: len(e.Metadata) > 0,
				Discriminator: e.Discriminator, HasDiscriminator: e.Discriminator != "",
				Headers: e.Headers, HasHeaders: e.HasHeaders,
			}
			record.Files, record.HasFiles = listFiles[wire.StreamFile](recordFiles(files, i))
			if err := t.write(ctx, step{wire.TypeStreamAppend, record, &wire.StreamAppendReply{}}); err != nil {
				return err
			}
		}
		commit := &wire.StreamCommitRequest{AppendSession: begun.AppendSession, Sync: o.sync()}
		return t.commit(ctx, step{wire.TypeStreamCommit, commit, &wire.StreamCommitReply{}})
	})
	if err != nil {
		return 0, err
	}
	return first, nil
}

// StreamWriter appends to a log only at the offset that it expects.
type StreamWriter struct {
	streams *StreamClient
	route   string
	options WriteOptions
	offset  atomic.Uint64
}

// Writer returns a writer that expects offset to be the next one of a log: 0 for a new log. Nothing is sent.
func (s *StreamClient) Writer(route string, offset uint64, o *WriteOptions) *StreamWriter {
	w := &StreamWriter{streams: s, route: route, options: WriteOptions{Buffered: !o.sync(), Attachment: o.attachment()}}
	w.offset.Store(offset)
	return w
}

// Append is StreamClient.Append, and fails with stream.concurrency_conflict unless the log is where the writer expects
// it. Only a success moves the writer. So records whose outcome is unknown can be appended again without being stored
// twice: for the only writer of a log, with sync, the conflict then means that they were stored the first time.
func (w *StreamWriter) Append(ctx context.Context, entries ...StreamEntry) (uint64, error) {
	expected := w.Offset()
	first, err := w.streams.append(ctx, w.route, &w.options, &expected, entries)
	if err == nil {
		w.offset.CompareAndSwap(expected, first+uint64(len(entries)))
	}
	return first, err
}

// Offset returns the offset that the writer expects to be the next one.
func (w *StreamWriter) Offset() uint64 { return w.offset.Load() }

// describe asks for something about one log. The wire would also take a pattern, and answer nothing.
func (s *StreamClient) describe(
	ctx context.Context, op sdk.Operation, route string, m sdk.Message, reply sdk.Reply,
) error {
	op.Check = sdk.StreamBeginOperation.Check
	return s.engine.ask(ctx, &op, route, m, reply)
}

// Last returns the latest record of a log, and whether there is one.
func (s *StreamClient) Last(ctx context.Context, route string) (record StreamRecord, found bool, err error) {
	var reply wire.StreamLastReply
	err = s.describe(ctx, sdk.StreamLastOperation, route, &wire.StreamLastRequest{Route: route}, &reply)
	if err != nil || !reply.HasEntry {
		return record, false, err
	}
	e := &reply.Entry
	record, err = s.engine.wholeRecord(ctx, wire.StreamFetchedRecord{
		ConcreteRoute: route, ResourceOffset: e.ResourceOffset, AreaOffset: e.AreaOffset, RealmOffset: e.RealmOffset,
		Body: e.Body, Metadata: e.Metadata, CreatedAt: e.CreatedAt, Discriminator: reply.Discriminator, Headers: reply.Headers,
	}, inResource, payloadsOf(reply.Files, 0))
	return record, err == nil, err
}

// StreamInfo describes a log. Of one that was never written every field is 0.
type StreamInfo struct {
	First, Next         uint64        // the records with First <= offset < Next are kept
	AreaNext, RealmNext uint64        // the next offsets of its area and its realm
	MaxAge              time.Duration // at which the broker removes records; 0: none
	MaxBatchRecords     uint64        // of one Append
	MaxBatchBytes       uint64
}

// Info describes a log.
func (s *StreamClient) Info(ctx context.Context, route string) (StreamInfo, error) {
	var reply wire.StreamGetMetadataReply
	err := s.describe(ctx, sdk.StreamGetMetadataOperation, route, &wire.StreamGetMetadataRequest{Route: route}, &reply)
	m := &reply.Metadata
	info := StreamInfo{
		First: m.First, AreaNext: m.AreaWatermark, RealmNext: m.RealmWatermark,
		MaxAge: sdk.Time(m.TTLSeconds, secondMs), MaxBatchRecords: m.MaxBatchEvents, MaxBatchBytes: m.MaxBatchBytes,
	}
	if m.HasLast {
		info.Next = m.Last + 1
	}
	if !m.HasFirst {
		info.First = info.Next
	}
	return info, err
}

func (*StreamClient) receivers() receivers {
	return receivers{wire.TypeStreamNotify: pushReceiver(&sdk.StreamFeed, decodeStreamHint)}
}

func decodeStreamHint(value []byte) (uint64, any, error) {
	var view wire.StreamNotifyView
	err := view.DecodeValue(value)
	return routed(&route.Stream, view.SubscriptionID, view.ConcreteRoute, Notice{}, err)
}
