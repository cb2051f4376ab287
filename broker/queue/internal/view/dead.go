package view

import (
	"cmp"
	"context"
	"encoding/base64"
	"io"
	"strconv"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// DeadLetters lists the dead letters of the selected queues. For a chosen one with a large body, it also yields a
// function that writes the body (T-26).
func (v Admin[F]) DeadLetters(
	ctx context.Context, p *admindispatch.DeadLetters, yield func(adminapi.DeadLetter, func(io.Writer) error) bool,
) error {
	return v.ListDeadLetters(ctx, p.Family, p.Selector, p.LargeBodies.Has, yield)
}

// ListDeadLetters is DeadLetters with any choice of large bodies. A dead letter that cannot be read is marked as
// corrupt, so that it can be found and dropped.
func (v Admin[F]) ListDeadLetters(
	ctx context.Context, number uint32, sel pattern.Selector, wanted func(id uint64) bool,
	yield func(item adminapi.DeadLetter, largeBody func(io.Writer) error) bool,
) error {
	var failed error
	var f *state.Family
	each := func(q *backlog.Queue) bool {
		for x, superseded := deadFrom(f, q, 0); x.Job != nil; x, superseded = deadFrom(f, q, x.Job.ID+1) {
			c, found, err := x.Read(f, false)
			item := deadLetter(x, c)
			item.Superseded, item.Causes = superseded, x.LatestCauses(f)
			if err != nil {
				item.Corrupt, item.Reason = true, rows.Unreadable.String()
			}
			var largeBody func(io.Writer) error
			if found && item.LargeBody && wanted(x.Job.ID) {
				largeBody = func(w io.Writer) error { return f.Store.StreamFile(ctx, w, c.Files.Body) }
				failed = largeBody(io.Discard) // once the body has begun, it is too late to mark it
				if store.IsCorruption(failed) {
					item.Corrupt, item.Headers, largeBody, failed = true, []adminapi.MessageHeader{}, nil, nil
				}
				item.LargeBody = largeBody == nil
			}
			if ctx.Err() != nil || failed != nil || (found || item.Corrupt) && !yield(item, largeBody) {
				return false
			}
		}
		return true
	}
	queuesOf := func(listed F) domain.Ordered[*backlog.Queue] {
		f = listed.State()
		return f.Jobs.Queues()
	}
	err := domain.ListTable(ctx, v.families, number, each, queuesOf, func(q *backlog.Queue) (*backlog.Queue, bool) {
		return q, q.DeadLetters().Len() > 0 && sel.Matches(q.Route)
	})
	return cmp.Or(failed, err)
}

// deadFrom takes the lock and returns the first dead letter from an id on, if there is one.
func deadFrom(f *state.Family, q *backlog.Queue, id uint64) (x state.Snapshot, superseded bool) {
	f.Do(func() {
		if it := q.DeadLetters().Iter(); it.Seek(id) {
			x, superseded = state.SnapshotOf(it.Value()), it.Value().Superseded()
		}
	})
	return x, superseded
}

func deadLetter(x state.Snapshot, c state.Content) adminapi.DeadLetter {
	j, d := x.Job, x.Details
	return adminapi.DeadLetter{
		Route: j.Queue.Route.Text(), ID: strconv.FormatUint(j.ID, 10), Attempts: d.Attempts, Reason: c.Reason,
		DueAt: domain.FormatMs(j.DueMs), SentAt: domain.FormatMs(x.SentMs()), Body: base64.StdEncoding.EncodeToString(c.Body),
		Headers: adminHeaders(c), Size: uint64(x.Size) + uint64(d.LargeBody),
		LargeBody: d.LargeBody > 0, HasAttachment: d.Attached, AttachmentSize: c.Files.Attachment.Size,
		Priority: shownPriority(d.Priority), Group: d.Extras().Group, Unique: d.Extras().Unique,
	}
}
