package consumer

import (
	"maps"
	"slices"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// passedStream is a stream whose records the consumer's position has passed without making jobs,
// because the stream had its share of the window (S-98). Every record of the stream before the
// position has a job, or lies from next to end. The position passes its later records too, until
// the consumer has caught up, so the jobs keep their order.
type passedStream struct {
	route     pattern.Route
	next, end uint64 // offsets in the stream
	counted   uint64 // offsets between them that the position has already counted as removed

	// These are not stored.
	removedAt uint64 // the consumer's removed offsets when end was set
	share     int64  // of the window, when the stream last had a record to add
	corrupt   stop   // why its next record cannot become a job
	readAt    clock.Instant
}

// unread returns how many offsets the consumer has to catch up on.
func (p *passedStream) unread() uint64 { return p.end - p.next - p.counted }

// passedStreams are those of one consumer. A turn reads byPath without the lock, so a request
// replaces the map and its entries instead of changing them.
type passedStreams struct {
	byPath  map[string]*passedStream
	unsaved map[string]struct{} // paths whose rows are out of date
}

func (s *passedStreams) markUnsaved(path string) {
	if s.unsaved == nil {
		s.unsaved = map[string]struct{}{}
	}
	s.unsaved[path] = struct{}{}
}

// mayPass reports whether a consumer may pass one more stream than it has and plans. A consumer of
// one stream has no other to reach.
func (f *family) mayPass(c *consumer, planned int) bool {
	return c.feed.HasManyStreams() && int64(len(c.passed.byPath)+planned) < f.Limits.StreamConsumerPassedStreamsMax
}

// pass notes that the position passes a record without making its job.
func (c *consumer) pass(o *offer, share int64) {
	path, removed := o.route.Path(), c.progress.Removed+o.before.Removed
	p := c.passed.byPath[path]
	switch {
	case p == nil:
		if c.passed.byPath == nil {
			c.passed.byPath = map[string]*passedStream{}
		}
		p = &passedStream{route: o.route.Clone(), next: o.offset, share: share}
		c.passed.byPath[p.route.Path()] = p
	case o.offset < p.end: // a seek has gone back
		p.next, p.counted = min(p.next, o.offset), 0
	case len(c.filter.Clauses) == 0: // so a gap is what the position has found removed, or a seek's
		p.counted += min(o.offset-p.end, removed-p.removedAt)
	}
	p.end, p.removedAt = o.offset+1, removed
	c.passed.markUnsaved(p.route.Path())
}

// keepOnly applies a request. keep gets a copy of each stream, and may change it.
func (s *passedStreams) keepOnly(keep func(*passedStream) bool) {
	kept := map[string]*passedStream{}
	for path, old := range s.byPath {
		if p := *old; keep(&p) && p.next < p.end {
			kept[path] = &p
		}
		s.markUnsaved(path)
	}
	s.byPath = kept
}

// clear forgets all streams.
func (s *passedStreams) clear() { s.keepOnly(func(*passedStream) bool { return false }) }

// skipCorrupt moves each stream that has stopped at a corrupt record past it.
func (s *passedStreams) skipCorrupt() {
	s.keepOnly(func(p *passedStream) bool {
		if p.corrupt.reason != "" {
			p.next, p.corrupt = p.next+1, stop{}
			p.counted = min(p.counted, p.end-p.next)
		}
		return true
	})
}

// save adds the changed rows to a batch, which must also have the position.
func (s *passedStreams) save(batch *store.Batch, family uint32, queue string) {
	if len(s.unsaved) == 0 {
		return
	}
	for _, path := range slices.Sorted(maps.Keys(s.unsaved)) {
		if p := s.byPath[path]; p != nil {
			batch.Set(passedKey(family, queue, path), p.encode())
		} else {
			batch.Delete(passedKey(family, queue, path))
		}
	}
	s.unsaved = nil
}

// passedSummary describes the passed streams of a consumer.
type passedSummary struct {
	unread   uint64
	furthest *passedStream // has the most unread offsets
	corrupt  stop          // of one of them
}

func (s *passedStreams) summary() (sum passedSummary) {
	for _, p := range s.byPath {
		sum.unread += p.unread()
		if most := sum.furthest; most == nil || p.unread() > most.unread() ||
			p.unread() == most.unread() && p.route.Compare(most.route) < 0 {
			sum.furthest = p
		}
		if p.corrupt.reason > sum.corrupt.reason {
			sum.corrupt = p.corrupt
		}
	}
	return sum
}

// shownStop returns why a consumer does not read, or else why one of its passed streams does not.
func (c *consumer) shownStop() stop {
	if c.stop.reason != "" {
		return c.stop
	}
	return c.passed.summary().corrupt
}
