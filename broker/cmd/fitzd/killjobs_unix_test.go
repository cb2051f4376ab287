//go:build unix

package main

import (
	"fmt"
	"sync"
	"testing"

	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	keyedJobs  = "queue://r/a/keyed"
	jobWorkers = 8 // producers, and as many consumers
)

// jobBook has what the keyed producers and the settling workers of TestKilled were told.
type jobBook struct {
	sequences [jobWorkers]uint64      // the next of each producer, which repeats it after a kill
	running   [jobWorkers]*runningJob // what each worker holds across the next kill

	mu      sync.Mutex
	jobs    map[string]*jobRecord // by body
	resumed int
}

type runningJob struct {
	wire.QueueDelivery
	kept bool // its KEEP was acknowledged, and no outcome sent since
}

type jobRecord struct {
	id       uint64
	retried  uint32 // the last attempt whose retry was acknowledged
	kept     bool   // its KEEP was acknowledged, and no outcome sent since
	sent     wire.QueueOutcome
	outcomes bool // sent is valid
	final    bool // a completion or rejection was acknowledged
}

func newJobBook() *jobBook { return &jobBook{jobs: map[string]*jobRecord{}} }

// update changes the record of a body, which must have one id only: no key stores two messages.
func (b *jobBook) update(c *caller, body []byte, id uint64, change func(*jobRecord)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	j := b.jobs[string(body)]
	if j == nil {
		j = &jobRecord{id: id}
		b.jobs[string(body)] = j
	}
	if j.id != id {
		c.err = fmt.Errorf("the job %s is stored as %d and as %d", body, j.id, id)
	}
	change(j)
}

// produce starts the producers. In the last lifetime each only repeats or sends one request.
func (b *jobBook) produce(g *clients, last bool) {
	for i := range jobWorkers {
		g.run(func(c *caller) {
			for more := true; more; more = !last && c.err == nil {
				var reply wire.QueueEnqueueReply
				request := &wire.QueueEnqueueRequest{
					Route: keyedJobs, Body: fmt.Append(nil, i, b.sequences[i]),
					Key: fmt.Sprint(i), HasKey: true, Sequence: b.sequences[i], HasSequence: true,
				}
				if c.call(wire.TypeQueueEnqueue, request, &reply) {
					b.sequences[i]++
					b.update(c, request.Body, reply.MessageID, func(*jobRecord) {})
				}
			}
		})
	}
}

// work starts the workers. Each first resumes the job that it kept in the previous lifetime.
func (b *jobBook) work(g *clients, last bool) {
	for i := range jobWorkers {
		g.run(func(c *caller) {
			b.resume(c, i)
			for c.err == nil {
				var reply wire.QueueTakeReply
				c.call(wire.TypeQueueTake, &wire.QueueTakeRequest{Selector: keyedJobs, Reservation: 3600, Batch: 1, Wait: 1, Settles: true}, &reply)
				for _, d := range reply.Deliveries {
					b.checkDelivery(c, &d)
					if b.running[i] != nil || last {
						b.settle(c, &d, outcomeOf(&d))
					} else {
						b.running[i] = &runningJob{d, b.keep(c, &d)}
					}
				}
			}
		})
	}
}

// resume renews the reservation of a worker's job, and completes it. If a kill has cut the KEEP or the
// completion, the reservation may be gone, so the worker releases it instead.
func (b *jobBook) resume(c *caller, worker int) {
	switch r := b.running[worker]; {
	case r == nil:
	case !r.kept:
		release := wire.QueueSettlement{MessageID: r.MessageID, Token: r.Token, Outcome: wire.QueueOutcomeRelease}
		c.call(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: keyedJobs, Settlements: []wire.QueueSettlement{release}}, nil)
	case b.keep(c, &r.QueueDelivery):
		r.kept = false
		b.update(c, r.Body, r.MessageID, func(*jobRecord) { b.resumed++ })
		b.settle(c, &r.QueueDelivery, wire.QueueOutcomeComplete)
	}
	if c.err == nil {
		b.running[worker] = nil
	}
}

// outcomeOf lets some jobs fail once or twice, and rejects some.
func outcomeOf(d *wire.QueueDelivery) wire.QueueOutcome {
	switch {
	case uint64(d.Attempt) <= d.MessageID%3:
		return wire.QueueOutcomeRetry
	case d.MessageID%7 == 0:
		return wire.QueueOutcomeReject
	}
	return wire.QueueOutcomeComplete
}

func reasonOf(attempt uint32) string { return fmt.Sprint("attempt ", attempt, " has failed") }

func (b *jobBook) checkDelivery(c *caller, d *wire.QueueDelivery) {
	b.update(c, d.Body, d.MessageID, func(j *jobRecord) {
		if j.final || j.kept || d.Attempt <= j.retried || d.Attempt > 1 && d.LastError != reasonOf(d.Attempt-1) {
			c.err = fmt.Errorf("the job %+v is delivered as %+v", *j, *d)
		}
	})
}

func (b *jobBook) keep(c *caller, d *wire.QueueDelivery) bool {
	if c.call(wire.TypeQueueKeep, &wire.QueueKeepRequest{Route: keyedJobs, MessageID: d.MessageID, Token: d.Token, Reservation: 3600}, nil) {
		b.update(c, d.Body, d.MessageID, func(j *jobRecord) { j.kept = true })
	}
	return c.err == nil
}

func (b *jobBook) settle(c *caller, d *wire.QueueDelivery, outcome wire.QueueOutcome) {
	b.update(c, d.Body, d.MessageID, func(j *jobRecord) { j.sent, j.outcomes, j.kept = outcome, true, false })
	var reply wire.QueueSettleReply
	if !c.call(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: keyedJobs, Settlements: []wire.QueueSettlement{{
		MessageID: d.MessageID, Token: d.Token, SentAt: d.SentAt, Outcome: outcome,
		Delay: 1, HasDelay: true, Reason: reasonOf(d.Attempt), HasReason: true,
	}}}, &reply) {
		return
	}
	b.update(c, d.Body, d.MessageID, func(j *jobRecord) {
		switch {
		case len(reply.Stale) > 0:
			c.err = fmt.Errorf("the outcome of the job %+v is stale", *j)
		case outcome == wire.QueueOutcomeRetry:
			j.retried = max(j.retried, d.Attempt)
		default:
			j.final = true
		}
	})
}

func peekAll(g *clients) map[uint64]wire.QueueMessageInfo {
	c, messages := g.dial(), map[uint64]wire.QueueMessageInfo{}
	defer c.close()
	for page := (wire.QueuePeekReply{HasNext: true}); page.HasNext; {
		if !c.call(wire.TypeQueuePeek, &wire.QueuePeekRequest{Route: keyedJobs, After: page.Next, HasAfter: true}, &page) {
			g.Errorf("PEEK: %v", c.err)
			break
		}
		for _, m := range page.Messages {
			messages[m.ID] = m
		}
	}
	return messages
}

// audit checks that each job was completed, or is a dead letter with its reason.
func (b *jobBook) audit(t *testing.T, left map[uint64]wire.QueueMessageInfo) string {
	dead := len(left)
	for body, j := range b.jobs {
		m, there := left[j.id]
		delete(left, j.id)
		completed := !there && j.sent == wire.QueueOutcomeComplete
		rejected := there && j.sent == wire.QueueOutcomeReject && m.State == wire.QueueMessageStateDead && m.LastError == reasonOf(m.Attempts)
		if !j.outcomes || !completed && !rejected {
			t.Fatalf("the job %s, %+v, has ended as %+v", body, *j, m)
		}
	}
	if len(left) > 0 {
		t.Fatalf("nobody has sent %+v", left)
	}
	return fmt.Sprintf("%d keyed jobs, %d dead, %d resumed after a kill", len(b.jobs), dead, b.resumed)
}
