package queue_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// sendPause is the least time for which a job waits after its handler's send was rejected.
const sendPause = 5 * time.Second

func singleAttempt(body string) entry {
	return entry{Body: []byte(body), MaxAttempts: 1, HasMaxAttempts: true}
}

func depthOf4(l *bounds.Limits) { l.QueueDepthMax = 4 }

// fillUp sends jobs to a queue until one is rejected, and returns that error as a handler's reason would quote it.
func (s session) fillUp(route, body string) string {
	s.w.t.Helper()
	for {
		r := s.offer(route, body, 0)
		s.w.Settle()
		if code := r.Result(nil); code != 0 {
			equal(s.w.t, code, wire.CodeQueueFull)
			return "send: queue.full: " + r.Text()
		}
	}
}

func (s session) empty(route string) {
	s.w.t.Helper()
	equal(s.w.t, s.Call(wire.TypeQueuePurge, &wire.QueuePurgeRequest{Route: route}, nil), 0)
}

//
func TestJobWhoseSendIsRejectedWaitsForRoomWithoutAnAttempt(t *testing.T) {
	const limit = 64 << 10
	limited := func(set func(*bounds.Limits)) storetest.Options { return storetest.Options{Memory: true, Limits: set} }
	for name, options := range map[string]storetest.Options{
		"queue_depth_max":             limited(depthOf4),
		"queue_bytes_max":             limited(func(l *bounds.Limits) { l.QueueBytesMax = limit }),
		"queue_index_bytes_max":       limited(func(l *bounds.Limits) { l.QueueIndexBytesMax = limit }),
		"queue_index_total_bytes_max": limited(func(l *bounds.Limits) { l.QueueIndexTotalBytesMax = limit }),
		"storage_quota":               {Memory: true, Quotas: store.Quotas{1: limit}},
	} {
		t.Run(name, func(t *testing.T) {
			w := world{storetest.New(t, options), t}
			s, body := w.stepper(), strings.Repeat("x", 1000)
			id := s.send(singleAttempt("order"))
			for range 2 { // the second run fills the spare
				order := s.take(1, "order")[0]
				s.settle(outcome(order, again, s.fillUp(mail, body)))
				w.Advance(sendPause - time.Second)
				s.take(1, "")
				w.Advance(2 * time.Second)
			}
			w.Advance(time.Minute)
			r, info := s.record(id), s.queueInfo()
			equal(t, fmt.Sprint(r.State, r.Attempts, info.WaitingForRoom), "delayed 0 1")
			equal(t, strings.Contains(r.LastError, name) && strings.Contains(info.RoomCause, name), true)
			s.empty(mail)
			w.Advance(time.Second)
			s.take(1, "order")
			equal(t, s.try(mail, body, 0), 0)
		})
	}
}

//
func TestJobsThatSendToTheirOwnFullQueueAllEnd(t *testing.T) {
	w := inMemory(t, depthOf4)
	s := w.stepper()
	for range 4 {
		s.send(singleAttempt("page"))
	}
	for _, d := range s.take(4, "page page page page") {
		s.settle(outcome(d, again, s.fillUp(jobs, "next")))
	}
	w.Advance(sendPause + time.Second)
	for range 4 {
		d := s.take(1, "page")[0]
		equal(t, w.session().try(jobs, "from outside", 0), wire.CodeQueueFull)
		equal(t, s.try(jobs, "next", 0), 0)
		equal(t, s.try(jobs, "beyond the spare", 0), wire.CodeQueueFull)
		s.settle(outcome(d, complete, ""))
	}
	s.take(4, "next next next next")
	equal(t, s.try(jobs, "from a job that has not waited", 0), wire.CodeQueueFull)
}

//
func TestJobsWhoseBatchesExceedTheSpareOfTheirOwnQueueAllEnd(t *testing.T) {
	w := inMemory(t, depthOf4)
	s := w.stepper()
	for range 4 {
		s.send(singleAttempt("page"))
	}
	leaves := batchOf("", 0, plain("leaf", "leaf", "leaf")...)
	completed := 0
	for range 20 {
		var taken wire.QueueTakeReply
		equal(t, s.Call(wire.TypeQueueTake, taking(9, 0), &taken), 0)
		equal(t, len(taken.Deliveries) <= 2*4, true)
		for _, d := range taken.Deliveries {
			if string(d.Body) == "page" {
				if sent := s.request(wire.TypeQueueEnqueueBatch, leaves); sent.Result(nil) != 0 {
					s.settle(outcome(d, again, sent.Text()))
					continue
				}
			}
			s.settle(outcome(d, complete, ""))
			completed++
		}
		w.Advance(sendPause + time.Second)
	}
	equal(t, completed, 4+4*3)
}

//
func TestJobWaitsForTheQueueThatHasRejectedItsOwnSend(t *testing.T) {
	w := inMemory(t, nil)
	s := w.stepper()
	s.send(singleAttempt("mails"), singleAttempt("packs"))
	for range 8 {
		s.enqueue(mail, "")
		s.enqueue(parts, "")
	}
	running := s.take(2, "mails packs")
	depthOf4(&w.Limits)
	reasons := []string{s.fillUp(mail, ""), s.fillUp(parts, "")}
	s.settle(outcome(running[0], again, reasons[0]), outcome(running[1], again, reasons[1]))
	s.empty(mail)
	w.Advance(time.Minute)
	s.take(2, "mails")
}

//
func TestJobWhoseCommitIsRejectedWaitsForRoom(t *testing.T) {
	w := inMemory(t, depthOf4)
	s := w.stepper()
	s.send(singleAttempt("order"))
	s.fillUp(mail, "")
	receipt := sendPart(entry{})
	receipt.Send.Route = mail
	order := s.take(1, "order")[0]
	s.settle(outcome(order, again, "commit: "+s.commit(completePart(order, true), receipt).Rejected.Message))
	equal(t, s.queueInfo().WaitingForRoom, 1)
	w.Advance(sendPause + time.Second)
	equal(t, s.commit(completePart(s.take(1, "order")[0], true), receipt).Kind, wire.CommitVerdictKindCommitted)
}

// Q-147, ST-06
func TestJobWhoseSendOrCommitMeetsAFullDiskWaitsForSpace(t *testing.T) {
	w := newWorld(t, nil)
	s := w.stepper()
	s.send(singleAttempt("commits"), singleAttempt("sends"))
	running := s.take(2, "commits sends")
	w.Fill(true)
	w.Advance(time.Second)
	parts := []wire.CommitPart{completePart(running[0], true), sendPart(entry{Body: make([]byte, 1000)})}
	commit := s.Send(wire.TypeCommitApply, &wire.CommitApplyRequest{Parts: parts})
	w.Settle()
	equal(t, commit.Result(nil), wire.CodeCommitBusy)
	s.settle(outcome(running[0], again, commit.Text()))
	s.settle(outcome(running[1], again, s.fillUp(mail, "")))
	w.Advance(time.Minute)
	equal(t, s.queueInfo().WaitingForRoom, 2)
	w.Fill(false)
	w.Advance(2 * time.Second)
	s.take(2, "commits sends")
}

//
func TestRetryUsesAnAttemptUnlessRoomForItsOwnSendWouldHelp(t *testing.T) {
	for name, run := range map[string]func(s stepper) settlement{
		"another reason": func(s stepper) settlement {
			d := s.next()
			s.fillUp(mail, "")
			return outcome(d, again, "the card is declined")
		},
		"a rejection before its delivery": func(s stepper) settlement {
			s.send(ranked("earlier", 1))
			s.take(1, "earlier")
			reason := s.fillUp(mail, "")
			return outcome(s.next(), again, reason)
		},
		"a batch that is larger than the limit": func(s stepper) settlement {
			d := s.next()
			r := s.Send(wire.TypeQueueEnqueueBatch, &wire.QueueEnqueueBatchRequest{Route: mail, Entries: make([]entry, 5)})
			s.w.Settle()
			equal(s.w.t, r.Result(nil), wire.CodeQueueFull)
			return outcome(d, again, r.Text())
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := inMemory(t, depthOf4).stepper()
			id := s.send(singleAttempt("order"))
			s.settle(run(s))
			equal(t, s.record(id).State, wire.QueueJobStateDead)
		})
	}
}
