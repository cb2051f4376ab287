package queue

import (
	"cmp"
	"slices"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has the options parent and after of a commit's sends.

// siblings are the sends of a commit with the same parent step.
type siblings struct {
	*parentStep
	sends []int // indexes in Share.sends
}

// dependencies are the jobs that a new one waits for.
type dependencies struct {
	sends        []int // indexes in Share.sends
	allowFailure bool
	jobs         []*backlog.Job // of those sends, once they are written
	firstID      uint64         // of the commit
}

// LinkSend validates the flow options of the send that was added last.
func (s *Share) LinkSend(from peer.Session, part *wire.CommitPartSendView) (rejection *domain.Rejection) {
	p := &s.sends[len(s.sends)-1]
	switch linked := part.HasParent || part.After.Len() > 0; {
	case !linked && part.AllowFailure:
		rejection = badRequest("allow_failure needs parent or after")
	case linked && p.job.hasUniqueKey():
		rejection = badRequest(textUniqueInFlow)
	case linked && !s.domain.Stores(wire.CapFlows):
		rejection = reject(wire.CodeQueueFull, TextNoFlows)
	case part.HasParent:
		rejection = s.linkParent(p, from, part)
	}
	if rejection == nil && part.After.Len() > 0 {
		rejection = s.linkAfter(p, part)
	}
	if rejection != nil {
		rejection.Part = p.index
	}
	return rejection
}

func (s *Share) linkParent(p *sendPart, from peer.Session, part *wire.CommitPartSendView) *domain.Rejection {
	parent, rejection := parseParent(from, wire.QueueParent(part.Parent.Owned()), part.AllowFailure)
	if rejection != nil {
		return rejection
	}
	at := slices.IndexFunc(s.steps, func(x *siblings) bool { return x.StepRef == parent.StepRef })
	if at < 0 {
		at, s.steps = len(s.steps), append(s.steps, &siblings{parentStep: parent})
	}
	p.siblings = s.steps[at]
	if p.siblings.allowFailure != part.AllowFailure {
		return badRequest("the parts of step %q must agree on allow_failure", parent.Name)
	}
	p.siblings.digest(p.route, &p.job)
	p.siblings.sends = append(p.siblings.sends, len(s.sends)-1)
	return nil
}

// linkAfter accepts only parts with the same parent. They have the same depth, so no cycle can form,
// and a repeated commit stores all of them or none.
func (s *Share) linkAfter(p *sendPart, part *wire.CommitPartSendView) *domain.Rejection {
	after, earlier := &dependencies{allowFailure: part.AllowFailure}, s.sends[:len(s.sends)-1]
	for index := range part.After.All() {
		at, found := slices.BinarySearchFunc(earlier, index, func(x sendPart, index uint32) int {
			return cmp.Compare(uint32(x.index), index)
		})
		switch {
		case !found:
			return badRequest("after names part %d, which is not an earlier send", index)
		case slices.Contains(after.sends, at):
			return badRequest("after names part %d twice", index)
		case earlier[at].job.hasUniqueKey():
			return badRequest("after names part %d, which has a unique key", index)
		case earlier[at].siblings != p.siblings:
			return badRequest("after names part %d, which does not have the same parent", index)
		}
		after.sends = append(after.sends, at)
	}
	slices.Sort(after.sends)
	p.job.after = after
	return nil
}

// HasChildren reports whether a send has a parent, and so may be a repetition that needs no room.
func (s *Share) HasChildren() bool { return len(s.steps) > 0 }

// repeats reports whether the send stores nothing, because its step exists.
func (p *sendPart) repeats() bool { return p.siblings != nil && p.siblings.existing != nil }

// checkSteps checks the parents, and charges the steps to the sends. A commit may be checked several times.
func (s *Share) checkSteps(f *family) *domain.Rejection {
	for i := range s.sends {
		job := &s.sends[i].job
		job.stepCharge = 0
		if job.after != nil {
			job.stepCharge = flow.FirstStepCharge + int64(len(flow.After)) + flow.UnitCharge*int64(len(job.after.sends))
		}
	}
	planned := map[uint64]int{} // new steps by job
	for _, x := range s.steps {
		rejection := x.check(f, planned[x.ID])
		if x.existing != nil {
			rejection = x.checkRepetition()
		}
		if rejection != nil {
			rejection.Part = s.sends[x.sends[0]].index
			return rejection
		}
		if x.existing != nil {
			continue
		}
		if f.flows.Node(x.ID).Step(x.Name) == nil {
			planned[x.ID]++
		}
		for i, at := range x.sends {
			x.adopt(f, &s.sends[at].job, i == 0)
		}
	}
	return nil
}

// writePart adds a send to the batch, with its step after.
func (s *Share) writePart(f *family, batch *store.Batch, p *sendPart) {
	after := p.job.after
	if after == nil {
		p.sent = writeSend(f, batch, p.route, []Job{p.job}, dedup.Use{})
		return
	}
	after.firstID = s.sends[slices.IndexFunc(s.sends, func(x sendPart) bool { return !x.repeats() })].sent.FirstID
	for _, at := range after.sends {
		after.jobs = append(after.jobs, s.sends[at].sent.last)
	}
	p.sent = writeSend(f, batch, p.route, []Job{p.job}, dedup.Use{})
	step := f.flows.SetJobs(batch, p.sent.last, flow.After, s.jobsOf(after.sends), false, after.allowFailure)
	s.completed.steps = append(s.completed.steps, step)
}

// writeSteps adds the parents' steps after their jobs. A parent that the same commit completes needs none.
func (s *Share) writeSteps(f *family, batch *store.Batch, results []uint64) {
	for _, x := range s.steps {
		if x.existing != nil {
			x.noteSend()
			for i, at := range x.sends {
				results[s.sends[at].index] = x.originalID(i)
			}
		} else if !slices.ContainsFunc(s.completions, func(p completePart) bool { return p.job == x.job }) {
			s.completed.steps = append(s.completed.steps, x.write(f, batch, s.jobsOf(x.sends)))
		}
	}
}

func (s *Share) jobsOf(sends []int) []rows.StepJob {
	jobs := make([]rows.StepJob, len(sends))
	for i, at := range sends {
		jobs[i] = rows.StepJob{Path: s.sends[at].route.Path(), ID: s.sends[at].sent.FirstID}
	}
	return jobs
}
