//go:build unix

package main

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// An excuse is a situation in which the reference lets the broker refuse a request.
type excuse struct {
	situation string
	holds     func(s *session, asked, now time.Time) bool
	refusals  refusals
}

// refusals are codes by request.
type refusals map[wire.MessageType][]wire.Code

// excuses has every error that a session may get. Any other fails the soak.
var excuses = []excuse{
	{"a rival writes (K-02, S-10)", rivalWrites, refusals{
		wire.TypeKVBegin:     {wire.CodeKVIsolationConflict},
		wire.TypeStreamBegin: {wire.CodeStreamSessionAlreadyActive},
	}},
	{"the deadline of KV has passed (E-11)", late(bounds.CommandDeadlineKVMs), refusals{
		wire.TypeKVBegin:  {wire.CodeKVBusy},
		wire.TypeKVCommit: {wire.CodeKVBackendError},
	}},
	{"the deadline of streams has passed (E-11)", late(bounds.CommandDeadlineStreamMs), refusals{
		wire.TypeStreamBegin:  {wire.CodeStreamBusy},
		wire.TypeStreamCommit: {wire.CodeStreamBackendError},
		wire.TypeStreamRead:   {wire.CodeStreamBusy},
	}},
	{"the deadline of schedules has passed (E-11)", late(bounds.CommandDeadlineControlMs), refusals{
		wire.TypeScheduleCreate: {wire.CodeScheduleBackendError, wire.CodeScheduleTimeout},
		wire.TypeScheduleCancel: {wire.CodeScheduleBackendError, wire.CodeScheduleTimeout},
	}},
	{"starvation has made it miss its deadline (E-10, E-11)", starvedPast(bounds.CommandDeadlineControlMs), refusals{
		wire.TypeLeaseAcquire:       {wire.CodeLeaseQueueFull},
		wire.TypeLeaseRenew:         {wire.CodeLeaseQueueFull},
		wire.TypeLeaseRelease:       {wire.CodeLeaseQueueFull},
		wire.TypeLeaseList:          {wire.CodeLeaseQueueFull},
		wire.TypeLeaseSubscribe:     {wire.CodeLeaseQueueFull},
		wire.TypeRPCCall:            {wire.CodeRPCBackpressure},
		wire.TypeRPCSubscribeWorker: {wire.CodeRPCBackpressure},
		wire.TypeNoticeSubscribe:    {wire.CodeNoticeBusy},
	}},
	{"its time can be over (Q-21, L-42)", expired, refusals{
		wire.TypeQueueComplete: {wire.CodeQueueInflightExpired, wire.CodeQueueMessageNotFound},
		wire.TypeLeaseRelease:  {wire.CodeLeaseNotFound},
	}},
	{"a fault has hit a worker (P-13, P-21)", rivalHit, refusals{
		wire.TypeRPCCall: {wire.CodeRPCWorkerNotFound, wire.CodeRPCTimeout},
	}},
}

// aftermath is how long the broker may need to notice a fault, or to catch up after it.
const aftermath = 5 * time.Second

func rivalHit(s *session, asked, _ time.Time) bool { return s.hit.since(asked.Add(-aftermath), 0) }

// rivalWrites also holds for a rival whose link was cut in its transaction.
func rivalWrites(s *session, asked, now time.Time) bool {
	return s.writers.since(asked, 1) || rivalHit(s, asked, now)
}

// late holds when a request has taken its deadline, and a fault or starvation explains it.
func late(deadlineMs int64) func(*session, time.Time, time.Time) bool {
	return func(s *session, asked, now time.Time) bool {
		since := asked.Add(-aftermath)
		return now.Sub(asked).Milliseconds() >= deadlineMs && (s.strain.since(since, 0) || s.starved.since(since, 0))
	}
}

// starvedPast is late for the in-memory domains, which no fault may delay: they must not wait for the disk.
func starvedPast(deadlineMs int64) func(*session, time.Time, time.Time) bool {
	return func(s *session, asked, now time.Time) bool {
		return now.Sub(asked).Milliseconds() >= deadlineMs && s.starved.since(asked, 0)
	}
}

func expired(s *session, _, now time.Time) bool { return now.After(s.expiry) }

// errExcused ends what a session was doing, and nothing else.
var errExcused = errors.New("refused for a reason")

// errDropped is errExcused for a command that an in-memory domain did not execute. session.call sends it again.
var errDropped = fmt.Errorf("%w, and not executed", errExcused)

var dropCodes = []wire.Code{wire.CodeLeaseQueueFull, wire.CodeRPCBackpressure, wire.CodeNoticeBusy}

// refused returns errExcused and counts that, or the error that fails the soak.
func (s *session) refused(t wire.MessageType, r wire.Refusal, asked, now time.Time) error {
	for _, e := range excuses {
		if slices.Contains(e.refusals[t], r.Code) && e.holds(s, asked, now) {
			s.excused.add(fmt.Sprintf("%v, where %s", r.Code, e.situation))
			if slices.Contains(dropCodes, r.Code) {
				return errDropped
			}
			return errExcused
		}
	}
	return fmt.Errorf("a request of type %d is refused after %v, and nothing explains it: %v: %s", t, now.Sub(asked), r.Code, r.Message)
}

// An activity knows how many take part in something, and when the last one has left.
type activity struct {
	mu      sync.Mutex
	running int
	ended   time.Time
}

func (a *activity) begin() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.running++
}

func (a *activity) end() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.running--
	a.ended = time.Now()
}

// mark records a moment of activity.
func (a *activity) mark() {
	a.begin()
	a.end()
}

// since reports whether one has taken part at or after a time, not counting so many that still do.
func (a *activity) since(t time.Time, except int) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.running > except || !a.ended.Before(t)
}
