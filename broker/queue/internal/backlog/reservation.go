package backlog

import (
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// A job with a group, a unique key or a concurrency limit is exclusive: its reservation keeps other
// jobs from running. The end of a session does not prove that its handler has stopped, so that
// reservation belongs to its token until it is settled or expires. This takes no write, so the
// next broker lifetime cannot know of it, and withholds all exclusive jobs for a time.

// Holder is the reservations of one worker.
type Holder struct {
	// OnRelease is called after a reservation has left the holder, unless it is nil.
	OnRelease func()

	jobs       Jobs
	suspects   int  // among its reservations that end with SETTLE
	lostOthers bool // it has lost a reservation since it last held none
}

// Jobs returns the reserved jobs, which must not be changed.
func (h *Holder) Jobs() *Jobs { return &h.jobs }

// HasSuspect reports whether one of the jobs may be what kills its workers.
func (h *Holder) HasSuspect() bool { return h.suspects > 0 }

// AddHolder registers a holder under a number that is not 0, until RemoveHolder.
func (b *Backlog) AddHolder(number uint64, h *Holder) { b.holders[number] = h }
func (b *Backlog) RemoveHolder(number uint64)         { delete(b.holders, number) }

// attach counts a reservation for its holder, if it has one.
func (b *Backlog) attach(j *Job) {
	b.trackSlot(j)
	if h := b.holders[j.holder]; h != nil {
		h.jobs.Load(j.ID, j)
		if j.Settles() && outcome.Suspect(j.Details) {
			h.suspects++
		}
	}
}

// detach undoes attach.
func (b *Backlog) detach(j *Job) {
	j.Queue.untrackSlot(j)
	b.notePoller(j)
	h := b.holders[j.holder]
	if h == nil {
		return
	}
	h.jobs.Delete(j.ID)
	if j.Settles() && outcome.Suspect(j.Details) {
		h.suspects--
	}
	if h.jobs.Len() == 0 {
		h.lostOthers = false
	}
	if h.OnRelease != nil {
		h.OnRelease()
	}
}

// Holder returns the number of its last reservation's holder, and Token that reservation's token.
func (j *Job) Holder() uint64 { return j.holder }
func (j *Job) Token() uint64  { return j.token }

// Kept reports whether its reservation is stored, and belongs to the token.
func (j *Job) Kept() bool { return j.kept }

// Settles reports whether its reservation is to end with SETTLE.
func (j *Job) Settles() bool { return j.terms.Has(outcome.EndsWithSettle) }

// Orphaned reports whether its reservation has outlasted its holder without being kept.
func (j *Job) Orphaned() bool { return j.holder == 0 && !j.kept }

// Exclusive reports whether a reservation of the job keeps other jobs from being delivered.
func (j *Job) Exclusive() bool { return j.Chained() || j.Queue.Policy().Concurrency > 0 }

// HeldExclusively reports whether a reservation belongs to its token without being kept. One that has
// outlasted its holder still does when the concurrency limit is removed.
func (j *Job) HeldExclusively() bool {
	return j.state == Stub || j.state == Reserved && (j.Exclusive() || j.Orphaned())
}

// MayRunUnstored reports whether the handler of an exclusive job may be running, and only memory says so.
func (j *Job) MayRunUnstored() bool {
	return !j.kept && j.HeldExclusively() && !j.terms.Has(outcome.AwaitsKeep)
}

// HeldBy reports whether the token is that of a current reservation which a holder may use.
func (j *Job) HeldBy(holder, token uint64, now clock.Instant) bool {
	return j.state == Reserved && j.At > now && j.token == token &&
		(j.kept || j.holder == holder || j.HeldExclusively())
}

// Progress returns what the holder has reported with SetProgress, until the reservation ends.
func (j *Job) Progress() string { return j.Queue.backlog.progress[j] }

// SetProgress notes a report. Only one that differs from the last shows that the job advances.
func (j *Job) SetProgress(text string) {
	if text != j.Progress() {
		j.Queue.backlog.progress[j] = text
		j.NoteProgress()
	}
}

// Reserve gives a ready job to a holder for a time.
func (b *Backlog) Reserve(j *Job, holder, token uint64, terms outcome.Terms, now clock.Instant, length time.Duration) {
	j.holder, j.token, j.terms, j.At = holder, token, terms, now.Add(length)
	j.Queue.Lane(j.Payload()).Passes = 0
	j.Queue.countTurn(j)
	b.Move(j, Reserved)
	j.noteStart()
	if g := j.Queue.gate; g != nil {
		g.spend(j, now)
	}
}

// Extend sets the expiry of a reservation.
func (b *Backlog) Extend(j *Job, until clock.Instant) {
	j.At = until
	b.wheel.Moved(j)
}

// Transfer moves a reservation to another holder.
func (b *Backlog) Transfer(j *Job, holder uint64, terms outcome.Terms) {
	b.detach(j)
	j.holder, j.terms = holder, terms
	delete(b.lostWorkers, j)
	b.attach(j)
}

// Keep adds a reservation to a batch, so that it lasts at least so long after a restart.
func (j *Job) Keep(batch *store.Batch, holdMs int64) {
	if !j.kept || holdMs > j.HoldMs {
		d := *j.Details
		d.HoldMs = holdMs
		j.Details = &d
	}
	j.setKept(true)
	j.Save(batch, Reserved, j.Details)
}

func (j *Job) setKept(kept bool) {
	switch {
	case kept && !j.kept:
		j.Queue.backlog.totals.Kept++
	case !kept && j.kept:
		j.Queue.backlog.totals.Kept--
	}
	j.kept = kept
}

// Blame is how far a job is responsible for the end of its reservation.
type Blame uint8

const (
	Blameless Blame = iota // the broker ended it
	Shared                 // its holder had other jobs too
	Alone
)

// AssignBlame returns the blame for a reservation that is about to leave its holder, or has left it.
// The last of several that are lost one after the other was not alone either.
func (b *Backlog) AssignBlame(j *Job) Blame {
	h := b.holders[j.holder]
	switch {
	case h == nil:
		return j.blame
	case h.jobs.Len() == 1 && !h.lostOthers:
		return Alone
	}
	h.lostOthers = true
	return Shared
}

// Orphan lets a reservation outlast its holder, until its token ends it or it expires.
func (b *Backlog) Orphan(j *Job, blame Blame, worker peer.Origin) {
	b.detach(j)
	if worker != (peer.Origin{}) {
		b.lostWorkers[j] = worker
	}
	j.holder, j.blame = 0, blame
	b.trackSlot(j)
	if j.Settles() && !j.kept {
		// The worker cancels this handler, if it has started one. An older SDK never reports its buffer,
		// and may have asked for hours.
		b.Extend(j, min(j.At, b.Env.Clock.Now().Add(bounds.QueueResumeMs*time.Millisecond)))
	}
}

// LostWorker returns the worker that Orphan was given, until the reservation ends or gets another holder.
func (j *Job) LostWorker() peer.Origin { return j.Queue.backlog.lostWorkers[j] }

// Decide returns what would become of a job after an event, and changes nothing.
func (b *Backlog) Decide(j *Job, e outcome.Event) outcome.Outcome {
	return outcome.Decide(outcome.Job{
		Details: j.Details, Terms: j.terms, Kept: j.kept, Overdue: j.Expired(b.Env.Clock.Now()),
		HasSuccessor: j.HasSuccessor(), Unconfirmed: b.UnconfirmedTooOften(j),
	}, outcome.Effective(j.Details, j.Queue.Policy(), b.Env.Limits), e)
}

// unconfirmedRetries are those of one job. They are in memory only. A restart allows that many more
// runs, which at-least-once delivery permits.
type unconfirmedRetries struct {
	count  int64
	tokens []uint64 // the latest, so that a resent SETTLE counts once
}

// tokensRemembered limits the memory of a job if an operator raises queue_unconfirmed_max.
const tokensRemembered = 16

// CountUnconfirmed counts an unconfirmed retry once, even if its reservation is gone. The time of
// sending then protects another job with the same id.
func (b *Backlog) CountUnconfirmed(j *Job, token, sentMs uint64) {
	u := b.unconfirmed[j]
	if j.erased || j.state == Dead || token != j.token && sentMs != uint64(j.SentMs()) || slices.Contains(u.tokens, token) {
		return
	}
	if len(u.tokens) == tokensRemembered {
		u.tokens = slices.Delete(u.tokens, 0, 1)
	}
	b.unconfirmed[j] = unconfirmedRetries{count: u.count + 1, tokens: append(u.tokens, token)}
}

// UnconfirmedTooOften reports whether a job must not be delivered again.
func (b *Backlog) UnconfirmedTooOften(j *Job) bool {
	return len(b.unconfirmed) > 0 && b.unconfirmed[j].count >= b.Env.Limits.QueueUnconfirmedMax
}
