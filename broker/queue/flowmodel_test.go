package queue_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// flowModel is producers, handlers and an operator of random flows in two queues, on a disk that stalls,
// fills and loses power, and with leaders that change. It checks flows by what those clients see.
type flowModel struct {
	*controlModel
	groups  []string
	tight   bool // the limits are low, and the disk can fill
	wasFull bool
	holding bool // the queues have hold_on_dead

	plans     []*plannedJob
	known     []*plannedJob // those with an id
	handlers  []*flowRun
	inFlight  []flowRequest
	lostTakes uint32 // whose jobs may have used an attempt that no handler has seen

	reached map[string]bool // the situations that any seed has reached
	history []func() string // for the report of a failure
}

type flowRequest struct {
	*request
	typ   wire.MessageType
	reply storetest.Decoder
	done  func(wire.Code)
}

var flowRoutes = []string{jobs, mail}

func (m *flowModel) anyRoute() string { return oneOf(m.controlModel, jobs, jobs, mail) }

func (m *flowModel) note(format string, args ...any) {
	at := m.Clock.Wall()
	m.history = append(m.history, func() string { return at.Format("04:05.000 ") + fmt.Sprintf(format, args...) })
}

func (m *flowModel) require(holds bool, format string, args ...any) {
	if !holds {
		m.t.Helper()
		m.t.Fatalf(format, args...)
	}
}

// ask sends a request. collect calls done with its result, unless a crash loses the reply.
func (m *flowModel) ask(typ wire.MessageType, request domain.Message, reply storetest.Decoder, done func(wire.Code)) {
	m.note("%T %+[1]v", request)
	m.inFlight = append(m.inFlight, flowRequest{m.producer.request(typ, request), typ, reply, done})
}

// tell sends a request that may well be rejected.
func (m *flowModel) tell(typ wire.MessageType, request domain.Message) {
	m.ask(typ, request, nil, func(wire.Code) {})
}

func (m *flowModel) apply(parts []wire.CommitPart, done func(code wire.Code, results []uint64)) {
	var reply wire.CommitApplyReply
	m.ask(wire.TypeCommitApply, &wire.CommitApplyRequest{Parts: parts}, &reply, func(code wire.Code) {
		done(max(code, reply.Verdict.Rejected.Code), reply.Verdict.Committed.Results)
	})
}

func (m *flowModel) collect() {
	m.Settle()
	for {
		i := slices.IndexFunc(m.inFlight, flowRequest.Answered)
		if i < 0 {
			return
		}
		r := m.inFlight[i]
		m.inFlight = slices.Delete(m.inFlight, i, i+1)
		code := r.Result(r.reply)
		m.note("  %v: %d %+v", r.typ, code, r.reply)
		if code == wire.CodeQueueFull {
			m.reached["a limit is reached"] = true
		}
		r.done(code)
	}
}

func (m *flowModel) sendWithKey(key string, replace bool) {
	p := m.plan(jobs, nil, 0)
	p.Replace, p.HasReplace = replace, true
	m.doom(func(other *plannedJob) bool { return replace && other.root().Unique == key })
	p.Unique, p.HasUnique = key, true
	m.apply([]wire.CommitPart{p.part()}, func(wire.Code, []uint64) {}) // the id may be another job's
}

// send commits a job with a unique key, or a graph of jobs.
func (m *flowModel) send() {
	if key := oneOf(m.controlModel, m.keys...); key != "" {
		m.sendWithKey(key, m.IntN(2) == 0)
		return
	}
	var graph []*plannedJob
	var parts []wire.CommitPart
	for n := range oneOf(m.controlModel, 1, 1, 2, 4) {
		p := m.plan(m.anyRoute(), nil, 0)
		part, call := p.part(), &plannedCall{kind: readResults, step: "after", allow: m.IntN(2) == 0}
		for i := range n {
			if s := &part.Send; m.IntN(2) == 0 {
				s.After, s.HasAfter, s.AllowFailure, s.HasAllowFailure = append(s.After, uint32(i)), true, call.allow, call.allow
				p.after, call.jobs = call, append(call.jobs, graph[i])
			}
		}
		graph, parts = append(graph, p), append(parts, part)
	}
	m.apply(parts, func(code wire.Code, ids []uint64) {
		unknown := code == wire.CodeCommitBackendError // the disk has stalled beyond its deadline
		m.require(code == 0 || unknown || m.tight, "a valid commit is rejected with %d", code)
		for i, id := range ids {
			m.identify(graph[i], id)
		}
	})
}

func (m *flowModel) signal(p *plannedJob) {
	for _, call := range p.program {
		if call.kind == awaitSignal {
			m.setStep(p, call.step, func(wire.Code) {})
		}
	}
}

func (m *flowModel) doom(chosen func(*plannedJob) bool) {
	for _, p := range filter(m.plans, chosen) {
		p.doomed = true
	}
}

// retry and drop ignore errors, because the power may fail.
func (m *flowModel) retry(p *plannedJob) uint64 {
	changed, _ := m.adminRetry(p.route, only(p.id))
	m.note("retry %v: %+v", p, changed)
	m.Settle()
	return changed.Count
}

func (m *flowModel) drop(p *plannedJob) {
	changed, err := m.adminDrop(p.route, only(p.id))
	m.note("drop %v: %+v", p, changed)
	m.Settle()
	p.doomed = p.doomed || changed.Count > 0 || err != nil
}

func (m *flowModel) operate(p *plannedJob) {
	switch roll := m.IntN(40); {
	case roll < 8:
		m.signal(p)
	case roll < 13:
		delay := oneOf[uint64](m.controlModel, 0, 1000, 4000)
		m.tell(wire.TypeQueueReschedule, &wire.QueueRescheduleRequest{Route: p.route, MessageID: p.id, Delay: delay, HasDelay: true})
	case roll < 16:
		m.tell(wire.TypeQueueSetPriority, &wire.QueueSetPriorityRequest{Route: p.route, MessageID: p.id, Priority: m.Int32N(3) - 1})
	case roll < 20:
		p.buried = true
		m.tell(wire.TypeQueueDeadLetter, &wire.QueueDeadLetterRequest{Route: p.route, MessageID: p.id})
	case roll < 23:
		p.doomed = true
		m.tell(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: p.route, MessageID: p.id, Force: true, HasForce: true})
	case roll < 24:
		m.tell(wire.TypeQueuePause, &wire.QueuePauseRequest{
			Route: p.route, Group: p.Group, HasGroup: p.HasGroup, Duration: 1000, HasDuration: true,
		})
	case roll < 30 && p.HasUnique:
		m.sendWithKey(p.Unique, true)
	case m.stalled:
	case roll < 36:
		m.retry(p)
	case roll < 39:
		m.drop(p)
	case p.HasGroup:
		m.doom(func(other *plannedJob) bool { return other.route == p.route && other.Group == p.Group })
		m.tell(wire.TypeQueueCancelGroup, &wire.QueueCancelGroupRequest{Route: p.route, Group: p.Group})
	default:
		m.doom(func(other *plannedJob) bool { return other.route == p.route })
		m.tell(wire.TypeQueuePurge, &wire.QueuePurgeRequest{Route: p.route})
	}
}

// begin follows a start. Handlers that have lost a reply stop, and the others continue with their tokens.
func (m *flowModel) begin() {
	m.lostTakes += uint32(len(filter(m.inFlight, func(r flowRequest) bool { return r.typ == wire.TypeQueueTake })))
	m.stalled, m.inFlight, m.producer, m.standby = false, nil, m.steerer(), m.follow()
	m.producer.Wanted |= wire.CapFlows
	m.handlers = filter(m.handlers, func(run *flowRun) bool { return !run.busy })
	for _, run := range m.handlers {
		run.until = time.Time{}
	}
}

func (m *flowModel) crash() {
	m.note("power cut")
	m.PowerCut(oneOf(m.controlModel, 0, 0, 3*time.Second))
	m.Check()
	m.begin()
}

func (m *flowModel) disturb() {
	switch roll := m.IntN(24); {
	case roll < 7:
		m.note("stall")
		m.stalled = true
		m.Stall()
	case roll < 17:
		m.note("resume")
		m.stalled = false
		m.Resume()
	case roll < 20:
		m.note("audit")
		m.audit()
	case roll < 21 && m.IntN(2) == 0:
		m.CutAfter(1 + m.IntN(6))
	case roll < 21:
		m.crash()
	case roll < 22:
		m.rest()
		m.note("takeover")
		storetest.TakeOver(m.World, m.standby)
		m.begin()
	case m.tight:
		isFull := m.IntN(3) == 0
		m.note("the disk is full: %t", isFull)
		m.wasFull = m.wasFull || isFull
		m.Fill(isFull)
	}
}

func (m *flowModel) step() {
	var run *flowRun
	if idle := filter(m.handlers, func(run *flowRun) bool { return !run.busy }); len(idle) > 0 {
		run = oneOf(m.controlModel, idle...)
	}
	switch roll := m.IntN(100); {
	case roll < 3 || len(m.plans) == 0:
		m.send()
	case roll < 9:
		m.Advance(time.Second)
	case roll < 19:
		m.disturb()
	case roll < 35 && len(m.known) > 0:
		m.operate(oneOf(m.controlModel, m.known[max(len(m.known)-10, 0):]...))
	case roll < 45 || run == nil:
		m.take()
	case roll < 51:
		m.fail(run, oneOf(m.controlModel, again, reject, reject, snooze, release))
	case roll < 54:
		m.tell(wire.TypeQueueKeep, &wire.QueueKeepRequest{
			Route: run.job.route, MessageID: run.MessageID, Token: run.Token, Reservation: modelHoldSecs,
		})
	default:
		m.work(run)
	}
	m.collect()
	equal(m.t, m.Queue().Verify(), nil)
	if !m.stalled && m.IntN(8) == 0 {
		m.standby.Advance(m.Clock.Now())
	}
	if m.Dark() {
		m.crash()
	}
}

func (m *flowModel) configure() {
	c := m.controlModel
	m.groups = oneOf(c, []string{""}, []string{"", "a", "b"}, []string{"a", "a", "b"})
	m.keys, m.expires, m.tight = oneOf(c, []string{""}, []string{"", "x"}), m.IntN(2) == 0, m.IntN(3) == 0
	m.policy = wire.QueuePolicy{GroupConcurrency: oneOf[uint32](c, 1, 1, 2)}
	m.holding = m.IntN(3) == 0
	for _, route := range flowRoutes {
		s := oneOf(c, settings{}, settings{}, settings{Concurrency: 1, HasConcurrency: true}, perGroup(3, time.Second))
		s.Route, s.MaxAttempts, s.HasMaxAttempts = route, 2, true
		s.GroupConcurrency, s.HasGroupConcurrency = m.policy.GroupConcurrency, true
		s.HoldOnDead, s.HasHoldOnDead = m.holding, true
		m.producer.configure(s)
	}
}

func (m *flowModel) run() {
	m.begin()
	m.configure()
	emptyBytes, generous := m.indexUse(), m.Limits
	if l := &m.Limits; m.tight {
		oneOf(m.controlModel,
			func() { l.QueueDepthMax = 6 },
			func() { l.QueueStepsMax = 2 },
			func() { l.QueueBytesMax = 6 * bounds.QueueMessageOverhead },
			func() { l.QueueIndexBytesMax = emptyBytes + 8000 },
		)()
	}
	for range 400 {
		m.step()
	}
	m.audit()
	m.Limits = generous
	m.Fill(false)
	m.Advance(time.Second)
	m.drain()
	m.checkEmpty(emptyBytes)
	storetest.TakeOver(m.World, m.standby)
	m.Advance(2 * time.Second)
	m.checkEmpty(emptyBytes)
}

// No flow is stuck, no finished step runs again or changes, and no row or charge outlives its flow,
// whatever groups, delays, limits, operators, power cuts and takeovers do. With -v a failure prints its
// requests.
//
//fitz:tier bulky
func TestFlowModel(t *testing.T) {
	reached, seeds, ran := map[string]bool{}, size(16, 1000), 0
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			ran++
			m := &flowModel{controlModel: &controlModel{Rand: rand.New(rand.NewPCG(seed, 97))}, reached: reached}
			m.world = world{storetest.New(t, storetest.Options{Seed: seed, Limits: func(l *bounds.Limits) {
				l.QueueBackoffFirstMs, l.QueueBackoffMaxMs = 1, 1
			}}), t}
			defer func() {
				for i := 0; t.Failed() && testing.Verbose() && i < len(m.history); i++ {
					t.Log(m.history[i]())
				}
			}()
			m.run()
		})
	}
	for _, situation := range []string{
		"a checkpoint is reused", "a wait times out", "a job dies of its step", "a limit is reached",
		"a result is completed", "a result is dead", "a result is cancelled",
	} {
		if ran == seeds && !reached[situation] {
			t.Errorf("there is no seed in which %s", situation)
		}
	}
}
