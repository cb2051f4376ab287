package stream

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/route"
)

// Salvage repairs the streams of a salvaged copy (ST-16). Every record keeps its offsets, so lost ones leave gaps, which readers pass like
// removed records. Heads, references and counters are rebuilt from the records, and store.StreamGaps tells Check where gaps are in order.
func Salvage(r *store.Repair) {
	s := salvage{Repair: r, resources: map[store.Key]*salvaged{}}
	for _, t := range []store.Table{store.StreamCommits, store.StreamGaps} {
		r.Change(store.Op{Verb: store.DeleteRange, Key: []byte{byte(t)}, Value: []byte{byte(t) + 1}})
	}
	r.Each(store.StreamHeads, func(k store.Key, value []byte) {
		if x, h := s.resource(k), new(head); x != nil && k.Suffix == "" && h.decode(value) {
			x.head, x.hasHead = *h, true
		} else {
			r.Discard(store.StreamHeads, k)
		}
	})
	r.Each(store.StreamTombstones, func(k store.Key, value []byte) {
		if x, h := s.resource(k), new(head); x != nil && k.Suffix == "" && h.decodeTombstone(value) {
			x.raiseTo(*h)
		} else {
			r.Discard(store.StreamTombstones, k)
		}
	})
	r.Each(store.StreamRecords, func(k store.Key, value []byte) {
		if x := s.resource(k); x == nil || !x.add(k, value) {
			r.Discard(store.StreamRecords, k)
		}
	})
	for _, k := range slices.SortedFunc(maps.Keys(s.resources), compareKeys) {
		s.resources[k].finish()
	}
	s.rebuildScopes()
	salvageSettings(r)
}

func compareKeys(a, b store.Key) int {
	return cmp.Or(cmp.Compare(a.Family, b.Family), strings.Compare(a.Name, b.Name))
}

type salvage struct {
	*store.Repair
	resources map[store.Key]*salvaged
}

// salvaged is a resource whose records are being walked.
type salvaged struct {
	*store.Repair
	key store.Key
	head
	hasHead, hasTombstone bool

	records    uint64
	want       offsets // after the last record
	lastMs     uint64
	open       uint64 // records of a commit whose end is yet to come
	unfinished record // the last of them
	gapsBefore uint64
}

// resource returns the resource of a key, or nil if it names none.
func (s *salvage) resource(k store.Key) *salvaged {
	k.Suffix = ""
	if s.resources[k] == nil {
		if _, valid := domain.RouteOf(&route.Stream, k.Name); valid {
			s.resources[k] = &salvaged{Repair: s.Repair, key: k}
		}
	}
	return s.resources[k]
}

// raiseTo takes a tombstone into account, which may be newer than the head.
func (x *salvaged) raiseTo(tombstone head) {
	x.hasTombstone = true
	if x.hasHead && x.next[inResource] > tombstone.first {
		x.first = max(x.first, tombstone.first)
		return
	}
	if x.hasHead && x.first < tombstone.first {
		x.Delete(store.StreamHeads, x.key)
		x.hasHead = false
	}
	if !x.hasHead {
		x.head = tombstone
	}
}

// add takes the next record. False: it is malformed.
func (x *salvaged) add(k store.Key, rec record) bool {
	offset, ok := k.Number()
	if !ok || !rec.whole() {
		return false
	}
	at := rec.offsets([]byte(k.Suffix))
	switch {
	case offset < x.first: // its removal is what was lost
		x.Delete(store.StreamRecords, k)
		return true
	case rec.hasFiles() && rec.files() != domain.SalvagedFiles(x.Repair, store.StreamRecords.Join(k)):
		x.Delete(store.StreamRecords, k) // its file is unknown, and its gap is reported
		return true
	case rec.before(x.lastMs) || at[inArea] < x.want[inArea] || at[inRealm] < x.want[inRealm] || at[global] < x.want[global]:
		return false
	case x.records == 0:
		if x.hasHead {
			x.lose(x.first, offset)
		}
		x.first, x.oldestMs, x.bytes, x.deletedBytes = offset, rec.agesFromMs(), 0, 0
	case at != x.want:
		x.endCommit()
		if offset > x.want[inResource] {
			x.lose(x.want[inResource], offset)
			x.gapsBefore = offset
		}
	}
	x.records++
	x.open++
	x.want, x.lastMs, x.bytes = at.plus(1), rec.agesFromMs(), x.bytes+rec.sizeWithFiles()
	if offset < x.deleted {
		x.deletedBytes = x.bytes
	}
	if rec[endsCommit] == 0 {
		x.unfinished = append(x.unfinished[:0], rec...)
	} else {
		x.unfinished = nil
		x.endCommit()
	}
	return true
}

// endCommit writes the references to the open records. If their commit has lost its end, the last of them becomes that.
func (x *salvaged) endCommit() {
	if x.open == 0 {
		return
	}
	c := reference{count: x.open, path: x.key.Name}
	for a, next := range x.want {
		c.last[a] = next - 1
	}
	if x.unfinished != nil {
		x.unfinished[endsCommit] = 1
		x.Set(store.StreamRecords.At(x.key.Family, c.path, c.last[inResource]), x.unfinished)
	}
	for a := range inResource {
		x.Set(c.key(x.key.Family, a), c.encode())
	}
	x.open, x.unfinished = 0, nil
}

// lose reports the records with from <= offset < to, apart from those that were deleted.
func (x *salvaged) lose(from, to uint64) {
	if from = max(from, x.deleted); from < to {
		x.Lost(x.key.Family, "%q offsets %d to %d", "stream://"+x.key.Name, from, to-1)
	}
}

// finish writes the head.
func (x *salvaged) finish() {
	x.endCommit()
	switch end := x.next[inResource]; {
	case x.records == 0 && !x.hasHead:
		return
	case x.records == 0:
		x.lose(x.first, end)
		x.first, x.bytes, x.deletedBytes = end, 0, 0
	case x.want[inResource] < end:
		x.lose(x.want[inResource], end)
		x.gapsBefore = end
	default:
		x.next, x.newestMs = x.want, x.lastMs
	}
	x.Set(store.StreamHeads.Join(x.key), x.encode())
	if x.gapsBefore > 0 {
		x.Set(store.StreamGaps.Join(x.key), store.AppendNumbers(nil, x.gapsBefore))
	}
}

// rebuildScopes writes the counters, and notes how many offsets of each scope belong to no known resource.
func (s *salvage) rebuildScopes() {
	used, reached, counted := offsetCounts{}, offsetCounts{}, map[store.Key]bool{}
	for k, x := range s.resources {
		used.add(k.Family, k.Name, x.next[inResource])
		for a := range inResource {
			scope := store.Key{Family: k.Family, Name: a.name(k.Name)}
			reached[scope], counted[scope] = max(reached[scope], x.next[a]), counted[scope] || x.hasTombstone
		}
	}
	s.Each(store.StreamScopes, func(k store.Key, value []byte) {
		var next uint64
		if _, ok := store.ReadNumbers(value, &next); ok && next > 0 && k.Suffix == "" && isScope(k.Name) {
			reached[k], counted[k] = max(reached[k], next), true
		} else {
			s.Discard(store.StreamScopes, k)
		}
	})
	for _, k := range slices.SortedFunc(maps.Keys(reached), compareKeys) {
		if counted[k] {
			s.Set(store.StreamScopes.Join(k), store.AppendNumbers(nil, reached[k]))
		}
		if reached[k] <= used[k] {
			continue
		}
		s.Set(store.StreamGaps.Join(k), store.AppendNumbers(nil, reached[k]-used[k]))
		if k.Name == "" {
			s.Lost(k.Family, "%d stream offsets belong to no known stream", reached[k]-used[k])
		}
	}
}

// isScope reports whether a name is that of an area, a realm or the family, and not a path.
func isScope(name string) bool { return strings.Count(name, "/") < int(inArea) }

// gapsBefore returns the offset before which a salvage has found records of a resource missing, or 0.
func (f *family) gapsBefore(path string) (offset uint64, err error) {
	value, _, err := f.Store.Get(store.StreamGaps.Key(f.Number, path, nil))
	store.ReadNumbers(value, &offset)
	return offset, err
}

// addLostOffsets counts the offsets whose resources a salvage has not found.
func (d *Domain) addLostOffsets(given offsetCounts) error {
	return d.Store.Each(store.StreamGaps, func(k store.Key, value []byte) bool {
		var n uint64
		rest, ok := store.ReadNumbers(value, &n)
		if isScope(k.Name) {
			given[k] += n
		}
		return ok && len(rest) == 0
	})
}
