package backlog

import "github.com/fitzwire/fitz/broker/queue/internal/rows"

// Steering changes the index at once, so that every later write builds on it. Until it is durable, clients
// must not learn of it (ST-04). This file remembers what they see meanwhile.

// Steering is a change of waiting jobs whose write is not durable yet.
type Steering struct {
	queue *Queue
	jobs  []*Job // that it has changed, or has blocked or unblocked
}

// unsynced is the steering of one queue.
type unsynced struct {
	count   int
	before  map[*Job][]appearance // one for each Steering of the job, the oldest first
	correct Census                // added to the queue's counts, with wraparound, it gives those that clients see
}

// appearance is what a job was before a Steering.
type appearance struct {
	by      *Steering
	state   State
	details *rows.Details
	dueMs   int64
}

// Steer calls change, which changes waiting jobs of the queue. Publish must follow when their batch is
// durable, in the order of these calls.
func (q *Queue) Steer(change func()) *Steering {
	b := q.backlog
	if b.unsynced[q] == nil {
		b.unsynced[q] = &unsynced{before: map[*Job][]appearance{}}
	}
	b.unsynced[q].count++
	s := &Steering{queue: q}
	b.steering = s
	change()
	b.steering = nil
	return s
}

// remember notes what a job is, unless the running call of Steer has done so.
func (b *Backlog) remember(j *Job) {
	s := b.steering
	if s == nil || !j.state.Waits() {
		return
	}
	u := b.unsynced[s.queue]
	if before := u.before[j]; len(before) == 0 || before[len(before)-1].by != s {
		u.before[j] = append(before, appearance{s, j.state, j.Details, j.DueMs})
		s.jobs = append(s.jobs, j)
	}
}

// trackSteering precedes a job's change of state. The end of a job is shown as it is without steering.
func (b *Backlog) trackSteering(j *Job, to State) {
	b.remember(j)
	u := b.unsynced[j.Queue]
	if u == nil || u.before[j] == nil {
		return
	}
	if to == Dead || to.Removed() {
		u.correct[u.before[j][0].state]--
		delete(u.before, j)
	} else {
		u.correct[to]--
	}
	u.correct[j.state]++
}

// Publish shows the change. The step ends with announce.
func (s *Steering) Publish() {
	q := s.queue
	u := q.backlog.unsynced[q]
	for _, j := range s.jobs {
		before := u.before[j]
		if len(before) == 0 || before[0].by != s { // it has ended meanwhile
			continue
		}
		if len(before) == 1 {
			delete(u.before, j)
		} else {
			u.before[j] = before[1:]
		}
		was, is := before[0].state, j.Shown().state
		u.correct[was]--
		u.correct[is]++
		if is == Ready && was != Ready {
			q.markReadied()
		}
	}
	u.count--
	if u.count == 0 {
		delete(q.backlog.unsynced, q)
	}
}

// Steered reports whether a Steering of the queue is not durable yet.
func (q *Queue) Steered() bool { return q.backlog.unsynced[q] != nil }

// Steered reports whether such a Steering has changed the job.
func (j *Job) Steered() bool {
	u := j.Queue.backlog.unsynced[j.Queue]
	return u != nil && u.before[j] != nil
}

// Burying reports whether such a Steering makes the job a dead letter.
func (j *Job) Burying() bool { return j.state == Settling && j.Steered() }

// Shown returns the job as clients may see it. That is a copy, only to be read, if it is Steered.
func (j *Job) Shown() *Job {
	if !j.Steered() {
		return j
	}
	before := j.Queue.backlog.unsynced[j.Queue].before[j][0]
	return &Job{Details: before.details, Queue: j.Queue, ID: j.ID, DueMs: before.dueMs, Size: j.Size, state: before.state}
}

// Shown returns the counts of the queue's jobs as clients may see them.
func (q *Queue) Shown() Census {
	counts := q.stats.Jobs
	if u := q.backlog.unsynced[q]; u != nil {
		for state, n := range u.correct {
			counts[state] += n
		}
	}
	return counts
}
