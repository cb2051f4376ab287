package domain

import (
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
)

// step is the command or callback that runs. Its stored changes apply in memory at once, and form one
// batch. A write that fails ends the broker's lifetime (ST-05, CL-05), so a submitted batch is never
// undone, and it is enough to hold back all output until it is durable.
type step struct {
	running bool
	request         // of a command
	waiter  *Waiter // if the command has parked its request
	outputs []output
	faulty  bool // the handler has panicked, or made output that cannot be sent

	tooLarge string // the error message, if the fault is output beyond a size limit

	batch    store.Batch
	bytes    int64          // that count for domain_batch_bytes_max
	undo     []earlierValue // for each change in batch
	rejected string         // why the store did not take a change
}

// request identifies what to answer.
type request struct {
	session peer.Session
	call    peer.Call
}

// earlierValue is what a route had before a change; nil for no value.
type earlierValue struct {
	path  string
	value []byte
}

// requireStep panics for a call without the family lock, whose effect would be lost or corrupt the kit.
func (k *Kit) requireStep(method string) {
	if !k.step.running {
		panic("domain: " + method + " was called outside a command or callback")
	}
}

// runCommand executes a command and sends its result, ahead of the command's other output.
func (k *Kit) runCommand(to request, command func() Result) {
	if k.callers[to.session.Number()] == nil {
		k.callers[to.session.Number()] = &caller{}
	}
	k.step = step{running: true, request: to}
	var result Result
	k.runWatched(func() { result = command() })
	var room [2]output
	own := room[:0]
	w := k.step.waiter
	if w != nil {
		to = w.request
	}
	unanswered := w == nil || w.Waiting()
	parks := w != nil && result.waits
	switch {
	case k.step.mustFail():
	case parks:
		own = k.appendPushes(own, result)
	case unanswered:
		own = k.appendResult(own, to, result)
	}
	if k.step.mustFail() || result.failed() && len(k.step.batch) > 0 {
		k.rollBack()
	}
	if k.step.mustFail() { // the encoding above can fail too
		own, parks = own[:0], false
		if unanswered {
			own = append(own, errorOutput(to, k.failure()))
		}
	}
	if w != nil && unanswered && !parks {
		w.end()
	}
	k.finishStep(own)
}

// warnPause is the least time between two log lines about one family's rejected callbacks.
const warnPause = time.Minute

// runCallbacks runs each function as a step of its own.
func (k *Kit) runCallbacks(callbacks ...func()) {
	for _, callback := range callbacks {
		k.step = step{running: true}
		k.runWatched(callback)
		if len(k.step.batch) > 0 || k.step.rejected != "" {
			k.base.Then(k.measureRoom) // for the next callback, which no command may precede
		}
		if k.step.rejected != "" {
			k.warnOfRejection()
		}
		if k.step.mustFail() {
			k.rollBack()
		}
		k.finishStep(nil)
	}
}

func (k *Kit) warnOfRejection() {
	b := k.base
	if now := b.Clock.Now(); now >= k.warnAt {
		k.warnAt = now.Add(warnPause)
		b.Log.Warn("a domain's callback could not store its changes",
			"domain", b.common.Domain, "family", b.Number, "reason", k.step.rejected)
	}
}

// rollBack undoes the step's stored changes. Its output may describe them, so the pushes are
// dropped and the waiters that it has answered fail.
func (k *Kit) rollBack() {
	s := &k.step
	for _, earlier := range slices.Backward(s.undo) {
		k.setValue(earlier.path, earlier.value)
	}
	s.batch = nil
	s.outputs = slices.DeleteFunc(s.outputs, func(o output) bool { return o.session == nil })
	for i, o := range s.outputs {
		s.outputs[i] = errorOutput(o.request, k.failure())
	}
}

// finishStep submits the step's batch, and sends first and then the step's other output.
func (k *Kit) finishStep(first []output) {
	batch, rest := k.step.batch, k.step.outputs
	k.step = step{}
	if len(batch) > 0 {
		k.submit(batch)
	}
	k.post(first)
	k.post(rest)
}
