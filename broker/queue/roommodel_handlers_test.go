package queue_test

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has the flows of roomModel, and the handlers that run them one request at a time.

type roomCallKind int

const (
	roomStep roomCallKind = iota
	roomSleep
	roomSignal
	roomChildren
	roomFollowUp
)

// roomCall is one call of a handler.
type roomCall struct {
	kind     roomCallKind
	bytes    int // of the value
	children []*roomJob
	happened bool // the effect of a step, the signal or the send
}

// roomJob is a job as it was planned. Its body begins with its number.
type roomJob struct {
	number, bodyBytes, resultBytes int
	family                         uint32
	route, group                   string
	root                           *roomJob
	calls                          []*roomCall
	kept                           bool // it leaves a record, which no flow's end frees

	id                       uint64
	awaited                  *roomCall // the signal for which it is suspended
	started, returned, ended bool
}

func (j *roomJob) entry() entry {
	body := fmt.Appendf(nil, "%-*d", j.bodyBytes, j.number)
	e := entry{Body: body, Group: j.group, HasGroup: j.group != "", MaxAttempts: 1, HasMaxAttempts: true}
	if j.kept {
		return keptFor(hourMs, e)
	}
	return e
}

// need returns more bytes than the job and its descendants can hold together.
func (j *roomJob) need() int {
	const overhead = 3 * bounds.QueueMessageOverhead
	bytes := overhead + j.bodyBytes + j.resultBytes
	for _, c := range j.calls {
		bytes += overhead + c.bytes
		for _, child := range c.children {
			bytes += child.need()
		}
	}
	return bytes
}

// valueBytes is usually small, and sometimes jumps to a size that the queue has not stored yet.
func (m *roomModel) valueBytes() int {
	if m.IntN(8) == 0 {
		return m.IntN(m.jumpBytes + 1)
	}
	return m.IntN(m.usualBytes + 1)
}

func (m *roomModel) newJob(family uint32, route string, root *roomJob) *roomJob {
	j := &roomJob{number: len(m.planned), bodyBytes: m.IntN(m.bodyBytes), family: family, route: route, root: root}
	if root == nil {
		j.root = j
	}
	m.planned = append(m.planned, j)
	return j
}

// planCalls gives a job its program. A job in a group never waits for one in a group that could wait for it, which
// would be a deadlock at any limit.
func (m *roomModel) planCalls(j *roomJob, depth int) {
	for range m.IntN(5 - depth) {
		c := &roomCall{kind: anyOf(m, roomStep, roomStep, roomStep, roomSleep, roomSignal, roomChildren, roomChildren, roomFollowUp)}
		if c.kind == roomChildren && (depth == 2 || depth > 0 && j.group != "") {
			c.kind = roomStep
		}
		switch c.kind {
		case roomStep, roomSignal:
			c.bytes = m.valueBytes()
		case roomChildren:
			route := anyOf(m, jobs, parts)
			for range 1 + m.IntN(4) {
				child := m.newJob(j.family, route, j.root)
				child.resultBytes = m.valueBytes()
				if m.grouped && m.IntN(3) == 0 {
					child.group = "printer"
				} else if m.grouped && j.root.group == "" && m.IntN(3) == 0 {
					child.group = anyOf(m, "ann", "bob")
				}
				m.planCalls(child, depth+1)
				c.children = append(c.children, child)
			}
		default:
		}
		j.calls = append(j.calls, c)
	}
}

// planEqualSteps gives a job steps that together take flowBytes, each after a wait.
func (m *roomModel) planEqualSteps(j *roomJob) {
	const steps = 4
	for range steps {
		j.calls = append(j.calls, &roomCall{kind: anyOf(m, roomSleep, roomSleep, roomSignal)}, &roomCall{kind: roomStep})
	}
	each := (m.flowBytes - j.need()) / steps
	for i := range steps {
		j.calls[2*i+1].bytes = each
	}
}

// planWideFlow returns a flow that is far larger than the spare, and so needs the grace.
func (m *roomModel) planWideFlow(family uint32) *roomJob {
	j, fanOut := m.newJob(family, jobs, nil), &roomCall{kind: roomChildren}
	for range 70 {
		child := m.newJob(family, parts, j)
		child.bodyBytes, child.resultBytes = 0, m.valueBytes()
		m.planCalls(child, 2)
		fanOut.children = append(fanOut.children, child)
	}
	j.calls = []*roomCall{fanOut}
	m.planCalls(j, 0)
	return j
}

// planFlow returns a flow that needs at most flowBytes.
func (m *roomModel) planFlow(family uint32) *roomJob {
	for first := len(m.planned); ; m.planned = m.planned[:first] {
		j := m.newJob(family, jobs, nil)
		if m.grouped {
			j.group = anyOf(m, "", "", "", "ann", "bob")
		}
		if m.greedy {
			m.planEqualSteps(j)
		} else {
			m.planCalls(j, 0)
		}
		if j.need() <= m.flowBytes {
			if m.keepsResults {
				j.kept, j.resultBytes = true, m.IntN(bounds.QueueResultBytesMax)
			}
			return j
		}
	}
}

// roomRun is a handler that has a reservation. It fails its only attempt at any rejection before an effect, and keeps a
// value or a result that is rejected after one.
type roomRun struct {
	delivery
	*roomJob
	worker   historian
	next     int  // the index of its call
	admitted bool // the first request of that call has succeeded
}

func (m *roomModel) take(family uint32) bool {
	var reply wire.QueueTakeReply
	batch := min(m.workers-len(m.runs), 1+m.IntN(8))
	r := &wire.QueueTakeRequest{Selector: every, Reservation: 3600, Batch: uint32(batch), Settles: true}
	equal(m.t, m.sessions[family].Call(wire.TypeQueueTake, r, &reply), 0)
	for _, d := range reply.Deliveries {
		j := m.planned[must(strconv.Atoi(strings.TrimSpace(string(d.Body))))]
		if j.ended || j.root.ended {
			m.t.Fatalf("job %d is delivered after its end", d.MessageID)
		}
		j.id, j.awaited = d.MessageID, nil
		m.runs = append(m.runs, &roomRun{delivery: d, roomJob: j, worker: m.sessions[family]})
	}
	return len(reply.Deliveries) > 0
}

// proceed makes the handler's next request, and reports whether it still runs.
func (m *roomModel) proceed(r *roomRun) bool {
	if r.next == len(r.calls) {
		return !m.complete(r)
	}
	c, name := r.calls[r.next], fmt.Sprint("call-", r.next)
	switch {
	case c.kind == roomFollowUp:
		if !m.followUp(r, c) {
			return false
		}
	case c.kind == roomStep && r.admitted:
		if !m.storeValue(r, c, name) {
			return true
		}
	case c.kind == roomStep:
		return m.beginStep(r, c, name)
	case c.kind == roomChildren && !r.admitted:
		batch := &wire.QueueEnqueueBatchRequest{Route: c.children[0].route, HasParent: true}
		batch.Parent = wire.QueueParent{Route: r.route, ID: r.id, Step: name}
		for _, child := range c.children {
			batch.Entries = append(batch.Entries, child.entry())
		}
		r.admitted = m.ask(r, wire.TypeQueueEnqueueBatch, batch, nil)
		return r.admitted
	case !m.await(r, c, name):
		return false
	}
	r.next, r.admitted = r.next+1, false
	return true
}

func (m *roomModel) beginStep(r *roomRun, c *roomCall, name string) bool {
	var reply wire.QueueStepsReply
	read := &wire.QueueStepsRequest{Route: r.route, MessageID: r.id, Name: name, HasName: true, OmitValues: true, HasOmitValues: true}
	switch {
	case !m.ask(r, wire.TypeQueueSteps, read, &reply):
		return false
	case len(reply.Steps) > 0:
		r.next++
	case c.happened:
		m.t.Fatalf("step %s of job %d runs again", name, r.id)
	default:
		c.happened, r.admitted = true, true
	}
	return true
}

func (m *roomModel) await(r *roomRun, c *roomCall, name string) (done bool) {
	var reply wire.QueueAwaitStepReply
	wait := &wire.QueueAwaitStepRequest{Route: r.route, MessageID: r.id, Token: r.Token, Name: name}
	if c.kind == roomSleep {
		wait.Timeout, wait.HasTimeout = anyOf[uint64](m, 100, 1000), true
	}
	if !m.ask(r, wire.TypeQueueAwaitStep, wait, &reply) {
		return false
	}
	if reply.State != wire.QueueAwaitStateSuspended {
		return true
	}
	m.progress()
	if c.kind == roomSignal {
		r.awaited = c
	}
	return false
}

// followUp sends a job without a parent, and reports whether the handler still runs. A rejection fails its only
// attempt. On a small disk it does without the job instead, because there such a send gets no spare.
func (m *roomModel) followUp(r *roomRun, c *roomCall) bool {
	if c.happened {
		return true
	}
	rejection := m.send(r.worker, m.newJob(r.family, anyOf(m, mail, r.route), nil))
	if c.happened = rejection == "" || m.diskBytes > 0; !c.happened {
		m.reached["a handler fails because its send is rejected"] = true
		m.settle(r, outcome(r.delivery, again, "send: "+rejection))
	}
	return c.happened
}

// upload returns a value in the form that its size needs. Only a full disk may reject it.
func (m *roomModel) upload(s historian, bytes int) (inline []byte, file valueFile, stored bool) {
	if bytes <= bounds.QueueResultBytesMax {
		return make([]byte, bytes), file, true
	}
	file, code := s.tryValue(make([]byte, bytes))
	if code != 0 && (code != wire.CodeAttachmentBusy || m.diskBytes == 0) {
		m.t.Fatalf("the upload of a value is rejected with %d", code)
	}
	m.reached["a value is a file"] = true
	return nil, file, code == 0
}

func (m *roomModel) storeValue(r *roomRun, c *roomCall, name string) bool {
	inline, file, stored := m.upload(r.worker, c.bytes)
	if stored {
		set := &wire.QueueSetStepRequest{Route: r.route, MessageID: r.id, Name: name, Value: inline, ValueFile: file, HasValueFile: file.Size > 0}
		equal(m.t, r.worker.Call(wire.TypeQueueSetStep, set, nil), 0)
		m.progress()
	}
	return stored
}

func (m *roomModel) complete(r *roomRun) bool {
	if r.returned && !r.admitted {
		m.t.Fatalf("job %d runs again", r.id)
	}
	r.returned, r.admitted = true, true
	inline, file, stored := m.upload(r.worker, r.resultBytes)
	if stored {
		x := outcome(r.delivery, complete, "")
		x.Result, x.HasResult, x.ResultFile, x.HasResultFile = inline, len(inline) > 0, file, file.Size > 0
		m.settle(r, x)
		r.ended = true
		m.progress()
	}
	return stored
}

func (m *roomModel) settle(r *roomRun, x settlement) {
	var reply wire.QueueSettleReply
	equal(m.t, r.worker.Call(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: r.route, Settlements: []settlement{x}}, &reply), 0)
	equal(m.t, len(reply.Stale), 0)
}

// interrupt ends a handler before a restart, which may repeat the effect that it has not stored.
func (m *roomModel) interrupt(r *roomRun) {
	if r.next == len(r.calls) {
		r.returned = false
	} else if r.admitted {
		r.calls[r.next].happened = false
	}
	m.settle(r, outcome(r.delivery, release, ""))
}

// signal sends the signals of a job that it waits for, or with early all of them. It repeats a rejected one later.
func (m *roomModel) signal(j *roomJob, early bool) {
	for i, c := range j.calls {
		if c.kind != roomSignal || c.happened || !early && c != j.awaited || j.id == 0 || j.root.ended {
			continue
		}
		s := m.producers[j.family]
		if inline, file, stored := m.upload(s, c.bytes); stored {
			r := &wire.QueueSignalRequest{
				Route: j.route, MessageID: j.id, Name: fmt.Sprint("call-", i), Value: inline, ValueFile: file, HasValueFile: file.Size > 0,
			}
			c.happened = m.admits(s.Call(wire.TypeQueueSignal, r, nil))
		}
		if c.happened {
			m.progress()
		}
	}
}
