package queue

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"math"
	"strconv"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file shows jobs, dead letters and records to the admin interface.

// shownStates are the states as operators see them. Jobs in any other state are not listed.
var shownStates = [backlog.States]string{
	backlog.Ready:     adminapi.QueueMessageStateReady,
	backlog.Delayed:   adminapi.QueueMessageStateDelayed,
	backlog.Blocked:   adminapi.QueueMessageStateBlocked,
	backlog.Suspended: adminapi.QueueMessageStateBlocked,
	backlog.Dead:      adminapi.QueueMessageStateDead,
	backlog.Reserved:  adminapi.QueueMessageStateReserved,
	backlog.Settling:  adminapi.QueueMessageStateReserved,
}

// shown returns how many jobs are listed in a state, or for the empty string in any.
func shown(q *backlog.Queue, state string) (n uint64) {
	counts := q.Shown()
	for s, name := range shownStates {
		if name != "" && (state == "" || name == state) {
			n += counts[s]
		}
	}
	return n
}

// glimpse is a moment of a job, without what the store has of it.
type glimpse struct {
	snapshot
	family *family
	item   adminapi.QueueMessage
	dying  bool // an operator's reason may have replaced its last error, and is not durable yet
}

// complete reads the rest of the item, without the lock. A job that was removed meanwhile is not listed.
func (g *glimpse) complete(maxBytes int) (_ content, listed bool) {
	c, found, err := g.read(g.family, false)
	if g.dying && g.details.ReasonBytes > 0 && g.family.Store.Flush() != nil {
		c.reason = "" // this lifetime has ended, and the reason may be lost
	}
	g.item.Body, g.item.Headers, g.item.LastError = domain.Excerpt(c.body, maxBytes), c.adminHeaders(), c.reason
	g.item.AttachmentSize = c.files.Attachment.Size
	if err != nil {
		g.item.Corrupt, g.item.LastError = true, rows.Unreadable.String()
	}
	return c, found || err != nil
}

// Messages lists the jobs of a queue with an ID above after, with the first maxBytes of each body. An empty state lists all.
func (d *Domain) Messages(
	ctx context.Context, number uint32, r pattern.Route, state string, after uint64, maxBytes int, yield func(adminapi.QueueMessage) bool,
) error {
	complete := func(g glimpse) bool {
		_, exists := g.complete(maxBytes)
		return !exists || yield(g.item)
	}
	var listed uint64
	return domain.Slices(ctx, d.Durable, number, complete, func(f *family) (slice []glimpse, more bool) {
		q := f.jobs.Queue(r.Path())
		if q == nil || after == math.MaxUint64 || shown(q, state) == 0 {
			return nil, false
		}
		if state == adminapi.QueueMessageStateReserved && listed >= shown(q, state) { // they lead what may be a long backlog
			return nil, false
		}
		table, seen := q.Jobs(), 0
		if state == adminapi.QueueMessageStateDead {
			table = q.DeadLetters()
		}
		table.Ascend(after+1, func(id uint64, j *backlog.Job) bool {
			after = id
			if name := shownStates[j.Shown().State()]; name != "" && (state == "" || name == state) {
				slice = append(slice, glimpseOf(f, j))
			}
			seen++
			more = seen == bounds.StorageSliceMax
			return !more
		})
		listed += uint64(len(slice))
		return slice, more
	})
}

func glimpseOf(f *family, job *backlog.Job) glimpse {
	j := job.Shown()
	item := adminapi.QueueMessage{
		ID: strconv.FormatUint(j.ID, 10), State: shownStates[j.State()], Attempts: j.Attempts,
		SentAt: domain.FormatMs(j.SentMs()), Size: j.BodySize(),
		LargeBody: j.LargeBody > 0, HasAttachment: j.Attached,
		Group: j.Extras().Group, Unique: j.Extras().Unique, Progress: j.Progress(),
		Priority: shownPriority(j.Priority), HeldSlot: j.Unattended(),
		InFlow: f.flows.Node(j.ID) != nil, AwaitedStep: j.Awaits(),
	}
	if j.State() == backlog.Delayed {
		item.ReadyAt = domain.FormatMs(j.LastDueMs())
	}
	if w := f.workers.Workers()[j.Holder()]; w != nil && item.State == adminapi.QueueMessageStateReserved {
		item.Session = fmt.Sprintf("%016x", w.Session.Incarnation())
	}
	return glimpse{snapshot{job, job.Details}, f, item, job.Burying()}
}

// shownPriority returns the empty string for the default.
func shownPriority(priority int8) string {
	if priority == 0 {
		return ""
	}
	return strconv.Itoa(int(priority))
}

func (c content) adminHeaders() []adminapi.MessageHeader {
	headers := make([]adminapi.MessageHeader, len(c.headers))
	for i, h := range c.headers {
		headers[i] = adminapi.MessageHeader{Name: h.Key, Value: h.Value}
	}
	return headers
}

// DeadLetters lists dead letters without their large bodies.
//
// Deprecated: Use DeadLettersWithBodies.
func (d *Domain) DeadLetters(ctx context.Context, number uint32, sel pattern.Selector, yield func(adminapi.DeadLetter) bool) error {
	none := func(uint64) bool { return false }
	return d.DeadLettersWithBodies(ctx, number, sel, none, func(item adminapi.DeadLetter, _ func(io.Writer) error) bool { return yield(item) })
}

// DeadLettersWithBodies lists dead letters for the admin interface, and for a large body that is
// wanted also what writes it (T-26). One that cannot be read is marked as corrupt, so that it can
// be found and dropped.
func (d *Domain) DeadLettersWithBodies(
	ctx context.Context, number uint32, sel pattern.Selector, wanted func(id uint64) bool,
	yield func(item adminapi.DeadLetter, largeBody func(io.Writer) error) bool,
) error {
	var failed error
	var f *family
	each := func(q *backlog.Queue) bool {
		for x := deadFrom(f, q, 0); x.job != nil; x = deadFrom(f, q, x.job.ID+1) {
			c, found, err := x.read(f, false)
			item := deadLetter(x, c)
			if err != nil {
				item.Corrupt, item.Reason = true, rows.Unreadable.String()
			}
			var largeBody func(io.Writer) error
			if found && item.LargeBody && wanted(x.job.ID) {
				largeBody = func(w io.Writer) error { return f.Store.StreamFile(ctx, w, c.files.Body) }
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
	queuesOf := func(listed *family) domain.Ordered[*backlog.Queue] {
		f = listed
		return f.jobs.Queues()
	}
	err := domain.ListTable(ctx, d.Durable, number, each, queuesOf, func(q *backlog.Queue) (*backlog.Queue, bool) {
		return q, q.DeadLetters().Len() > 0 && sel.Matches(q.Route)
	})
	return cmp.Or(failed, err)
}

// deadFrom takes the lock and returns the first dead letter from an id on, if there is one.
func deadFrom(f *family, q *backlog.Queue, id uint64) (x snapshot) {
	f.Do(func() {
		if it := q.DeadLetters().Iter(); it.Seek(id) {
			x = snapshot{it.Value(), it.Value().Details}
		}
	})
	return x
}

func deadLetter(x snapshot, c content) adminapi.DeadLetter {
	j, d := x.job, x.details
	return adminapi.DeadLetter{
		Route: j.Queue.Route.Text(), ID: strconv.FormatUint(j.ID, 10), Attempts: d.Attempts, Reason: c.reason,
		DueAt: domain.FormatMs(j.DueMs), SentAt: domain.FormatMs(x.sentMs()), Body: base64.StdEncoding.EncodeToString(c.body),
		Headers: c.adminHeaders(), Size: uint64(j.Size) + uint64(d.LargeBody),
		LargeBody: d.LargeBody > 0, HasAttachment: d.Attached, AttachmentSize: c.files.Attachment.Size,
		Priority: shownPriority(d.Priority), Group: d.Extras().Group, Unique: d.Extras().Unique,
	}
}

// Job is Get for the admin interface.
func (d *Domain) Job(number uint32, r pattern.Route, id uint64) (adminapi.QueueJob, error) {
	if err := d.Available(store.Reading); err != nil {
		return adminapi.QueueJob{}, err
	}
	f, removed, dying := d.Mailbox(number).Family, false, false
	f.Do(func() {
		j := f.jobs.Find(r, id)
		removed, dying = j != nil && j.Erased(), j != nil && j.Burying()
	})
	if removed || dying {
		if err := d.Store.Flush(); err != nil {
			return adminapi.QueueJob{}, err
		}
	}
	whole, err := lookUp(f, r, id, removed)
	return adminJob(whole), err
}

// RecentJob is Job that also knows the latest endings of jobs without a record, as Wait does.
func RecentJob(d *Domain, number uint32, r pattern.Route, id uint64) (adminapi.QueueJob, error) {
	job, err := d.Job(number, r, id)
	if err != nil || job.State != adminapi.QueueJobStateUnknown {
		return job, err
	}
	f := d.Mailbox(number).Family
	var recent *rows.Record
	f.Do(func() { recent = recentEnding(f, r.Path(), id) })
	if recent == nil {
		return job, nil
	}
	if err := d.Store.Flush(); err != nil { // an ending is remembered before it is durable
		return job, err
	}
	whole, err := f.stored.WithLastError(recent)
	return adminJob(whole), err
}

// Finished lists the records of a queue with an ID below before, or all for 0, by falling ID.
func (d *Domain) Finished(
	ctx context.Context, number uint32, r pattern.Route, before uint64, yield func(adminapi.QueueJob) bool,
) error {
	if err := d.Available(store.Reading); err != nil {
		return err
	}
	stored := d.Mailbox(number).Family.stored
	return stored.List(ctx, r.Path(), cmp.Or(before, math.MaxUint64), func(r wire.QueueJobRecord) bool { return yield(adminJob(r)) })
}

func adminJob(r wire.QueueJobRecord) adminapi.QueueJob {
	job := adminapi.QueueJob{
		ID: strconv.FormatUint(r.ID, 10), State: r.State.String(), Attempts: r.Attempts, Group: r.Group,
		Unique: r.Unique, LastError: r.LastError, Progress: r.Progress,
		Result: base64.StdEncoding.EncodeToString(r.Result), ResultDropped: r.ResultDropped,
	}
	if r.HasSentAt {
		job.SentAt = domain.FormatMs(int64(r.SentAt))
	}
	if r.HasFinishedAt {
		job.FinishedAt = domain.FormatMs(int64(r.FinishedAt))
	}
	return job
}
