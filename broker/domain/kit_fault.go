package domain

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file keeps a bug in a handler within one step. Otherwise one request would end the broker for
// every family, and its retries would end each node of a cluster.

// textFault omits the cause, which may contain data that the client must not read.
const textFault = "the domain's handler has failed; the broker's log has the cause"

// textTooLarge is followed by the codec's error, which names a field, a size and a limit, and contains no data.
const textTooLarge = "the handler's reply or push is too large: "

// faultPause is the least time between two log lines about one family's faults.
const faultPause = time.Second

// subscriptionIDBytes is the size of the field with which every push begins.
const subscriptionIDBytes = 8

// guard runs a handler's function, and turns a panic into a fault.
func (k *Kit) guard(f func()) {
	defer func() {
		if cause := recover(); cause != nil {
			k.noteFault(fmt.Sprint("panic: ", cause))
		}
	}()
	f()
}

// encode returns a message's value. A message beyond the limits of its fields is a fault.
func (k *Kit) encode(m Message) (value []byte) {
	k.guard(func() {
		var err error
		if value, err = m.AppendValue(make([]byte, 0, 32)); err != nil {
			k.noteFault("a message cannot be sent: " + err.Error())
			if e := codec.AsError(err); e != nil && e.Kind == codec.OverBound {
				k.step.tooLarge = textTooLarge + e.Error()
			}
		}
	})
	return value
}

// noteFault makes the step fail when it ends, and logs the cause.
func (k *Kit) noteFault(cause string) {
	k.step.faulty = true
	k.logFault(cause)
}

func (k *Kit) logFault(cause string) {
	b := k.base
	if now := b.Clock.Now(); now >= k.faultAt {
		k.faultAt = now.Add(faultPause)
		b.Log.Error("a domain's handler has failed",
			"domain", b.common.Domain, "family", b.Number, "error", cause, "stack", string(debug.Stack()))
	}
}

// mustFail reports whether the step's changes and output must be undone, whatever it returns.
func (s *step) mustFail() bool { return s.faulty || s.rejected != "" }

// faultResult is the error of a request that met a fault. Live state may have changed, so the client
// must not retry automatically. A domain without a code for an unknown outcome sends 0, which no
// client knows, and so none retries (E-04).
func (k *Kit) faultResult() Result { return Fail(k.base.traits.Lost, textFault) }

// failure is the error for the requests of a step that is undone.
func (k *Kit) failure() Result {
	if k.step.tooLarge != "" {
		return Fail(cmp.Or(k.base.traits.Lost, wire.CodeReplyTooLarge), k.step.tooLarge)
	}
	if k.step.faulty {
		return k.faultResult()
	}
	return Fail(k.base.traits.NotAccepted, cmp.Or(k.step.rejected, "the request that ended the wait has failed"))
}
