package queue

import (
	"cmp"
	"context"
	"slices"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// operation changes some jobs of a queue, in batches.
type operation struct {
	table     func(*backlog.Queue) *backlog.Jobs
	chosen    func(id uint64) bool
	selects   func(*backlog.Job) bool // if set, it alone decides which jobs change
	to        backlog.State           // ready, dead or gone; completing cancels, and delayed ends a delay
	freeSlots bool                    // it leaves no stub, and removes stubs
	named     bool                    // its dead letters were chosen by id, so it requeues superseded ones too
	purges    bool                    // it then deletes the queue's records too
	forgets   bool                    // it only deletes the entries of journals

	skipsSuperseded bool // although they are named
}

// retrying makes the chosen dead letters ready again.
func retrying(chosen func(id uint64) bool, named bool) operation {
	return operation{table: (*backlog.Queue).DeadLetters, chosen: chosen, to: backlog.Ready, named: named}
}

// dropping removes the chosen dead letters.
func dropping(chosen func(id uint64) bool) operation {
	return operation{table: (*backlog.Queue).DeadLetters, chosen: chosen, to: backlog.Gone}
}

// cancelling removes the chosen jobs that wait. With freeSlots, it also removes the chosen jobs whose worker's session
// has ended, and frees their slots and those of the chosen jobs that are already cancelled.
func cancelling(chosen func(id uint64) bool, freeSlots bool) operation {
	return operation{table: (*backlog.Queue).Jobs, chosen: chosen, to: backlog.Completing, freeSlots: freeSlots}
}

// purging removes all jobs and records.
func purging(freeSlots bool) operation {
	all := func(uint64) bool { return true }
	return operation{table: (*backlog.Queue).Jobs, chosen: all, to: backlog.Gone, freeSlots: freeSlots, purges: true}
}

// Purge removes the jobs of a queue and then its records, and replies once that is durable.
func (d *Domain) Purge(s peer.Session, call peer.Call, r pattern.Route, req wire.QueuePurgeRequestView) {
	if !req.FinishedOnly {
		d.changeFor(s, call, r, purging(req.FreeSlots))
		return
	}
	d.Execute(s, call, store.Removing, len(req.Route), func(f *family, now clock.Instant) {
		f.Serve(now)
		if req.FreeSlots {
			f.ReplyError(s, call, wire.CodeQueueBadRequest, "free_slots cannot be combined with finished_only")
			return
		}
		path, request := r.Clone().Path(), f.Hold(s, call)
		f.Endings.Forget(path)
		f.sweeper.Purge(path, func(count uint64, err error) { f.answerPurge(request, count, err) })
	})
}

// run changes the next slice, after count jobs so far, and calls done when the last is durable.
func (w *walk) run(f *family, count uint64, done func(count uint64)) {
	slice, more := w.changeBatch(f)
	count += slice.Count
	f.Submit(nil, 0, func() {
		if more {
			w.run(f, count, done)
		} else {
			done(count)
		}
	})
}

// changeFor runs an operation for a session, and replies with the number of changed jobs once all are durable.
func (d *Domain) changeFor(s peer.Session, call peer.Call, r pattern.Route, o operation) {
	d.Execute(s, call, store.Removing, len(r.Text()), func(f *family, now clock.Instant) {
		f.Serve(now)
		request, end := f.Hold(s, call), func() {}
		if o.steers() {
			end = f.beginSteering(s)
		}
		w := &walk{operation: o, path: r.Clone().Path()}
		w.run(f, 0, func(count uint64) {
			end()
			w.finish(f, func(err error) { f.answerPurge(request, count, err) })
		})
	})
}

func (f *family) answerPurge(request *domain.Pending, count uint64, err error) {
	if err == nil {
		request.Reply(domain.Encode(&wire.QueuePurgeReply{Count: count}))
	} else if request.Take() {
		f.ReplyError(request.Session, request.Call, wire.CodeQueueBackendError, domain.TextCorrupt("a record of the queue"))
	}
}

// appliesTo reports whether the operation changes a job.
func (o operation) appliesTo(j *backlog.Job) bool {
	if o.selects != nil {
		return o.selects(j)
	}
	if o.freeSlots && j.State() == backlog.Stub {
		return o.chosen(j.ID)
	}
	if o.to == backlog.Completing && !j.State().Waits() && !(o.freeSlots && j.Unattended()) {
		return false
	}
	return j.State() != backlog.Storing && !j.Erased() && o.chosen(j.ID)
}

// change applies an operation to the jobs that a queue has now, in slices with an fsync behind
// each. One runs at a time.
func (d *Domain) change(
	ctx context.Context, number uint32, r pattern.Route, o operation,
) (total adminapi.Changed, err error) {
	if err := d.Available(store.Removing); err != nil {
		return total, err
	}
	w := &walk{operation: o, path: r.Path()}
	var ended error
	count := func(slice adminapi.Changed) bool {
		if ended = d.Store.Flush(); ended != nil {
			return false
		}
		addChanged(&total, slice)
		return true
	}
	err = domain.Slices(ctx, d.Durable, number, count, func(f *family) ([]adminapi.Changed, bool) {
		slice, more := w.changeBatch(f)
		return []adminapi.Changed{slice}, more
	})
	if err = cmp.Or(ended, err); err != nil || !o.purges {
		return total, err
	}
	finished, b := make(chan error, 1), d.Find(number)
	if b == nil {
		return total, nil
	}
	b.Do(func() { w.finish(b.Family, func(err error) { finished <- err }) })
	select {
	case err = <-finished:
	case <-ctx.Done():
		err = ctx.Err()
	}
	return total, err
}

func addChanged(total *adminapi.Changed, part adminapi.Changed) {
	total.Count, total.Bytes = total.Count+part.Count, total.Bytes+part.Bytes
	total.Skipped, total.Freed = total.Skipped+part.Skipped, total.Freed+part.Freed
	total.SkippedBroken += part.SkippedBroken
	total.SkippedSuperseded += part.SkippedSuperseded
	total.Delayed += part.Delayed
	if total.ReadyAt == "" || part.ReadyAt != "" && part.ReadyAt < total.ReadyAt { // these times sort as text
		total.ReadyAt = part.ReadyAt
	}
}

// walk is how far an operation has come in a queue. Removing goes from the newest job down,
// because it would otherwise unblock the jobs of a group. Requeueing goes up, after a first pass
// down if there are unique keys.
type walk struct {
	operation
	path      string
	low, high uint64            // the ids that are left
	top       uint64            // the highest id at the start; 0 before the first batch
	surveying bool              // it is in that first pass
	newest    map[string]uint64 // the chosen dead letter of each unique key
}

func (w *walk) ascends() bool {
	return w.to == backlog.Delayed || w.to == backlog.Ready && !w.surveying
}

// next returns the jobs of the next slice to which the operation applies.
func (w *walk) next(q *backlog.Queue) (slice []*backlog.Job, more bool) {
	seen := 0
	visit := func(id uint64, j *backlog.Job) bool {
		more = w.low <= id && id <= w.high
		if !more || seen == bounds.StorageSliceMax {
			return false
		}
		seen, more = seen+1, false
		if w.ascends() {
			w.low = id + 1
		} else {
			w.high = id - 1
		}
		if w.appliesTo(j) {
			slice = append(slice, j)
		}
		return true
	}
	if w.ascends() {
		w.table(q).Ascend(w.low, visit)
	} else {
		w.table(q).Descend(w.high, visit)
	}
	return slice, more
}

// changeBatch applies an operation to the next slice of jobs.
func (w *walk) changeBatch(f *family) (changed adminapi.Changed, more bool) {
	if w.purges && w.top == 0 {
		f.Endings.Forget(w.path)
	}
	q := f.Jobs.Queue(w.path)
	if q == nil {
		return changed, false
	}
	if w.top == 0 {
		w.top, _, _ = w.table(q).Max()
		w.high, w.surveying, w.newest = w.top, w.to == backlog.Ready && q.HasChains() && w.top > 0, map[string]uint64{}
	}
	slice, more := w.next(q)
	switch {
	case w.surveying:
		w.survey(slice, more)
		return changed, true
	case w.forgets:
		f.forgetSlice(q, slice)
	case w.steers():
		f.steerSlice(q, slice, w.to)
	case w.to == backlog.Ready:
		chosen := len(slice)
		slice = slices.DeleteFunc(slice, w.passesOver)
		changed.SkippedSuperseded = uint64(chosen - len(slice))
		slice = slices.DeleteFunc(slice, func(j *backlog.Job) bool { return f.staysDead(j) })
		changed.SkippedBroken = uint64(chosen-len(slice)) - changed.SkippedSuperseded
		slice = f.revive(slices.DeleteFunc(slice, w.leavesToNewer))
		changed.Skipped = uint64(chosen - len(slice))
		for _, j := range slice {
			if j.DelayLeft() > 0 {
				addChanged(&changed, adminapi.Changed{Delayed: 1, ReadyAt: domain.FormatMs(j.LastDueMs())})
			}
		}
	default:
		cancelled := func(j *backlog.Job) bool { return j.State() == backlog.Stub }
		stubs := slices.DeleteFunc(slices.Clone(slice), func(j *backlog.Job) bool { return !cancelled(j) })
		slice, changed.Freed = slices.DeleteFunc(slice, cancelled), uint64(len(stubs))
		f.discard(slice, stubs, w.operation)
	}
	for _, j := range slice {
		changed.Count, changed.Bytes = changed.Count+1, changed.Bytes+j.BodySize()
	}
	return changed, more
}

// finish follows the last batch of jobs, and calls done when the operation is complete.
func (w *walk) finish(f *family, done func(error)) {
	if w.purges {
		f.sweeper.Purge(w.path, func(_ uint64, err error) { done(err) })
	} else {
		done(nil)
	}
}

// passesOver reports whether requeueing leaves a dead letter because it is superseded.
func (w *walk) passesOver(j *backlog.Job) bool {
	return (!w.named || w.skipsSuperseded) && j.Superseded()
}

// leavesToNewer reports whether requeueing skips a dead letter for a newer one with its unique key, or for the job that
// has replaced it. It also skips a descendant that it has not been given by id, if any newer job has its dead
// root's unique key.
func (w *walk) leavesToNewer(j *backlog.Job) bool {
	if w.newest[j.Extras().Unique] > j.ID || j.ReplacedBy() != nil {
		return true
	}
	return !w.named && j.Depth() > 0 && j.Root().Correction() != nil
}

// survey notes the newest dead letter of each unique key, which has the latest version of the work.
func (w *walk) survey(slice []*backlog.Job, more bool) {
	for _, j := range slice {
		if key := j.Extras().Unique; key != "" && !w.passesOver(j) {
			w.newest[key] = max(w.newest[key], j.ID)
		}
	}
	if !more {
		w.surveying, w.high = false, w.top
	}
}

// revive makes dead letters ready, and returns them without those whose unique keys are taken.
func (f *family) revive(slice []*backlog.Job) []*backlog.Job {
	var batch store.Batch
	slice = slices.DeleteFunc(slice, func(j *backlog.Job) bool { return !j.StartRevival(&batch) })
	f.Submit(batch, 0, func() {
		f.publishRevivals(slice)
		f.announce()
	})
	return slice
}

// discard removes jobs and stubs. A cancelled one leaves a record, and is hidden at once, so that no
// worker starts a job that counts as cancelled. So is one that holds up or is awaited by others.
// The rest are what they were until the fsync (ST-04).
func (f *family) discard(slice, stubs []*backlog.Job, o operation) {
	var freed settlements
	for _, j := range stubs {
		freed.removeStub(f, j)
	}
	batch, hidden, cancel := freed.batch, freed.removed, o.to == backlog.Completing
	var shown []*backlog.Job
	for _, j := range slice {
		if cancel || j.Exclusive() || f.waiters.await(j) || streamsEnding(j) || f.Flows.Node(j.ID) != nil {
			e := ending{state: wire.QueueJobStateCancelled, forget: !cancel, freeSlot: o.freeSlots}
			hidden = append(hidden, f.remove(&batch, j, e))
		} else {
			f.noteEnding(j, &ending{state: wire.QueueJobStateCancelled, forget: true}, false, false)
			j.Erase(&batch, false)
			shown = append(shown, j)
		}
	}
	f.Submit(batch, 0, func() {
		holders := recalls{}
		for _, x := range hidden {
			if x.recalled {
				holders.add(x.job)
			}
			x.publish(f)
		}
		for _, j := range shown {
			if j.State() == backlog.Reserved {
				holders.add(j)
			}
			if !j.State().Removed() { // unless a late success has overtaken the operator
				f.Jobs.Move(j, backlog.Gone)
			}
		}
		holders.push(f)
		f.announce()
	})
}
