package stream

import (
	"container/list"
	"sync/atomic"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// scope is an area, a realm or the family. An area or realm is in memory while one of its resources is.
type scope struct {
	next, readable uint64        // behind the last accepted and the last flushed record
	floor          atomic.Uint64 // no reference is in front of it, as readers have found
	resources      int
}

// resource is a stream in memory: one that exists, or that an append session or an unfinished deletion needs.
type resource struct {
	head                       // of what is accepted
	readable, unflushed uint64 // offset behind the last flushed record, and the bytes from there on
	route               pattern.Route
	scopes              [inResource]*scope
	hint                *hint // nil in a quiet time

	session   *appender // the open append session
	writing   int       // changes that are submitted and not done
	admitting bool      // its waiting writers are being started
	waking    bool      // it is in followers.news

	hidden    uint64 // a durable deletion ends here, and retention has yet to remove its records; 0 if none does
	expiry    int64  // Unix second under which it is in aging, or 0
	inBacklog bool
	corrupt   bool // retention has met corruption, and leaves it alone until the next start

	hasHead bool // store.StreamHeads has its row
	counted bool // in family.existing
	class   class
	empty   *list.Element // in family.empty
}

func (r *resource) key(f *family, offset uint64) []byte {
	return store.StreamRecords.At(f.Number, r.route.Path(), offset)
}

func (r *resource) save(f *family, batch *store.Batch) {
	batch.Set(store.StreamHeads.Key(f.Number, r.route.Path(), nil), r.encode())
	r.hasHead = true
}

// class is how a resource counts for streams_per_family_max and stream_family_bytes_max (S-77).
type class uint8

const (
	passing  class = iota // it has no records, but a deletion or a write still needs it
	occupied              // it has records or an append session
	vacant                // it exists without records, and yields its slot to a new resource
	classes
)

// usage is what resources take of the family's two limits.
type usage struct{ count, bytes int64 }

func usageOf(r pattern.Route) usage { return usage{1, int64(len(r.Text()))} }

func (u usage) plus(v usage) usage  { return usage{u.count + v.count, u.bytes + v.bytes} }
func (u usage) minus(v usage) usage { return usage{u.count - v.count, u.bytes - v.bytes} }

// exceeded names the limit that a usage is over, or returns the empty string.
func (f *family) exceeded(u usage) string {
	switch {
	case u.count > f.Limits.StreamsPerFamilyMax:
		return "streams_per_family_max is reached"
	case u.bytes > f.Limits.StreamFamilyBytesMax:
		return "stream_family_bytes_max is reached"
	}
	return ""
}

// noSlot returns why further resources cannot get records or an append session, or the empty string.
func (f *family) noSlot(wanted usage) string {
	if waiting := f.usage[passing]; waiting.count > bounds.StorageSliceMax && f.exceeded(waiting) != "" {
		return "too many deleted streams still have records to remove"
	}
	return f.exceeded(f.usage[occupied].plus(wanted))
}

// hasSlot reports whether a resource, which may be nil, counts for the limits already.
func (r *resource) hasSlot() bool { return r != nil && r.class == occupied }

// create puts a resource into memory, with the offsets that its name has reached. The caller must call review.
func (f *family) create(route pattern.Route, p past) *resource {
	r := &resource{route: route, head: p.head, readable: p.head.next[inResource]}
	for a := range inResource {
		name := a.name(route.Path())
		if f.scopes[name] == nil {
			f.scopes[name] = &scope{next: p.scopes[a], readable: p.scopes[a]}
		}
		r.scopes[a] = f.scopes[name]
		r.scopes[a].resources++
	}
	f.resources.Set(route.Path(), r)
	f.usage[passing] = f.usage[passing].plus(usageOf(route))
	return r
}

// review follows every change of a resource. It counts the resource anew, and evicts one that does not exist once nothing needs it.
func (f *family) review(r *resource) {
	if unneeded := f.classify(r); unneeded && !r.exists() {
		f.evict(r)
	}
}

// classify is review without the eviction. It reports whether the resource has no stored records and is not in use.
func (f *family) classify(r *resource) (unneeded bool) {
	next := r.next[inResource]
	unneeded = r.first == next && r.session == nil && r.writing == 0 && !r.admitting && !r.inBacklog && r.hidden == 0
	switch {
	case r.start() < next || r.session != nil:
		f.count(r, occupied, r.exists())
	case unneeded && r.exists():
		f.count(r, vacant, true)
	default:
		f.count(r, passing, r.exists())
	}
	return unneeded
}

func (f *family) count(r *resource, c class, exists bool) {
	if exists && !r.counted {
		f.existing++
	} else if !exists && r.counted {
		f.existing--
	}
	r.counted = exists
	if c == r.class {
		return
	}
	f.usage[r.class] = f.usage[r.class].minus(usageOf(r.route))
	f.usage[c] = f.usage[c].plus(usageOf(r.route))
	if r.class == vacant {
		f.empty.Remove(r.empty)
		r.empty = nil
	} else if c == vacant {
		r.empty = f.empty.PushBack(r)
	}
	r.class = c
}

// evictVacant evicts the resources that have been empty for longest, while the family is over a limit.
func (f *family) evictVacant() {
	for n := 0; n < bounds.StorageSliceMax && f.empty.Len() > 0 && f.exceeded(f.usage[occupied].plus(f.usage[vacant])) != ""; n++ {
		f.evict(f.empty.Front().Value.(*resource))
	}
}

// evict takes a resource without records out of memory, and leaves a tombstone in place of its head.
func (f *family) evict(r *resource) {
	path := r.route.Path()
	f.count(r, passing, false)
	f.usage[passing] = f.usage[passing].minus(usageOf(r.route))
	f.resources.Delete(path)
	f.aging.Delete(r)
	for a, s := range r.scopes {
		s.resources--
		if s.resources == 0 && axis(a) != global {
			delete(f.scopes, axis(a).name(path))
		}
	}
	f.bury(r)
}
