package notice

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// losses are the notices that found no room in negotiated sessions, until a LOST does (N-16). There is at most one entry for a registration.
type losses struct {
	clock   clock.Clock
	byID    map[uint64]*loss
	retries domain.Wheel[*loss]
	value   []byte
}

type loss struct {
	wire.NoticeLost
	session peer.Session
	retry   clock.Instant
	domain.WheelLinks[*loss]
}

func (l *loss) Due() clock.Instant { return l.retry }

// notify enqueues a NOTIFY behind the report of earlier losses, or counts it as one more. A report alone often fits, but one for
// each lost notice would push the others out of the buffer of the reader.
func (x *losses) notify(r *domain.Registration, value []byte) peer.NotifyResult {
	if l := x.byID[r.ID]; l != nil && !(r.Value.HasRoom(wire.NoticeLostMinSize, len(value)) && x.report(l)) {
		l.Count++
		return peer.Full
	}
	result := r.Value.Notify(wire.TypeNoticeNotify, value)
	if result == peer.Full && r.Value.Negotiated() {
		x.byID[r.ID] = &loss{NoticeLost: wire.NoticeLost{SubscriptionID: r.ID, Count: 1}, session: r.Value}
		x.postpone(x.byID[r.ID])
	}
	return result
}

func (x *losses) postpone(l *loss) {
	l.retry = x.clock.Now().Add(bounds.NoticeLostRetryMs * time.Millisecond)
	x.retries.Add(l)
}

// report enqueues a LOST. False: there is still no room.
func (x *losses) report(l *loss) bool {
	x.value, _ = l.AppendValue(x.value[:0]) // two numbers
	if l.session.Notify(wire.TypeNoticeLost, x.value) == peer.Full {
		return false
	}
	x.forget(l.SubscriptionID)
	return true
}

func (x *losses) forget(id uint64) {
	if l := x.byID[id]; l != nil {
		x.retries.Remove(l)
		delete(x.byID, id)
	}
}

// retry reports losses that no later notice has, at most budget of them.
func (x *losses) retry(budget int) {
	for l := range x.retries.Expired(x.clock.Now(), budget) {
		if !x.report(l) {
			x.postpone(l)
		}
	}
}
