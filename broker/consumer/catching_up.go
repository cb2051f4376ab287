package consumer

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/stream"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	catchUpsMax = 64 // due streams that one turn reads
	checksMax   = 16 // other passed streams that one round checks for removed records
)

// catchUp is a page of one passed stream.
type catchUp struct {
	page
	stream *passedStream
	jobs   int64 // that the stream has in the queue
	// checkOnly makes no job, and only moves the stream past its removed records.
	checkOnly bool
}

// dueStreams returns the passed streams that have worked off half of their share, the emptiest
// first. Only a round retries a corrupt record.
func dueStreams(t *turn, staging *queue.Staging) (due []catchUp) {
	for _, p := range t.passed {
		if jobs := staging.GroupSize(t.queue, p.route.Text()); jobs <= p.share/2 && (t.inRound || p.corrupt.reason == "") {
			due = append(due, catchUp{stream: p, jobs: jobs})
		}
	}
	slices.SortFunc(due, func(a, b catchUp) int {
		return cmp.Or(cmp.Compare(a.jobs, b.jobs), a.stream.route.Compare(b.stream.route))
	})
	return due[:min(len(due), catchUpsMax)]
}

// withChecks adds the streams that are not due and were read longest ago. A stuck stream is never
// due, and the loss of its records must not stay unreported until it moves again.
func withChecks(t *turn, due []catchUp) []catchUp {
	var others []catchUp
	for _, p := range t.passed {
		if !slices.ContainsFunc(due, func(u catchUp) bool { return u.stream == p }) {
			others = append(others, catchUp{stream: p, checkOnly: true})
		}
	}
	slices.SortFunc(others, func(a, b catchUp) int {
		return cmp.Or(cmp.Compare(a.stream.readAt, b.stream.readAt), a.stream.route.Compare(b.stream.route))
	})
	return append(due, others[:min(len(others), checksMax)]...)
}

// readPassed makes the next jobs of the due streams, without the lock.
func (f *family) readPassed(t *turn) {
	for i := range t.catchUps {
		u := &t.catchUps[i]
		p := u.stream
		room := max(min(2*p.share, f.streamShare(t.definition, t.occupancy, 1))-u.jobs, 1) // a lowered share grows back
		repeated := false
		var err error
		u.progress, u.more, err = t.feed.ReadStream(p.route, p.next, p.end, func(rec *stream.Record) bool {
			repeated = rec.Position >= t.from // a seek has gone back, so the position will meet this record
			return !repeated && !u.checkOnly && int64(len(u.offers)) < room && f.offerJob(t, &u.page, rec)
		})
		u.more = u.more && !repeated
		u.noteCorruption(err)
		if u.stop.awaitsRoom() || t.isLarge() {
			t.catchUps = t.catchUps[:i+1]
			return
		}
	}
}

// catchUp adds the jobs of a passed stream's page, and moves the stream's offset. It reports
// whether that has moved, and why the consumer has no room for more.
func (a *admission) catchUp(u *catchUp) (moved bool, noRoom stop) {
	f, c, p := a.family, a.consumer, u.stream
	a.admit(&u.page, false)
	if len(u.offers) > 0 {
		p.share = a.share(&u.offers[0])
	}
	counted := min(u.progress.Removed, p.counted)
	f.countRemoved(c, u.progress.Removed-counted)
	moved = u.progress.Next != p.next || !u.more
	p.next, p.readAt = u.progress.Next, f.Clock.Now()
	if !u.more {
		p.end = p.next
	}
	p.counted = min(p.counted-counted, p.end-p.next)
	if moved {
		c.passed.markUnsaved(p.route.Path())
		p.corrupt = stop{}
	}
	if u.stop.state != wire.StreamConsumerStateCorrupt {
		return moved, u.stop
	}
	if p.corrupt.reason == "" {
		reason := fmt.Sprintf("offset %d of the passed stream %q: %s", p.next, p.route.Text(), u.stop.reason)
		p.corrupt = stop{state: u.stop.state, reason: reason, since: f.Clock.Now()}
		f.logStop(c, reason)
	}
	return moved, stop{}
}

// forgetCaughtUp removes the streams of a turn that have no passed record left.
func (c *consumer) forgetCaughtUp(t *turn) {
	for i := range t.catchUps {
		if p := t.catchUps[i].stream; p.next == p.end {
			delete(c.passed.byPath, p.route.Path())
		}
	}
}

// catchUpStep returns after how many finished jobs a passed stream may be due.
func (c *consumer) catchUpStep(step int64) int64 {
	for _, p := range c.passed.byPath {
		step = min(step, max(p.share/4, 1))
	}
	return step
}
