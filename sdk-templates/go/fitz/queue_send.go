package fitz

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// enqueue sends an ENQUEUE or ENQUEUE_BATCH. One with a key or a parent is resent after a lost session.
func (c *engine) enqueue(
	ctx context.Context, e *encoder, message sdk.Message, attachment *Attachment, resends bool, reply sdk.Reply,
) (err error) {
	op, count := e.op, 1
	if batch, ok := message.(*wire.QueueEnqueueBatchRequest); ok {
		count = len(batch.Entries)
	}
	ctx, done := c.beginMoving(ctx, op, e.route, c.counted(count))
	defer func() {
		err = in(op.Name, e.route, err)
		done(err)
	}()
	if err := c.checkOwnKeyOfSend(ctx, message); err != nil {
		return err
	}
	d, err := c.draftTraced(ctx, op, message, func(m sdk.Message) (*draft, error) {
		if one, ok := m.(*wire.QueueEnqueueRequest); ok {
			return c.draftMessage(ctx, op, one, attachment)
		}
		return c.draftBatch(ctx, op, m.(*wire.QueueEnqueueBatchRequest))
	})
	if err != nil {
		return err
	}
	send := sending{engine: c, op: op, draft: d, reply: reply, needs: op.NeedsOf(message)}
	if resends {
		return send.untilAnswered(ctx)
	}
	_, err = send.once(ctx, ctx)
	return err
}

// sending is an ENQUEUE or ENQUEUE_BATCH on its way to the broker.
type sending struct {
	engine  *engine
	op      *sdk.Operation
	draft   *draft
	reply   sdk.Reply
	needs   wire.Capabilities // of the request before its entries moved to an upload
	writeBy time.Duration     // see request.writeBy
}

// once writes the request at most once, and returns when it did so. It waits for a session until connecting ends.
func (x *sending) once(ctx, connecting context.Context) (sent time.Duration, _ error) {
	for {
		s, err := x.engine.ready(connecting, x.draft.size, 0)
		if err == nil {
			err = s.require(x.needs | x.op.NeedsOf(x.draft.message))
		}
		if err != nil {
			return 0, err
		}
		r := x.draft.request(x.op.Type)
		r.writeBy, r.successes = x.writeBy, &x.engine.unsynced().writes
		if err := s.exchange(ctx, r, x.reply); !isUnsent(err) {
			return r.sent, err
		}
	}
}

// untilAnswered writes the request in one session after another, within the request timeout and for as long as the
// broker surely remembers its key.
func (x *sending) untilAnswered(ctx context.Context) error {
	clock := x.engine.clock
	deadline := clock.Now() + x.engine.options.limits.RequestTimeout
	sent, lost := x.once(ctx, ctx)
	if !isSessionLoss(lost) {
		return lost
	}
	now := clock.Now()
	x.writeBy = min(sent+sdk.DefaultQueueKeyedResend, deadline)
	if now >= x.writeBy {
		return lost
	}
	limited, cancel := withTimeout(ctx, clock, deadline-now, errLate)
	defer cancel()
	connecting, cancel := withTimeout(limited, clock, x.writeBy-now, errLate)
	defer cancel()
	err := lost
	for isSessionLoss(err) {
		_, err = x.once(limited, connecting)
	}
	if err == errLate || isContext(err) && ctx.Err() == nil || CodeOf(err) == sdk.CodeRequestTimeout {
		return lost
	}
	return afterSending(err) // even a rejection says nothing about the first request
}

// draftMessage encodes an ENQUEUE. It names the attachment, and uploads a large body.
func (c *engine) draftMessage(
	ctx context.Context, op *sdk.Operation, m *wire.QueueEnqueueRequest, attachment *Attachment,
) (*draft, error) {
	if mayNeedFiles(m.Body, attachment) {
		parcels := []parcel{queueParcel(m.Route, &m.Body, attachment)}
		err := c.uploadLargeBodies(ctx, parcels, func(files []file) error {
			m.Files, m.HasFiles = listFiles[wire.QueueFile](files)
			_, err := encode(op, m.Route, m)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return newDraft(op, m.Route, m)
}

// draftBatch encodes an ENQUEUE_BATCH, and uploads what does not fit it.
func (c *engine) draftBatch(ctx context.Context, op *sdk.Operation, m *wire.QueueEnqueueBatchRequest) (*draft, error) {
	if len(m.Entries) > bounds.QueueBatchMax {
		return nil, invalid(fmt.Errorf("a batch holds at most %d messages (queue_batch_max), not %d",
			bounds.QueueBatchMax, len(m.Entries)))
	}
	if !slices.ContainsFunc(m.Entries, func(e wire.QueueEntry) bool { return mayNeedFiles(e.Body, nil) }) {
		if d, err := newDraft(op, m.Route, m); err == nil {
			return d, nil
		}
	}
	entries := slices.Clone(m.Entries) // an outbox sends them again
	b := bundle{route: m.Route}
	for i := range entries {
		b.parcels = append(b.parcels, queueParcel(m.Route, &entries[i].Body, nil))
	}
	b.item = func(i int) sdk.Message { return &wire.QueueEnqueueBatchRequest{Entries: entries[i : i+1]} }
	b.draft = func(files []file, upload *uuid) (*draft, error) {
		request := *m
		request.Entries = entries
		request.Files, request.HasFiles = listFiles[wire.QueueFile](files)
		if upload != nil {
			request.Entries, request.Upload, request.HasUpload = nil, *upload, true
		}
		return newDraft(op, m.Route, &request)
	}
	return c.uploadBundle(ctx, b)
}

// checkLaterFields reports an invalid later field of an entry. The entry's own encoding lacks them, so it encodes a batch.
func checkLaterFields(entry wire.QueueEntry) error {
	if sdk.EntryNeeds(&entry) == 0 {
		return nil
	}
	entry.Body = nil
	_, err := (&wire.QueueEnqueueBatchRequest{Entries: []wire.QueueEntry{entry}}).AppendValue(nil)
	return err
}
