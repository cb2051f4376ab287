// Package admission decides whether a request gets room at a limit. The rule is to ask before the effect, never
// after it, and to keep room for one flow to end.
//
// A flow frees its room only by ending, and needs more room to get there. So sends stop at the limit, flows continue
// together for one spare beyond it, and a second spare lets them end one after the other. If no flow needs more than
// the spare, some flow can always continue.
//
// The package has no state, clock or store. The caller measures each limit, and a request needs the consent of all.
package admission

import "github.com/fitzwire/fitz/generated/go/bounds"

// Kind is what a request wants room for. The value, result or failure of admitted Work has no Kind, because it is stored
// without asking.
type Kind uint8

const (
	Send     Kind = iota // a job from outside
	FollowUp             // a job without a parent, from a client that is running a job
	Repeated             // such a job, while that client runs one that has waited for the room to send it
	Work                 // a step that is about to begin, children, or the delivery of a job whose result a step needs
	Unasked              // a checkpoint or an awaited signal, whose work was done without asking
	Record               // a result in the record of a finished job, which the end of no flow frees
)

// Limit is the state of one limit, in its own unit.
type Limit struct {
	Size  int64
	Spare int64
	Grace int64 // how far single flows may exceed their spare
	Used  int64 // by everything, with the bookings
	Held  int64 // the part of Used that started flows hold
	Hard  bool  // nothing exists beyond Size and twice the Spare, as on a disk

	// Loaded is the least that Backlog has been since it exceeded Size. A start with a lower limit can leave any amount.
	Loaded int64
}

// Rank is the position of a flow among those that want to continue beyond the spare.
type Rank uint8

const (
	Other   Rank = iota
	Second       // it may use the grace, so that flows still end while the largest one sleeps or is dead
	Largest      // no flow that has gone beyond the spare holds more
)

// Flow is the flow that asks. For a FollowUp it is the queue that gets the job, and for a Record the finished job.
type Flow struct {
	Own     int64 // what it holds, with its children and bookings
	Started bool
	Rank    Rank
}

// Admit reports whether the limit has room for a need.
func Admit(k Kind, need int64, f Flow, l Limit) bool {
	beyond := l.Overdraft()
	switch {
	case k == Send:
		return l.Used+need <= l.Size
	case k == FollowUp && f.Own+need > l.Spare:
		return false
	case k == Repeated && l.Backlog() <= l.Size && need <= l.Size: // a batch beyond the spare would wait for its own job
		return true
	case k == FollowUp, k == Repeated:
		return l.Backlog()+need <= max(l.Size, l.Loaded)+l.Spare
	case k == Record && need <= f.Own: // it takes the place of its job
		return !l.Hard || l.Used+need <= l.Size+2*l.Spare
	case k == Record: // the other half is left to the sends and the endings without which a backlog cannot drain
		return l.Backlog()+need <= l.Size+l.Spare/2
	case l.Common(need):
		return true
	case l.Hard && beyond+need > 2*l.Spare:
		return false
	case k == Unasked && !l.Hard && beyond+need <= 2*l.Spare+l.Grace:
		return true
	case !f.Started && beyond >= l.Spare:
		return false
	case f.Own+need <= l.Spare && beyond-f.Own <= l.Spare: // the others leave it a whole spare
		return true
	case f.Rank == Largest:
		return f.Own+need <= l.Spare+l.Grace || beyond+need <= 2*l.Spare+l.Grace
	}
	return f.Rank == Second && beyond+need <= l.Spare+l.Grace
}

// Overdraft returns how much started flows hold beyond Size, which is negative below it. Other data counts only up to
// Size, so that a backlog which exceeds the limit still drains.
func (l Limit) Overdraft() int64 { return min(l.Used-l.Size, l.Held) }

// Common reports whether a need fits into the room that all flows share.
func (l Limit) Common(need int64) bool { return l.Overdraft()+need <= l.Spare }

// Backlog returns Used without what flows may hold beyond Size. A step that was admitted can therefore send a job,
// however much the flows hold.
func (l Limit) Backlog() int64 { return l.Used - min(l.Held, 2*l.Spare+l.Grace) }

// Booking returns how much of an expected value a flow books that holds own, together with another need. A larger
// booking could block the flow for ever, because of one large value that its queue once had.
func (l Limit) Booking(expected, own, need int64) int64 {
	booking := min(expected, l.Spare-own-need)
	if l.Hard {
		booking = min(booking, 2*l.Spare-l.Overdraft()-need)
	}
	return max(booking, 0)
}

// Spare returns the spare of a limit. configured is queue_flow_excess_bytes_max, or 0 for the default.
func Spare(size, configured int64) int64 {
	const share = 4
	if configured > 0 {
		return configured
	}
	return max(min(size/share, bounds.QueueFlowSpareBytesMax), 1)
}

// Disk returns the limit of a disk on which flows hold some bytes, and can write free more. Both spares are part of that.
// Other writes can take all of free but the bytes that are exclusive to flows, so the spare is at least half of those.
func Disk(held, free, exclusive, configured int64) Limit {
	capacity := held + free
	spare := min(max(Spare(capacity/3*2, configured), exclusive/2), max(capacity/2, 0))
	return Limit{Size: capacity - 2*spare, Spare: spare, Used: held, Held: held, Hard: true}
}
