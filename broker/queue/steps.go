package queue

import (
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// The bytes that a page has for steps, and an upper limit for those of a step beside its strings and its value.
var (
	emptyPage = len(domain.Encode(&wire.QueueStepsReply{HasNext: true}))
	stepsRoom = bounds.ReplyValueMax - len(domain.Encode(&wire.QueueStepsReply{HasNext: true, HasExtraPatience: true, HasGeneration: true, HasClock: true})) -
		bounds.QueueStepNameBytesMax
	stepFrame = len(domain.Encode(&wire.QueueStepsReply{HasNext: true, Steps: []wire.QueueStep{
		{HasDeadline: true, HasValue: true, HasClosed: true, HasAny: true, HasCreatedAt: true, HasDoneAt: true, HasCancelled: true},
	}})) - emptyPage
	// entriesFrame is an upper limit for what a step's entries add, apart from their names.
	entriesFrame = len(domain.Encode(&wire.QueueStepsReply{Steps: []wire.QueueStep{{HasCall: true, HasWaitCall: true}}})) -
		len(domain.Encode(&wire.QueueStepsReply{Steps: []wire.QueueStep{{}}}))
)

// listedBytes returns what a step takes of a page, given the length of its value or its encoded failure.
func listedBytes(step *wire.QueueStep, valueBytes int) int {
	const lengthBytes = 4
	bytes := stepFrame + len(step.Name) + valueBytes
	for _, name := range step.Any {
		bytes += lengthBytes + len(name)
	}
	if step.HasCall || step.HasWaitCall {
		bytes += entriesFrame + len(step.Call.Follows) + len(step.WaitCall.Follows)
	}
	return bytes
}

// Steps replies with a page of a job's steps in the order of their results, or with one of them.
func (d *Domain) Steps(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueStepsRequestView) {
	if req.HasName && d.rejectsEmpty(s, call, "name", string(req.Name)) {
		return
	}
	if req.HasCall && (!req.HasName || !req.HasScopeToken || req.Finished) {
		d.ReplyDispatchError(s, call, wire.CodeQueueBadRequest, "call needs name and scope_token, and cannot be combined with finished")
		return
	}
	if req.HasName {
		measureStorage(d, s.Family())
	}
	d.Execute(s, call, store.Reading, len(req.Route)+len(req.Name), func(f *family, now clock.Instant) {
		f.Serve(now)
		if req.Finished && f.hasLeft(r, req.MessageID) {
			f.keptSteps(s, call, r, req.Owned())
			return
		}
		j := f.present(s, call, r, req.MessageID)
		if j == nil {
			return
		}
		opensScope := req.HasScopeToken && j.HeldBy(j.Holder(), req.ScopeToken, now)
		if opensScope && req.HasName && req.Stopping && mayHandOver(j) {
			s.Reply(call, handOverReply)
			return
		}
		l, rejection := f.beginListing(s, j, &req, opensScope)
		if rejection != nil { // a cancel must be durable before a handler acts on it
			f.whenDurable(s, call, rejection.Code == wire.CodeQueueJobCancelled, func(call peer.Call) {
				f.ReplyError(s, call, rejection.Code, rejection.Text)
			})
			return
		}
		reply, omitValues := l.page(now), req.OmitValues
		steps := l.steps[:min(len(reply.Steps), len(l.steps))]
		if opensScope {
			listAsNotClosed(reply.Steps, steps, f.Flows, j.ID)
		}
		if req.HasScopeToken && s.Wants(wire.CapFlowJournal) {
			reply.Generation, reply.HasGeneration = j.Restarts()+1, !req.HasName
			reply.Clock, reply.HasClock = uint64(f.clockOf(j)), req.HasName
		}
		if l.extraPatience > 0 {
			reply.ExtraPatience, reply.HasExtraPatience = uint64(l.extraPatience.Milliseconds()), true
		}
		f.whenDurable(s, call, slices.ContainsFunc(steps, (*flow.Step).Writing), func(call peer.Call) {
			f.answerSteps(s, call, steps, reply, omitValues)
		})
	})
}

// listing has the steps that a request asks for.
type listing struct {
	steps   []*flow.Step
	bare    []string                // those that have only entries, which come last
	entries map[string]flow.Entries // nil unless the request lists the journal

	extraPatience time.Duration
}

// beginListing notes what a request says about the job's handler, and selects the steps.
func (f *family) beginListing(
	s peer.Session, j *backlog.Job, req *wire.QueueStepsRequestView, opensScope bool,
) (l listing, rejection *domain.Rejection) {
	if (req.HasCall || req.HasScopeToken && j.Restarts() > 0) && !opensScope {
		return l, reject(wire.CodeQueueInflightExpired, wire.TextInflightExpired)
	}
	if opensScope {
		if unfit := f.openScope(s, j, req.HasName); unfit != nil {
			return l, unfit
		}
	}
	if req.HasScopeToken && !req.HasName && s.Wants(wire.CapFlowJournal) {
		l.entries, l.bare = f.Flows.Entries(j.ID)
		l.extraPatience = outcome.ExtraPatience(j.Details)
		if outcome.DoubtsTimers(j.Details) {
			l.extraPatience += postponeLateEntries(l.entries)
		}
	}
	rejection = l.selectSteps(f.Flows.Node(j.ID), req)
	if rejection == nil && req.HasName && !req.Finished { // with that option, no handler asks
		rejection = f.readBeforeFunction(s, j, req, opensScope)
	}
	return l, rejection
}

// postponeLateEntries lets each late entry follow its own result, so that no other result waits for it. It
// returns the longest of their delays, which the run still needs to reach them.
func postponeLateEntries(entries map[string]flow.Entries) time.Duration {
	var longestMs uint64
	for name, e := range entries {
		for _, call := range [...]*wire.QueueStepCallView{&e.Call, &e.WaitCall} {
			if call.Late > 0 {
				longestMs = max(longestMs, call.Late)
				call.Follows, call.FollowsWait = []byte(name), call == &e.WaitCall
			}
		}
		entries[name] = e
	}
	return domain.Ms(int64(min(longestMs, bounds.QueueRetryDelayMsMax)))
}

// readBeforeFunction returns why a step cannot be read by its name, as a handler does before the step's function.
func (f *family) readBeforeFunction(
	s peer.Session, j *backlog.Job, req *wire.QueueStepsRequestView, inScope bool,
) *domain.Rejection {
	name := string(req.Name)
	takes := (runsJob(s, j) || inScope) && !req.OmitValues
	if takes {
		if unfit := checkReader(s, j, f.Flows.Node(j.ID).Step(name), false); unfit != nil {
			return unfit
		}
	}
	step := f.Flows.Node(j.ID).Step(name)
	cancels := inScope && !req.Shield && f.Flows.CancelPending(j) && !step.Decided() && (step == nil || !step.HasJobs())
	if cancels && !f.Flows.CancelDue(j) {
		return reject(wire.CodeQueueFull, "the job has a graceful cancel, and waits until its children have cleaned up")
	}
	if rejection := f.beginStep(j, name); rejection != nil {
		return rejection
	}
	var batch store.Batch
	if takes {
		f.Flows.Take(f.forMarks(&batch), j, name)
	}
	if req.HasCall {
		f.noteEntry(&batch, j, name, rows.Call, req.Call)
	}
	if req.Shield && inScope && (step == nil || !step.HasJobs()) { // the read after any send's function may have shield
		f.Flows.Shield(f.forMarks(&batch), j, name)
	}
	f.submitNotes(batch)
	if cancels {
		return reject(wire.CodeQueueJobCancelled, textCancelled)
	}
	return nil
}

var handOverReply = domain.Encode(&wire.QueueStepsReply{HandOver: true, HasHandOver: true})

// mayHandOver reports whether a release is sure to leave the job to another worker.
func mayHandOver(j *backlog.Job) bool { return !j.HasSuccessor() && j.LifetimeMs == 0 }

// selectSteps keeps the steps that a request asks for. n may be nil.
func (l *listing) selectSteps(n *flow.Node, req *wire.QueueStepsRequestView) *domain.Rejection {
	if req.HasName && len(req.After) == 0 { // the read before a step's function needs no order
		if step := n.Step(string(req.Name)); step != nil {
			l.steps = []*flow.Step{step}
		}
		return nil
	}
	steps := n.Listed()
	indexOf := func(name []byte) int {
		return slices.IndexFunc(steps, func(step *flow.Step) bool { return step.Name == string(name) })
	}
	if len(req.After) > 0 {
		if at := indexOf(req.After); at >= 0 {
			steps = steps[at+1:]
		} else if at := slices.Index(l.bare, string(req.After)); at >= 0 {
			steps, l.bare = nil, l.bare[at+1:]
		} else {
			return badRequest("after: the job has no step %q", req.After)
		}
	}
	if !req.HasName {
		l.steps = steps
	} else if at := indexOf(req.Name); at >= 0 {
		l.steps = steps[at : at+1]
	}
	return nil
}

// page describes as many steps as fit a reply with their values. A step that has only entries moves when it gets more,
// so a page ends among those only if it has no others.
func (l *listing) page(now clock.Instant) *wire.QueueStepsReply {
	reply, room := &wire.QueueStepsReply{}, stepsRoom
	for i := range len(l.steps) + len(l.bare) {
		described, valueBytes := l.describe(i, now)
		room -= listedBytes(&described, valueBytes)
		if room < 0 || i == bounds.QueueBatchMax {
			if len(l.steps) > 0 {
				i = min(i, len(l.steps))
			}
			reply.Steps, reply.Next, reply.HasNext = reply.Steps[:i], reply.Steps[i-1].Name, true
			break
		}
		reply.Steps = append(reply.Steps, described)
	}
	return reply
}

// describe returns the step at a position without its value, and the length of that.
func (l *listing) describe(i int, now clock.Instant) (step wire.QueueStep, valueBytes int) {
	if i < len(l.steps) {
		step, valueBytes = l.steps[i].Describe(now), l.steps[i].RowBytes()
	} else {
		step = wire.QueueStep{Name: l.bare[i-len(l.steps)], State: wire.QueueStepStateOpen}
	}
	if e, found := l.entries[step.Name]; found {
		step.Call, step.HasCall = e.Call.Owned(), e.HasCall
		step.WaitCall, step.HasWaitCall = e.WaitCall.Owned(), e.HasWaitCall
	}
	return step, valueBytes
}

// listAsNotClosed makes the scope ask for the signals that it takes. It would answer a wait from the listing otherwise.
func listAsNotClosed(listed []wire.QueueStep, steps []*flow.Step, flows *flow.Index, id uint64) {
	if len(steps) == 0 {
		return
	}
	marks := flows.Marks(id)
	for i, step := range steps {
		if marks.MayBeUntaken(step) {
			listed[i].Closed, listed[i].HasClosed = false, false
		}
	}
}

// answerSteps reads the values and failures of a page and replies, without the lock.
func (f *family) answerSteps(s peer.Session, call peer.Call, steps []*flow.Step, reply *wire.QueueStepsReply, omitValues bool) {
	room := stepsRoom
	for i := range reply.Steps {
		item, valueBytes := &reply.Steps[i], 0
		if item.HasValue || item.HasFailure {
			row, found, err := f.ReadStep(steps[i])
			if !found {
				f.answerUnread(s, call, steps[i], err)
				return
			}
			fillResult(item, &row)
			valueBytes = rows.RowBytes(row.Content().Size())
		}
		room -= listedBytes(item, valueBytes)
		if room < 0 { // an operator has replaced a value meanwhile
			reply.Steps, reply.Next, reply.HasNext = reply.Steps[:i], reply.Steps[i-1].Name, true
			break
		}
	}
	f.replySteps(s, call, reply, omitValues)
}

// replySteps replies with a page, unless the session cannot fetch one of its values.
func (f *family) replySteps(s peer.Session, call peer.Call, reply *wire.QueueStepsReply, omitValues bool) {
	for i := range reply.Steps {
		if step := &reply.Steps[i]; omitValues {
			step.HasValue, step.HasValueFile = false, false
		} else if !f.offerOrReject(s, call, store.File(step.ValueFile)) {
			return
		}
	}
	s.Reply(call, domain.Encode(reply))
}

// fillResult gives a listed step the value or the failure of its row, which an operator may have replaced meanwhile.
func fillResult(item *wire.QueueStep, row *rows.Step) {
	item.HasValue, item.HasFailure, item.TimedOut = row.HasValue, row.Failed, row.TimedOut
	if row.Failed {
		item.Failure, _ = row.Failure() // reading has checked it
	} else {
		item.Value, item.ValueFile, item.HasValueFile = row.Content().Wire()
	}
}
