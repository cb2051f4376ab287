package matching

import (
	"math"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/subscription"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// The ready jobs of a lane are stranded if their queue has workers, and all of them pass the lane
// (T-28). A busy worker has no request in the broker, so its interests are remembered.

const (
	// strandedCheck is the time between two checks. A lane is stranded once two in a row have found
	// it so, which hides the moments in which workers restart.
	strandedCheck = 5 * time.Second
	// interestLasts is how long a session that holds no job counts as a worker. It outlasts the
	// longest wait, and a pause between two polls.
	interestLasts = 2 * bounds.QueueWaitSecsMax * time.Second
	// strandedLogged is how many lanes of a family one check reports. The others follow with the next
	// checks.
	strandedLogged = 10
)

// The values of backlog.Lane.Passes.
const (
	served = iota
	passed // in the last check
	stranded
	strandedAndLogged
)

// Stranded reports whether no connected worker can take the jobs of a lane, which may be nil.
func Stranded(l *backlog.Lane) bool { return l != nil && l.Passes >= stranded }

// interest is a selector with which a worker has asked for jobs.
type interest struct {
	filed  subscription.Registration[*interest]
	worker *Worker
	takes  domain.Payload
	seen   clock.Instant
}

type interestName struct {
	selector string
	takes    domain.Payload
}

// charge counts the selector, and the entries that hold it.
func (n interestName) charge() int { return len(n.selector) + 256 }

// active reports whether the worker has asked recently, or works on a job of the selector.
func (x *interest) active(now clock.Instant) bool {
	if now.Sub(x.seen) < interestLasts {
		return true
	}
	if !x.busy() {
		return false
	}
	x.seen = now
	return true
}

// busy reports whether the worker has reserved a job of the selector.
func (x *interest) busy() bool {
	for _, j := range x.worker.Held.Jobs().Scan {
		if x.filed.Selector.Matches(j.Queue.Route) {
			return true
		}
	}
	return false
}

// HasWorker reports whether a session has asked for a route's jobs recently, or is busy with a job of
// a selector that matches it. It also returns how many interests it has walked.
func (m *Matcher) HasWorker(r pattern.Route) (found bool, walked int) {
	_, found, walked = m.watch.greatestTaken(r, m.env.Clock.Now())
	return found, walked
}

// BusyFor yields each worker that is busy with a job of a wildcard that matches a route, and returns
// how many interests it has walked.
func (m *Matcher) BusyFor(r pattern.Route, yield func(*Worker)) (walked int) {
	var matches subscription.Matches[*interest]
	for _, index := range m.watch.interests {
		domain.Match(index, &matches, r, 0, math.MaxUint64)
		for x := matches.Next(); x != nil; x = matches.Next() {
			walked++
			if x.Selector.Wildcard() && x.Value.busy() {
				yield(x.Value.worker)
			}
		}
	}
	return walked
}

// strandedWatch checks the lanes of a family while it has ready jobs with files.
type strandedWatch struct {
	timer.Deadline
	env       *Env
	interests [domain.Payloads]*subscription.Index[*interest] // by what they take
	sequence  uint64
	from      string // the path at which the check continues
	logged    int    // in this check
}

// noteInterest remembers that a worker takes what its request selects.
func (s *strandedWatch) noteInterest(r *Request) {
	w, name := r.Worker, interestName{r.filed.Selector.Text(), r.Takes}
	x := w.interests[name]
	if x == nil {
		w.interestBytes += name.charge()
		for w.interestBytes > bounds.QueueInterestBytesMax {
			s.forgetInterest(w.oldestInterest())
		}
		s.sequence++
		x = &interest{worker: w, takes: r.Takes}
		x.filed = subscription.Registration[*interest]{ID: s.sequence, Selector: r.filed.Selector, Value: x}
		w.interests[name] = x
		s.interests[r.Takes].Add(&x.filed)
	}
	x.seen = s.env.Clock.Now()
	s.schedule()
}

func (w *Worker) oldestInterest() (oldest *interest) {
	for _, x := range w.interests {
		if oldest == nil || x.seen < oldest.seen || x.seen == oldest.seen && x.filed.ID < oldest.filed.ID {
			oldest = x
		}
	}
	return oldest
}

func (s *strandedWatch) forgetInterest(x *interest) {
	name := interestName{x.filed.Selector.Text(), x.takes}
	delete(x.worker.interests, name)
	x.worker.interestBytes -= name.charge()
	s.interests[x.takes].Remove(&x.filed)
}

// WatchLanes follows a step in which jobs have become ready.
func (m *Matcher) WatchLanes() { m.watch.schedule() }

// schedule sets the timer of a check, unless none is needed or one is due.
func (s *strandedWatch) schedule() {
	if s.env.Jobs.Totals().ReadyWith != [domain.Payloads]uint64{} && !s.Links().Filed() {
		s.env.Wheel.Set(s, s.env.Clock.Now().Add(strandedCheck))
	}
}

// Expire checks one slice of the queues.
func (s *strandedWatch) Expire() {
	var more bool
	if s.from, more = s.env.Jobs.Slice(s.from, s.check); more {
		s.env.Wheel.Set(s, s.env.Clock.Now().Add(time.Millisecond)) // others get the lock meanwhile
		return
	}
	s.from, s.logged = "", 0
	s.schedule()
}

// check updates the lanes of a queue, and returns how many interests it has walked.
func (s *strandedWatch) check(q *backlog.Queue) (walked int) {
	if q.Lane(domain.LargeBody) == nil && q.Lane(domain.Attachment) == nil {
		return 0
	}
	takes, worked, walked := s.greatestTaken(q.Route, s.env.Clock.Now())
	for p := domain.LargeBody; p < domain.Payloads; p++ {
		l := q.Lane(p)
		switch {
		case l == nil:
			continue
		case takes >= p, !worked && l.Passes == passed:
			l.Passes = served
		case worked && l.Passes < stranded:
			l.Passes++
		}
		if l.Passes == stranded && s.logged < strandedLogged {
			s.logged++
			l.Passes = strandedAndLogged
			s.env.Stranded(q, p)
		}
	}
	return walked
}

// greatestTaken returns the greatest payload that a worker of a route takes, and whether it has a worker.
func (s *strandedWatch) greatestTaken(r pattern.Route, now clock.Instant) (takes domain.Payload, found bool, walked int) {
	var matches subscription.Matches[*interest]
	for _, index := range slices.Backward(s.interests[:]) {
		domain.Match(index, &matches, r, 0, math.MaxUint64)
		for x := matches.Next(); x != nil; x = matches.Next() {
			walked++
			if x.Value.active(now) {
				return x.Value.takes, true, walked
			}
		}
	}
	return domain.Inline, false, walked
}
