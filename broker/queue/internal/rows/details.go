// Package rows is the stored layout of jobs, policies, idempotency keys, records and flows, in
// every data format. Each has a plain value that saves itself to a batch, and a decoder that
// validates every field, because a row may be corrupt.
//
// A row grows only with the options that it uses, so a plain job takes five numbers and an older
// release can read it. The package reads no store and has no state, so it needs no lock.
package rows

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
)

// Details are the options and the history of a job. They are replaced and never changed, so they
// can be read without a lock, and all jobs that have none share one value.
type Details struct {
	extras                   *Extras       // nil if it has none
	DelayMs, LifetimeMs      int64         // from sending; 0 for none
	Expiry                   clock.Instant // the end of the lifetime; it is not stored
	Position                 uint64        // the id behind which it was requeued or has replaced a job; 0 for its own
	ReadyMs                  int64         // Unix time at which it is ready after it was requeued
	HoldMs                   int64         // the length of that delay, or of a kept reservation
	Attempts, MaxAttempts    uint32
	LargeBody                uint32 // the size of a body that is a file, or 0
	HeaderBytes, ReasonBytes uint16 // both texts are only in the store
	Losses                   uint8  // counted up to queue_suspect_losses
	Failures                 FailureCount
	Cause                    Cause // replaces the reason
	Priority                 int8
	Lift                     uint8 // what its group adds to the priority while it is ready; it is not stored
	Relative                 bool  // it is chained, and only elapsed time ends its delay; it is not stored
	Woken                    bool  // its latest wait was for a step, so it goes ahead of others; it is not stored
	Attached                 bool  // it has an attachment; the IDs of files are only in the store
}

// Extras are the details that only job control needs. They are kept apart so that other jobs do not
// pay for them.
type Extras struct {
	stored        storedFields
	Group, Unique string
	KeepMs        int64  // how long its record stays, if HasKeep
	HasKeep       bool   // otherwise the policy decides
	StoresShift   bool   // ShiftMs is in the row; before format 10 it was not stored
	KeepIsDefault bool   // a policy with keep_finished precedes KeepMs
	Depth         uint8  // its parent's plus 1, or 0
	Undecodable   uint32 // Unix time in seconds since which no worker could decode it, or 0
	ShiftMs       int64  // how long after its due time it stands in its chains, because a clock was set back
	DeadMs        int64  // Unix time of its death, or 0 if that is unknown
	Turn          uint64 // orders jobs with the same position; it is not stored
	WaitedMs      int64  // of a delayed replacement: how long the jobs that it replaces were due; it is not stored
	Awaits        string // the step that must be done before its next delivery
	Parent        Parent
	PassesFrom    uint64 // dead letters from this id up to its own do not hold it; 0 for none
	Aside         bool   // it stays out of its group's line until the awaited step is done
	MayFail       bool   // it is a child with a group, and its step allows failures
	DeadOfStep    bool   // it is a dead letter because the awaited step is broken, and returns when it is repaired
}

var noDetails, noExtras = &Details{}, &Extras{}

// Share returns details that a job can point to.
func Share(d Details) *Details {
	if d == *noDetails {
		return noDetails
	}
	own := d // so that only this path allocates
	return &own
}

// Extras returns the extras, which must not be changed.
func (d *Details) Extras() *Extras {
	if d.extras == nil {
		return noExtras
	}
	return d.extras
}

// SetExtras is for details that are not shared yet.
func (d *Details) SetExtras(x Extras) {
	switch x {
	case *d.Extras():
	case *noExtras:
		d.extras = nil
	default:
		own := x // so that only this path allocates
		d.extras = &own
	}
}

// Chained reports whether the job has a group or a unique key, and so may have to wait for others.
func (d *Details) Chained() bool {
	return d.extras != nil && (d.extras.Group != "" || d.extras.Unique != "")
}

// Extended reports whether a row needs format 7 for these details.
func (d *Details) Extended() bool {
	x := d.Extras()
	return d.Priority != 0 || d.DelayMs%1000 != 0 || d.LifetimeMs%1000 != 0 || d.Chained() || x.HasKeep || x.DeadMs != 0 ||
		x.Undecodable != 0 || x.InFlow()
}

// Payload returns what a worker must take to be given the job.
func (d *Details) Payload() domain.Payload {
	switch {
	case d.Attached:
		return domain.Attachment
	case d.LargeBody > 0:
		return domain.LargeBody
	}
	return domain.Inline
}

// NoteFiles records what kind of files a job has.
func (d *Details) NoteFiles(f store.Files) {
	d.LargeBody, d.Attached = uint32(f.Body.Size), f.Attachment.Present()
}

// Announces reports whether a job's files are as the details say.
func (d *Details) Announces(f store.Files) bool {
	return uint64(d.LargeBody) == f.Body.Size && d.Attached == f.Attachment.Present()
}

// Expired reports whether the job's lifetime has ended.
func (d *Details) Expired(now clock.Instant) bool { return d.LifetimeMs > 0 && d.Expiry <= now }

// LastErrorBytes returns the length of the reason, whoever gave it.
func (d *Details) LastErrorBytes() int { return int(d.ReasonBytes) + len(d.Cause.String()) }

// Cause is a reason that the broker gives. It takes no row, and its number is in the store.
type Cause uint8

const (
	NoCause Cause = iota
	SessionEnded
	ReservationExpired
	LifetimeEnded
	NotCompleted // format 1 counted attempts without a reason
	ReasonDropped
	Unreadable // from format 3 on

	// Only a record has these two, from format 10 on.
	CompletedAfterCancel
	CommitAfterCancel

	// From format 13 on.
	StepBroken
	ResultNotStored
	StepLost // only a salvage gives it

	// Only a record has this one, from format 15 on.
	CleanedUp
)

var causeTexts = [...]string{
	SessionEnded:       "the worker's session ended",
	ReservationExpired: "the reservation expired",
	LifetimeEnded:      "expired",
	NotCompleted:       "the reservation ended without completion",
	ReasonDropped:      "the reason was not stored because storage was full",
	Unreadable:         "the stored message is corrupt",

	CompletedAfterCancel: "completed after it was cancelled",
	CommitAfterCancel:    "its handler finished after it was cancelled, and its commit was rejected",

	StepBroken:      "a job of the awaited step is dead or cancelled",
	ResultNotStored: "storage had no room for the result that its flow needs",
	StepLost:        "a step or a result of its flow was lost in a salvage",

	CleanedUp: "cancelled gracefully",
}

func (c Cause) String() string { return causeTexts[c] }

// Seconds converts a number from a row or a request, and saturates.
func Seconds(n uint64) time.Duration {
	return time.Duration(min(n, uint64(time.Duration(clock.Never)/time.Second))) * time.Second
}

// DueMs returns the Unix time at which a delay ends, rounded so that a restart never shortens it.
func DueMs(wall time.Time, delay time.Duration) int64 {
	if delay == 0 {
		return wall.UnixMilli()
	}
	return wall.Add(delay).Add(time.Millisecond - 1).UnixMilli()
}
