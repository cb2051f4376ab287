package backlog

import (
	"cmp"

	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// State is where a job is. The first four are those of its row.
type State uint8

const (
	Ready State = iota
	Delayed
	Dead
	Reserved   // stored only if the reservation is kept
	Blocked    // it is stored as ready, and waits for another job of its group or unique key
	Suspended  // it is stored as ready, waits for one of its steps, and looks blocked
	Storing    // its send is not done, and it cannot be seen (ST-04)
	Settling   // its retry, reject or snooze is not done, and it looks reserved
	Completing // its removal is not done, and it looks reserved
	Stub       // it was removed under its holder, and keeps its places until the reservation ends
	Gone
	States
)

// Waits reports whether a job in this state is still to be delivered.
func (s State) Waits() bool { return s == Ready || s == Delayed || s == Blocked || s == Suspended }

// Held reports whether a job in this state has a reservation.
func (s State) Held() bool { return s == Reserved || s == Stub }

// Removed reports whether a job in this state has left its queue, durably or not.
func (s State) Removed() bool { return s >= Completing }

// Job is a stored job. Only the backlog changes it.
type Job struct {
	timer.Deadline // of its delay, reservation, suspension or lifetime
	*rows.Details
	Queue          *Queue
	ID             uint64
	DueMs          int64  // Unix time at which it is first ready
	holder, token  uint64 // of its last reservation; the holder is 0 if the reservation has outlasted it
	Size           uint16 // of its inline body
	state          State
	terms          outcome.Terms // of its reservation
	blame          Blame         // if its reservation expires without a holder
	kept, reviving bool
	erased         bool
}

// State returns where the job is.
func (j *Job) State() State { return j.state }

// Erased reports whether the job's removal is submitted, so that nothing more of it may be.
func (j *Job) Erased() bool { return j.erased }

// Reviving reports whether the job is a dead letter whose requeueing is not done.
func (j *Job) Reviving() bool { return j.reviving }

// SentMs returns the Unix time at which the broker accepted the job.
func (j *Job) SentMs() int64 { return j.DueMs - j.DelayMs }

// LastDueMs returns the Unix time at which its latest delay ends.
func (j *Job) LastDueMs() int64 { return cmp.Or(j.ReadyMs, j.DueMs) }

// BodySize returns the length of its body, whether that is inline or a file.
func (j *Job) BodySize() uint64 { return uint64(j.Size) + uint64(j.LargeBody) }

// Charge returns what the job counts for queue_bytes_max.
func (j *Job) Charge() int64 {
	return int64(j.Size) + int64(j.HeaderBytes) + bounds.QueueMessageOverhead
}

// AttemptLimit returns the attempt whose failure makes the job a dead letter, or 0 if there is none.
func (j *Job) AttemptLimit() uint32 {
	return outcome.AttemptLimit(j.Details, j.Queue.Policy(), j.Queue.backlog.Env.Limits)
}

// KeepFinishedMs returns for how long the job's record stays.
func (j *Job) KeepFinishedMs() int64 {
	return outcome.KeepFinishedMs(j.Details, j.Queue.Policy())
}

// Row returns the job's row with a stored state and details.
func (j *Job) Row(s State, d *rows.Details) rows.Job {
	return rows.Job{
		Details: d, Family: j.Queue.backlog.family, Path: j.Queue.Route.Path(),
		ID: j.ID, Token: j.token, DueMs: j.DueMs, Size: j.Size, State: rows.State(s),
	}
}

// Save adds to a batch what a start needs of a job that is about to get this state and these details.
func (j *Job) Save(batch *store.Batch, s State, d *rows.Details) {
	if j.erased {
		return
	}
	row := j.Row(s, d)
	row.Save(batch)
	if j.ReasonBytes > 0 && d.ReasonBytes == 0 {
		batch.Delete(rows.ReasonKey(row.Family, j.ID))
	}
}

// Erase adds the removal of the job to a batch. With keepReason, its record takes over its reason.
func (j *Job) Erase(batch *store.Batch, keepReason bool) {
	j.markErased(batch)
	row := j.lastRow()
	row.Erase(batch, j.losesReason(keepReason))
}

// Bequeath is Erase for a job whose record takes over its body, files and failures. It returns those.
func (j *Job) Bequeath(batch *store.Batch, keepReason bool) rows.Owned {
	j.markErased(batch)
	row := j.lastRow()
	batch.Delete(row.Key())
	if j.losesReason(keepReason) {
		batch.Delete(rows.ReasonKey(row.Family, j.ID))
	}
	return row.Owned()
}

func (j *Job) markErased(batch *store.Batch) {
	j.erased = true
	if onErase := j.Queue.backlog.OnErase; onErase != nil {
		*batch = onErase(*batch, j)
	}
}

// losesReason reports whether the job's removal deletes a reason. That of a settling job is not in its details yet.
func (j *Job) losesReason(keepReason bool) bool {
	return !keepReason && (j.ReasonBytes > 0 || j.state == Settling)
}

// lastRow returns a row that announces all that the store may have of the job.
func (j *Job) lastRow() rows.Job {
	row := j.Row(Ready, j.Details)
	if j.state == Settling { // its latest failure may be stored, and is not in its details yet
		row.Details = new(*j.Details)
		row.Failures = j.Failures.Next()
	}
	return row
}

// MayHaveFailures reports whether a failure of the job was stored, or may be on its way to the store.
func (j *Job) MayHaveFailures() bool { return j.Failures > 0 || j.state == Settling }

// SaveStub replaces the row of a kept reservation that Erase has just deleted.
func (j *Job) SaveStub(batch *store.Batch) {
	d := rows.Details{HoldMs: j.HoldMs}
	d.SetExtras(rows.Extras{Group: j.Extras().Group, Unique: j.Extras().Unique})
	row := j.Row(Reserved, &d)
	row.Size, row.Stub = 0, true
	row.Save(batch)
}

// jobStates are the states as GET reports them. A job whose removal is not durable yet still looks
// reserved.
var jobStates = [States]wire.QueueJobState{
	Ready: wire.QueueJobStateReady, Delayed: wire.QueueJobStateDelayed, Blocked: wire.QueueJobStateBlocked,
	Dead: wire.QueueJobStateDead, Reserved: wire.QueueJobStateRunning, Settling: wire.QueueJobStateRunning,
	Completing: wire.QueueJobStateRunning, Stub: wire.QueueJobStateRunning, Suspended: wire.QueueJobStateBlocked,
}

// Record returns the job as GET reports it.
func (j *Job) Record() *rows.Record {
	x := j.Extras()
	r := &rows.Record{Cause: j.Cause, ReasonBytes: j.ReasonBytes, QueueJobRecord: wire.QueueJobRecord{
		ID: j.ID, State: jobStates[j.state], Attempts: j.Attempts, MaxAttempts: j.AttemptLimit(),
		Priority: int32(j.Priority), Group: x.Group, Unique: x.Unique, SentAt: uint64(j.SentMs()), HasSentAt: true,
		Progress: j.Progress(),
	}}
	r.SetStored(x.StoredRecord())
	if j.state == Delayed && !j.WaitsForRoom() {
		r.ReadyAt, r.HasReadyAt = uint64(j.LastDueMs()), true
	}
	if j.state == Dead {
		r.FinishedAt, r.HasFinishedAt = uint64(x.DeadMs), x.DeadMs != 0
	} else if j.LifetimeMs > 0 {
		r.ExpiresAt, r.HasExpiresAt = uint64(j.SentMs()+j.LifetimeMs), true
	}
	return r
}
