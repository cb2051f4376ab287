package backlog

import (
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// What a job counts for queue_index_bytes_max beyond queue_message_overhead.
// TestChargesOfJobsMatchTheHeap compares the charges with the heap.
const (
	extrasCharge = 128 // for rows.Extras
	chainCharge  = 320 // for a chain and its map entry, without its name
)

// LimiterCharge returns what the pause or the used tokens of a group count, without a rate's window.
func LimiterCharge(group string) int64 { return 384 + int64(len(group))*9/8 }

// IndexCharge returns what a job that is not dead counts for queue_index_bytes_max. Each of its
// chains may be its own.
func IndexCharge(d *rows.Details) int64 {
	if !hasOwnExtras(d) {
		return bounds.QueueMessageOverhead
	}
	options := d.Extras().StoredRecord() // without the marks, which change while the job is charged
	charge := int64(bounds.QueueMessageOverhead + extrasCharge + options.StringBytes())
	for _, name := range [...]string{d.Extras().Group, d.Extras().Unique} {
		if name != "" {
			charge += chainCharge + int64(len(name))
		}
	}
	return charge
}

// hasOwnExtras reports whether a job has extras from its sending on.
func hasOwnExtras(d *rows.Details) bool {
	return d.Chained() || d.Extras().HasKeep || d.Extras().Depth > 0 || d.Extras().StoredRecord() != wire.QueueStoredRecord{}
}

// deadCharge returns what a dead letter counts on top of IndexCharge, for its time of death.
func deadCharge(d *rows.Details) int64 {
	if hasOwnExtras(d) {
		return 0
	}
	return extrasCharge
}

func (q *Queue) chargeIndex(bytes int64) {
	q.stats.IndexBytes += bytes
	q.backlog.totals.Bytes += bytes
}

// Children is what the jobs with a parent count for queue_depth_max, queue_bytes_max and queue_index_bytes_max.
type Children struct{ Jobs, Bytes, Index int64 }

// chargeJob adds a job to the counts of its queue and family, or with the sign -1 subtracts it.
func (q *Queue) chargeJob(j *Job, sign int64) {
	bytes, index := sign*j.Charge(), sign*IndexCharge(j.Details)
	q.stats.Bytes += bytes
	q.chargeIndex(index)
	if j.Depth() == 0 {
		return
	}
	for _, c := range [...]*Children{&q.stats.Children, &q.backlog.totals.Children} {
		c.Jobs, c.Bytes, c.Index = c.Jobs+sign, c.Bytes+bytes, c.Index+index
	}
}

// Restart gives a reserved job the size of a new inline body, and counts that restart of its flow.
func (j *Job) Restart(size uint16) {
	j.Queue.chargeJob(j, -1)
	d := *j.Details
	d.LargeBody = 0
	j.Size, j.Details = size, d.Marked(func(s *wire.QueueStoredJob) { s.Restarts++ })
	j.Queue.chargeJob(j, 1)
}
