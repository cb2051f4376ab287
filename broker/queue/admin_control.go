package queue

import (
	"cmp"
	"context"
	"encoding/base64"
	"math"
	"strconv"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file shows policies, lines and records to the admin interface.

// describeControl adds to a queue's description what job control knows of it.
func (q *queue) describeControl(item *adminapi.Queue) {
	p := q.policy()
	item.Blocked, item.Groups = q.counts[blocked], q.groupCount()
	item.Policy = adminapi.QueuePolicy{
		Paused: p.Paused, Concurrency: p.Concurrency, Rate: p.Rate, RatePeriodMs: p.RatePeriod, Burst: p.Burst,
		GroupConcurrency: p.GroupConcurrency, MaxAttempts: p.MaxAttempts, FirstBackoffMs: p.FirstBackoff,
		LongestBackoffMs: p.LongestBackoff, KeepFinishedMs: p.KeepFinished, KeepDeadMs: p.KeepDead,
	}
	if state := q.gateState(); state != wire.QueueGateOpen {
		item.Gate = state.String()
	}
	for l := range q.heldGroups {
		item.HeldSeconds = q.family.Clock.Now().Sub(l.since).Seconds()
		break
	}
}

// HeldGroups returns at most limit groups of a queue that have a blocked job, first the one that
// has waited longest.
func (d *Domain) HeldGroups(number uint32, r pattern.Route, limit int) (groups []adminapi.HeldGroup, truncated bool) {
	d.Look(number, func(f *family) {
		q, known := f.queues.Get(r.Path())
		if !known {
			return
		}
		for l := range q.heldGroups {
			if truncated = len(groups) == limit; truncated {
				break
			}
			head := l.head()
			groups = append(groups, adminapi.HeldGroup{
				Group: l.name, Head: strconv.FormatUint(head.id, 10), Attempts: head.attempts,
				Messages: uint64(l.holders.Len() + l.others.Len()), Seconds: f.Clock.Now().Sub(l.since).Seconds(),
			})
		}
	})
	return groups, truncated
}

// Job is Get for the admin interface.
func (d *Domain) Job(number uint32, r pattern.Route, id uint64) (adminapi.QueueJob, error) {
	if err := d.Available(store.Reading); err != nil {
		return adminapi.QueueJob{}, err
	}
	f, removed := d.Mailbox(number).Family, false
	f.Do(func() {
		m := f.find(r, id)
		removed = m != nil && m.erased
	})
	if removed {
		if err := d.Store.Flush(); err != nil {
			return adminapi.QueueJob{}, err
		}
	}
	whole, err := f.lookUp(r, id, removed)
	return adminJob(whole), err
}

// Finished lists the records of a queue with an ID below before, or all for 0, by falling ID.
func (d *Domain) Finished(
	ctx context.Context, number uint32, r pattern.Route, before uint64, yield func(adminapi.QueueJob) bool,
) error {
	if err := d.Available(store.Reading); err != nil {
		return err
	}
	f := d.Mailbox(number).Family
	for before = cmp.Or(before, math.MaxUint64); ctx.Err() == nil; {
		page, err := f.recordsBefore(r.Path(), before)
		if err != nil || len(page) == 0 {
			return err
		}
		for _, found := range page {
			whole, err := f.withLastError(found)
			if err != nil || found.expiryMs > f.reachedMs() && !yield(adminJob(whole)) {
				return err
			}
			before = found.ID
		}
	}
	return ctx.Err()
}

// recordsPage is how many records a listing reads at once, so that a slow reader holds no iterator
// of the store.
const recordsPage = 64

func (f *family) recordsBefore(path string, id uint64) (page []*record, err error) {
	for key, value := range f.Store.Scan(store.QueueRecords.At(f.Number, path, 0),
		store.QueueRecords.At(f.Number, path, id), true, &err) {
		found, ok := decodeRecord(store.Split(key), value)
		if !ok {
			return nil, f.Store.Corrupt(key)
		}
		page = append(page, found)
		if len(page) == recordsPage {
			break
		}
	}
	return page, err
}

func adminJob(r wire.QueueJobRecord) adminapi.QueueJob {
	job := adminapi.QueueJob{
		ID: strconv.FormatUint(r.ID, 10), State: r.State.String(), Attempts: r.Attempts, Group: r.Group,
		Unique:    r.Unique,
		LastError: r.LastError, Progress: r.Progress, Result: base64.StdEncoding.EncodeToString(r.Result),
		ResultDropped: r.ResultDropped,
	}
	if r.HasSentAt {
		job.SentAt = domain.FormatMs(int64(r.SentAt))
	}
	if r.HasFinishedAt {
		job.FinishedAt = domain.FormatMs(int64(r.FinishedAt))
	}
	return job
}
