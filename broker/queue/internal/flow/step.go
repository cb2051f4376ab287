package flow

import (
	"cmp"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// After is the name of the step that the option after makes.
const After = backlog.After

// Step is a rows.Step without its value. Only the index changes it, apart from Digest.
type Step struct {
	Owner                 *Node
	Name                  string
	CreatedMs, DeadlineMs int64
	doneMs                int64
	Digest                uint64 // of the request that has sent its children; it is not stored, so 0 is unknown
	ValueBytes            uint32 // of its value, even a large one, or its failure

	HasValue, Children, AllowFailure, Closed, TimedOut, Failed, Scoped bool
	// Cancelled says that a graceful cancel has closed it.
	Cancelled bool

	signal, placed    bool
	exact, detached   bool
	deleted           bool  // see Publish; Deleted also knows about packed steps
	packed            bool  // it is a copy of an entry in Node.packed
	writes            int16 // of its row that are not durable yet
	ordinal           uint32
	completed, failed int32           // of its jobs
	links             *rows.StepLinks // nil without any
	timeoutMs         int64
	deadline          clock.Instant
	jobs              []*Node
	seen              []wire.QueueJobState // of its jobs when it was closed
}

// Ref returns the name of the step's row.
func (s *Step) Ref() rows.StepRef {
	return rows.StepRef{Path: s.Owner.Path(), ID: s.Owner.ID, Name: s.Name}
}

// Jobs returns the step's jobs in the order of sending.
func (s *Step) Jobs() []*Node { return s.jobs }

// HasJobs reports whether a send has made the step, even with an empty batch.
func (s *Step) HasJobs() bool { return s.Children || len(s.jobs) > 0 }

// Decided reports whether it has a value or is closed, so that it takes no other value. s may be nil.
func (s *Step) Decided() bool { return s != nil && (s.HasValue || s.Closed) }

// Large reports whether its value is a file.
func (s *Step) Large() bool { return rows.IsLarge(int(s.ValueBytes)) }

// RowBytes returns what its value or its failure takes in its row. That counts for queue_bytes_max, and a file does not.
func (s *Step) RowBytes() int { return rows.RowBytes(int(s.ValueBytes)) }

// Awaited reports whether its job waits for it, or did when it died.
func (s *Step) Awaited() bool { return s.Owner.awaits() == s.Name }

// Writing reports whether its latest change is not durable yet.
func (s *Step) Writing() bool { return s.writes > 0 }

// Deleted reports whether the deletion of its row is submitted. After a restart, a newer step may have its name.
func (s *Step) Deleted() bool {
	present := s.Owner.Step(s.Name)
	return present == nil || present != s && (present.Writing() || present.CreatedMs != s.CreatedMs)
}

// Settled reports whether the step is done, and no signal or retry can change it.
func (s *Step) Settled() bool { return s.HasValue || s.Closed || s.jobsEnded() && s.failed == 0 }

// Broken reports whether a failed job keeps the step from being done. s may be nil.
func (s *Step) Broken() bool { return s != nil && s.failed > 0 && !s.AllowFailure && !s.Closed }

// State returns the step's state, and whether it is done only because of its deadline.
func (s *Step) State(now clock.Instant) (state wire.QueueStepState, timedOut bool) {
	switch {
	case s.Closed || s.HasValue:
		return wire.QueueStepStateDone, s.TimedOut
	case s.Broken():
		return wire.QueueStepStateBroken, false
	case s.jobsEnded(), s.Winner() != nil:
		return wire.QueueStepStateDone, false
	case s.deadline <= now:
		return wire.QueueStepStateDone, true
	}
	return wire.QueueStepStateOpen, false
}

// Deadline returns when the step times out, which may be clock.Never.
func (s *Step) Deadline() clock.Instant { return s.deadline }

func (s *Step) jobsEnded() bool { return len(s.jobs) > 0 && int(s.completed+s.failed) == len(s.jobs) }

// Links returns the names that the step has besides its own. The caller must not change them.
func (s *Step) Links() *rows.StepLinks { return cmp.Or(s.links, noLinks) }

var noLinks = &rows.StepLinks{}

// Winner returns the step that ends this one's wait for one of several, or nil.
func (s *Step) Winner() (oldest *Step) {
	for _, name := range s.Links().Any {
		if other := s.Owner.Step(name); other != nil && other.wins() && (oldest == nil || other.ordinal < oldest.ordinal) {
			oldest = other
		}
	}
	return oldest
}

// wins reports whether the step would end a wait for one of several. Its own deadline does not, because no timer
// runs for that.
func (s *Step) wins() bool { return s.HasValue || s.Closed || s.Broken() || s.jobsEnded() }

// NeedsClosing reports whether the step is done in a way that a signal or a retry could still change
//
func (s *Step) NeedsClosing(now clock.Instant) bool {
	state, timedOut := s.State(now)
	return state == wire.QueueStepStateDone && !s.Closed && (timedOut || s.failed > 0)
}

// JobState returns the state of the step's job with an index, as its handler sees it.
func (s *Step) JobState(i int) wire.QueueJobState {
	if s.Closed && s.seen[i] != wire.QueueJobStateUnknown {
		return s.seen[i]
	}
	return s.jobs[i].State()
}

// Culprit returns the job that breaks the step. A cancelled one comes first, because no retry repairs it.
func (s *Step) Culprit() (culprit *Node) {
	for _, n := range s.jobs {
		if n.end == wire.QueueJobStateCancelled {
			return n
		}
		if n.end == wire.QueueJobStateDead && culprit == nil {
			culprit = n
		}
	}
	return culprit
}

// Describe returns the step as STEPS lists it, without its value and its failure.
func (s *Step) Describe(now clock.Instant) wire.QueueStep {
	state, timedOut := s.State(now)
	closed := s.Settled()
	doneAt := rows.DoneAt(s.doneMs, s.DeadlineMs, timedOut)
	return wire.QueueStep{
		CreatedAt: uint64(s.CreatedMs), HasCreatedAt: true, DoneAt: doneAt, HasDoneAt: doneAt != 0,
		Name: s.Name, State: state, TimedOut: timedOut, Awaited: s.Awaited(), AllowFailure: s.AllowFailure,
		Jobs: uint32(len(s.jobs)), Completed: uint32(s.completed), Failed: uint32(s.failed),
		Deadline: uint64(s.DeadlineMs), HasDeadline: s.DeadlineMs != 0, HasValue: s.HasValue,
		Closed: closed, HasClosed: closed, HasFailure: s.Failed, Any: s.Links().Any, HasAny: len(s.Links().Any) > 0,
		Cancelled: s.Cancelled, HasCancelled: s.Cancelled,
	}
}

// count adds or subtracts a job with an end. The counts of a closed step stay.
func (s *Step) count(end wire.QueueJobState, by int32) {
	switch {
	case s.Closed:
	case end == wire.QueueJobStateCompleted:
		s.completed += by
	case end == wire.QueueJobStateDead, end == wire.QueueJobStateCancelled:
		s.failed += by
	}
}

// row returns the step's row without its value. A row with a value is written again only with a new one.
func (s *Step) row() rows.Step {
	row := rows.Step{
		StepRef: s.Ref(), Ordinal: s.ordinal, CreatedMs: s.CreatedMs, DeadlineMs: s.DeadlineMs, TimeoutMs: s.timeoutMs,
		Children: s.Children, AllowFailure: s.AllowFailure, Jobs: make([]rows.StepJob, len(s.jobs)),
		DoneMs: s.doneMs, Signal: s.signal, Exact: s.exact, Placed: s.placed, Scoped: s.Scoped, Links: *s.Links(),
	}
	for i, n := range s.jobs {
		row.Jobs[i] = rows.StepJob{Path: n.Path(), ID: n.ID}
	}
	return row
}
