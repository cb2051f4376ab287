package queue

import (
	"fmt"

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

// The bytes that a page has for a step's jobs, and those of a job beside its path, result and last error.
var (
	stepJobsRoom = bounds.ReplyValueMax - len(domain.Encode(&wire.QueueStepJobsReply{HasNext: true}))
	stepJobFrame = len(domain.Encode(&wire.QueueStepJob{Route: rows.RouteText("")}))
)

// StepJobs replies with a page of a step's jobs and their results. The session needs the access of
// GET to each of their queues.
func (d *Domain) StepJobs(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueStepJobsRequestView) {
	name := string(req.Name)
	if d.rejectsEmpty(s, call, "name", name) {
		return
	}
	d.Execute(s, call, store.Reading, len(req.Route)+len(name), func(f *family, now clock.Instant) {
		f.Serve(now)
		if req.Finished && f.hasLeft(r, req.MessageID) {
			f.keptStepJobs(s, call, r, req.Owned())
			return
		}
		j := f.present(s, call, r, req.MessageID)
		if j == nil {
			return
		}
		step := f.Flows.Node(req.MessageID).Step(name)
		if step == nil {
			f.ReplyError(s, call, wire.CodeQueueBadRequest, fmt.Sprintf("the job has no step %q", name))
			return
		}
		if runsJob(s, j) {
			if unfit := checkResultsReader(s, j, step); unfit != nil {
				f.ReplyError(s, call, unfit.Code, unfit.Text)
				return
			}
		}
		jobs, reply := pageOfStepJobs(step, req.Start)
		f.whenDurable(s, call, step.Writing(), func(call peer.Call) { f.answerStepJobs(s, call, step, jobs, reply) })
	})
}

// stepJob is a moment of a step's job, without what the store has of it.
type stepJob struct {
	node      *flow.Node
	state     wire.QueueJobState
	hasResult bool
	failure   *rows.Record // nil without a last error
}

// pageOfStepJobs returns as many jobs from an index on as fit a reply, and that reply without them.
func pageOfStepJobs(step *flow.Step, start uint32) (jobs []stepJob, reply *wire.QueueStepJobsReply) {
	jobs, _ = stepJobsWithin(step, start, stepJobsRoom)
	if next := uint64(start) + uint64(len(jobs)); next < uint64(len(step.Jobs())) {
		return jobs, &wire.QueueStepJobsReply{Next: uint32(next), HasNext: true}
	}
	return jobs, &wire.QueueStepJobsReply{}
}

// stepJobsWithin returns as many jobs from an index on as fit some bytes of a reply, and the bytes that are left.
func stepJobsWithin(step *flow.Step, start uint32, room int) (jobs []stepJob, left int) {
	for i := start; i < uint32(len(step.Jobs())); i++ {
		n := step.Jobs()[i]
		x := stepJob{node: n, state: step.JobState(int(i))}
		room -= stepJobFrame + len(n.Path())
		if x.state == wire.QueueJobStateCompleted {
			x.hasResult = n.ResultBytes() > 0
			room -= rows.RowBytes(n.ResultBytes())
		} else if n.Job != nil && n.Job.LastErrorBytes() > 0 {
			x.failure = n.Job.Record()
			room -= bounds.QueueReasonBytesMax // a later failure may replace the reason before it is read
		}
		if room < 0 || len(jobs) == bounds.QueueBatchMax {
			break
		}
		jobs = append(jobs, x)
	}
	return jobs, room
}

// answerStepJobs authorizes and reads a page and replies, without the lock.
func (f *family) answerStepJobs(
	s peer.Session, call peer.Call, step *flow.Step, jobs []stepJob, reply *wire.QueueStepJobsReply,
) {
	var r pattern.Route
	for i, x := range jobs {
		if i == 0 || x.node.Path() != r.Path() {
			r, _ = domain.RouteOf(&route.Queue, x.node.Path())
			if !f.authorizeResults(s, call, r) {
				return
			}
		}
		item, found, err := x.read(f, r)
		if !found {
			f.answerUnread(s, call, step, err)
			return
		}
		reply.Jobs = append(reply.Jobs, item)
	}
	f.replyStepJobs(s, call, reply)
}

// replyStepJobs replies with a page, unless the session cannot fetch one of its results.
func (f *family) replyStepJobs(s peer.Session, call peer.Call, reply *wire.QueueStepJobsReply) {
	for i := range reply.Jobs {
		if !f.offerOrReject(s, call, store.File(reply.Jobs[i].ResultFile)) {
			return
		}
	}
	s.Reply(call, domain.Encode(reply))
}

// authorizeResults reports whether a session may see the results in a queue, and answers its request if not.
func (f *family) authorizeResults(s peer.Session, call peer.Call, r pattern.Route) bool {
	allowed := s.AuthorizeRoute(wire.AccessAwait, r)
	if !allowed {
		text := wire.TextPermissionDenied + ": results need the access await to the queue of each of the step's jobs"
		f.ReplyError(s, call, wire.CodeQueueUnauthorized, text)
	}
	return allowed
}

func (x stepJob) read(f *family, r pattern.Route) (item wire.QueueStepJob, found bool, err error) {
	item = wire.QueueStepJob{Route: r.Text(), ID: x.node.ID, State: x.state}
	switch {
	case x.hasResult:
		row, found, err := f.ReadOutcome(x.node)
		item.Result, item.ResultFile, item.HasResultFile = row.Content().Wire()
		return item, found, err
	case x.failure != nil:
		whole, err := f.Stored.WithLastError(x.failure)
		item.LastError = whole.LastError
		return item, err == nil, err
	}
	return item, true, nil
}
