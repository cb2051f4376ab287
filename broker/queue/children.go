package queue

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has the option parent of a send.

// parentStep is the step that the jobs of one request become.
type parentStep struct {
	rows.StepRef
	allowFailure bool
	send         backlog.Send
	sessionless  bool
	paths        []string // of the queues of its jobs

	// check sets these.
	job      *backlog.Job
	existing *flow.Step // if an earlier request has made it
	stored   rows.Parent
}

// parseParent validates, authorizes and copies the option. It needs no lock.
func parseParent(s peer.Session, p wire.QueueParent, allowFailure bool) (*parentStep, *domain.Rejection) {
	switch r, err := route.Queue.ParseRoute(p.Route); {
	case err != nil:
		return nil, badRequest("parent: %v", err)
	case !s.AuthorizeRoute(wire.AccessConsume, r):
		return nil, reject(wire.CodeQueueUnauthorized, wire.TextPermissionDenied+": parent needs consume access to the parent's queue")
	case p.Step == "":
		return nil, badRequest("parent: step must not be empty")
	default:
		return &parentStep{
			StepRef: rows.StepRef{Path: r.Path(), ID: p.ID, Name: p.Step}, allowFailure: allowFailure,
			send: backlog.Send{Session: s.Number()}, sessionless: peer.IsShort(s),
		}, nil
	}
}

// parentOfSend is parseParent for an ENQUEUE or ENQUEUE_BATCH, which it answers unless ok. Without the
// option it returns nil.
func (d *Domain) parentOfSend(
	s peer.Session, call peer.Call, view *wire.QueueParentView, present, allowFailure, hasKey bool,
) (p *parentStep, ok bool) {
	var rejection *domain.Rejection
	switch {
	case present && hasKey:
		rejection = badRequest("key cannot be combined with parent, whose step already prevents duplicates")
	case present:
		p, rejection = parseParent(s, view.Owned(), allowFailure)
	case allowFailure:
		rejection = badRequest("allow_failure needs parent")
	}
	if rejection != nil {
		d.ReplyDispatchError(s, call, rejection.Code, rejection.Text)
	}
	return p, rejection == nil
}

// textUniqueInFlow rejects a job that could be a duplicate, which would leave half a flow.
const textUniqueInFlow = "unique cannot be combined with parent or after"

// textGuardKey is what a commit can do instead of a unique key.
const textGuardKey = "; to start the jobs only once, add an insert of a KV key to the commit: " +
	"while that guard key exists, the whole commit fails with kv.key_exists"

func (j *Job) hasUniqueKey() bool { return j.options.Extras().Unique != "" }

// check finds the parent, and rejects a step that it cannot have after planned others of the same request.
func (p *parentStep) check(f *family, planned int) *domain.Rejection {
	p.job, p.existing = f.Jobs.Queue(p.Path).Find(p.ID), nil
	if p.job == nil || p.job.Erased() {
		return reject(wire.CodeQueueMessageNotFound, fmt.Sprintf("the parent job %d has ended, or is not in that queue", p.ID))
	}
	if unfit := rejectUnfit(p.job); unfit != nil {
		return unfit
	}
	return noteFatal(p.job, p.checkStep(f, planned))
}

func (p *parentStep) checkStep(f *family, planned int) *domain.Rejection {
	switch step := f.Flows.Node(p.ID).Step(p.Name); {
	case step == nil:
	case step.Children:
		p.existing = step
		return nil
	case step.HasValue:
		return badRequest("parent: step %q has a value, and cannot take jobs", p.Name)
	case step.HasJobs():
		return badRequest("parent: step %q has the jobs of the option after", p.Name)
	case step.Closed:
		return badRequest("parent: step %q has timed out", p.Name)
	}
	if f.Flows.MayBeStaleSend(p.ID, p.Name) {
		return reject(wire.CodeQueueFull, fmt.Sprintf("parent: the flow has restarted, and has not called step %q since", p.Name))
	}
	if p.job.Depth() >= bounds.QueueFlowDepthMax {
		return badRequest("a child of job %d would be deeper than queue_flow_depth_max (%d)", p.ID, bounds.QueueFlowDepthMax)
	}
	p.stored = rows.ParentOf(p.StepRef)
	return f.checkNewStep(p.job, p.Name, planned)
}

// adopt makes a job a child, after check. The first one pays for the step.
func (p *parentStep) adopt(f *family, j *Job, first bool) {
	x := *j.options.Extras()
	x.Depth, x.Parent = p.job.Depth()+1, p.stored
	x.MayFail = p.allowFailure && x.Group != ""
	j.options.SetExtras(x)
	j.stepCharge += flow.UnitCharge
	if first {
		j.stepCharge += f.Flows.Node(p.ID).Charge(p.Name)
	}
}

// write adds the step to the batch that has its jobs.
func (p *parentStep) write(f *family, batch *store.Batch, jobs []rows.StepJob) *flow.Step {
	p.noteSend()
	step := f.Flows.SetJobs(batch, p.job, p.Name, jobs, true, p.allowFailure)
	step.Digest = p.send.Digest
	return step
}

// originalID returns the id of the existing step's job with an index, or 0 if it has fewer.
func (p *parentStep) originalID(i int) uint64 {
	if jobs := p.existing.Jobs(); i < len(jobs) {
		return jobs[i].ID
	}
	return 0
}

// receipt returns the existing step's ids for a request with so many jobs.
func (p *parentStep) receipt(jobs int) rows.Receipt {
	r := rows.Receipt{FirstID: p.originalID(0)}
	for i := range jobs {
		if id := p.originalID(i); id != r.FirstID+uint64(i) {
			r.Duplicates = append(r.Duplicates, wire.QueueDuplicate{Entry: uint32(i), MessageID: id})
		}
	}
	return r
}

// checkChildren is checkSend for the jobs of a step, which may be none. A repetition needs no room, so that
// a handler which runs again can finish in a full queue or store.
func (f *family) checkChildren(r pattern.Route, jobs []Job, p *parentStep) *domain.Rejection {
	if rejection := p.check(f, 0); rejection != nil {
		return rejection
	}
	if slices.ContainsFunc(jobs, func(j Job) bool { return j.hasUniqueKey() }) {
		return noteFatal(p.job, badRequest(textUniqueInFlow))
	}
	if p.existing != nil {
		return p.checkRepetition()
	}
	if len(jobs) == 0 {
		return f.claimRoom(p.job, p.Name, admission.Work, f.stepNeed(p.job, p.Name))
	}
	for i := range jobs {
		p.adopt(f, &jobs[i], i == 0)
	}
	g, rejection := f.planSend(&plan{}, r, jobs, dedup.Verdict{})
	if rejection != nil {
		return rejection
	}
	return p.claimRoom(f, r, g, true)
}

// claimRoom is growth.check for children, which have the room of their parent's flow. Without stores, the same commit
// frees as much storage as they take.
func (p *parentStep) claimRoom(f *family, r pattern.Route, g growth, stores bool) *domain.Rejection {
	if rejection := g.checkCounts(f); rejection != nil {
		return rejection
	}
	amount := admission.Amount{Jobs: max(g.depth, 0), Index: max(g.index, 0), Rows: max(g.bytes, 0)}
	need := backlog.Need{Amount: amount, Path: strings.Clone(r.Path()), Stores: stores}
	return f.claimRoom(p.job, p.Name, admission.Work, need)
}

// sendChildren stores jobs together with their step, and replies once that is durable.
func (f *family) sendChildren(
	s peer.Session, call peer.Call, r pattern.Route, jobs []Job, files []store.Files, p *parentStep,
	within time.Duration,
) {
	if rejection := f.checkChildren(r, jobs, p); rejection != nil {
		f.whenDurable(s, call, p.job != nil && p.job.Erased(), func(call peer.Call) {
			f.ReplyError(s, call, rejection.Code, rejection.Text)
		})
		return
	}
	if p.existing != nil {
		p.noteSend()
		f.answerResend(f.Hold(s, call), p.receipt(len(jobs)), within)
		return
	}
	hold, ok := f.HoldFiles(s, call, files...)
	if !ok {
		return
	}
	defer hold.Release()
	f.skipOccurrence(p.job)
	var children sent
	batch, named := make(store.Batch, 0, 2*len(jobs)+1), make([]rows.StepJob, len(jobs))
	if len(jobs) > 0 {
		children = f.writeSend(&batch, r, jobs, dedup.Use{})
	}
	for i := range named {
		named[i] = rows.StepJob{Path: r.Path(), ID: children.FirstID + uint64(i)}
	}
	step, w, request := p.write(f, &batch, named), f.Matcher.Worker(s), f.Hold(s, call)
	w.BeginSend(children.last)
	f.Submit(batch, within, func() {
		answerSend(request, children.Receipt, false)
		children.publish(f)
		f.Flows.Publish(step)
		f.announce()
		w.EndSend(children.last)
	})
}
