package queue

import (
	"slices"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// The bytes that a page has for steps, and an upper limit for those of a step beside its strings and its value.
var (
	emptyPage = len(domain.Encode(&wire.QueueStepsReply{HasNext: true}))
	stepsRoom = bounds.ReplyValueMax - emptyPage - bounds.QueueStepNameBytesMax
	stepFrame = len(domain.Encode(&wire.QueueStepsReply{HasNext: true, Steps: []wire.QueueStep{
		{HasDeadline: true, HasValue: true, HasClosed: true, HasAny: true, HasCreatedAt: true, HasDoneAt: true},
	}})) - emptyPage
)

// listedBytes returns what a step takes of a page, given the length of its value or its encoded failure.
func listedBytes(step *wire.QueueStep, valueBytes int) int {
	const lengthBytes = 4
	bytes := stepFrame + len(step.Name) + valueBytes
	for _, name := range step.Any {
		bytes += lengthBytes + len(name)
	}
	return bytes
}

// Steps replies with a page of a job's steps in the order of their results, or with one of them.
func (d *Domain) Steps(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueStepsRequestView) {
	if req.HasName && d.rejectsEmpty(s, call, "name", string(req.Name)) {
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
		steps, rejection := selectSteps(f.Flows.Node(req.MessageID), &req)
		opensScope := req.HasScopeToken && j.HeldBy(j.Holder(), req.ScopeToken, now)
		if opensScope {
			j.Note(func(run *backlog.Run) { run.InScope, run.Unfit = true, "" })
		}
		if rejection == nil && req.HasName && !req.Finished { // with that option, no handler asks
			rejection = f.readBeforeFunction(s, j, string(req.Name), req.OmitValues)
		}
		if rejection != nil {
			f.ReplyError(s, call, rejection.Code, rejection.Text)
			return
		}
		reply, omitValues := pageOfSteps(steps, now), req.OmitValues
		steps = steps[:len(reply.Steps)]
		if opensScope {
			listAsNotClosed(reply.Steps, f.Flows.MayBeUntaken(j.ID))
		}
		f.whenDurable(s, call, slices.ContainsFunc(steps, (*flow.Step).Writing), func(call peer.Call) {
			f.answerSteps(s, call, steps, reply, omitValues)
		})
	})
}

// readBeforeFunction returns why a step cannot be read by its name, as a handler does before the step's function.
func (f *family) readBeforeFunction(s peer.Session, j *backlog.Job, name string, omitValues bool) *domain.Rejection {
	if runsJob(s, j) && !omitValues {
		if unfit := checkReader(s, j, f.Flows.Node(j.ID).Step(name), false); unfit != nil {
			return unfit
		}
		f.Flows.Take(j.ID, name)
	}
	return f.beginStep(j, name)
}

// selectSteps returns the steps that a request asks for. n may be nil.
func selectSteps(n *flow.Node, req *wire.QueueStepsRequestView) ([]*flow.Step, *domain.Rejection) {
	if req.HasName && len(req.After) == 0 { // the read before a step's function needs no order
		if step := n.Step(string(req.Name)); step != nil {
			return []*flow.Step{step}, nil
		}
		return nil, nil
	}
	steps := n.Listed()
	indexOf := func(name []byte) int {
		return slices.IndexFunc(steps, func(step *flow.Step) bool { return step.Name == string(name) })
	}
	if len(req.After) > 0 {
		at := indexOf(req.After)
		if at < 0 {
			return nil, badRequest("after: the job has no step %q", req.After)
		}
		steps = steps[at+1:]
	}
	if !req.HasName {
		return steps, nil
	}
	if at := indexOf(req.Name); at >= 0 {
		return steps[at : at+1], nil
	}
	return nil, nil
}

// pageOfSteps describes as many steps as fit a reply with their values.
func pageOfSteps(steps []*flow.Step, now clock.Instant) *wire.QueueStepsReply {
	reply, room := &wire.QueueStepsReply{}, stepsRoom
	for i, step := range steps {
		described := step.Describe(now)
		room -= listedBytes(&described, step.RowBytes())
		if room < 0 || i == bounds.QueueBatchMax {
			reply.Next, reply.HasNext = steps[i-1].Name, true
			break
		}
		reply.Steps = append(reply.Steps, described)
	}
	return reply
}

// listAsNotClosed makes the scope ask for the signals that it takes. It would answer a wait from the listing otherwise.
func listAsNotClosed(listed []wire.QueueStep, untaken []string) {
	for i := range listed {
		if step := &listed[i]; slices.Contains(untaken, step.Name) {
			step.Closed, step.HasClosed = false, false
		}
	}
}

// answerSteps reads the values and failures of a page and replies, without the lock.
func (f *family) answerSteps(s peer.Session, call peer.Call, steps []*flow.Step, reply *wire.QueueStepsReply, omitValues bool) {
	room := stepsRoom
	for i, step := range steps {
		item, valueBytes := &reply.Steps[i], 0
		if item.HasValue || item.HasFailure {
			row, found, err := f.ReadStep(step)
			if !found {
				f.answerUnread(s, call, step, err)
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
