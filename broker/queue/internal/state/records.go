package state

import (
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// LookUp returns the record of a job, without the lock. With removed, it is only in the store,
// although a stub may be left.
func (f *Family) LookUp(r pattern.Route, id uint64, removed bool) (whole wire.QueueJobRecord, err error) {
	var found *rows.Record
	f.Do(func() {
		if j := f.Jobs.Find(r, id); j != nil && !removed {
			found = f.RecordOf(j)
		}
	})
	if found == nil {
		return f.Stored.Get(r.Path(), id)
	}
	return f.Stored.WithLastError(found)
}

// LookUpMember is LookUp for a job of a finished job's step, which has seen it end in some state. A dead letter that is
// gone counts as cancelled.
func (f *Family) LookUpMember(r pattern.Route, id uint64, seen wire.QueueJobState) (wire.QueueJobRecord, error) {
	var isStub bool
	f.Do(func() {
		j := f.Jobs.Find(r, id)
		isStub = j != nil && j.State() == backlog.Stub
	})
	whole, err := f.LookUp(r, id, isStub)
	if whole.State == wire.QueueJobStateUnknown {
		whole.State = seen
		if seen == wire.QueueJobStateDead {
			whole.State = wire.QueueJobStateCancelled
		}
	}
	return whole, err
}

// RecordOf returns a job as GET reports it, with its place in a flow and why it waits.
func (f *Family) RecordOf(j *backlog.Job) *rows.Record {
	j = j.Shown()
	r := j.Record()
	r.Waits, r.Superseded = f.WaitsOf(j), j.Superseded()
	r.HasWaits, r.HasSuperseded = len(r.Waits) > 0, r.Superseded
	if s := j.Shortage(); s != nil {
		r.Shortage = f.ExplainToSession(j.Queue, s)
	}
	r.SetParent(j.Extras().Parent, j.Extras().Depth)
	r.CancelRequested, r.HasCancelRequested = j.CancelRequested(), j.CancelRequested()
	r.Restarts, r.HasRestarts = j.Restarts(), j.Restarts() > 0
	r.AwaitedStep, r.HasAwaitedStep = j.Awaits(), j.Awaits() != ""
	if s := f.Flows.Node(j.ID).Step(j.Awaits()); s != nil && j.State() == backlog.Suspended {
		r.ReadyAt, r.HasReadyAt = uint64(s.DeadlineMs), s.DeadlineMs != 0
	}
	return r
}

// RecentEnding returns the record of a job that has just ended, or nil. Its write may not be durable.
func (f *Family) RecentEnding(path string, id uint64) *rows.Record {
	e := f.Endings.Find(path, id)
	if e == nil {
		return nil
	}
	r := f.Endings.Record(id, e)
	if r.HasResultFile { // no row owns it, so it may be swept
		f.Store.Keep(store.Files{Body: store.File(r.ResultFile)})
		if _, found := f.Store.FileSize(r.ResultFile.ID); !found {
			r.SetResult(rows.Value{}, true)
		}
	}
	return r
}

// ReadStep reads a step's durable row without the lock. It is not found if its job has ended meanwhile.
func (f *Family) ReadStep(s *flow.Step) (row rows.Step, found bool, err error) {
	return readFlowRow(f, s.Ref().Key(f.Number), rows.DecodeStep, s.Deleted)
}

// ReadOutcome is ReadStep for the outcome of a completed job.
func (f *Family) ReadOutcome(n *flow.Node) (row rows.Outcome, found bool, err error) {
	deleted := func() bool { return !n.HasOutcome() }
	return readFlowRow(f, rows.OutcomeKey(f.Number, n.Path(), n.ID), rows.DecodeOutcome, deleted)
}

// readFlowRow reads a row that the index has announced. Unless it was deleted meanwhile, a missing one is
// corruption (ST-13).
func readFlowRow[Row any](
	f *Family, key []byte, decode func(store.Key, []byte) (Row, bool), deleted func() bool,
) (row Row, found bool, err error) {
	value, found, err := f.Store.Get(key)
	var valid bool
	switch {
	case err != nil:
		return row, false, err
	case found:
		row, valid = decode(store.Split(key), value)
	default:
		f.Do(func() { valid = deleted() })
	}
	if !valid {
		return row, false, f.Store.Corrupt(key)
	}
	return row, found, nil
}
