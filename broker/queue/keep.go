package queue

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has the requests with which a holder goes on working: EXTEND, KEEP and PROGRESS.

// Extend replaces the expiry of a reservation.
func (d *Domain) Extend(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueExtendRequestView) {
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, now clock.Instant) {
		if j := f.reserved(s, call, r, req.MessageID, req.Token, now); j != nil {
			f.Jobs.Extend(j, now.Add(rows.Seconds(req.Reservation)))
			s.Reply(call, domain.Success)
		}
	})
}

// reserved returns the job that an EXTEND or COMPLETE names, or answers why there is none (queue-delivery.md
// section 3, Q-21).
func (f *family) reserved(s peer.Session, call peer.Call, r pattern.Route, id, token uint64, now clock.Instant) *backlog.Job {
	f.Serve(now)
	q := f.Jobs.Queue(r.Path())
	switch j := q.Find(id); {
	case q == nil:
		f.ReplyError(s, call, wire.CodeQueueNotFound, wire.TextQueueNotFound)
	case j == nil || j.Holder() != s.Number() && !(j.Token() == token && j.HeldExclusively()):
		f.notFound(s, call, false)
	case j.State().Removed():
		f.notFound(s, call, true)
	case j.State() != backlog.Reserved || j.At <= now:
		f.ReplyError(s, call, wire.CodeQueueInflightExpired, wire.TextInflightExpired)
	case j.Token() != token:
		f.ReplyError(s, call, wire.CodeQueueInvalidToken, wire.TextInvalidToken)
	default:
		return j
	}
	return nil
}

// held is reserved for KEEP and PROGRESS, which also accept a kept reservation from any session.
func (f *family) held(s peer.Session, call peer.Call, r pattern.Route, id, token uint64, now clock.Instant) *backlog.Job {
	f.Serve(now)
	j := f.present(s, call, r, id)
	if j != nil && !j.HeldBy(s.Number(), token, now) {
		f.ReplyError(s, call, wire.CodeQueueInflightExpired, wire.TextInflightExpired)
		return nil
	}
	return j
}

// Progress notes how far the holder of a job has come.
func (d *Domain) Progress(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueProgressRequestView) {
	d.Execute(s, call, store.Reading, len(req.Route)+len(req.Progress), func(f *family, now clock.Instant) {
		if j := f.held(s, call, r, req.MessageID, req.Token, now); j != nil {
			j.SetProgress(string(req.Progress))
			s.Reply(call, domain.Success)
		}
	})
}

// Keep stores a reservation, so that it outlasts its session and the process, or renews a stored one.
func (d *Domain) Keep(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueKeepRequestView) {
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, now clock.Instant) {
		granted := rows.Seconds(req.Reservation)
		if d.ResumeLimitsAll || !s.Wants(wire.CapWorkers) {
			granted = min(granted, domain.Ms(d.Limits.QueueResumeMs))
		}
		if f.drains() {
			granted += domain.Ms(d.Limits.DrainGraceMs)
		}
		f.Serve(now)
		if stay := f.stays.find(f.Jobs.Find(r, req.MessageID), req.Token); stay != nil {
			stay.keep(granted, now)
			s.Reply(call, domain.Encode(&wire.QueueKeepReply{Granted: uint64(granted.Milliseconds())}))
		} else if j := f.held(s, call, r, req.MessageID, req.Token, now); j != nil {
			f.keep(s, call, j, granted, now)
			f.repeatRecall(j)
		}
	})
}

// keep replies once the store would hold the job for the granted time after a restart. So a renewal
// writes nothing, and is not rejected because the store is behind.
func (f *family) keep(s peer.Session, call peer.Call, j *backlog.Job, granted time.Duration, now clock.Instant) {
	reply := domain.Encode(&wire.QueueKeepReply{Granted: uint64(granted.Milliseconds())})
	if j.Kept() && granted.Milliseconds() <= j.HoldMs && f.keeping[j] == 0 {
		f.renew(s, j, now.Add(granted))
		s.Reply(call, reply)
		return
	}
	if reason := f.Store.Refusal(store.Removing); reason != "" {
		f.ReplyError(s, call, wire.CodeQueueFull, reason)
		return
	}
	f.renew(s, j, now.Add(granted))
	var batch store.Batch
	j.Keep(&batch, granted.Milliseconds())
	request := f.Hold(s, call)
	f.keeping[j]++
	f.Submit(batch, 0, func() {
		f.keeping[j]--
		if f.keeping[j] == 0 {
			delete(f.keeping, j)
		}
		request.Reply(reply)
	})
}

// renew sets the expiry of a reservation, and moves it to the session that asks. A kept one never gets
// shorter: if the reply is lost, the handler runs until the deadline of an earlier grant.
func (f *family) renew(s peer.Session, j *backlog.Job, until clock.Instant) {
	if j.Holder() != s.Number() {
		f.Jobs.Transfer(j, f.Matcher.Worker(s).Session.Number(), termsOf(s, j.Settles()))
	}
	if peer.IsShort(s) {
		j.MarkSessionless()
		f.Jobs.Watch(j) // the patrol finds only the jobs of sessions
	}
	f.patrol.start()
	if j.Kept() {
		until = max(until, j.At)
	}
	f.Jobs.Extend(j, until)
}
