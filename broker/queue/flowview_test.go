package queue_test

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// suspendNext takes the next job, and has it wait for its step s, with a timeout unless that is 0.
func (s session) suspendNext(body string, timeoutMs uint64, children ...string) {
	s.w.t.Helper()
	s.Wanted |= wire.CapFlows
	d := s.take(1, body)[0]
	if len(children) > 0 {
		s.sendBatch(&wire.QueueEnqueueBatchRequest{
			Route: jobs, Entries: plain(children...), Parent: wire.QueueParent{Route: jobs, ID: d.MessageID, Step: "s"}, HasParent: true,
		})
	}
	equal(s.w.t, s.Call(wire.TypeQueueAwaitStep, &wire.QueueAwaitStepRequest{
		Route: jobs, MessageID: d.MessageID, Token: d.Token, Name: "s", Timeout: timeoutMs, HasTimeout: timeoutMs > 0,
	}, &wire.QueueAwaitStepReply{}), 0)
}

// pictured returns the counts and the causes of a job's flow.
func (w world) pictured(id uint64) string {
	flow := must(w.Queue().Admin().QueueFlow(w.t.Context(), &admindispatch.QueueFlow{Family: 1, Route: routeOf(jobs), ID: id}))
	text := fmt.Sprintf("%d jobs, %d suspended, %d dead", len(flow.Jobs), flow.Suspended, flow.Dead)
	for _, job := range flow.Jobs {
		if job.Cause {
			text += fmt.Sprintf("; %s %s %q", job.ID, job.State, job.LastError)
		}
	}
	return text
}

func TestDeepestFlowShowsItsCauseFromEveryJobAndResumes(t *testing.T) {
	w := newWorld(t, nil)
	s := w.session()
	s.send(plain("x")...)
	for range bounds.QueueFlowDepthMax {
		s.suspendNext("x", 0, "x")
	}
	s.settle(outcome(s.take(1, "x")[0], reject, "no box"))
	w.Advance(stallTime)
	for id := range uint64(17) {
		equal(t, w.pictured(id+1), `17 jobs, 0 suspended, 17 dead; 17 dead "no box"`)
	}
	retry := func(family uint32) uint64 {
		changed := must(w.Queue().Admin().QueueFlowRetry(t.Context(), &admindispatch.QueueFlowRetry{Family: family, Route: routeOf(jobs), ID: 5}))
		w.Advance(stallTime)
		return changed.Count
	}
	equal(t, must(w.adminRetry(jobs, only(1))), adminapi.Changed{Skipped: 1, SkippedBroken: 1})
	equal(t, retry(2), 0)
	equal(t, retry(1), 1)
	equal(t, w.pictured(1), "17 jobs, 16 suspended, 0 dead")

	equal(t, s.free(17, false), 0)
	w.Advance(stallTime)
	equal(t, retry(1), 0)
	equal(t, w.pictured(1), `17 jobs, 0 suspended, 16 dead; 17 cancelled ""`)
}

func TestFlowHasTheStartsOfValuesOnlyOnRequest(t *testing.T) {
	w, s, d := startFlow(t, nil)
	s.set(d.MessageID, "answer", strings.Repeat("x", 300))
	p := admindispatch.QueueFlow{Family: 1, Route: routeOf(jobs), ID: d.MessageID}
	step := must(w.Queue().Admin().QueueFlow(t.Context(), &p)).Jobs[0].Steps[0]
	equal(t, step.Value == "" && step.CreatedAt != "", true)
	p.Values = true
	step = must(w.Queue().Admin().QueueFlow(t.Context(), &p)).Jobs[0].Steps[0]
	equal(t, len(must(base64.StdEncoding.DecodeString(step.Value))), 200)
	equal(t, step.ValueSize, 300)
}

func TestFlowShowsAFailingChildAmongRunningOnes(t *testing.T) {
	w, s, d := startFlow(t, nil)
	last := s.fanOut(d, strings.Fields("a b c d e f g h")...)[7]
	s.settle(outcome(last, wire.QueueOutcomeRetry, "timeout"))
	flow := must(w.Queue().Admin().QueueFlow(t.Context(), &admindispatch.QueueFlow{Family: 1, Route: routeOf(jobs), ID: d.MessageID}))
	child := flow.Jobs[len(flow.Jobs)-1]
	equal(t, fmt.Sprintln(flow.Failing, child.ID, child.Failing, child.LastError), fmt.Sprintln(1, last.MessageID, true, "timeout"))
}

func TestSuspendedJobsAreCountedAndNeitherStallNorAge(t *testing.T) {
	w := newWorld(t, stallsSoon)
	s := w.session()
	s.send(grouped("a1", "b1")...)
	s.suspendNext("a1", 24*hourMs)
	s.suspendNext("b1", 0, "child")
	s.suspendNext("child", 0)
	w.Advance(day / 2)
	w.stalledBy("")
	equal(t, w.queues(jobs)[0].Suspended, adminapi.SuspendedJobs{Jobs: 1, Time: 1, Signal: 1})
	equal(t, w.queues(jobs)[0].OldestSeconds, 0)

	w.Advance(day/2 + stallTime/2)
	w.stalledBy("")
	equal(t, w.queues(jobs)[0].Suspended, adminapi.SuspendedJobs{Jobs: 1, Signal: 1})
	s.finishAll(1, "a1")

	s.send(grouped("b2")...)
	w.Advance(stallTime)
	w.stalledBy("group")
	equal(t, strings.HasSuffix(w.queues(jobs)[0].StallMessage, "job 2 while that job is suspended in its flow."), true)
	groups, _ := w.Queue().HeldGroups(1, routeOf(jobs), 5)
	equal(t, groups[0].Head, "2")
}
