package backlog

import (
	"container/list"

	"github.com/tidwall/btree"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// Jobs are in the order of their ids, which is that of sending.
type Jobs = btree.Map[uint64, *Job]

// Census counts jobs by state.
type Census [States]uint64

// Inflight returns how many jobs look reserved.
func (c *Census) Inflight() uint64 { return c[Reserved] + c[Settling] + c[Completing] }

// Blocked returns how many jobs look blocked.
func (c *Census) Blocked() uint64 { return c[Blocked] + c[Suspended] }

// Stats are the counts of a queue.
type Stats struct {
	Jobs             Census
	Bytes, DeadBytes int64 // of all jobs for queue_bytes_max, and of the dead letters among them
	IndexBytes       int64 // of all jobs for queue_index_bytes_max
	Children         Children
	BookedRows       int64  // by running jobs, for queue_bytes_max
	Sent, Removed    uint64 // jobs so far, for rates
	Failures         uint64 // attempts that have failed since the last completion
}

// Queue is the jobs of one route. Its own deadline is the end of its idle time.
type Queue struct {
	timer.Deadline
	Route pattern.Route

	backlog    *Backlog
	jobs, dead Jobs
	ready      Lane                       // of the jobs without files
	withFiles  [domain.Payloads - 1]*Lane // by payload, from domain.LargeBody on
	stats      Stats
	attempted  uint64             // jobs that have used an attempt
	gate       *gate              // nil while nothing can close it
	chains     *chains            // nil until a job has a group or a unique key
	limiters   *limiters          // nil without a pause or used tokens to remember
	review     *review            // nil unless a changed policy is being applied
	roomWatch  *roomWatch         // nil unless a stream consumer waits for room
	waiting    *waiting           // nil until a job is blocked or a slot is held
	wokenRuns  *wokenRuns         // nil until a woken job is delivered
	roomLines  map[*RoomLine]bool // nil until a job waits for room
	diverged   *Jobs              // nil without a diverged job
	readied    bool
	emptied    *list.Element // in Backlog.emptied, or nil
	values     valueSizes
}

// Stats returns the queue's counts, which must not be changed.
func (q *Queue) Stats() *Stats { return &q.stats }

// Count returns how many jobs are in a state.
func (q *Queue) Count(s State) uint64 { return q.stats.Jobs[s] }

// Jobs returns all jobs, and DeadLetters the dead ones. Neither must be changed.
func (q *Queue) Jobs() *Jobs        { return &q.jobs }
func (q *Queue) DeadLetters() *Jobs { return &q.dead }

// Find returns a job that clients can know of, or nil. q may be nil.
func (q *Queue) Find(id uint64) *Job {
	if q == nil {
		return nil
	}
	if j, _ := q.jobs.Get(id); j != nil && j.state != Storing {
		return j
	}
	return nil
}

// Depth returns how many jobs count for queue_depth_max.
func (q *Queue) Depth() int64 { return int64(q.jobs.Len()) - int64(q.Count(Completing)+q.Count(Stub)) }

// Changing reports whether the queue has jobs whose write is not done.
func (q *Queue) Changing() bool { return q.Count(Storing)+q.Count(Settling)+q.Count(Completing) > 0 }

func (q *Queue) idle() bool { return q.jobs.Len() == 0 && q.gate == nil && q.limiters == nil }

// Touch begins the idle time of an empty queue anew.
func (q *Queue) Touch() {
	if !q.idle() {
		return
	}
	b := q.backlog
	q.At = b.Env.Clock.Now().Add(rows.Seconds(uint64(b.Env.Limits.QueueIdleSecs)))
	if !q.Links().Filed() {
		b.wheel.Add(q)
	}
	b.markEmptied(q)
}

func (q *Queue) markReadied() {
	if !q.readied {
		q.readied, q.backlog.readied = true, append(q.backlog.readied, q)
	}
}

// Unfinished returns the number and the bytes of the jobs that are neither removed nor dead.
func (q *Queue) Unfinished() (jobs, bytes int64) {
	return q.Depth() - int64(q.Count(Dead)), q.stats.Bytes - q.stats.DeadBytes
}

// roomWatch wakes a sender inside the broker that waits for jobs to finish.
type roomWatch struct {
	jobs, step int64 // unfinished when it began, and how many of them it waits for
	wake       func()
}

// AwaitRoom calls wake once, when step jobs have finished, or any while the workers have none left.
// It replaces an earlier call.
func (q *Queue) AwaitRoom(step int64, wake func()) {
	jobs, _ := q.Unfinished()
	q.roomWatch = &roomWatch{jobs, step, wake}
}

func (q *Queue) checkRoom() {
	w := q.roomWatch
	if left, _ := q.Unfinished(); w.jobs-left >= w.step || w.jobs > left && q.Count(Ready) == 0 {
		q.roomWatch = nil
		w.wake()
	}
}

// failingAfter is how many attempts in a row must fail before their queue is reported as failing.
// With the default backoff, a single job takes up to 15 seconds for them.
const failingAfter = 5

// Failing reports whether the queue's latest attempts have all failed.
func (q *Queue) Failing() bool { return q.stats.Failures >= failingAfter }

// ClearFailures ends a series of failed attempts.
func (q *Queue) ClearFailures() {
	if q.Failing() {
		q.backlog.totals.Failing--
	}
	q.stats.Failures = 0
}

// trackAttempted counts the jobs with a failed attempt, before one gets a new state and details.
// Failures are forgotten with the last of them, so that an operator can clear an idle queue's warning.
func (q *Queue) trackAttempted(j *Job, to State, d *rows.Details) {
	was, is := j.Attempts > 0 && j.state != Storing, d.Attempts > 0 && to != Gone
	switch {
	case is && !was:
		q.attempted++
	case was && !is:
		q.attempted--
		if q.attempted == 0 {
			q.ClearFailures()
		}
	}
}
