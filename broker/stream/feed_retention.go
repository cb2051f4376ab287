package stream

import (
	"sort"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// Survey finds how near retention is to the records that a feed has not read. Each stream has its
// own limits, so it visits them all, a slice at a time. The zero value begins at the first.
type Survey struct {
	// Used is the largest part of a stream's age or size limit that its unread records take. At 1
	// retention removes the first of them. The part of a size is estimated from samples.
	Used float64
	from string // path
}

// unreadStream is a stream with retention whose last record a feed has not read.
type unreadStream struct {
	route             pattern.Route
	rule              Rule
	first, end, bytes uint64 // of its synced records
	passedFrom        uint64 // its records are unread from this offset on, even before the position
}

// sizeSamples is how many unread records are read to estimate their size.
const sizeSamples = 8

// Survey continues a survey for a position, and reports whether it is complete. budget limits the
// streams that it visits, and roughly the records that it reads. passedFrom returns, for a path, the
// offset from which the position has left records unread, or math.MaxUint64. The caller holds no lock.
func (x *Feed) Survey(s *Survey, position uint64, passedFrom func(string) uint64, budget int) (complete bool) {
	var found []unreadStream
	x.family.Do(func() { found, s.from = x.unreadStreams(s.from, position, passedFrom, budget) })
	probe := prober{Feed: x, position: position}
	for _, u := range found {
		if probe.reads >= budget {
			s.from = u.route.Path()
			break
		}
		s.Used = max(s.Used, min(probe.used(u), 1))
	}
	return s.from == ""
}

// unreadStreams visits the streams of the scope from a path on. next is empty after the last one.
func (x *Feed) unreadStreams(
	from string, position uint64, passedFrom func(string) uint64, most int,
) (found []unreadStream, next string) {
	f, prefix := x.family, x.name
	if len(f.domain.rules) == 0 && f.settings.empty() {
		return nil, ""
	}
	if x.axis == inRealm || x.axis == inArea {
		prefix += "/"
	}
	f.resources.Ascend(max(from, prefix), func(path string, r *resource) bool {
		if !strings.HasPrefix(path, prefix) || x.axis == inResource && path != prefix {
			return false
		}
		if most == 0 {
			next = path
			return false
		}
		most--
		passed := passedFrom(path)
		if r.next[x.axis] <= position && r.readable <= passed || r.start() >= r.readable || !x.filed.Selector.Matches(r.route) {
			return true
		}
		if rule := f.rule(r.route); rule.Age > 0 || rule.Bytes > 0 {
			bytes := r.bytes - r.unflushed - r.deletedBytes
			found = append(found, unreadStream{r.route, rule, r.start(), r.readable, bytes, passed})
		}
		return true
	})
	return found, next
}

// prober reads single records for a survey.
type prober struct {
	*Feed
	position uint64
	reads    int
}

// unread returns a record that the feed has not read. Otherwise, and for one that is removed or
// corrupt, it returns nil.
func (p *prober) unread(u unreadStream, offset uint64) record {
	p.reads++
	key := store.StreamRecords.At(p.family.Number, u.route.Path(), offset)
	if rec, found, _ := p.family.record(key); found && (offset >= u.passedFrom || rec.offsets(key)[p.axis] >= p.position) {
		return rec
	}
	return nil
}

// firstUnread searches from the end, so its cost depends on the unread records alone.
func (p *prober) firstUnread(u unreadStream) uint64 {
	if p.axis == inResource {
		return min(max(u.first, p.position), u.end)
	}
	low, high := u.first, u.end
	for step := uint64(1); step <= high-low; step *= 2 {
		if p.unread(u, high-step) == nil {
			low = high - step + 1
			break
		}
		high -= step
	}
	return low + uint64(sort.Search(int(high-low), func(i int) bool { return p.unread(u, low+uint64(i)) != nil }))
}

// used returns Survey.Used for one stream.
func (p *prober) used(u unreadStream) (used float64) {
	first := p.firstUnread(u)
	oldest := p.unread(u, first)
	if oldest == nil || first >= u.end {
		return 0
	}
	if u.rule.Age > 0 {
		now, future := p.family.domain.retentionTime()
		age := now.Sub(time.UnixMilli(int64(horizon{future: future}.agesFrom(oldest))))
		used = float64(age) / float64(u.rule.Age)
	}
	if u.rule.Bytes > 0 {
		used = max(used, p.unreadBytes(u, first)/float64(u.rule.Bytes))
	}
	return used
}

// unreadBytes estimates the size of the records from an offset on. It takes the larger of their
// sampled size and the stream's average, because a late warning is worse than an early one.
func (p *prober) unreadBytes(u unreadStream, first uint64) float64 {
	count := u.end - first
	samples, sampled := min(count, sizeSamples), uint64(0)
	for i := range samples {
		if rec := p.unread(u, first+i*count/samples); rec != nil {
			sampled += rec.sizeWithFiles()
		}
	}
	each := max(float64(sampled)/float64(samples), float64(u.bytes)/float64(u.end-u.first))
	return min(each*float64(count), float64(u.bytes))
}
