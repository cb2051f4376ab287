package queue_test

import (
	"fmt"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

type (
	delivery   = wire.QueueDelivery
	settlement = wire.QueueSettlement
	entry      = wire.QueueEntry
)

const (
	complete = wire.QueueOutcomeComplete
	again    = wire.QueueOutcomeRetry
	reject   = wire.QueueOutcomeReject
	snooze   = wire.QueueOutcomeSnooze
	release  = wire.QueueOutcomeRelease
)

func plain(bodies ...string) (entries []entry) {
	for _, body := range bodies {
		entries = append(entries, entry{Body: []byte(body)})
	}
	return entries
}

func withHeaders(body string, namesAndValues ...string) entry {
	e := entry{Body: []byte(body), HasHeaders: true}
	for i := 0; i < len(namesAndValues); i += 2 {
		e.Headers = append(e.Headers, wire.QueueHeader{Key: namesAndValues[i], Value: namesAndValues[i+1]})
	}
	return e
}

func expiring(body string, secs uint64) entry {
	return entry{Body: []byte(body), ExpiresAfter: secs, HasExpiresAfter: true}
}

// batchOf returns a request for the queue jobs. It has no key if that is empty.
func batchOf(key string, sequence uint64, entries ...entry) *wire.QueueEnqueueBatchRequest {
	return &wire.QueueEnqueueBatchRequest{Route: jobs, Entries: entries, Key: key, HasKey: key != "", Sequence: sequence, HasSequence: sequence > 0}
}

func (s session) sendBatch(request *wire.QueueEnqueueBatchRequest) (receipt wire.QueueEnqueueBatchReply) {
	s.w.t.Helper()
	equal(s.w.t, s.Call(wire.TypeQueueEnqueueBatch, request, &receipt), 0)
	return receipt
}

// send returns the id of the first message.
func (s session) send(entries ...entry) uint64 {
	s.w.t.Helper()
	return s.sendBatch(batchOf("", 0, entries...)).FirstID
}

// taking is a TAKE of a consumer for 10 s.
func taking(batch uint32, wait uint64) *wire.QueueTakeRequest {
	return &wire.QueueTakeRequest{Selector: jobs, Reservation: 10, Batch: batch, Wait: wait, Settles: true}
}

// take checks the bodies of what a consumer gets, each with its attempt unless that is the first.
func (s session) take(batch uint32, want string) []delivery {
	s.w.t.Helper()
	return s.w.delivered(s.request(wire.TypeQueueTake, taking(batch, 0)), want).Deliveries
}

func (w world) delivered(r *request, want string) (reply wire.QueueTakeReply) {
	w.t.Helper()
	equal(w.t, r.Result(&reply), 0)
	var got []string
	for _, d := range reply.Deliveries {
		got = append(got, strings.TrimSuffix(fmt.Sprintf("%s#%d", d.Body, d.Attempt), "#1"))
	}
	equal(w.t, strings.Join(got, " "), want)
	return reply
}

func outcome(d delivery, o wire.QueueOutcome, reason string) settlement {
	return settlement{MessageID: d.MessageID, Token: d.Token, SentAt: d.SentAt, Outcome: o, Reason: reason, HasReason: reason != ""}
}

func after(delay time.Duration, x settlement) settlement {
	x.Delay, x.HasDelay = uint64(delay.Milliseconds()), true
	return x
}

func (s session) beginSettle(settlements ...settlement) *request {
	return s.request(wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: jobs, Settlements: settlements})
}

// stale sends settlements, and returns how many were stale.
func (s session) stale(settlements ...settlement) int {
	s.w.t.Helper()
	var reply wire.QueueSettleReply
	equal(s.w.t, s.beginSettle(settlements...).Result(&reply), 0)
	return len(reply.Stale)
}

func (s session) settle(settlements ...settlement) {
	s.w.t.Helper()
	equal(s.w.t, s.stale(settlements...), 0)
}

func (s session) beginKeep(d delivery, secs uint64) *request {
	return s.request(wire.TypeQueueKeep, &wire.QueueKeepRequest{Route: jobs, MessageID: d.MessageID, Token: d.Token, Reservation: secs})
}

// keep returns the granted time.
func (s session) keep(d delivery, secs uint64) time.Duration {
	s.w.t.Helper()
	var reply wire.QueueKeepReply
	equal(s.w.t, s.beginKeep(d, secs).Result(&reply), 0)
	return time.Duration(reply.Granted) * time.Millisecond
}

// peek returns the messages of all pages.
func (w world) peek(request wire.QueuePeekRequest) (messages []wire.QueueMessageInfo, pages int) {
	w.t.Helper()
	s := w.session()
	request.Route, request.HasAfter = jobs, true
	for page := (wire.QueuePeekReply{HasNext: true}); page.HasNext; pages++ {
		equal(w.t, s.Call(wire.TypeQueuePeek, &request, &page), 0)
		messages, request.After = append(messages, page.Messages...), page.Next
	}
	return messages, pages
}

var stateNames = [...]string{"ready", "delayed", "reserved", "dead"}

// holds checks the body, state, attempts and last error of every message.
func (w world) holds(want ...string) {
	w.t.Helper()
	var got []string
	messages, _ := w.peek(wire.QueuePeekRequest{})
	for _, m := range messages {
		got = append(got, strings.TrimSpace(fmt.Sprintf("%s %s %d %s", m.Body, stateNames[m.State], m.Attempts, m.LastError)))
	}
	equal(w.t, strings.Join(got, "; "), strings.Join(want, "; "))
}

// delayOf returns how long a delayed message has left to wait.
func (w world) delayOf(id uint64) time.Duration {
	w.t.Helper()
	messages, _ := w.peek(wire.QueuePeekRequest{After: id - 1})
	equal(w.t, messages[0].State, wire.QueueMessageStateDelayed)
	return time.UnixMilli(int64(messages[0].ReadyAt)).Sub(w.Clock.Wall())
}

// changes returns how many changes were submitted to the store.
func (w world) changes() uint64 {
	n, _ := w.Store.Idle()
	return n
}
