package rows

import (
	"unique"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has the fields that the spec declares for a job's row: every option from format 14 on, and the broker's
// marks. They are interned, so a job without them pays one word, and Extras can be compared with ==.

type storedFields struct {
	handle unique.Handle[wire.QueueStoredJob]
}

// HasStored reports whether any of the fields is set.
func (x *Extras) HasStored() bool { return x.stored != storedFields{} }

// Stored returns the fields.
func (x *Extras) Stored() (s wire.QueueStoredJob) {
	if x.HasStored() {
		s = x.stored.handle.Value()
	}
	return s
}

// SetStored sets the fields. The presence of a mark follows from its value.
func (x *Extras) SetStored(s wire.QueueStoredJob) {
	s.HasPlaceAt, s.HasPlaceID, s.HasFromSchedule = s.PlaceID != 0, s.PlaceID != 0, s.FromSchedule != 0
	s.HasReplaced, s.HasChosenTime = s.Replaced, s.ChosenTime
	s.HasSuperseded, s.HasCompletedGroup, s.HasSupersedesOlder = s.Superseded, s.CompletedGroup != "", s.SupersedesOlder
	s.HasCorrectionID, s.HasCorrected, s.HasEndsDescendants = s.CorrectionID != 0, s.Corrected, s.EndsDescendants
	s.HasDivergences, s.HasCancelRequested = s.Divergences != 0, s.CancelRequested
	s.HasRestarts, s.HasSkipped = s.Restarts != 0, s.Skipped != 0
	x.stored = storedFields{}
	if s != (wire.QueueStoredJob{}) {
		x.stored.handle = unique.Make(s)
	}
}

// Marked returns the details with changed fields.
func (d *Details) Marked(change func(*wire.QueueStoredJob)) *Details {
	next, x := *d, *d.Extras()
	s := x.Stored()
	change(&s)
	x.SetStored(s)
	next.SetExtras(x)
	return Share(next)
}

// Placed reports whether the job has taken the place of a failed one in its group.
func (d *Details) Placed() bool {
	x := d.Extras()
	return x.HasStored() && x.Stored().PlaceID != 0
}

// ChosenTime reports whether the job waits, or waited at its death, for a time that a send or a reschedule has chosen.
// It is false for a living job that has not been due, whose time is always chosen.
func (d *Details) ChosenTime() bool {
	x := d.Extras()
	return x.HasStored() && x.Stored().ChosenTime
}

// Divergences returns how many runs of the job in a row have diverged from its flow's journal.
func (d *Details) Divergences() uint32 {
	if x := d.Extras(); x.HasStored() {
		return x.Stored().Divergences
	}
	return 0
}

// Diverged reports whether the job's last run has diverged.
func (d *Details) Diverged() bool { return d.Divergences() > 0 }

// WithDivergences returns the details with another such count.
func (d *Details) WithDivergences(count uint32) *Details {
	return d.Marked(func(s *wire.QueueStoredJob) { s.Divergences = count })
}

// Converged returns the details of a diverged job without its divergences, and without the last error that describes them.
func (d *Details) Converged() *Details {
	next := *d
	next.Cause, next.ReasonBytes = NoCause, 0
	return next.WithDivergences(0)
}

// CancelRequested reports whether the job has a graceful cancel.
func (d *Details) CancelRequested() bool {
	x := d.Extras()
	return x.HasStored() && x.Stored().CancelRequested
}

// Restarts returns how often the job's flow has restarted.
func (d *Details) Restarts() uint64 {
	if x := d.Extras(); x.HasStored() {
		return x.Stored().Restarts
	}
	return 0
}
