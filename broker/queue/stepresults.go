package queue

import (
	"slices"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// The bytes that a reply has for steps and their jobs, and those of a step beside its name.
var (
	stepResultsRoom = bounds.ReplyValueMax - len(domain.Encode(&wire.QueueStepResultsReply{}))
	stepSizeFrame   = len(domain.Encode(&wire.QueueStepSize{}))
)

// stepWithJobs is a step with a moment of all its jobs.
type stepWithJobs struct {
	step *flow.Step
	jobs []stepJob
}

// StepResults replies with the jobs of several closed steps, so that a replay need not ask for each.
func (d *Domain) StepResults(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueStepResultsRequestView) {
	name := string(req.Name)
	if d.rejectsEmpty(s, call, "name", name) {
		return
	}
	d.Execute(s, call, store.Reading, len(req.Route)+len(name), func(f *family, now clock.Instant) {
		f.Serve(now)
		j := f.present(s, call, r, req.MessageID)
		if j == nil {
			return
		}
		steps := f.Flows.Node(j.ID).Listed()
		at := slices.IndexFunc(steps, func(step *flow.Step) bool { return step.Name == name })
		if at < 0 {
			rejection := badRequest("the job has no step %q", name)
			f.ReplyError(s, call, rejection.Code, rejection.Text)
			return
		}
		page := pageOfResults(steps[at:])
		writing := slices.ContainsFunc(page, func(x stepWithJobs) bool { return x.step.Writing() })
		f.whenDurable(s, call, writing, func(call peer.Call) { f.answerStepResults(s, call, page) })
	})
}

// pageOfResults returns the closed steps without large results, until the jobs of one do not fit the reply.
func pageOfResults(steps []*flow.Step) (page []stepWithJobs) {
	room, namesRoom, jobsLeft := stepResultsRoom, bounds.QueueAnyBytesMax, bounds.QueueBatchMax
	for _, step := range steps {
		if !step.HasJobs() || !step.Settled() ||
			slices.ContainsFunc(step.Jobs(), func(n *flow.Node) bool { return rows.IsLarge(n.ResultBytes()) }) {
			continue
		}
		own := stepSizeFrame + len(step.Name)
		jobs, left := stepJobsWithin(step, 0, room-own)
		room, namesRoom, jobsLeft = left, namesRoom-own, jobsLeft-len(jobs)
		if len(jobs) < len(step.Jobs()) || min(room, namesRoom, jobsLeft) < 0 || len(page) == bounds.QueueBatchMax {
			break
		}
		page = append(page, stepWithJobs{step, jobs})
	}
	return page
}

// answerStepResults reads a page and replies, without the lock. The page ends before a step whose results the session may
// not see, which STEP_JOBS then rejects by name.
func (f *family) answerStepResults(s peer.Session, call peer.Call, page []stepWithJobs) {
	var reply wire.QueueStepResultsReply
	var r pattern.Route
	var path string
	for _, x := range page {
		items := make([]wire.QueueStepJob, len(x.jobs))
		for i, job := range x.jobs {
			if job.node.Path() != path {
				path = job.node.Path()
				r, _ = domain.RouteOf(&route.Queue, path)
				if !s.AuthorizeRoute(wire.AccessAwait, r) {
					s.Reply(call, domain.Encode(&reply))
					return
				}
			}
			item, found, err := job.read(f, r)
			if !found {
				f.answerUnread(s, call, x.step, err)
				return
			}
			items[i] = item
		}
		reply.Steps = append(reply.Steps, wire.QueueStepSize{Name: x.step.Name, Jobs: uint32(len(items))})
		reply.Jobs = append(reply.Jobs, items...)
	}
	s.Reply(call, domain.Encode(&reply))
}
