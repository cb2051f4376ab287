package matching

import (
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Worker is a session that asks for jobs, or may do so after its sends.
type Worker struct {
	timer.Deadline // at which it is asked for room again
	Session        peer.Session
	Held           backlog.Holder
	Closing        bool // its client has announced an orderly close

	matcher     *Matcher
	storing     map[*backlog.Queue]*backlog.Job // its last send that is not done
	parked      []*Request
	behind      []*Request // not examined yet, in their order (W-40, W-43)
	skipped     bool       // it had no room, and its parked requests are not in the index
	busy, ended bool

	interests     map[interestName]*interest
	interestBytes int
}

// Worker returns the worker of a session, which it creates if needed.
func (m *Matcher) Worker(s peer.Session) *Worker {
	w := m.workers[s.Number()]
	if w == nil {
		w = &Worker{
			Session: s, matcher: m, storing: map[*backlog.Queue]*backlog.Job{}, interests: map[interestName]*interest{},
		}
		m.workers[s.Number()] = w
		m.env.Jobs.AddHolder(s.Number(), &w.Held)
	}
	return w
}

// Parked returns its parked requests, which must not be changed.
func (w *Worker) Parked() []*Request { return w.parked }

// Credit returns how many more jobs it may reserve. Resuming kept reservations can take it beyond its
// limit.
func (w *Worker) Credit() int {
	return max(int(w.matcher.env.Limits.QueueReservationsPerSessionMax)-w.Held.Jobs().Len(), 0)
}

func (w *Worker) hasRoom() bool { return w.Credit() > 0 && !w.Session.Congested() }

// BeginSend makes the session's later requests wait for the last job of a send, which is nil if all
// were duplicates. EndSend follows when that job is published.
func (w *Worker) BeginSend(last *backlog.Job) {
	if last != nil {
		w.storing[last.Queue] = last
	}
}

// EndSend lets those requests go on.
func (w *Worker) EndSend(last *backlog.Job) {
	if last != nil && w.storing[last.Queue] == last {
		delete(w.storing, last.Queue)
	}
	w.advance()
}

// advance examines the requests that nothing keeps behind any more, until they have taken a slice of jobs.
func (w *Worker) advance() {
	totals := w.matcher.env.Jobs.Totals()
	blocked, end := slices.ContainsFunc(w.parked, uncorrelated), totals.Moves+bounds.StorageSliceMax
	w.behind = slices.DeleteFunc(w.behind, func(r *Request) bool {
		if totals.Moves >= end {
			w.schedule()
			return false
		}
		waits := r.awaitsStore() || uncorrelated(r) && blocked
		if !waits {
			w.matcher.env.Wheel.Remove(r)
			r.examine()
		}
		blocked = blocked || uncorrelated(r) && (waits || r.Call.Parked)
		return !waits
	})
}

// schedule leaves work for the worker to Attend.
func (w *Worker) schedule() {
	if !w.busy {
		w.busy = true
		w.matcher.busy.Push(w)
	}
}

// Expire is part of timer.Task.
func (w *Worker) Expire() { w.schedule() }

// skip takes its parked requests out of the index, so that it costs the jobs that pass it nothing. A
// session does not report that it has room again, so it is asked from time to time.
func (w *Worker) skip() {
	w.skipped = true
	w.Held.OnRelease = func() {
		if w.Credit() == 1 {
			w.schedule()
		}
	}
	for _, r := range w.parked {
		w.matcher.index[r.Takes].Remove(&r.filed)
	}
	w.askAgain()
}

func (w *Worker) askAgain() {
	w.matcher.env.Wheel.Set(w, w.matcher.env.Clock.Now().Add(bounds.QueueParkedRetryMs*time.Millisecond))
}

// readmit serves one request of a skipped worker from what the others have left. When there is
// nothing, they all get their places back.
func (w *Worker) readmit() {
	if len(w.parked) > 0 && !w.hasRoom() {
		w.askAgain()
		return
	}
	for _, r := range w.parked {
		if w.matcher.env.Jobs.NextReady(r.filed.Selector, r.Takes) != nil {
			r.grant(nil)
			w.schedule()
			return
		}
	}
	w.skipped, w.Held.OnRelease = false, nil
	for _, r := range w.parked {
		w.matcher.index[r.Takes].Add(&r.filed)
	}
}

// Cancel ends the request with a correlation ID, and reports whether there is one.
func (w *Worker) Cancel(label uint64) bool {
	named := func(r *Request) bool { return r.Call.Label == label }
	var r *Request
	if at := slices.IndexFunc(w.parked, named); at >= 0 {
		r = w.parked[at]
		r.unpark()
	} else if at := slices.IndexFunc(w.behind, named); at >= 0 {
		r = w.behind[at]
		r.withdraw()
	} else {
		return false
	}
	r.reject(wire.CodeRequestCancelled, wire.TextCancelled)
	return true
}

// End drops the requests of a session that has ended, and a slice of its reservations, the oldest
// jobs first. Attend goes on with the rest.
func (w *Worker) End() {
	m, held := w.matcher, w.Held.Jobs()
	for _, r := range w.behind {
		m.env.Wheel.Remove(r)
	}
	w.ended, w.behind = true, nil
	for _, x := range w.interests {
		m.watch.forgetInterest(x)
	}
	for len(w.parked) > 0 {
		w.parked[0].unpark()
	}
	for range min(held.Len(), bounds.StorageSliceMax) {
		_, j, _ := held.Min()
		m.env.Abandon(j, w.Closing)
	}
	m.env.Wheel.Remove(w)
	if held.Len() > 0 {
		w.schedule()
	} else {
		delete(m.workers, w.Session.Number())
		m.env.Jobs.RemoveHolder(w.Session.Number())
	}
	m.env.Announce()
}
