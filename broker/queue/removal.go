package queue

import (
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Removing has two steps, like sending: remove hides a message and fills a batch, and
// publishRemoval forgets the message once that batch is durable. Until then it keeps its places in
// its lines.

// ending is how a message leaves its queue.
type ending struct {
	state    wire.QueueJobState // completed or cancelled
	byHolder bool               // it is the outcome of the current reservation
	forget   bool               // no record is kept
	result   []byte
	noRoom   bool // for the result
}

// removal is a message whose removal is submitted.
type removal struct {
	message   *message
	completed bool
	record    *record // nil unless it is stored or awaited
}

// remove adds the removal of a message to a batch, with its record if one is kept.
func (f *family) remove(batch *store.Batch, m *message, e ending) removal {
	x := removal{message: m, completed: e.state == wire.QueueJobStateCompleted}
	keep := m.keepFinished()
	if e.forget {
		keep = 0
	}
	if keep > 0 || f.awaited(m) {
		x.record = f.finalRecord(m, e, keep)
	}
	leavesStub := m.state == reserved && !e.byHolder && m.excludesOthers()
	m.erase(batch, x.record != nil && x.record.reasonBytes > 0)
	if keep > 0 {
		x.record.save(batch, f.Number, m.queue.route.Path())
	}
	if !leavesStub {
		f.move(m, completing)
		return x
	}
	if m.kept {
		m.saveStub(batch)
	}
	f.move(m, stub)
	return x
}

// excludesOthers reports whether a reservation of the message keeps other messages from being
// delivered.
func (m *message) excludesOthers() bool { return m.lined() || m.queue.policy().Concurrency > 0 }

// publishRemoval follows the batch of remove. The step ends with announce.
func (f *family) publishRemoval(x removal) {
	if x.message.state == completing {
		f.move(x.message, gone)
	}
	if x.record != nil {
		f.noteRecord(x.message.queue, x.record)
		f.answerWaiters(x.message, x.record)
	}
}

// removeFor removes a message, and replies to a request once that is durable.
func (f *family) removeFor(request *domain.Pending, m *message, e ending) {
	batch := make(store.Batch, 0, 2)
	x := f.remove(&batch, m, e)
	f.Submit(batch, domain.Ms(f.Limits.QueueLossWindowMs), func() {
		f.publishRemoval(x)
		request.Reply(domain.Success)
		f.announce()
	})
	f.announce() // a reservation that has ended may have opened the gate
}

// removeStub is remove for a stub, whose holder has finished or is gone. It keeps its places
// until this batch is durable, which follows the removal that has made it.
func (f *family) removeStub(batch *store.Batch, m *message) removal {
	if m.kept {
		batch.Delete(m.key())
	}
	f.move(m, completing)
	return removal{message: m}
}

// endStub is removeStub with a batch of its own.
func (f *family) endStub(m *message) {
	var batch store.Batch
	x := f.removeStub(&batch, m)
	f.Submit(batch, domain.Ms(f.Limits.QueueLossWindowMs), func() {
		f.publishRemoval(x)
		f.announce()
	})
}

// isStubOf reports whether a message, which may be nil, is the stub of a reservation.
func (m *message) isStubOf(token uint64) bool { return m != nil && m.state == stub && m.token == token }

// endStubOf ends a stub if the token is that of its reservation.
func (f *family) endStubOf(m *message, token uint64) {
	if m.isStubOf(token) {
		f.endStub(m)
	}
}
