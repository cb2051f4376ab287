package queue

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Keep stores a reservation, so that it outlasts its session and the process, or renews a stored one.
func (d *Domain) Keep(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueKeepRequestView) {
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, now clock.Instant) {
		f.Serve(now)
		m := f.present(s, call, r, req.MessageID)
		if m == nil {
			return
		}
		if !m.heldBy(s, req.Token, now) {
			f.ReplyError(s, call, wire.CodeQueueInflightExpired, wire.TextInflightExpired)
			return
		}
		granted := seconds(req.Reservation)
		if d.ResumeLimitsAll || !s.Wants(wire.CapWorkers) {
			granted = min(granted, domain.Ms(d.Limits.QueueResumeMs))
		}
		if f.drains() {
			granted += domain.Ms(d.Limits.DrainGraceMs)
		}
		f.keep(s, call, m, granted, now)
	})
}

// heldBy reports whether the token is that of a current reservation which the session may use.
func (m *message) heldBy(s peer.Session, token uint64, now clock.Instant) bool {
	return m.state == reserved && m.at > now && m.token == token &&
		(m.kept || m.session == s.Number() || m.heldExclusively())
}

// keep replies once the store would hold the message for the granted time after a restart. So a
// renewal writes nothing, and is not rejected because the store is behind.
func (f *family) keep(s peer.Session, call peer.Call, m *message, granted time.Duration, now clock.Instant) {
	reply := domain.Encode(&wire.QueueKeepReply{Granted: uint64(granted.Milliseconds())})
	if m.kept && granted.Milliseconds() <= m.holdMs && f.keeping[m] == 0 {
		f.renew(s, m, now.Add(granted))
		s.Reply(call, reply)
		return
	}
	if reason := f.Store.Refusal(store.Removing); reason != "" {
		f.ReplyError(s, call, wire.CodeQueueFull, reason)
		return
	}
	f.renew(s, m, now.Add(granted))
	if !m.kept || granted.Milliseconds() > m.holdMs {
		d := *m.details
		d.holdMs = granted.Milliseconds()
		m.details = &d
	}
	f.setKept(m, true)
	var batch store.Batch
	m.save(&batch, reserved, m.details)
	request := f.Hold(s, call)
	f.keeping[m]++
	f.Submit(batch, 0, func() {
		f.keeping[m]--
		if f.keeping[m] == 0 {
			delete(f.keeping, m)
		}
		request.Reply(reply)
	})
}

// renew sets the expiry of a reservation, and moves it to the session that asks. A kept one never gets
// shorter: if the reply is lost, the handler runs until the deadline of an earlier grant.
func (f *family) renew(s peer.Session, m *message, until clock.Instant) {
	if m.session != s.Number() {
		f.detach(m)
		m.session, m.terms = f.client(s).session.Number(), termsOf(s, m.settles())
		f.attach(m)
	}
	if m.kept {
		until = max(until, m.at)
	}
	m.at = until
	f.wheel.Moved(m)
}

func (f *family) setKept(m *message, kept bool) {
	switch {
	case kept && !m.kept:
		f.kept++
	case !kept && m.kept:
		f.kept--
	}
	m.kept = kept
}
