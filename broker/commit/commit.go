package commit

import (
	"slices"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/kv"
	"github.com/fitzwire/fitz/broker/lease"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/stream"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	// sharesMax is the number of domains that a commit can write to.
	sharesMax = 3
	// A batch is allocated for opsPerPart operations of each part, and grows if it needs more. A put
	// takes one, a send two and an append five or more.
	opsPerPart = 3
)

// commit is one request. Its attempts follow each other.
type commit struct {
	domain   *Domain
	session  peer.Session
	call     peer.Call
	deadline clock.Instant // of waiting for routes
	parts    int
	files    domain.ItemFiles // by part
	results  domain.ItemFiles // the large ones, by part up to the last that has one
	bytes    int
	rowBytes int // that its puts, inserts and appends add
	need     store.Need

	// Nil if the commit does not involve the domain.
	kv     *kv.Share
	stream *stream.Share
	queue  *queue.Share
	fence  *lease.Fence
}

// shares returns those that have parts, in the order of their locks.
func (c *commit) shares() []domain.Share {
	shares := make([]domain.Share, 0, sharesMax)
	if c.kv != nil {
		shares = append(shares, c.kv)
	}
	if c.stream != nil {
		shares = append(shares, c.stream)
	}
	if c.queue != nil {
		shares = append(shares, c.queue)
	}
	return shares
}

// attempt submits the commit, rejects it, or parks it for another attempt. It is called without any lock.
func (c *commit) attempt() {
	shares := c.shares()
	busy, full := c.refusal()
	holds, rejection := c.holdFiles()
	defer holds.Release()
	for _, share := range shares {
		if busy == "" && rejection == nil {
			rejection = share.Prepare()
		}
	}
	b := c.domain.Mailbox(c.session.Family())
	f, locks := b.Family, locksOf(shares)
	if c.fence != nil {
		locks = append(locks, c.fence.Lock())
	}
	f.withLocks(locks, func() {
		switch {
		case busy != "":
			c.rejectForStore(f, busy)
		case !accepting(locks) || int64(f.Waiting()) >= f.Limits.StorageWaitingMax:
			f.ReplyError(c.session, c.call, wire.CodeCommitBusy, domain.TextNotAccepted)
		case rejection != nil:
			c.reject(c.call, rejection)
		default:
			c.decide(f, shares, full)
		}
		for _, share := range shares {
			share.EndAttempt()
		}
	})
}

// refusal returns why the store does not take the commit: busy in any case, and full unless its
// completions free as much as it adds. Workers must be able to drain the backlog that fills the store.
func (c *commit) refusal() (busy, full string) {
	tenant := c.domain.Store.For(c.session.Family())
	reason := tenant.Refusal(c.need)
	mayAddNothing := c.queue != nil && (c.queue.Completes() || c.queue.HasChildren())
	if reason == "" || !mayAddNothing || slices.ContainsFunc(c.files, store.Files.Any) {
		return reason, ""
	}
	return tenant.Refusal(store.Removing), reason
}

// rejectForStore answers with either reason of refusal. It runs under all locks.
func (c *commit) rejectForStore(f *family, reason string) {
	if c.queue != nil {
		c.queue.NoteRefusal(c.session, reason)
	}
	f.ReplyError(c.session, c.call, wire.CodeCommitBusy, reason)
}

// holdFiles keeps the files of all parts for one attempt, or rejects the first part that cannot name its own.
func (c *commit) holdFiles() (holds domain.Holds, rejection *domain.Rejection) {
	for _, byPart := range [...]domain.ItemFiles{c.files, c.results} {
		for part, files := range byPart {
			hold, code, text := domain.HoldItems(c.domain.Store.For(c.session.Family()), files)
			if code != 0 {
				return holds, &domain.Rejection{Part: part, Code: code, Text: text}
			}
			holds.Add(hold)
		}
	}
	return holds, nil
}

// decide runs under all locks, so the fence holds at the moment when the batch enters the commit order.
func (c *commit) decide(f *family, shares []domain.Share, full string) {
	if c.fence != nil {
		if reason := c.fence.Check(); reason != "" {
			f.ReplyError(c.session, c.call, wire.CodeCommitFenced, reason)
			return
		}
	}
	if c.hasChildren() && c.answerRepetition(f) {
		return
	}
	for _, share := range shares {
		if rejection := share.Check(); rejection != nil && rejection.Occupied != "" {
			c.wait(share.(line), rejection)
			return
		} else if rejection != nil {
			c.rejectLater(f, rejection)
			return
		}
	}
	if full != "" && c.queue.Freed() < int64(c.rowBytes) {
		c.rejectForStore(f, full)
		return
	}
	batch := make(store.Batch, 0, opsPerPart*c.parts)
	results := make([]uint64, c.parts)
	for _, share := range shares {
		share.Apply(&batch, results)
	}
	pending := f.Hold(c.session, c.call)
	f.Store.Submit(store.Change{Batch: batch, Done: func() {
		f.withLocks(locksOf(shares), func() { // together, so that a reader who sees one part sees all
			pending.Reply(committed(results))
			for _, share := range shares {
				share.Publish()
			}
		})
	}})
}

func committed(results []uint64) []byte {
	return domain.Encode(&wire.CommitApplyReply{Verdict: wire.CommitVerdict{
		Kind: wire.CommitVerdictKindCommitted, Committed: wire.CommitVerdictCommitted{Results: results},
	}})
}

// line is a share whose routes can have another writer.
type line interface {
	domain.Share
	WaitFor(path string, w *domain.Writer)
}

// wait parks the commit behind the writer of one route. It holds nothing meanwhile, so commits cannot deadlock.
func (c *commit) wait(l line, occupied *domain.Rejection) {
	w := &domain.Writer{Session: c.session, Call: c.call, Deadline: c.deadline, Bytes: c.bytes, Files: slices.Concat(c.files, c.results)}
	w.Start = func() {
		c.call = w.Call
		l.Lock().Then(func() { c.session.Resume(c.attempt) })
	}
	w.Fail = func(code wire.Code, text string) {
		if code == wire.CodeRequestCancelled {
			c.domain.ReplyError(c.session, w.Call, code, text)
		} else {
			c.reject(w.Call, &domain.Rejection{Part: occupied.Part, Code: code, Text: text})
		}
	}
	l.WaitFor(occupied.Occupied, w)
}

// rejectLater rejects the commit when the changes before it are done, because one of them may be the cause, and a crash could
// still undo it (ST-04).
func (c *commit) rejectLater(f *family, rejection *domain.Rejection) {
	pending := f.Postpone(c.session, c.call)
	f.Submit(nil, store.Buffered, func() {
		if pending.Take() {
			c.reject(pending.Call, rejection)
		}
	})
}

// reject needs no lock.
func (c *commit) reject(call peer.Call, r *domain.Rejection) {
	c.domain.Requests().Failed(call.Type, r.Code)
	c.session.Reply(call, domain.Encode(&wire.CommitApplyReply{Verdict: wire.CommitVerdict{
		Kind:     wire.CommitVerdictKindRejected,
		Rejected: wire.CommitVerdictRejected{Part: uint32(r.Part), Code: r.Code, Message: r.Text},
	}}))
}

func locksOf(shares []domain.Share) []domain.Lock {
	locks := make([]domain.Lock, 0, sharesMax+1) // with room for the fence
	for _, share := range shares {
		locks = append(locks, share.Lock())
	}
	return locks
}

func accepting(locks []domain.Lock) bool {
	return !slices.ContainsFunc(locks, func(l domain.Lock) bool { return !l.Accepting() })
}

// withLocks runs work under the family's lock and then the others. What their turns leave behind may read the store, so it runs
// after the last unlock.
func (f *family) withLocks(locks []domain.Lock, work func()) {
	f.Do(func() {
		for _, l := range locks {
			l.Lock()
		}
		work()
		for _, l := range locks {
			f.Then(l.Release())
		}
	})
}
