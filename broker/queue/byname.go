package queue

import (
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has the requests that name jobs by their unique key or their group.

// rejectsEmpty answers a request whose group or unique key is empty, and reports whether it has done so.
// Taking that for "all jobs" would turn an unset variable into a purge.
func (d *Domain) rejectsEmpty(s peer.Session, call peer.Call, field, name string) bool {
	if name == "" {
		d.ReplyDispatchError(s, call, wire.CodeQueueBadRequest, field+" must not be empty")
	}
	return name == ""
}

// GetUnique replies with the record of the job that has a unique key.
func (d *Domain) GetUnique(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueGetUniqueRequestView) {
	path, key, finished := r.Clone().Path(), string(req.Unique), req.Finished
	if d.rejectsEmpty(s, call, "unique", key) {
		return
	}
	d.Execute(s, call, store.Reading, len(req.Route)+len(key), func(f *family, now clock.Instant) {
		f.Serve(now)
		answer := func(call peer.Call) {
			found := &rows.Record{}
			f.Do(func() {
				if j := f.Jobs.Queue(path).FindUnique(key); j != nil {
					found = f.RecordOf(j)
				}
			})
			whole, err := f.Stored.WithLastError(found)
			if finished && err == nil && whole.State == wire.QueueJobStateUnknown {
				whole, err = f.Stored.GetUnique(path, key)
			}
			f.answerRecord(s, call, path, whole, err)
		}
		if q := f.Jobs.Queue(path); q != nil && (q.Changing() || q.Count(backlog.Stub) > 0 || f.isSteering(s)) { // ST-04
			f.AfterFlush(s, call, answer)
		} else {
			f.Then(func() { answer(call) })
		}
	})
}

// CancelUnique cancels the jobs with a unique key, and replies once that is durable.
func (d *Domain) CancelUnique(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueCancelUniqueRequestView) {
	if key := string(req.Unique); !d.rejectsEmpty(s, call, "unique", key) {
		o := cancellingByName(req.Force, req.FreeSlots)
		o.table = func(q *backlog.Queue) *backlog.Jobs { return q.JobsWithKey(key) }
		d.changeFor(s, call, r, o)
	}
}

// CancelGroup is CancelUnique for a group.
func (d *Domain) CancelGroup(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueCancelGroupRequestView) {
	if group := string(req.Group); !d.rejectsEmpty(s, call, "group", group) {
		d.changeFor(s, call, r, cancellingByName(req.Force, req.FreeSlots).within(group))
	}
}

// cancellingByName includes the jobs that are being stored, or it would miss both a replaced job and its
// replacement.
func cancellingByName(force, freeSlots bool) operation {
	return operation{to: backlog.Completing, freeSlots: freeSlots, selects: func(j *backlog.Job) bool {
		switch state := j.State(); {
		case state == backlog.Stub:
			return freeSlots
		case state == backlog.Dead, j.Erased():
			return false
		default:
			return force || state.Waits() || state == backlog.Storing || freeSlots && j.Unattended()
		}
	}}
}

// within returns an operation with selects for one group, or for "" for the whole queue.
func (o operation) within(group string) operation {
	o.table = (*backlog.Queue).Jobs
	if selects := o.selects; group != "" {
		o.table = func(q *backlog.Queue) *backlog.Jobs { return q.JobsAround(group) }
		o.selects = func(j *backlog.Job) bool { return j.Extras().Group == group && selects(j) }
	}
	return o
}

// namesFrame is the most that a job's group, unique key and priority add to a reply beside the two
// strings: its item in their carrier, and the flags and the count in front of that.
const namesFrame = 12 + 8

// namesBytes returns what they add, which is nothing for a job without them.
func namesBytes(d *rows.Details) int {
	if !d.Chained() && d.Priority == 0 {
		return 0
	}
	return namesFrame + optionalBytes(len(d.Extras().Group)) + optionalBytes(len(d.Extras().Unique))
}
