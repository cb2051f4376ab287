package rpc

import (
	"container/list"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/subscription"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const textBudget = "the call's deadline has passed"

type uuid = [16]byte

// key names a call as one session knows it.
type key struct {
	session uint64
	id      uuid
}

// family has the workers and calls of one family. It belongs to the lock of its mailbox.
type family struct {
	domain.Registrations
	domain *Domain
	number uint32
	index  index
	now    clock.Instant // of this turn

	parties     map[uint64]*party
	calls       map[key]*call // that have a caller
	invocations map[key]*call // that have a worker
	waiting     []*call       // by number
	lines       map[lineKey]*line
	deadlines   domain.Wheel[*call]
	retry       clock.Instant // for stalled workers and woken pools
	unfinished  bool          // the last turn ran out of steps
	serial      uint64        // numbers waiting calls and invocations

	// Memory that is used again.
	value   []byte
	walk    subscription.Walk[*pool]
	matched []*pool
}

// party is a session that has made or served a call.
type party struct {
	session          peer.Session
	calling, serving list.List // of *call
	waiting          int64     // of calling
	finished         []uuid    // P-34; a ring once it is full
	oldest           int
}

// call waits (caller and line), runs (caller and worker), or is cancelled and waits for its worker to clean up (worker alone).
type call struct {
	domain.WheelLinks[*call]
	came, deadline clock.Instant // that of a cancelled call is the end of its grace
	review         clock.Instant // when a queued call is screened again; otherwise clock.Never
	budgeted       bool
	transfer       *transfer        // nil in a call without payloads
	headers        []wire.RPCHeader // until it is dispatched

	caller  *party
	id      uuid
	calling *list.Element

	line       *line
	inLine     *list.Element
	number     uint64
	body       []byte
	passedOver bool // by a worker that knew its id already

	worker     *worker
	invocation uuid
	serving    *list.Element
	sequence   uint64 // of the next frame
	inTheWay   bool   // of a call with the same id
}

func (c *call) Due() clock.Instant { return min(c.deadline, c.review) }

func newFamily(d *Domain, number uint32) *family {
	f := &family{
		domain: d, number: number,
		index:   index{limits: &d.limits, pools: map[string]*pool{}, workers: map[uint64]*worker{}, leaving: map[uint64][]absence{}},
		parties: map[uint64]*party{}, calls: map[key]*call{}, invocations: map[key]*call{}, lines: map[lineKey]*line{}, retry: clock.Never,
	}
	f.Registrations = domain.NewRegistrations(d.feed, &f.index)
	return f
}

// Paused is part of domain.Family. A full family refuses instead.
func (f *family) Paused() bool { return false }

// Due is part of domain.Family.
func (f *family) Due() clock.Instant {
	if f.unfinished {
		return 0
	}
	return min(f.retry, f.deadlines.Next(), f.index.nextAbsenceEnd())
}

// turn executes a command, and uses the credit that it has freed.
func (f *family) turn(now clock.Instant, command func(*family)) {
	f.now = now
	command(f)
	if f.domain.phase.Load() == dispatching {
		f.dispatchWaiting()
		return
	}
	f.unfinished = false
	f.reportFinished()
}

// serve does a part of what is due.
func (f *family) serve() {
	if f.retry <= f.now {
		f.retry = clock.Never
		for f.index.stalled.Len() > 0 {
			f.index.offer(f.index.stalled.Front().Value.(*worker))
		}
	}
	budget := bounds.RPCDeadlinesPerTurnMax
	f.index.endAbsences(f.now, budget)
	for c, due := f.deadlines.Pop(f.now, &budget); due; c, due = f.deadlines.Pop(f.now, &budget) {
		if c.review <= f.now {
			f.review(c)
		} else {
			f.expire(c)
		}
	}
}

func (f *family) party(s peer.Session) *party {
	p := f.parties[s.Number()]
	if p == nil {
		p = &party{session: s}
		f.parties[s.Number()] = p
	}
	return p
}

// begin executes a 302. The code is 0, or why the call is refused.
func (f *family) begin(s peer.Session, came clock.Instant, r pattern.Route, req *wire.RPCCallRequestView) (wire.Code, string) {
	name := key{s.Number(), req.CallID}
	if f.calls[name] != nil {
		return wire.CodeRPCDuplicateCorrelation, "the session has a live call with this id"
	}
	timeout := f.domain.limits.RPCDeadlineMs
	c := &call{came: came, deadline: f.now.Add(domain.Ms(f.domain.limits.RPCTimeoutMs)), budgeted: req.HasExt, caller: f.party(s), id: req.CallID}
	if req.Headers.Len() > 0 {
		if err := c.takeHeaders(req); err != nil {
			return wire.CodeRPCBackendError, err.Error()
		}
	}
	if c.budgeted {
		c.deadline = came.Add(domain.Ms(min(timeout, int64(req.Ext.Budget))))
	}
	if req.Attachments || req.Files.Len() > 0 {
		if problem := f.beginTransfer(c, req); problem != "" {
			return wire.CodeRPCBackendError, problem
		}
	}
	code, text := f.place(c, r, req.Body)
	if code == 0 {
		f.calls[name], c.calling = c, c.caller.calling.PushBack(c)
		f.deadlines.Add(c)
	} else {
		c.transfer.each(abort)
	}
	return code, text
}

// forward executes a 303 (P-08, P-09).
func (f *family) forward(s peer.Session, m *wire.RPCResponseView) {
	c := f.invocations[key{s.Number(), m.CallID}]
	if c == nil || c.caller == nil {
		f.domain.metrics.FramesDroppedTotal.Inc()
		f.dropFrame(m)
		return
	}
	if m.Sequence != c.sequence {
		f.domain.fail(c.caller.session, c.id, wire.CodeRPCInvalidSequence, "the worker skipped or repeated a frame")
		f.dropFrame(m)
		f.end(c)
		return
	}
	c.sequence++
	frame := wire.RPCResponse{CallID: c.id, Sequence: m.Sequence, Last: m.Last, Body: m.Body}
	if m.Files.Len() > 0 {
		if problem := f.linkFrame(c, m, &frame); problem != "" {
			f.refuseFrame(c, m.Last, problem)
			return
		}
	}
	f.value = encoded(frame.AppendValue(f.value[:0]))
	if caller := c.caller.session; !caller.Wants(wire.CapOneRequest) {
		answer(caller, wire.TypeRPCResponse, f.value)
	} else if caller.Relay(wire.TypeRPCResponse, f.value) == peer.Full {
		f.refuseFrame(c, m.Last, "the response arrives faster than the caller reads it (session_rpc_bytes_max)")
		return
	}
	if m.Last {
		f.domain.requests.Answered(wire.TypeRPCCall, f.now.Sub(c.came))
		c.finishTransfer(m.Body)
		f.end(c)
	} else if c.transfer != nil {
		f.progressed(c, f.now)
	} else if !c.budgeted {
		c.deadline = f.now.Add(domain.Ms(f.domain.limits.RPCTimeoutMs)) // P-20
	}
}

// refuseFrame fails a call whose caller cannot take a response frame, and stops its handler unless
// that frame was the last. The caller keeps its session (P-19, T-33).
func (f *family) refuseFrame(c *call, last bool, text string) {
	f.domain.fail(c.caller.session, c.id, wire.CodeRPCBackendError, text)
	if last {
		f.end(c)
		return
	}
	f.abandon(c, wire.RPCStopReasonRequested)
}

// expire acts on the deadline of a call (P-24, P-32).
func (f *family) expire(c *call) {
	if c.caller == nil {
		c.worker.session.Close(wire.CloseCancelGraceExceeded) // which ends the call
		return
	}
	if f.postponed(c) {
		return
	}
	f.domain.fail(c.caller.session, c.id, wire.CodeRPCTimeout, f.timeoutText(c))
	f.abandon(c, wire.RPCStopReasonBrokerDeadline)
}

// timeoutText names the limit that has ended a call.
func (f *family) timeoutText(c *call) string {
	limits := &f.domain.limits
	switch {
	case c.transfer != nil && c.transfer.ends > f.now:
		return fmt.Sprintf("no block or frame has moved for the broker's rpc_timeout_ms (%d)", limits.RPCTimeoutMs)
	case c.budgeted && c.deadline.Sub(c.came) < domain.Ms(limits.RPCDeadlineMs):
		return textBudget
	case c.budgeted && limits.RPCDeadlineMs != limits.RPCTimeoutMs:
		return fmt.Sprintf("the call exceeded the broker's rpc_deadline_ms (%d)", limits.RPCDeadlineMs)
	}
	return fmt.Sprintf("the call exceeded the broker's rpc_timeout_ms (%d)", limits.RPCTimeoutMs)
}

// abandon takes the caller from a call. A worker that expects a signal and has no room for it would never stop (P-24).
func (f *family) abandon(c *call, why wire.RPCStopReason) {
	if f.cancel(c, why) == wire.RPCCancelStatusUndelivered {
		c.worker.session.Close(wire.CloseSlowConsumer)
	}
	if c.caller != nil {
		f.end(c)
	}
}

// giveUp executes and answers a 304 of a caller.
func (f *family) giveUp(s peer.Session, m wire.RPCNoteGiveUpView) {
	why, status := wire.RPCStopReasonRequested, wire.RPCCancelStatusUnknown
	if m.Reason == wire.RPCCallerReasonDeadline {
		why = wire.RPCStopReasonCallerDeadline
	}
	if c := f.calls[key{s.Number(), m.CallID}]; c != nil {
		status = f.cancel(c, why)
	} else if slices.Contains(f.party(s).finished, m.CallID) {
		status = wire.RPCCancelStatusFinished
	}
	f.domain.metrics.CancellationsTotal.WithLabelValues(status.String()).Inc()
	outcome := wire.RPCSignalOutcome{CallID: m.CallID, Status: status}
	answer(s, wire.TypeRPCLifecycle, f.signal(wire.RPCSignal{Kind: wire.RPCSignalKindOutcome, Outcome: outcome}))
}

// cancel is P-30 to P-33 and P-36, for a call that has a caller.
func (f *family) cancel(c *call, why wire.RPCStopReason) wire.RPCCancelStatus {
	stop := wire.RPCSignal{Kind: wire.RPCSignalKindStop, Stop: wire.RPCSignalStop{CallID: c.invocation, Reason: why}}
	switch {
	case c.worker == nil:
		f.end(c)
		return wire.RPCCancelStatusRemoved
	case !c.worker.cancellation:
		return wire.RPCCancelStatusUnsupported
	case c.worker.session.Relay(wire.TypeRPCLifecycle, f.signal(stop)) != peer.Enqueued:
		return wire.RPCCancelStatusUndelivered
	}
	f.detach(c)
	f.deadlines.Remove(c)
	if !c.worker.session.Wants(wire.CapSlowHandlers) {
		c.deadline = f.now.Add(domain.Ms(f.domain.limits.RPCCancelGraceMs))
		f.deadlines.Add(c)
	}
	return wire.RPCCancelStatusSignalled
}

func (f *family) signal(s wire.RPCSignal) []byte {
	f.value = encoded((&wire.RPCLifecycle{Signal: s}).AppendValue(f.value[:0]))
	return f.value
}

// acknowledge executes a 304 of a worker (P-38).
func (f *family) acknowledge(s peer.Session, id uuid) {
	if c := f.invocations[key{s.Number(), id}]; c != nil && c.caller == nil {
		f.end(c)
	}
}

// close is P-13 and P-14.
func (f *family) close(s peer.Session) {
	f.RemoveAll(s.Number())
	f.index.expectBack(s.Number(), f.now.Add(domain.Ms(f.domain.limits.RPCWorkerWaitMs)))
	p := f.parties[s.Number()]
	if p == nil {
		return
	}
	for p.serving.Len() > 0 {
		c := p.serving.Front().Value.(*call)
		if c.caller != nil {
			f.domain.fail(c.caller.session, c.id, wire.CodeRPCWorkerNotFound, "the worker disconnected")
		}
		f.end(c)
	}
	for p.calling.Len() > 0 {
		f.abandon(p.calling.Front().Value.(*call), wire.RPCStopReasonCallerGone)
	}
	delete(f.parties, s.Number())
}

// detach ends a call for its caller, which may use the id again.
func (f *family) detach(c *call) {
	p := c.caller
	c.caller = nil
	c.transfer.each(abort) // unless finishTransfer has released them
	unlist(&p.calling, &c.calling)
	delete(f.calls, key{p.session.Number(), c.id})
	if int64(len(p.finished)) < f.domain.limits.CancelMemoryMax {
		p.finished = append(p.finished, c.id)
	} else {
		p.finished[p.oldest], p.oldest = c.id, (p.oldest+1)%len(p.finished)
	}
}

// end frees all that a call holds. It is the only way out for a call, so that no credit is lost or doubled.
func (f *family) end(c *call) {
	f.deadlines.Remove(c)
	if c.line != nil {
		f.leaveLine(c)
	}
	if c.caller != nil {
		f.detach(c)
	}
	if c.worker == nil {
		return
	}
	session := c.worker.session.Number()
	unlist(&f.parties[session].serving, &c.serving)
	delete(f.invocations, key{session, c.invocation})
	f.domain.running.Release(f.number, 1)
	f.index.returnCredit(c.worker)
	if c.inTheWay {
		for _, r := range f.Of(session) {
			f.index.wake(f.index.workers[r.ID].pool)
		}
	}
}
