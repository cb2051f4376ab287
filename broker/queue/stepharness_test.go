package queue_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// stepper is a session with the capability flows, for jobs of the queue jobs.
type stepper struct{ session }

func (w world) stepper() stepper {
	s := w.steerer()
	s.Wanted |= wire.CapFlows | wire.CapFlowScope
	return stepper{s}
}

// startFlow returns a world in which the job "order" is running.
func startFlow(t *testing.T, limits func(*bounds.Limits)) (world, stepper, delivery) {
	w := newWorld(t, limits)
	s := w.stepper()
	s.send(plain("order")...)
	return w, s, s.take(1, "order")[0]
}

func (s stepper) beginSet(id uint64, name, value string) *request {
	return s.request(wire.TypeQueueSetStep, &wire.QueueSetStepRequest{Route: jobs, MessageID: id, Name: name, Value: []byte(value)})
}

func (s stepper) set(id uint64, name, value string) (reply wire.QueueSetStepReply) {
	s.w.t.Helper()
	equal(s.w.t, s.beginSet(id, name, value).Result(&reply), 0)
	return reply
}

// untimed is the timeout of a wait without one.
const untimed = -1

func (s stepper) beginAwait(d delivery, name string, timeout time.Duration) *request {
	return s.request(wire.TypeQueueAwaitStep, &wire.QueueAwaitStepRequest{
		Route: jobs, MessageID: d.MessageID, Token: d.Token, Name: name, Timeout: millis(max(timeout, 0)), HasTimeout: timeout >= 0,
	})
}

// await checks the state and the value in the reply.
func (s stepper) await(d delivery, name string, timeout time.Duration, want string) {
	s.w.t.Helper()
	var reply wire.QueueAwaitStepReply
	equal(s.w.t, s.beginAwait(d, name, timeout).Result(&reply), 0)
	equal(s.w.t, strings.TrimSpace(fmt.Sprintf("%v %s", reply.State, reply.Value)), want)
}

func batchUnder(parent uint64, step string, entries ...entry) *wire.QueueEnqueueBatchRequest {
	r := batchOf("", 0, entries...)
	r.Parent, r.HasParent = wire.QueueParent{Route: jobs, ID: parent, Step: step}, true
	return r
}

func (s stepper) tryBatch(r *wire.QueueEnqueueBatchRequest) wire.Code {
	return s.Call(wire.TypeQueueEnqueueBatch, r, nil)
}

// fanOut sends children as the step "pack", suspends their parent, and takes them.
func (s stepper) fanOut(parent delivery, bodies ...string) []delivery {
	s.w.t.Helper()
	s.sendBatch(batchUnder(parent.MessageID, "pack", plain(bodies...)...))
	s.await(parent, "pack", untimed, "suspended")
	return s.take(uint32(len(bodies)), strings.Join(bodies, " "))
}

func partAfter(body string, earlier ...uint32) wire.CommitPart {
	p := sendPart(plain(body)[0])
	p.Send.After, p.Send.HasAfter = earlier, len(earlier) > 0
	return p
}

func partUnder(parent uint64, step string, p wire.CommitPart) wire.CommitPart {
	p.Send.Parent, p.Send.HasParent = wire.CommitParent{Route: jobs, ID: parent, Step: step}, true
	return p
}

func partAllowingFailure(p wire.CommitPart) wire.CommitPart {
	p.Send.AllowFailure, p.Send.HasAllowFailure = true, true
	return p
}

// hasSteps checks the names and states of a job's steps, and returns the number of pages.
func (s stepper) hasSteps(id uint64, want string) (pages int) {
	s.w.t.Helper()
	var got []string
	r := wire.QueueStepsRequest{Route: jobs, MessageID: id}
	for page := (wire.QueueStepsReply{HasNext: true}); page.HasNext; pages++ {
		equal(s.w.t, s.Call(wire.TypeQueueSteps, &r, &page), 0)
		for _, step := range page.Steps {
			got = append(got, fmt.Sprintf("%s:%v", step.Name, step.State))
		}
		r.After, r.HasAfter = page.Next, true
	}
	equal(s.w.t, strings.Join(got, " "), want)
	return pages
}

// hasResults checks the states of a step's jobs with their results or last errors, and returns the number of pages.
func (s stepper) hasResults(id uint64, name, want string) (pages int) {
	s.w.t.Helper()
	var got []string
	r := wire.QueueStepJobsRequest{Route: jobs, MessageID: id, Name: name}
	for page := (wire.QueueStepJobsReply{HasNext: true}); page.HasNext; pages++ {
		equal(s.w.t, s.Call(wire.TypeQueueStepJobs, &r, &page), 0)
		for _, j := range page.Jobs {
			got = append(got, fmt.Sprintf("%v:%s%s", j.State, j.Result, j.LastError))
		}
		r.Start, r.HasStart = page.Next, true
	}
	equal(s.w.t, strings.Join(got, " "), want)
	return pages
}

func (s stepper) record(id uint64) wire.QueueJobRecord {
	s.w.t.Helper()
	var reply wire.QueueGetReply
	equal(s.w.t, s.Call(wire.TypeQueueGet, &wire.QueueGetRequest{Route: jobs, MessageID: id}, &reply), 0)
	return reply.Record
}

func (s stepper) retry(id uint64) adminapi.Changed {
	changed := must(s.w.adminRetry(jobs, only(id)))
	s.w.Settle()
	return changed
}

// restart returns a session of the next lifetime, whose data it has checked.
func (s stepper) restart() stepper {
	s.w.Restart(0)
	s.w.Settle()
	s.w.Check()
	return s.w.stepper()
}

// hasNoSteps checks that no step, outcome or journal is stored or charged.
func (s stepper) hasNoSteps() {
	s.w.t.Helper()
	s.w.Settle()
	for _, table := range []store.Table{store.QueueSteps, store.QueueOutcomes, store.QueueJournals} {
		equal(s.w.t, s.w.Store.Each(table, func(store.Key, []byte) bool { return false }), nil)
	}
	equal(s.w.t, s.w.Queue().StepIndex(), "0 jobs in 0 queues, 0 steps, 0 outcomes, 0 bytes, waits {0 0 0}, chores false")
}
