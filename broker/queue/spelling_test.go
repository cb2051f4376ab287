package queue_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// spelling is how the users of a workload say what they want.
type spelling struct {
	sender sender
	place  place
}

// sender is the request that carries a job's options.
type sender string

const (
	bySend     sender = "send"
	byCommit   sender = "commit" // which also completes jobs
	bySchedule sender = "schedule"
)

// place is where max_attempts and keep_finished are set.
type place string

const (
	onJob           place = "on the job"
	inPolicy        place = "in the policy"
	overPolicy      place = "on the job, against the policy"
	asDefaults      place = "in a typed handle's default and the broker's limit"
	overDefaults    place = "in the policy, against those defaults"
	overAllDefaults place = "on the job, against those defaults"
)

var places = []place{onJob, inPolicy, overPolicy, asDefaults, overDefaults, overAllDefaults}

// The values that must not apply. They are only set where another overrides them.
const (
	overriddenAttempts = 7
	overriddenKeepMs   = 5000
)

// A history has the same deliveries, attempts, dead letters and records wherever its options are set,
// and whichever request carries them (Q-69, Q-70, Q-90, H-21).
//
//fitz:tier bulky
func TestOptionsMeanTheSameEverywhere(t *testing.T) {
	eachWorkload(t, 3, func(t *testing.T, seed uint64) {
		h := randomHabits(rand.New(rand.NewPCG(seed, 1)))
		h.maxAttempts, h.keepFinished = []uint32{1, 2, 0, 3}[seed%4], []uint64{95_250, 25_250, 0}[seed%3]
		h.mixedLimits, h.syncedCuts, h.minutely = false, true, seed/2%2 == 0
		senders := []sender{bySend, byCommit}
		if h.minutely {
			senders, h.delays = append(senders, bySchedule), false // which a schedule lacks
		}
		history := func(s spelling) *workload {
			w := startWorkload(t, seed, h, s)
			w.run(50)
			w.Close()
			return w
		}
		want := history(spelling{bySend, onJob}).log
		for i, p := range places[1:] {
			w := history(spelling{senders[(int(seed)+i)%len(senders)], p})
			got := append(w.log, "nothing more")
			for at, line := range append(want, "nothing more") {
				w.log = got[:at]
				w.expect(got[at] == line, "%s\nbut with the options on the job: %s", got[at], line)
			}
		}
	})
}

// A group keeps its position when all its jobs are replaced at once, whichever request does that.
func TestReplacementsInOneBatchKeepTheirGroupsPosition(t *testing.T) {
	for _, by := range []sender{bySend, byCommit, bySchedule} {
		t.Run(string(by), func(t *testing.T) {
			w := startWorkload(t, 0, habits{}, spelling{by, onJob})
			keyed := func(body, key string) entry {
				e := replacing(body, key)
				e.Group, e.HasGroup = "a", true
				return e
			}
			w.client.send(keyed("old", "k"), plain("other")[0], keyed("old", "l"))
			if by == bySchedule {
				w.pass(time.Minute - sendsBeforeWork - lastMoment)
				w.define([]entry{keyed("k", "k"), keyed("l", "l")})
			} else {
				w.sendTogether([]entry{keyed("k", "k"), keyed("l", "l")})
			}
			w.client.take(9, "k other")
		})
	}
}

func (w *workload) spellInLimits(l *bounds.Limits) {
	switch {
	case w.place == asDefaults:
		l.QueueAttemptsMax = int64(w.maxAttempts)
	case w.maxAttempts > 0 && (w.place == overDefaults || w.place == overAllDefaults):
		l.QueueAttemptsMax = overriddenAttempts
	}
}

func (w *workload) spellInPolicy() settings {
	p := settings{HasMaxAttempts: true, HasKeepFinished: true}
	switch w.place {
	case inPolicy, overDefaults:
		p.MaxAttempts, p.KeepFinished = w.maxAttempts, w.keepFinished
	case overPolicy:
		p.MaxAttempts, p.KeepFinished = min(w.maxAttempts, 1)*overriddenAttempts, overriddenKeepMs
	}
	return p
}

func (w *workload) spellOnJob(e entry) entry {
	switch w.place {
	case onJob, overPolicy, overAllDefaults:
		e = keptFor(w.keepFinished, e)
		if !e.HasMaxAttempts {
			e.MaxAttempts, e.HasMaxAttempts = w.maxAttempts, w.maxAttempts > 0
		}
	}
	switch {
	case w.place == asDefaults:
		e.DefaultKeepFinished = w.keepFinished
	case w.place == overAllDefaults, w.place == overDefaults && w.keepFinished > 0:
		e.DefaultKeepFinished = overriddenKeepMs
	}
	e.HasDefaultKeepFinished = e.DefaultKeepFinished > 0
	return e
}

// sendTogether sends entries in one request.
func (w *workload) sendTogether(entries []entry) {
	var spelled []entry
	var parts []wire.CommitPart
	for _, e := range entries {
		e = w.spellOnJob(e)
		spelled = append(spelled, e)
		part := wire.CommitPart{Kind: wire.CommitPartKindSend, Send: sameFields[wire.CommitPartSend](e)}
		part.Send.Route = jobs
		parts = append(parts, part)
	}
	switch {
	case len(entries) == 0:
	case w.sender == byCommit:
		equal(w.t, w.client.commit(parts...).Kind, wire.CommitVerdictKindCommitted)
	case len(entries) == 1:
		request := sameFields[wire.QueueEnqueueRequest](spelled[0])
		request.Route = jobs
		equal(w.t, w.client.Call(wire.TypeQueueEnqueue, &request, nil), 0)
	default:
		w.client.send(spelled...)
	}
	w.learn(entries)
}

// define lets schedules send entries at the minute that begins after lastMoment.
func (w *workload) define(entries []entry) {
	routeOfSchedule := func(i int) string { return fmt.Sprintf("schedule://r/a/b/%02d", i) }
	for i, e := range entries {
		e = w.spellOnJob(e)
		d := sameFields[wire.ScheduleDefineRequest](e)
		d.Route, d.Cron, d.Payload, d.Queue, d.HasQueue = routeOfSchedule(i), "* * * * *", e.Body, jobs, true
		d.ExpiresAfter = e.ExpiresAfter*1000 + uint64(e.ExpiresAfterFraction)
		equal(w.t, w.client.Call(wire.TypeScheduleDefine, &d, nil), 0)
	}
	w.pass(lastMoment)
	for i := range entries {
		equal(w.t, w.client.Call(wire.TypeScheduleCancel, &wire.ScheduleCancelRequest{Route: routeOfSchedule(i)}, nil), 0)
	}
	w.learn(entries)
}

// sameFields returns a request with those fields of an entry that it has too, so that a new option needs
// no line here.
func sameFields[T any](e entry) (request T) {
	from, to := reflect.ValueOf(e), reflect.ValueOf(&request).Elem()
	for i := range from.NumField() {
		if f := to.FieldByName(from.Type().Field(i).Name); f.IsValid() && f.Type() == from.Field(i).Type() {
			f.Set(from.Field(i))
		}
	}
	return request
}

// report sends an outcome, and reports whether it has applied. Under a limit of attempts, a typed
// handle's undecodable retry must equal another handler's plain one.
func (w *workload) report(p *workerProcess, x settlement, current bool) bool {
	if w.maxAttempts > 0 && w.place != asDefaults && w.place != overDefaults {
		x.Undecodable, x.HasUndecodable = false, false
	}
	if w.sender != byCommit || x.Outcome != complete || !current {
		return p.stale(x) == 0
	}
	part := completePart(delivery{MessageID: x.MessageID, SentAt: x.SentAt, Token: x.Token}, true)
	part.Complete.Result, part.Complete.HasResult = x.Result, true
	return p.commit(part).Kind == wire.CommitVerdictKindCommitted
}
