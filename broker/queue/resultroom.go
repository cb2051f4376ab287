package queue

import (
	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
)

// This file decides whether a job's record and its ending get the job's result while storage is full. A step's
// value is freed when its flow ends, but a record stays for its time. So such results need a limit, and their jobs
// cannot wait for room, or a full queue would drain only as fast as its records expire.

// admitsResult reports whether there is room for a result in a record that was asked for, and counts it. j is nil if
// the job has left its queue already.
func (c *settlements) admitsResult(f *family, j *backlog.Job, r rows.Result) bool {
	if !c.noRoom || r.Size() == 0 {
		return true
	}
	var job admission.Flow
	if j != nil && j.Depth() == 0 { // a child has only borrowed its room from its flow
		job.Own = j.Charge()
	}
	for _, l := range f.resultLimits() {
		l.Used += c.resultBytes - int64(r.File.Size) // a large result has counted since its upload
		if !admission.Admit(admission.Record, int64(r.Size()), job, l) {
			return false
		}
	}
	c.resultBytes += int64(len(r.Inline))
	return true
}

// resultLimits returns the disk, the family's share of it, and its quota. The first two are measured from their end.
func (f *family) resultLimits() []admission.Limit {
	room := f.Store.FlowRoom()
	limits := []admission.Limit{
		{Spare: room.Exclusive / 2, Used: room.Exclusive - room.OnDisk + f.Budget.Flows().Booked, Hard: true},
		{Spare: room.Exclusive / 2, Used: room.BeyondShare - room.InShare},
	}
	if quota := f.Store.Quota(); quota > 0 {
		stored := f.Flows.Held().In(admission.Stored) - f.Jobs.Totals().Booked.In(admission.Stored)
		limits = append(limits, f.gauge(quotaLimit, admission.Stored, quota, quota-room.InQuota, stored).Limit)
	}
	return limits
}

// defaultResult returns a result as a default record can have it. Such records count for no quota and no share of the
// disk, and the sweeper deletes those that do not fit. In the reserve none fits, so the result is not written.
func (c *settlements) defaultResult(f *family, r rows.Result) rows.Result {
	if !c.noRoom {
		return r
	}
	room := f.Store.FlowRoom()
	return r.Storable(room.OnDisk < room.Exclusive)
}
