package store_test

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// The content of a queue has an entry for each body, and one for its idempotency key. The value of a
// body has its attempts and last reason, followed by a mark if it is dead or kept.
const (
	keyEntry = "key" // its value has one byte for each used sequence
	deadMark = "|dead"
	keptMark = "|kept "
	longSecs = 86_400 // outlasts every history
)

// failures returns the value of a body that has failed so often, the last time for that reason.
func failures(attempts uint32, reason string) string {
	if attempts == 0 {
		return reason
	}
	return fmt.Sprintf("%d: %s", attempts, reason)
}

func (m *model) changeQueue(p place, content pairs, typ wire.MessageType, request domain.Message) {
	sync := m.world.Limits.QueueLossWindowMs == 0 || typ == wire.TypeQueueKeep
	m.note(&change{place: p, content: content, request: m.others[p.family].Send(typ, request), sync: sync})
}

func (m *model) enqueue(p place) {
	body := m.value()
	m.changeQueue(p, m.latest[p].with(body, ""), wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: p.route, Body: []byte(body)})
}

func keyedBatch(sequence int, bodies ...string) *wire.QueueEnqueueBatchRequest {
	request := &wire.QueueEnqueueBatchRequest{Route: queueRoute, Key: "k", HasKey: true, Sequence: uint64(sequence), HasSequence: true}
	for _, body := range bodies {
		request.Entries = append(request.Entries, wire.QueueEntry{Body: []byte(body)})
	}
	return request
}

// enqueueKeyed sends a batch with the next sequence of the key, or with a used one, which must store nothing.
func (m *model) enqueueKeyed(p place) {
	content, used, first, second := m.latest[p], m.latest[p][keyEntry], m.value(), m.value()
	sequence := len(used)
	if sequence > 0 && !m.stalled && m.oneIn(3) { // a duplicate writes nothing, so a stall may not hold it up
		sequence = m.IntN(sequence)
	} else {
		content = content.with(first, "").with(second, "").with(keyEntry, used+"+")
	}
	m.changeQueue(p, content, wire.TypeQueueEnqueueBatch, keyedBatch(sequence, first, second))
}

// work takes what is ready, and completes, retries, rejects or keeps one message.
func (m *model) work(p place) {
	held := m.reserved[p.family]
	if !m.stalled {
		var reply wire.QueueTakeReply
		take := &wire.QueueTakeRequest{Selector: p.route, Reservation: longSecs, Batch: bounds.QueueBatchMax, Settles: true}
		m.call(m.others[p.family], wire.TypeQueueTake, take, &reply)
		held = append(held, reply.Deliveries...)
	}
	if len(held) == 0 {
		return
	}
	d, body, content := held[0], string(held[0].Body), m.latest[p]
	m.reserved[p.family] = held[1:]
	settle := func(content pairs, outcome wire.QueueOutcome, reason string) {
		m.changeQueue(p, content, wire.TypeQueueSettle, &wire.QueueSettleRequest{Route: p.route, Settlements: []wire.QueueSettlement{{
			MessageID: d.MessageID, Token: d.Token, SentAt: d.SentAt, Outcome: outcome, HasDelay: true, Reason: reason, HasReason: true,
		}}})
	}
	completed, reason := content.without(func(key string) bool { return key == body }), fmt.Sprint("reason ", m.IntN(1000))
	switch n := m.IntN(8); {
	case n == 0:
		m.changeQueue(p, completed, wire.TypeQueueComplete, &wire.QueueCompleteRequest{Route: p.route, MessageID: d.MessageID, Token: d.Token})
	case n == 1:
		settle(completed, wire.QueueOutcomeComplete, "")
	case n == 2:
		settle(content.with(body, failures(d.Attempt, reason)+deadMark), wire.QueueOutcomeReject, reason)
	case n < 6 || m.lazy || strings.Contains(content[body], keptMark):
		settle(content.with(body, failures(d.Attempt, reason)), wire.QueueOutcomeRetry, reason)
	default:
		if m.tokens == nil {
			m.tokens = map[string][]uint64{}
		}
		m.tokens[body] = append(m.tokens[body], d.Token)
		m.reserved[p.family] = append(held[1:], d)
		m.changeQueue(p, content.with(body, fmt.Sprint(content[body], keptMark, d.Token)), wire.TypeQueueKeep, keepRequest(d.MessageID, d.Token))
	}
}

func keepRequest(id, token uint64) *wire.QueueKeepRequest {
	return &wire.QueueKeepRequest{Route: queueRoute, MessageID: id, Token: token, Reservation: longSecs}
}

// succeeds reports whether a request succeeds, and otherwise expects the given rejection.
func (m *model) succeeds(s *storetest.Session, typ wire.MessageType, request domain.Message, rejection wire.Code) bool {
	r := s.Send(typ, request)
	m.world.Settle()
	if r.Result(nil) == 0 {
		return true
	}
	m.expect(r, rejection, nil)
	return false
}

// readQueue finds the content of a queue without changing it.
func (m *model) readQueue(s *storetest.Session, content pairs) {
	for page := (wire.QueuePeekReply{HasNext: true}); page.HasNext; {
		m.call(s, wire.TypeQueuePeek, &wire.QueuePeekRequest{Route: queueRoute, After: page.Next, HasAfter: true}, &page)
		for _, message := range page.Messages {
			body, value := string(message.Body), failures(message.Attempts, message.LastError)
			if _, twice := content[body]; twice {
				m.Fatalf("message %d is there twice", message.ID)
			}
			if message.State == wire.QueueMessageStateDead {
				value += deadMark
			}
			for _, token := range m.tokens[body] {
				if m.succeeds(s, wire.TypeQueueKeep, keepRequest(message.ID, token), wire.CodeQueueInflightExpired) {
					value += fmt.Sprint(keptMark, token)
				}
			}
			content[body] = value
		}
	}
	// A full queue accepts only duplicates.
	defer func(limit int64) { m.world.Limits.QueueBytesMax = limit }(m.world.Limits.QueueBytesMax)
	m.world.Limits.QueueBytesMax = 1
	for m.succeeds(s, wire.TypeQueueEnqueueBatch, keyedBatch(len(content[keyEntry]), ""), wire.CodeQueueFull) {
		content[keyEntry] += "+"
	}
}
