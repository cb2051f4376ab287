package queue_test

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has the random flows of TestFlowModel, and the handlers that run them.

// plannedJob is a job with its handler's program, and what clients have done to it or seen of it.
type plannedJob struct {
	entry   // whose body is its index in flowModel.plans
	route   string
	program []*plannedCall
	parent  *plannedJob
	after   *plannedCall // nil unless it is sent with `after`

	id          uint64            // 0 until a client has seen it
	seen        map[string]string // the first answer to each question about its steps
	results     []string          // that its handlers have offered
	completed   bool              // a completion is acknowledged
	doomed      bool              // a client may have cancelled it
	buried      bool              // a client may have made it a dead letter, which keeps its last error
	signalled   bool              // by runOut
	unsuspended uint32            // deliveries that have not ended in a suspension
}

type callKind int

const (
	readCheckpoint callKind = iota
	setCheckpoint
	sendChildren
	awaitChildren
	readResults
	awaitSignal
	awaitTime
)

// plannedCall is one request of a handler.
type plannedCall struct {
	kind       callKind
	step       string
	jobs       []*plannedJob
	allow      bool
	timeout    time.Duration
	firstAsked time.Time
}

// flowRun is one delivery's handler, which continues even if its reservation is lost.
type flowRun struct {
	delivery
	job   *plannedJob
	todo  []*plannedCall
	until time.Time // the reservation lasts at least so long
	busy  bool      // it waits for a reply
}

func (p *plannedJob) String() string { return fmt.Sprintf("%s#%d", p.route, p.id) }

func (p *plannedJob) root() *plannedJob {
	if p.parent == nil {
		return p
	}
	return p.parent.root()
}

func (p *plannedJob) mayBeCancelled() bool {
	return p != nil && !p.completed && (p.doomed || p.parent.mayBeCancelled())
}

// awaited returns the call that has the jobs of a step, or nil.
func (p *plannedJob) awaited(step string) *plannedCall {
	for _, c := range p.program {
		if c.step == step {
			return c
		}
	}
	return p.after
}

func (m *flowModel) plan(route string, parent *plannedJob, depth int) *plannedJob {
	c := m.controlModel
	e := entry{Body: []byte(strconv.Itoa(len(m.plans))), Group: oneOf(c, m.groups...)}
	e.HasGroup, e.Priority, e.HasPriority = e.Group != "", oneOf[int32](c, 0, 0, 5, -5), true
	e.ExpiresAfter, e.HasExpiresAfter = 8, m.expires && m.IntN(5) == 0
	p := &plannedJob{
		entry: delayedBy(oneOf[uint64](c, 0, 0, 0, 0, 2000), e), route: route, parent: parent, seen: map[string]string{},
	}
	m.plans = append(m.plans, p)
	for n := range m.IntN(max(4-2*depth, 2)) {
		call := plannedCall{step: fmt.Sprint("s", n), allow: m.IntN(2) == 0, timeout: oneOf(c, 0, 0, 3*time.Second)}
		kinds := oneOf(c, []callKind{readCheckpoint, setCheckpoint}, []callKind{awaitSignal}, []callKind{awaitTime})
		if depth < 2 && m.IntN(2) == 0 {
			kinds = []callKind{sendChildren, awaitChildren, readResults}[:oneOf(c, 1, 3, 3, 3)]
			childRoute := m.anyRoute()
			for range oneOf(c, 0, 1, 1, 2, 2, 2) {
				call.jobs = append(call.jobs, m.plan(childRoute, p, depth+1))
			}
		} else if kinds[0] == awaitTime {
			call.timeout = 2 * time.Second
		}
		for _, kind := range kinds {
			own := call
			own.kind = kind
			p.program = append(p.program, &own)
		}
	}
	return p
}

func (p *plannedJob) part() wire.CommitPart {
	part := sendPart(p.entry)
	s := &part.Send
	s.Route, s.Priority, s.HasPriority, s.Delay, s.HasDelay = p.route, p.Priority, true, p.Delay, p.HasDelay
	s.ExpiresAfter, s.HasExpiresAfter = p.ExpiresAfter, p.HasExpiresAfter
	return part
}

// identify notes the id of a job, which never has two.
func (m *flowModel) identify(p *plannedJob, id uint64) {
	m.require(p.id == 0 || p.id == id, "%v was sent again as %d", p, id)
	if p.id == 0 {
		p.id, m.known = id, append(m.known, p)
	}
}

// observe notes an answer that must never change.
func (m *flowModel) observe(p *plannedJob, question, answer string) {
	first, asked := p.seen[question]
	m.require(!asked || first == answer, "%s of %v was %q, and is %q", question, p, first, answer)
	p.seen[question] = answer
}

func (m *flowModel) observeStep(p *plannedJob, step string, value []byte, timedOut bool) {
	m.observe(p, step, fmt.Sprintf("%s, timed out: %t", value, timedOut))
}

func (m *flowModel) newValue() []byte { return strconv.AppendUint(nil, m.Uint64(), 36) }

func (m *flowModel) take() {
	var reply wire.QueueTakeReply
	request := &wire.QueueTakeRequest{Selector: every, Reservation: modelHoldSecs, Batch: 3, Settles: true}
	until := m.Clock.Wall().Add(modelHoldSecs * time.Second)
	m.ask(wire.TypeQueueTake, request, &reply, func(wire.Code) {
		for _, d := range reply.Deliveries {
			p := m.plans[must(strconv.Atoi(string(d.Body)))]
			m.identify(p, d.MessageID)
			m.start(&flowRun{delivery: d, job: p, todo: p.program, until: until})
		}
	})
}

func (m *flowModel) start(run *flowRun) {
	p, inGroup := run.job, uint32(0)
	p.unsuspended++
	m.require(!p.completed, "%v runs after its completion", p)
	m.require(run.Attempt <= p.unsuspended+m.lostTakes, "a suspension of %v has used an attempt", p)
	for _, other := range m.handlers {
		if o := other.job; !other.busy && other.until.After(m.Clock.Wall()) && o.route == p.route {
			m.require(o != p && (!p.HasUnique || o.Unique != p.Unique), "%v runs alongside %v", p, o)
			if p.HasGroup && o.Group == p.Group {
				inGroup++
			}
		}
	}
	m.require(inGroup < m.policy.GroupConcurrency, "too many jobs run in the group of %v", p)
	if p.after != nil {
		for _, earlier := range p.after.jobs {
			m.require(p.after.allow || len(earlier.results) > 0, "%v runs before %v", p, earlier)
		}
		run.todo = append([]*plannedCall{p.after}, run.todo...)
	}
	m.handlers = append(m.handlers, run)
}

func (m *flowModel) stop(run *flowRun) {
	m.handlers = slices.DeleteFunc(m.handlers, func(other *flowRun) bool { return other == run })
}

func (m *flowModel) fail(run *flowRun, how wire.QueueOutcome) {
	m.stop(run)
	x := after(time.Second, outcome(run.delivery, how, "failed"))
	m.tell(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: run.job.route, Settlements: []settlement{x}})
}

func (m *flowModel) succeed(run *flowRun) {
	m.stop(run)
	p, result := run.job, m.newValue()
	p.results = append(p.results, string(result))
	if m.IntN(4) == 0 {
		part := completePart(run.delivery, true)
		part.Complete.Route, part.Complete.Result, part.Complete.HasResult = p.route, result, true
		m.apply([]wire.CommitPart{part}, func(code wire.Code, _ []uint64) { p.completed = p.completed || code == 0 })
		return
	}
	var reply wire.QueueSettleReply
	hasRoom := !m.wasFull // otherwise a job whose result is needed may become a dead letter
	request := &wire.QueueSettleRequest{Route: p.route, Settlements: []settlement{withResult(run.delivery, string(result))}}
	m.ask(wire.TypeQueueSettle, request, &reply, func(code wire.Code) {
		p.completed = p.completed || code == 0 && len(reply.Stale) == 0 && hasRoom
	})
}

// work makes a handler's next call. Any error fails the handler.
func (m *flowModel) work(run *flowRun) {
	if len(run.todo) == 0 {
		m.succeed(run)
		return
	}
	p, call := run.job, run.todo[0]
	run.todo, run.busy = run.todo[1:], true
	done := func(code wire.Code) {
		run.busy = false
		if code != 0 {
			m.require(code != wire.CodeQueueBadRequest || m.tight, "a valid call of %v is rejected", p)
			m.fail(run, again)
		}
	}
	switch call.kind {
	case readCheckpoint:
		m.readCheckpoint(run, call.step, done)
	case setCheckpoint:
		m.setStep(p, call.step, done)
	case sendChildren:
		m.sendChildren(p, call, done)
	case readResults:
		m.readResults(p, call, done)
	default:
		m.await(run, call, done)
	}
}

func (m *flowModel) readCheckpoint(run *flowRun, step string, done func(wire.Code)) {
	var reply wire.QueueStepsReply
	p := run.job
	_, finished := p.seen[step]
	request := &wire.QueueStepsRequest{Route: p.route, MessageID: p.id, Name: step, HasName: true}
	m.ask(wire.TypeQueueSteps, request, &reply, func(code wire.Code) {
		m.require(code != 0 || !finished || len(reply.Steps) == 1, "the finished step %s of %v runs again", step, p)
		if len(reply.Steps) == 1 {
			m.observeStep(p, step, reply.Steps[0].Value, false)
			m.reached["a checkpoint is reused"] = true
			run.todo = run.todo[1:]
		}
		done(code)
	})
}

func (m *flowModel) setStep(p *plannedJob, step string, done func(wire.Code)) {
	var reply wire.QueueSetStepReply
	request := &wire.QueueSetStepRequest{Route: p.route, MessageID: p.id, Name: step, Value: m.newValue()}
	m.ask(wire.TypeQueueSetStep, request, &reply, func(code wire.Code) {
		if code == 0 {
			m.observeStep(p, step, reply.Value, reply.TimedOut)
		}
		done(code)
	})
}

// sendChildren uses a batch or a commit, regardless of what an earlier delivery has used.
func (m *flowModel) sendChildren(p *plannedJob, call *plannedCall, done func(wire.Code)) {
	batch := &wire.QueueEnqueueBatchRequest{
		Route: jobs, Parent: wire.QueueParent{Route: p.route, ID: p.id, Step: call.step}, HasParent: true,
		AllowFailure: call.allow, HasAllowFailure: call.allow,
	}
	var parts []wire.CommitPart
	for _, child := range call.jobs {
		part := child.part()
		part.Send.Parent, part.Send.HasParent = wire.CommitParent(batch.Parent), true
		part.Send.AllowFailure, part.Send.HasAllowFailure = call.allow, call.allow
		batch.Route, batch.Entries, parts = child.route, append(batch.Entries, child.entry), append(parts, part)
	}
	if len(parts) > 0 && m.IntN(3) == 0 {
		m.apply(parts, func(code wire.Code, ids []uint64) {
			for i, id := range ids {
				m.identify(call.jobs[i], id)
			}
			done(code)
		})
		return
	}
	var reply wire.QueueEnqueueBatchReply
	m.ask(wire.TypeQueueEnqueueBatch, batch, &reply, func(code wire.Code) {
		for i := 0; code == 0 && i < len(call.jobs); i++ {
			m.identify(call.jobs[i], reply.FirstID+uint64(i))
		}
		done(code)
	})
}

func (m *flowModel) await(run *flowRun, call *plannedCall, done func(wire.Code)) {
	var reply wire.QueueAwaitStepReply
	p, current := run.job, run.until.After(m.Clock.Wall())
	_, finished := p.seen[call.step]
	if call.firstAsked.IsZero() {
		call.firstAsked = m.Clock.Wall()
	}
	m.ask(wire.TypeQueueAwaitStep, &wire.QueueAwaitStepRequest{
		Route: p.route, MessageID: p.id, Token: run.Token, Name: call.step,
		Timeout: millis(call.timeout), HasTimeout: call.timeout > 0,
	}, &reply, func(code wire.Code) {
		switch {
		case code != 0:
		case reply.State == wire.QueueAwaitStateSuspended:
			m.stop(run)
			if current {
				m.require(!finished, "%v is suspended for its finished step %s", p, call.step)
				p.unsuspended--
			}
		case reply.State == wire.QueueAwaitStateTimedOut:
			m.require(call.timeout > 0 && m.Clock.Wall().Sub(call.firstAsked) >= call.timeout, "%v wakes early", p)
			m.observeStep(p, call.step, nil, true)
			m.reached["a wait times out"] = true
			if call.kind == awaitChildren {
				run.todo = run.todo[1:]
			}
		default:
			m.observeStep(p, call.step, reply.Value, false)
		}
		done(code)
	})
}

// readResults checks the jobs of a step that is done.
func (m *flowModel) readResults(p *plannedJob, call *plannedCall, done func(wire.Code)) {
	var reply wire.QueueStepJobsReply
	request := &wire.QueueStepJobsRequest{Route: p.route, MessageID: p.id, Name: call.step}
	m.ask(wire.TypeQueueStepJobs, request, &reply, func(code wire.Code) {
		m.require(code != 0 || len(reply.Jobs) == len(call.jobs), "the step %s of %v has lost jobs", call.step, p)
		for i, got := range reply.Jobs {
			job := call.jobs[i]
			m.identify(job, got.ID)
			possible := map[wire.QueueJobState]bool{
				wire.QueueJobStateCompleted: slices.Contains(job.results, string(got.Result)),
				wire.QueueJobStateDead:      call.allow,
				wire.QueueJobStateCancelled: call.allow && job.mayBeCancelled(),
			}
			m.require(possible[got.State], "%v sees %+v", p, got)
			m.observe(p, fmt.Sprint(call.step, "/", i), fmt.Sprintf("%v %s", got.State, got.Result))
			m.reached["a result is "+got.State.String()] = true
		}
		done(code)
	})
}
