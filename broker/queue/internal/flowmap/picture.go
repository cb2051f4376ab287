package flowmap

import (
	"cmp"
	"slices"

	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// The limits of a picture. The chosen job shows all its steps, and the chosen step all its jobs.
const (
	jobsShown    = 200
	causesShown  = 5  // of each kind, and of the failing jobs
	membersShown = 5  // of a step, besides those that lead to a cause or to the chosen job
	stepsShown   = 10 // the latest of a job, besides those that are awaited or lead to a shown job
	aboveShown   = 40 // on the way up from one job; only a chain made with after is longer
)

// byInterest orders the states of a step's jobs, so that a few of them show what holds it up.
var byInterest = []string{
	adminapi.FlowJobStateDead, adminapi.FlowJobStateCancelled, adminapi.FlowJobStateRunning, adminapi.FlowJobStateBlocked,
	adminapi.FlowJobStateDelayed, adminapi.FlowJobStateReady, adminapi.FlowJobStateCompleted,
}

// selection is the jobs of a picture.
type selection struct {
	*Survey
	shown map[*node]bool
	list  []*node
}

// Picture returns the counts of the flow and its most telling jobs, by ID.
func (s *Survey) Picture() adminapi.Flow {
	dead, cancelled := s.causes()
	causes := slices.Concat(first(dead, causesShown), first(cancelled, causesShown))
	flow := adminapi.Flow{
		JobCount: uint64(len(s.order)), Partial: s.Partial(),
		DeadCauses: uint64(len(dead)), CancelledCauses: uint64(len(cancelled)),
	}
	var failing []*node
	for _, n := range s.order {
		switch {
		case n.Failing:
			failing = append(failing, n)
		case n.State == adminapi.FlowJobStateCompleted:
			flow.Completed++
		case n.State == adminapi.FlowJobStateDead:
			flow.Dead++
		case n.State == adminapi.FlowJobStateBlocked && n.AwaitedStep != "":
			flow.Suspended++
		}
	}
	flow.Failing = uint64(len(failing))
	x := selection{Survey: s, shown: map[*node]bool{}}
	x.choose(slices.Concat(causes, first(failing, causesShown)))
	slices.SortFunc(x.list, byID)
	for _, n := range x.list {
		job := x.describe(n)
		job.Cause = slices.Contains(causes, n)
		flow.Jobs = append(flow.Jobs, job)
	}
	return flow
}

func first(nodes []*node, most int) []*node { return nodes[:min(len(nodes), most)] }

// choose adds the chosen job, the causes and the ways to them, and then their neighbours, nearest first.
func (x *selection) choose(causes []*node) {
	chosen := x.order[0]
	x.add(chosen)
	x.add(causes...)
	for _, n := range slices.Clone(x.list) {
		for range aboveShown {
			if above := x.above(n); len(above) > 0 {
				n = above[0]
				x.add(n)
			}
		}
	}
	for i := 0; i < len(x.list); i++ {
		x.addNeighbours(x.list[i])
	}
	for _, n := range x.below(chosen, x.chosen.Step) {
		if !x.shown[n] {
			x.shown[n], x.list = true, append(x.list, n)
		}
	}
}

func (x *selection) add(nodes ...*node) {
	for _, n := range nodes {
		if !x.shown[n] && len(x.list) < jobsShown {
			x.shown[n], x.list = true, append(x.list, n)
		}
	}
}

func (x *selection) addNeighbours(n *node) {
	x.add(first(x.above(n), membersShown)...)
	for i, step := range n.Steps {
		if n.features(i) {
			members := x.below(n, step.Name)
			slices.SortStableFunc(members, func(a, b *node) int {
				return cmp.Compare(slices.Index(byInterest, a.State), slices.Index(byInterest, b.State))
			})
			x.add(first(members, membersShown)...)
		}
	}
}

// features reports whether a step is shown whatever its jobs are.
func (n *node) features(step int) bool {
	return step >= len(n.Steps)-stepsShown || n.Steps[step].Name == n.AwaitedStep
}

// describe returns a job with its shown steps, each with its shown jobs.
func (x *selection) describe(n *node) adminapi.FlowJob {
	job := n.FlowJob
	job.Steps, job.StepCount, job.Dependents = []adminapi.FlowStep{}, uint32(len(n.Steps)), uint32(len(n.namedBy))
	for i, step := range n.Steps {
		step.Jobs = []string{}
		for _, member := range x.below(n, step.Name) {
			if x.shown[member] {
				step.Jobs = append(step.Jobs, member.ID)
			}
		}
		if n.ref == x.chosen.Ref || n.features(i) || len(step.Jobs) > 0 {
			job.Steps = append(job.Steps, step)
		}
	}
	return job
}
