package queue_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// T-24: whatever mix of consumers takes from it, each gets the first messages that it can take, and a standby has the same lanes.
func TestConsumersPassWhatTheyCannotTake(t *testing.T) {
	type waiting struct {
		id      uint64
		payload domain.Payload
	}
	for seed := range uint64(size(30, 1000)) {
		w, random := inMemory(t, nil), rand.New(rand.NewPCG(seed, 45))
		standby := w.follow()
		sessions := [domain.Payloads]session{w.session(), w.session(), w.session()}
		sessions[domain.LargeBody].Wanted, sessions[domain.Attachment].Wanted = wire.CapTransfer, wire.CapTransfer
		file := sessions[domain.Attachment].Upload([]byte("x"))
		var model []waiting // in the order of delivery
		for range 80 {
			p := domain.Payload(random.IntN(int(domain.Payloads)))
			s := sessions[p]
			if random.IntN(2) == 0 {
				var reply wire.QueueEnqueueReply
				list := domain.ListFiles[wire.QueueFile](nil, 0, []store.Files{{}, {Body: file}, {Attachment: file}}[p])
				equal(t, s.Call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: jobs, Files: list, HasFiles: true}, &reply), 0)
				model = append(model, waiting{reply.MessageID, p})
				continue
			}
			var reply wire.QueueTakeReply
			request := taking(1, 0)
			request.Selector, request.Attachments, request.HasAttachments = []string{jobs, "queue://**"}[random.IntN(2)], p == domain.Attachment, true
			equal(t, s.Call(wire.TypeQueueTake, request, &reply), 0)
			at := slices.IndexFunc(model, func(m waiting) bool { return m.payload <= p })
			equal(t, len(reply.Deliveries), min(at+1, 1))
			if at < 0 {
				continue
			}
			m := model[at]
			equal(t, fmt.Sprint(reply.Deliveries[0].MessageID, reply.HasFiles), fmt.Sprint(m.id, m.payload != domain.Inline))
			result := []wire.QueueOutcome{complete, release, snooze}[random.IntN(3)]
			s.beginSettle(outcome(reply.Deliveries[0], result, ""))
			if result != release {
				model = slices.Delete(model, at, at+1)
			}
			if result == snooze {
				model = append(model, m)
			}
			w.Advance(domain.Ms(1)) // messages that go last within one millisecond keep the order of their ids
		}
		w.Check()
		equal(t, without(w.successor(standby).Index(), w.successor(nil).Index()), "")
		w.Close()
	}
}
