package queue

import (
	"slices"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// pilots are the few flows of a family that start although new flows must wait. The started flows may be dead
// letters, sleep for a month, or wait for one that has not started. A backlog that fills the limit then drains through
// its pilots. Each keeps its slot until it ends. They are in memory only.
type pilots []*backlog.Job

// admits reports whether the job is or can become a pilot. ahead jobs precede it.
func (p *pilots) admits(j *backlog.Job, ahead int64) bool {
	*p = slices.DeleteFunc(*p, func(pilot *backlog.Job) bool { return flowEnded(pilot) || pilot.WaitsForRoom() })
	return int64(len(*p))+ahead < bounds.QueueFinishingFlowsMax || slices.Contains(*p, j)
}

// add follows admits.
func (p *pilots) add(j *backlog.Job) {
	if !slices.Contains(*p, j) {
		*p = append(*p, j)
	}
}
