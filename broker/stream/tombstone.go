package stream

import (
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// An evicted resource leaves a tombstone: its last head, and the counters of its area, its realm and the family. Tombstones are not loaded,
// so they take no memory; a request that names something outside memory looks for one, without the lock. They are never removed, and a
// head overrides the tombstone of its name. So all stored offsets only grow, and the largest that a lookup meets is the right one.

// past is how far the offsets of a resource or scope have come.
type past struct {
	axis axis
	name string
	seen uint64 // evictions before the lookup began

	head   head               // of a resource; zero if it never had records
	scopes [inResource]uint64 // next offsets: of the resource's scopes, or of the scope itself
}

// end returns the next offset on the axis.
func (p *past) end() uint64 {
	if p.axis == inResource {
		return p.head.next[inResource]
	}
	return p.scopes[p.axis]
}

// nameOn returns the name of what the lookup needs on an axis. False: it needs nothing there.
func (p *past) nameOn(a axis) (string, bool) {
	if p.axis == inResource {
		return a.name(p.name), true
	}
	return p.name, a == p.axis
}

func (p *past) raiseHead(h head) {
	if next := p.head.next[inResource]; h.next[inResource] > next || h.next[inResource] == next && h.deleted > p.head.deleted {
		p.head = h
	}
}

// eviction is one resource that has left memory.
type eviction struct {
	past
	written bool
}

// evictions are the latest ones of a family. They cover tombstones that are not written yet, or that a lookup was too early to find.
type evictions struct {
	stored  bool // the family has tombstones
	queue   domain.Queue[*eviction]
	byName  map[string]*eviction // the latest of each resource, area and realm
	dropped uint64               // from the queue
}

// evictionsKept is how many written evictions stay in memory. A lookup that takes longer than so many is rejected as busy.
const evictionsKept = bounds.StorageSliceMax

const textLookupLate = "streams were removed faster than this one could be looked up"

// bury stores the tombstone of a resource that has left memory. It has only durable offsets, which no crash can reuse.
func (f *family) bury(r *resource) {
	path, recent := r.route.Path(), &f.evictions
	e := &eviction{past: past{axis: inResource, name: path, head: r.head}, written: !r.hasHead}
	for a, s := range r.scopes {
		e.scopes[a] = s.readable
	}
	for a := inRealm; a <= inResource; a++ {
		recent.byName[a.name(path)] = e
	}
	recent.queue.Push(e)
	if e.written {
		recent.trim()
		return
	}
	var batch store.Batch
	batch.Delete(store.StreamHeads.Key(f.Number, path, nil))
	batch.Set(store.StreamTombstones.Key(f.Number, path, nil), r.encode())
	for a := range inResource {
		batch.Set(store.StreamScopes.Key(f.Number, a.name(path), nil), store.AppendNumbers(nil, e.scopes[a]))
	}
	recent.stored = true
	f.Submit(batch, store.Buffered, func() {
		e.written = true
		recent.trim()
	})
}

func (recent *evictions) trim() {
	for recent.queue.Len() > evictionsKept && (*recent.queue.First()).written {
		e := recent.queue.Pop()
		recent.dropped++
		for a := inRealm; a <= inResource; a++ {
			if name := a.name(e.name); recent.byName[name] == e {
				delete(recent.byName, name)
			}
		}
	}
}

// raise adds what the evictions know. False: some that the lookup may have missed in the store are forgotten.
func (recent *evictions) raise(p *past) bool {
	if len(recent.byName) == 0 {
		return true
	}
	for a := inRealm; a <= inResource; a++ {
		name, needed := p.nameOn(a)
		switch e := recent.byName[name]; {
		case !needed || e == nil:
		case a == inResource:
			p.raiseHead(e.head)
		default:
			p.scopes[a] = max(p.scopes[a], e.scopes[a])
		}
	}
	return recent.dropped <= p.seen
}

// beginLookup starts to find the past of a name, and reports whether readPast must follow.
func (f *family) beginLookup(a axis, name string) (p past, read bool) {
	recent := &f.evictions
	p = past{axis: a, name: name, seen: recent.dropped + uint64(recent.queue.Len())}
	if f.inMemory(a, name) {
		return p, false
	}
	recent.raise(&p)
	return p, recent.stored
}

func (f *family) inMemory(a axis, name string) (found bool) {
	if a != inResource {
		return f.scopes[name] != nil
	}
	_, found = f.resources.Get(name)
	return found
}

// readPast adds what the store knows. It runs without the lock, and an error is corruption.
func (f *family) readPast(p *past) error {
	for a := inRealm; a < inResource; a++ {
		if name, needed := p.nameOn(a); needed {
			next, err := f.readCounter(name)
			if err != nil {
				return err
			}
			p.scopes[a] = max(p.scopes[a], next)
		}
	}
	if p.axis != inResource {
		return nil
	}
	key := store.StreamTombstones.Key(f.Number, p.name, nil)
	value, found, err := f.Store.Get(key)
	if !found {
		return err
	}
	var h head
	if !h.decodeTombstone(value) {
		return f.Store.Corrupt(key)
	}
	p.raiseHead(h)
	return nil
}

// readCounter returns the stored counter of a scope, or 0. A head in the scope may be further.
func (f *family) readCounter(name string) (next uint64, err error) {
	key := store.StreamScopes.Key(f.Number, name, nil)
	value, found, err := f.Store.Get(key)
	if !found {
		return 0, err
	}
	if rest, ok := store.ReadNumbers(value, &next); !ok || len(rest) > 0 {
		return 0, f.Store.Corrupt(key)
	}
	return next, nil
}

// finishLookup makes a past current. False: it cannot be trusted, and the request must be rejected with textLookupLate.
func (f *family) finishLookup(p *past) bool {
	return f.inMemory(p.axis, p.name) || f.evictions.raise(p)
}

// lookUp calls use under the lock with the past of a name, which matters only if the name is not in memory then. If it must read the
// store, it does so on the caller's goroutine once the lock is released, so a session's requests keep their order.
func (f *family) lookUp(s peer.Session, call peer.Call, a axis, name string, use func(past)) {
	p, read := f.beginLookup(a, name)
	if !read {
		use(p)
		return
	}
	stored := p
	f.Then(func() {
		if f.readPast(&stored) != nil {
			f.ReplyCorrupt(s, call, "the offsets of a removed stream")
			return
		}
		f.Do(func() {
			if f.finishLookup(&stored) {
				use(stored)
			} else {
				f.ReplyError(s, call, wire.CodeStreamBusy, textLookupLate)
			}
		})
	})
}
