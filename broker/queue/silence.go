package queue

import (
	"maps"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// This file finds the running jobs that make no progress.

// roundsPerStall is how often the patrol visits the running jobs within queue_stall_ms.
const roundsPerStall = 8

// patrol has the backlog watch the jobs that it finds running. Most jobs begin and end between two of its rounds.
type patrol struct {
	timer.Deadline
	family *family
	left   []uint64 // the sessions that this round has yet to visit
}

// start schedules the next round, unless one is scheduled.
func (p *patrol) start() {
	if f := p.family; !p.Links().Filed() {
		f.Wheel.Set(p, f.Clock.Now().Add(max(domain.Ms(f.Limits.QueueStallMs)/roundsPerStall, time.Millisecond)))
	}
}

// Expire visits a slice of the workers. It is part of timer.Task.
func (p *patrol) Expire() {
	f := p.family
	if len(p.left) == 0 {
		p.left = slices.Sorted(maps.Keys(f.Matcher.Workers()))
	}
	for room := bounds.StorageSliceMax; room > 0 && len(p.left) > 0; room-- {
		if w := f.Matcher.Workers()[p.left[0]]; w != nil {
			for _, j := range w.Held.Jobs().Scan {
				f.Jobs.Watch(j)
			}
			room -= w.Held.Jobs().Len()
		}
		p.left = p.left[1:]
	}
	if len(p.left) > 0 {
		f.Wheel.Set(p, 0)
	} else if f.Jobs.Totals().Jobs[backlog.Reserved] > 0 {
		p.start()
	}
}

// reportSilence logs a job that has become silent.
func (f *family) reportSilence(j *backlog.Job) {
	route, id, worker := j.Queue.Route.Text(), j.ID, f.workerOf(j)
	f.Then(func() {
		f.Log.Warn("a job runs without progress", "family", f.Number, "route", route, "id", id, "service", worker.Service,
			"remote", worker.Address, "seconds", f.Limits.QueueStallMs/1000, "remedy", SilenceRemedy)
	})
}
