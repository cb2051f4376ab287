package fitz

import (
	"slices"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// errRecalled is why the handler of a cancelled job is cancelled. It has the code that its next KEEP would get.
var errRecalled error = refused(wire.TypeQueueKeep, wire.Refusal{
	Code: wire.CodeQueueMessageNotFound, HasCode: true, Message: "the job was cancelled",
})

// recall handles the push that names cancelled or paused jobs.
func (set *consumerSet) recall(_ *session, value []byte) error {
	var m wire.QueueRecall
	if err := m.DecodeValue(value); err != nil {
		return violation("a recall of jobs", err)
	}
	for _, k := range set.all() {
		switch {
		case m.Paused:
			k.releaseUnstarted(m.MessageIds)
		case m.Graceful:
			k.recallGracefully(m.MessageIds)
		default:
			k.recall(m.MessageIds)
		}
	}
	return nil
}

// releaseUnstarted releases those of the jobs that are still in the buffer.
func (k *QueueConsumer) releaseUnstarted(ids []uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.buffer = slices.DeleteFunc(k.buffer, func(j *job) bool {
		named := slices.Contains(ids, j.id)
		if named {
			k.settle(j.delivery, j.unstartedRelease())
		}
		return named
	})
	notify(k.wake)
}

// recall cancels the handlers of cancelled jobs, and releases those that have not started.
func (k *QueueConsumer) recall(ids []uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.recalled == nil {
		k.recalled = map[uint64]bool{}
	}
	for _, id := range ids {
		k.recalled[id] = true
	}
	for j := range k.running {
		if k.recalled[j.id] && !j.decided {
			j.lose(errRecalled)
		}
	}
	k.releaseRecalled()
	notify(k.wake)
}

// releaseRecalled releases the cancelled jobs in the buffer, which frees their groups. It then forgets all, unless a
// TAKE is in flight, whose reply the push may have overtaken. Beyond the limit, a job's first KEEP finds it cancelled.
// The lock is held.
func (k *QueueConsumer) releaseRecalled() {
	if k.recalled == nil {
		return
	}
	k.buffer = slices.DeleteFunc(k.buffer, func(j *job) bool {
		recalled := k.recalled[j.id]
		if recalled {
			k.settle(j.delivery, j.unstartedRelease())
		}
		return recalled
	})
	if !k.taking || len(k.recalled) > bounds.SDKQueueUnsettledMax {
		k.recalled = nil
	}
}
