package backlog

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
)

// A running job is silent once it has made no progress for queue_stall_ms. Only a job that Watch was given has a
// timer for that, so that a short job costs nothing.

// watch is the timer of one reservation.
type watch struct {
	timer.Deadline
	job   *Job
	since clock.Instant // of its latest progress, or else of the call of Watch
}

// Watch starts to wait for a job's progress, unless that has begun or the job is not reserved.
func (b *Backlog) Watch(j *Job) {
	if j.state == Reserved && b.watches[j] == nil {
		b.watches[j] = &watch{job: j}
		j.NoteProgress()
	}
}

// NoteProgress ends a job's silence, and starts its time again.
func (j *Job) NoteProgress() {
	b := j.Queue.backlog
	if w := b.watches[j]; w != nil {
		b.endSilence(j)
		w.since = b.Env.Clock.Now()
		b.wheel.Set(w, w.since.Add(domain.Ms(b.Env.Limits.QueueStallMs)))
	}
}

// unwatch follows the end of a reservation.
func (b *Backlog) unwatch(j *Job) {
	if w := b.watches[j]; w != nil {
		b.endSilence(j)
		b.wheel.Remove(w)
		delete(b.watches, j)
	}
}

// silence has the silent jobs of a queue that has any.
type silence struct {
	jobs    Jobs
	warning timer.Reminder
}

func (b *Backlog) endSilence(j *Job) {
	s := b.silences[j.Queue]
	if s == nil {
		return
	}
	if _, was := s.jobs.Delete(j.ID); was {
		b.totals.Silent--
	}
	if s.jobs.Len() == 0 {
		delete(b.silences, j.Queue)
	}
}

// Expire is part of timer.Task.
func (w *watch) Expire() {
	j, b := w.job, w.job.Queue.backlog
	if j.Unattended() { // it is reported as a held slot, and its worker may return
		j.NoteProgress()
		return
	}
	s := b.silences[j.Queue]
	if s == nil {
		s = &silence{}
		b.silences[j.Queue] = s
	}
	s.jobs.Set(j.ID, j)
	b.totals.Silent++
	if s.warning.Take(b.Env.Clock.Now()) {
		b.OnSilence(j)
	}
}

// Silence describes the silent jobs of a queue.
type Silence struct {
	Jobs int
	ID   uint64        // the lowest of theirs
	For  time.Duration // that job's silence has lasted at least so long
}

// Silence returns the zero value if the queue has no silent job.
func (q *Queue) Silence() Silence {
	s := q.backlog.silences[q]
	if s == nil {
		return Silence{}
	}
	id, j, _ := s.jobs.Min()
	return Silence{s.jobs.Len(), id, q.backlog.Env.Clock.Now().Sub(q.backlog.watches[j].since)}
}
