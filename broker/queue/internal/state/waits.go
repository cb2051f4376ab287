package state

import (
	"time"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/matching"
)

// pickupTime is how long a ready job may wait before its workers count as the cause.
const pickupTime = time.Second

// LacksWorker reports whether no worker runs, polls or has recently asked for a queue's jobs. It also returns how many
// interests it has walked.
func (f *Family) LacksWorker(q *backlog.Queue) (missing bool, walked int) {
	asked, walked := f.Matcher.HasWorker(q.Route)
	return !asked && !q.Attended() && !q.Polled(), walked
}

// WaitsOf returns every cause for which a job from Shown waits, or nil if it does not wait.
func (f *Family) WaitsOf(j *backlog.Job) backlog.Waits {
	if !j.State().Waits() {
		return nil
	}
	q, waits := j.Queue, j.Waits()
	if j.State() != backlog.Ready || f.Clock.Wall().UnixMilli()-j.WaitingSinceMs() < pickupTime.Milliseconds() {
		return waits
	}
	switch missing, _ := f.LacksWorker(q); {
	case missing:
		waits.Add("no_worker", nil, 0)
	case matching.Stranded(q.Lane(j.Payload())):
		waits.Add("stranded", nil, 0)
	case len(waits) == 0:
		waits.Add("backlog", nil, 0)
	}
	return waits
}
