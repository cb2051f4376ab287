package queue

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/history"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Share is the sends and completions of a commit. It implements domain.Share.
type Share struct {
	mailbox     *domain.Mailbox[*family]
	domain      *Domain
	sends       []sendPart
	completions []completePart
	steps       []*siblings
	session     uint64 // of its sends
	accompanied bool   // the commit has steps, and other writes too
	completed   settlements
}

type sendPart struct {
	index int
	route pattern.Route
	job   Job
	sent  sent

	siblings *siblings // nil without a parent
}

type completePart struct {
	index      int
	route      pattern.Route
	settlement wire.QueueSettlementView
	session    uint64       // that stands for the holder if the part has no token; otherwise 0
	job        *backlog.Job // that Check has found
	heir       *sendPart    // that takes over the job's unique key, or nil
	carryover  carryover    // that passes to the heir
}

// NewShare returns a share without parts.
func (d *Domain) NewShare(family uint32) *Share { return &Share{mailbox: d.Mailbox(family), domain: d} }

// AddSend validates and copies a job.
func (s *Share) AddSend(index int, r pattern.Route, e wire.QueueEntry, files store.Files) *domain.Rejection {
	if max(e.Delay, e.ExpiresAfter) > uint64(s.domain.Limits.QueueDelaySecsMax) {
		return &domain.Rejection{Part: index, Code: wire.CodeQueueBadRequest, Text: "delay or expires_after exceeds queue_delay_secs_max"}
	}
	job, err := NewJob(r, e)
	if err != nil {
		return &domain.Rejection{Part: index, Code: wire.CodeQueueBadRequest, Text: err.Error()}
	}
	if problem := job.attach(r, files); problem != "" {
		return &domain.Rejection{Part: index, Code: wire.CodeAttachmentBadRequest, Text: problem}
	}
	s.sends = append(s.sends, sendPart{index: index, route: r, job: job})
	return nil
}

// AddComplete adds the completion of a job. The commit holds the file of its result.
func (s *Share) AddComplete(
	index int, r pattern.Route, from peer.Session, part *wire.CommitPartCompleteView,
) *domain.Rejection {
	sameJob := func(p completePart) bool { return p.settlement.MessageID == part.MessageID }
	if slices.ContainsFunc(s.completions, sameJob) {
		return &domain.Rejection{Part: index, Code: wire.CodeQueueBadRequest, Text: "an earlier part completes the same message"}
	}
	p := completePart{index: index, route: r, settlement: wire.QueueSettlementView{
		MessageID: part.MessageID, Token: part.Token, SentAt: part.SentAt, Outcome: wire.QueueOutcomeComplete,
		Result: bytes.Clone(part.Result),
	}}
	if part.HasResultFile {
		p.settlement.ResultFile, p.settlement.HasResultFile = wire.QueueValueFileView(part.ResultFile), true
		if _, rejection := parseValue(part.Result, p.settlement.ResultFile.Owned(), true); rejection != nil {
			rejection.Part = index
			return rejection
		}
	}
	if !part.HasToken {
		p.session = from.Number()
	}
	if len(part.Result) > 0 || part.HasResultFile {
		s.completed.measureRoom(s.domain, from.Family())
	}
	s.completions = append(s.completions, p)
	return nil
}

// Lock is part of domain.Share.
func (s *Share) Lock() domain.Lock { return s.mailbox }

// Prepare is part of domain.Share. Queues are in memory.
func (s *Share) Prepare() *domain.Rejection { return nil }

// Check is part of domain.Share. Completions make room for the sends, so that a worker can go on in a full queue.
func (s *Share) Check() *domain.Rejection {
	f := s.mailbox.Family
	var total growth
	queues, plan := map[string]growth{}, plan{completed: map[*backlog.Job]bool{}}
	for i := range s.completions {
		p := &s.completions[i]
		p.job = f.Jobs.Find(p.route, p.settlement.MessageID)
		if p.job != nil && p.session != 0 && p.session == p.job.Holder() {
			p.settlement.Token = p.job.Token()
		}
		if !accepts(p.job, 0, &p.settlement, 0) {
			f.endStub(p.job, p.settlement.Token) // the only changes of a rejected commit: its handler has finished
			f.completeLate(history.LateCompletion{
				Path: p.route.Path(), ID: p.settlement.MessageID, SentMs: p.settlement.SentAt, Rejected: true,
			})
			return &domain.Rejection{Part: p.index, Code: wire.CodeQueueMessageNotFound, Text: "the message is already completed or removed"}
		}
		if unfit := rejectUnfit(p.job); unfit != nil {
			return &domain.Rejection{Part: p.index, Code: unfit.Code, Text: unfit.Text}
		}
		if !f.mayComplete(p.job, p.settlement.Token) {
			const text = "this delivery of the job was suspended, or is not its latest"
			return &domain.Rejection{Part: p.index, Code: wire.CodeQueueMessageNotFound, Text: text}
		}
		if rejection := s.findHeir(f, p); rejection != nil {
			return rejection
		}
		freed := growthOf(p.job).plus(growth{bytes: f.Flows.Node(p.job.ID).ValueBytes()})
		queues[p.route.Path()], total = queues[p.route.Path()].less(freed), total.less(freed)
		if p.job.Chained() {
			plan.completed[p.job] = true
			plan.growGroup(p.job.Queue, p.job.Extras().Group, -1) // or a full group's first job could never complete
		}
	}
	if rejection := s.checkSteps(f); rejection != nil {
		return rejection
	}
	for _, p := range s.sends {
		if p.repeats() {
			continue
		}
		g, counted := queues[p.route.Path()]
		own := plan.add(f, p.route, []Job{p.job}, !counted)
		g, total = g.plus(own), total.plus(own)
		g.index, g.queues = total.index, total.queues
		g.reclaimQueues(f, queues)
		rejection := plan.checkOptions(f, &p.job)
		if rejection == nil && p.siblings != nil {
			rejection = p.siblings.claimRoom(f, p.route, g, total.bytes > 0)
		} else if rejection == nil {
			rejection = g.check(f, p.route, s.session)
		}
		if rejection != nil {
			rejection.Part = p.index
			return rejection
		}
		queues[p.route.Path()] = g
	}
	return s.checkGroups(f, &plan)
}

// NoteRefusal precedes the reply to a commit that the store does not accept, so that a job whose handler fails because
// of that can wait for room. It needs the lock.
func (s *Share) NoteRefusal(from peer.Session, refusal string) {
	s.mailbox.Family.noteFullStorage(from.Number(), refusal)
}

// Completes reports whether the share has a completion.
func (s *Share) Completes() bool { return len(s.completions) > 0 }

// Freed returns the inline bytes of the completed jobs less those of the sent ones, after Check has
// passed. Both count with queue_message_overhead, so a job cannot pay for several empty ones. Children are
// left out, because Check has found room for them.
func (s *Share) Freed() (freed int64) {
	for _, p := range s.completions {
		freed += p.job.Charge()
	}
	for _, p := range s.sends {
		if p.siblings == nil {
			freed -= p.job.Bytes()
		}
	}
	return freed
}

// Apply is part of domain.Share.
func (s *Share) Apply(batch *store.Batch, results []uint64) {
	f := s.mailbox.Family
	for i := range s.completions {
		p := &s.completions[i]
		for _, signal := range p.carryover.Signals { // so that none is logged as lost
			f.Flows.Take(nil, p.job, signal.Step.Name)
		}
		s.completed.write(f, p.job, &p.settlement, nil)
	}
	*batch = append(*batch, s.completed.batch...)
	for i := range s.sends {
		if p := &s.sends[i]; !p.repeats() {
			s.writePart(f, batch, p)
			results[p.index] = p.sent.OnlyID()
		}
	}
	s.writeSteps(f, batch, results)
	for _, p := range s.completions {
		if p.heir != nil && p.heir.sent.last != nil {
			s.completed.steps = append(s.completed.steps, f.Flows.Inherit(batch, p.heir.sent.last, p.carryover.Carryover)...)
		}
	}
}

// EndAttempt is part of domain.Share.
func (s *Share) EndAttempt() {
	for i := range s.completions {
		p := &s.completions[i]
		p.carryover.hold.Release()
		p.heir, p.carryover = nil, carryover{}
	}
}

// Publish is part of domain.Share.
func (s *Share) Publish() {
	f := s.mailbox.Family
	for _, p := range s.sends {
		p.sent.dropReplaced(f)
	}
	for _, p := range s.sends {
		p.sent.publishStored()
	}
	s.completed.publish(f)
	s.domain.metrics.SettledTotal.WithLabelValues(settlementLabels[wire.QueueOutcomeComplete]).Add(float64(len(s.completions)))
}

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
	s.session = from.Number()
	switch linked := part.HasParent || part.After.Len() > 0; {
	case !linked && part.AllowFailure:
		rejection = badRequest("allow_failure needs parent or after")
	case part.HasParent && p.job.hasUniqueKey():
		rejection = badRequest(textUniqueInFlow)
	case linked && p.job.hasUniqueKey():
		rejection = badRequest(textUniqueInFlow + textGuardKey)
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
			return badRequest("after names part %d, which has a unique key"+textGuardKey, index)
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
		if f.Flows.Node(x.ID).Step(x.Name) == nil {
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
		p.sent = f.writeSend(batch, p.route, []Job{p.job}, dedup.Use{})
		return
	}
	after.firstID = s.sends[slices.IndexFunc(s.sends, func(x sendPart) bool { return !x.repeats() })].sent.FirstID
	for _, at := range after.sends {
		after.jobs = append(after.jobs, s.sends[at].sent.last)
	}
	p.sent = f.writeSend(batch, p.route, []Job{p.job}, dedup.Use{})
	step := f.Flows.SetJobs(batch, p.sent.last, flow.After, s.jobsOf(after.sends), false, after.allowFailure)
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
