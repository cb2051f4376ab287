package stream

import (
	"strings"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/route"
)

// A gap is a range of a scope's offsets whose records are removed, so that nothing says which streams they belonged
// to. A stream loses only its oldest records. It therefore has none in a gap if it has lost no record, or if its last
// record or its first surviving record is before the gap. A FETCH with a route filter and fail_on_removed passes the
// gaps for which that holds for every matching stream (S-75).

// gapStreamsMax is the number of streams in a scope, deleted ones included, above which no gap is checked.
const gapStreamsMax = bounds.StorageSliceMax

// hasRouteFilter reports whether the selector skips some routes of its scope.
func (p *page) hasRouteFilter() bool { return p.mask.Literals() > int(p.axis) }

// gatherPassingGaps gathers a page as if its gaps belonged to other routes, and gathers it again if that cannot be
// proved. The proof comes after the read, so that it also covers records that are removed during the read. A proof for
// the first gap holds for all later ones.
func (p *page) gatherPassingGaps() {
	unread := *p
	p.passesGaps = true
	p.gather()
	if p.hasGap && !p.lostNothingFrom(p.firstGap) {
		p.release()
		*p = unread
		p.gather()
	}
}

// passGap moves a FETCH over the gap before an offset, if there is one. It returns false if the page ends before the gap.
func (p *page) passGap(to uint64) bool {
	if p.fetch == nil || to <= p.next {
		return true
	}
	if p.removed > 0 {
		return p.passRemoved(to)
	}
	if !p.hasGap {
		p.hasGap, p.firstGap = true, p.next
	}
	if !p.passesGaps {
		return p.passRemoved(to)
	}
	p.next = to
	return true
}

// lostNothingFrom reports whether it is certain that no matching stream has had a record removed at or after an offset
// of the scope. Expired records that are still stored do not count, because a page meets them. It runs without the lock.
func (p *page) lostNothingFrom(offset uint64) bool {
	f := p.family
	proof := gapProof{page: p, offset: offset, budget: gapStreamsMax}
	if p.axis != global {
		proof.prefix = p.axis.name(p.mask.String()) + "/"
	}
	// Memory comes first, because a stream that is evicted between the two steps would otherwise be missed by both.
	var listed bool
	f.Do(func() { listed = proof.listSuspects() })
	return listed && !f.mayHaveSalvageGaps() && proof.checkTombstones() && proof.checkSuspects()
}

// gapProof is the state of lostNothingFrom. Each of its steps returns false when in doubt.
type gapProof struct {
	page     *page
	offset   uint64
	prefix   string   // Every path of the scope begins with it.
	budget   int      // This many more streams may be examined.
	suspects [][]byte // These are the keys of the first surviving records that must be before the offset.
}

// listSuspects examines the streams in memory and the latest evictions, whose tombstones may not be written yet. It runs
// under the lock.
func (g *gapProof) listSuspects() bool {
	f, a := g.page.family, g.page.axis
	certain := true
	f.resources.Ascend(g.prefix, func(path string, r *resource) bool {
		if !strings.HasPrefix(path, g.prefix) {
			return false
		}
		g.budget--
		if r.start() > 0 && r.next[a] > g.offset && g.page.mask.Matches(r.route) {
			certain = r.start() < r.next[inResource]
			g.suspects = append(g.suspects, r.key(f, r.start()))
		}
		return certain && g.budget >= 0
	})
	if !certain || g.budget < 0 || f.evictions.queue.Len() > evictionsKept+gapStreamsMax {
		return false
	}
	for name, e := range f.evictions.byName {
		if name == e.name && strings.HasPrefix(name, g.prefix) && !g.clearsEmptied(name, &e.head) {
			return false
		}
	}
	return true
}

// clearsEmptied reports whether a stream that has lost all its records ends before the offset or does not match.
func (g *gapProof) clearsEmptied(path string, h *head) bool {
	if h.next[g.page.axis] <= g.offset {
		return true
	}
	r, valid := domain.RouteOf(&route.Stream, path)
	return valid && !g.page.mask.Matches(r)
}

// checkTombstones examines the streams of the scope that have left memory.
func (g *gapProof) checkTombstones() bool {
	f := g.page.family
	var corrupt error
	for key, value := range f.Store.Scan(store.StreamTombstones.Key(f.Number, g.prefix, nil), []byte{byte(store.StreamTombstones) + 1}, false, &corrupt) {
		k := store.Split(key)
		if k.Family == 0 {
			return false
		}
		if k.Family != f.Number || !strings.HasPrefix(k.Name, g.prefix) {
			break
		}
		g.budget--
		var h head
		if g.budget < 0 || !h.decodeTombstone(value) || !g.clearsEmptied(k.Name, &h) {
			return false
		}
	}
	return corrupt == nil
}

// checkSuspects reports whether the first surviving record of each suspect is before the offset.
func (g *gapProof) checkSuspects() bool {
	for _, key := range g.suspects {
		rec, found, err := g.page.family.record(key)
		if err != nil || !found || rec.offsets(key)[g.page.axis] >= g.offset {
			return false
		}
	}
	return true
}

// mayHaveSalvageGaps reports whether a salvage may have found records of the family missing, which need not be the
// oldest of their streams.
func (f *family) mayHaveSalvageGaps() bool {
	var corrupt error
	for key := range f.Store.Scan(store.StreamGaps.Key(f.Number, "", nil), []byte{byte(store.StreamGaps) + 1}, false, &corrupt) {
		return store.Split(key).Family <= f.Number
	}
	return corrupt != nil
}
