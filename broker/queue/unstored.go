package queue

import (
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file keeps finished work from being repeated while the store accepts no write at all, because the disk is full
// or the store is behind. A worker resends a rejected SETTLE, so its jobs only have to stay reserved. It abandons
// a step whose result is rejected, but resends a request that has timed out, so such a request waits.

// rejectSettlements answers a SETTLE that cannot be stored at present, and keeps its reservations and its files for the
// resend.
func (d *Domain) rejectSettlements(
	s peer.Session, call peer.Call, r pattern.Route, req *wire.QueueSettleRequestView, refusal string,
) {
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, now clock.Instant) {
		f.Serve(now)
		until := now.Add(domain.Ms(f.Limits.QueueResumeMs))
		for x := range req.Settlements.All() {
			if j := f.Jobs.Find(r, x.MessageID); j != nil && j.HeldBy(s.Number(), x.Token, now) {
				f.Jobs.Extend(j, max(j.At, until))
			}
			file, _ := resultFileOf(&x)
			f.Store.Keep(store.Files{Body: file})
		}
		f.ReplyError(s, call, wire.CodeQueueFull, refusal)
	})
}

// storePoll is how often a family with unstored results checks whether the store accepts writes again.
const storePoll = 100 * time.Millisecond

// unstoredResults has the SET_STEP and FAIL_STEP requests that wait for the store, in the order of their arrival.
type unstoredResults struct {
	timer.Deadline
	family *family
	line   []*unstoredResult
	byStep map[sessionStep]*unstoredResult
	bytes  int
}

// sessionStep identifies a request and its resends.
type sessionStep struct {
	session, job uint64
	name         string
	request      wire.MessageType
}

// unstoredResult is a request that waits for the store. Its function execute must not alias the request's buffer.
type unstoredResult struct {
	step    sessionStep
	bytes   int
	request *domain.Pending
	execute func(call peer.Call, now clock.Instant)
}

// textResent answers a waiting request whose client has stopped waiting for it.
const textResent = "the request was sent again while it waited for the store"

// mustWait reports whether a step's result cannot be stored now, or would overtake others.
func (u *unstoredResults) mustWait() bool {
	return len(u.line) > 0 || u.family.Store.Refusal(store.Removing) != ""
}

// add makes a request wait until the store accepts it or its deadline passes. Only a running job's result waits, and
// only in a session that lasts. A resend takes the place of its original, so that a flow's results keep their order.
func (u *unstoredResults) add(s peer.Session, call peer.Call, j *backlog.Job, name string, x unstoredResult) {
	f := u.family
	waits := j != nil && j.State() == backlog.Reserved && !peer.IsShort(s)
	if !waits {
		u.executeOrReject(s, call, x)
		return
	}
	x.step = sessionStep{s.Number(), j.ID, name, call.Type}
	place := u.byStep[x.step]
	switch {
	case place != nil:
		if place.request.Take() {
			f.ReplyError(s, place.request.Call, wire.CodeQueueFull, textResent)
		}
	case int64(u.bytes) >= f.Limits.StoragePendingBytesMax:
		f.ReplyError(s, call, wire.CodeQueueFull, domain.TextNotAccepted)
		return
	default:
		place = new(unstoredResult)
		u.line, u.byStep[x.step] = append(u.line, place), place
	}
	u.bytes += x.bytes - place.bytes
	x.request = f.Postpone(s, call)
	*place = x
	if len(u.line) == 1 {
		f.Wheel.Set(u, f.Clock.Now().Add(storePoll))
	}
}

func (u *unstoredResults) executeOrReject(s peer.Session, call peer.Call, x unstoredResult) {
	f := u.family
	if refusal := f.Store.Refusal(store.Removing); refusal != "" {
		f.ReplyError(s, call, wire.CodeQueueFull, refusal)
	} else {
		x.execute(call, f.Clock.Now())
	}
}

// start executes a batch of the waiting requests, as far as the store accepts them.
func (u *unstoredResults) start(now clock.Instant) {
	f := u.family
	for n := 0; len(u.line) > 0 && n < bounds.StorageSliceMax && !f.Paused() && f.Store.Refusal(store.Removing) == ""; n++ {
		x := u.line[0]
		u.line[0], u.line = nil, u.line[1:]
		u.forget(x)
		if x.request.Take() {
			x.execute(x.request.Call, now)
		}
	}
}

func (u *unstoredResults) forget(x *unstoredResult) {
	delete(u.byStep, x.step)
	u.bytes -= x.bytes
}

// Expire is part of timer.Task. It drops the requests whose deadline has passed. Serve has called start before.
func (u *unstoredResults) Expire() {
	u.line = slices.DeleteFunc(u.line, func(x *unstoredResult) bool {
		if x.request.Taken() {
			u.forget(x)
		}
		return x.request.Taken()
	})
	if f := u.family; len(u.line) > 0 {
		f.Wheel.Set(u, f.Clock.Now().Add(storePoll))
	}
}

// decodeCopy fills a view with a request that has been validated, so that the view has a buffer of its own.
func decodeCopy(view interface{ DecodeValue([]byte) error }, request domain.Message) {
	if err := view.DecodeValue(domain.Encode(request)); err != nil {
		panic("queue: a request cannot be decoded again: " + err.Error())
	}
}
