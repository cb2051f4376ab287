package queue

import (
	"slices"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// A retry is unconfirmed if its handler returned without an error after it was cancelled, so the job
// may have finished. A job that always does so would repeat its effects forever, and becomes a dead
// letter after queue_unconfirmed_max such retries.
//
// The count is in memory only. A restart allows that many more runs, which at-least-once delivery
// permits, and the rows stay readable by the older nodes of a cluster.

// tokensRemembered limits the memory of a message if an operator raises queue_unconfirmed_max.
const tokensRemembered = 16

// unconfirmedRetries are those of one message.
type unconfirmedRetries struct {
	count  int64
	tokens []uint64 // the latest, so that a resent SETTLE counts once
}

// tokenSet returns the tokens of a list, or nil if it is empty.
func tokenSet(list wire.U64List) map[uint64]bool {
	if list.Len() == 0 {
		return nil
	}
	set := make(map[uint64]bool, list.Len())
	for token := range list.All() {
		set[token] = true
	}
	return set
}

// countUnconfirmed counts a retry once, even if its reservation is gone. The time of sending then
// protects another message with the same id.
func (f *family) countUnconfirmed(m *message, x *wire.QueueSettlementView) {
	if m.erased || m.state == dead || x.Token != m.token && x.SentAt != uint64(m.sentMs(m.dueMs)) {
		return
	}
	u := f.unconfirmed[m]
	if slices.Contains(u.tokens, x.Token) {
		return
	}
	if len(u.tokens) == tokensRemembered {
		u.tokens = slices.Delete(u.tokens, 0, 1)
	}
	f.unconfirmed[m] = unconfirmedRetries{count: u.count + 1, tokens: append(u.tokens, x.Token)}
}

// unconfirmedTooOften reports whether a message must not be delivered again.
func (f *family) unconfirmedTooOften(m *message) bool {
	return len(f.unconfirmed) > 0 && f.unconfirmed[m].count >= f.Limits.QueueUnconfirmedMax
}

// limitUnconfirmed returns the fate, or a dead letter in place of a redelivery that is not allowed.
func (f *family) limitUnconfirmed(m *message, x fate) fate {
	if x.to == dead || !f.unconfirmedTooOften(m) {
		return x
	}
	return unconfirmedFate(*x.details, x.reason)
}

// unconfirmedFate makes a dead letter that keeps its last error, unless there is a new reason.
func unconfirmedFate(d details, reason string) fate {
	if reason != "" {
		d.cause, d.reasonBytes = noCause, uint16(len(reason))
	} else if d.lastErrorBytes() == 0 {
		d.cause = notCompleted
	}
	return fate{to: dead, details: &d, deadOf: deadOfUnconfirmed, reason: reason}
}

// buryUnconfirmed makes a dead letter of a waiting message whose last allowed retry was stale. A
// reserved one is left to its holder, who may still complete it.
func (f *family) buryUnconfirmed(changes *settlements, m *message, reason []byte) {
	if !m.state.waits() || !f.unconfirmedTooOften(m) {
		return
	}
	if changes.noRoom {
		reason = nil
	}
	f.addFate(changes, m, unconfirmedFate(*m.details, string(reason)))
}
