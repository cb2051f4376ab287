package domain

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// StoredTraits describe the key `stored` of a domain's file.
type StoredTraits struct {
	LimitName string
	Limit     int64 // of a family's routes with a value
	Valid     func(value []byte) bool
}

// Stored is a State with one durable value for each route, up to a limit. All values are also in memory.
//
// The changes of one command or callback are stored together. Its output, and all later output of
// the family, waits until they are durable. They are undone if the command returns an error, or if
// the store rejects one of them; the request then fails with the store's reason, whatever the command
// returns. Live state is never undone, so change it last.
type Stored[V any] struct {
	kit    *Kit
	encode func(value *V, dst []byte) ([]byte, error)
	decode func(value []byte) (V, error)
}

// NewStored returns a family's stored values. The generated package kit calls it.
func NewStored[V any](k *Kit, encode func(*V, []byte) ([]byte, error), decode func([]byte) (V, error)) *Stored[V] {
	if k.base.traits.Stored == nil {
		panic("domain: stored values need the generated traits of a domain with the key stored")
	}
	return &Stored[V]{k, encode, decode}
}

// Get returns a copy of a route's value, or the zero value if it has none.
func (t *Stored[V]) Get(r pattern.Route) V {
	value, _ := t.Lookup(r)
	return value
}

// Lookup is Get, and also reports whether the route has a value.
func (t *Stored[V]) Lookup(r pattern.Route) (value V, found bool) {
	encoded, found := t.kit.values[r.Path()]
	if found {
		value, _ = t.decode(encoded) // Put or the load has validated it
	}
	return value, found
}

// All yields the routes that have a value, ordered by path, each with a copy of its value. scheme is
// the domain's grammar, such as &route.Gate; a route that it does not accept is left out. The loop
// may call Put and Delete, and does not visit the routes that it adds.
func (t *Stored[V]) All(scheme *pattern.Grammar) iter.Seq2[pattern.Route, V] {
	return func(yield func(pattern.Route, V) bool) {
		for _, path := range slices.Sorted(maps.Keys(t.kit.values)) {
			r, valid := RouteOf(scheme, path)
			if !valid {
				continue
			}
			if value, found := t.Lookup(r); found && !yield(r, value) {
				return
			}
		}
	}
}

// Put sets a route's value. It changes nothing and returns false if the route is new and the table
// is full, or if the store rejects the change, as it does a value beyond the limits of its fields.
// A quota and the disk's reserve reject only a new route or a larger value.
func (t *Stored[V]) Put(r pattern.Route, value V) bool {
	k := t.kit
	k.requireStep("Put")
	if r.Path() == "" { // no request could read or delete the value
		panic("domain: Put was called with the zero Route; check the error of ParseRoute")
	}
	if k.values[r.Path()] == nil && int64(len(k.values)) >= k.base.traits.Stored.Limit {
		return false
	}
	encoded, err := t.encode(&value, []byte{})
	if err == nil {
		_, err = t.decode(encoded) // a row that does not load would keep the broker from starting
	}
	if err != nil {
		k.step.rejected = cmp.Or(k.step.rejected, "the value cannot be stored: "+err.Error())
		return false
	}
	return k.change(r.Path(), encoded)
}

// Delete removes a route's value, if it has one. It returns false if the store rejects the change,
// which a quota or the disk's reserve does not cause.
func (t *Stored[V]) Delete(r pattern.Route) bool {
	t.kit.requireStep("Delete")
	return t.kit.values[r.Path()] == nil || t.kit.change(r.Path(), nil)
}

// Usage is part of State.
func (t *Stored[V]) Usage(use Use) { t.kit.Usage(use) }

// change adds a route's new value to the step, or its removal for nil, unless the store rejects it.
func (k *Kit) change(path string, value []byte) bool {
	s, key, need := &k.step, k.rowKey(valueSuffix+path), store.Adding
	if s.rejected != "" {
		return false
	}
	if old := k.values[path]; old != nil && len(value) <= len(old) {
		need = store.Removing
	}
	if value == nil {
		s.batch.DeleteSized(key, len(k.values[path]))
	} else {
		s.batch.Set(key, value)
	}
	s.bytes += int64(len(key)+len(value)) + CommandOverhead
	s.rejected = cmp.Or(k.storeRefusal(need), k.base.Store.NoRoom(s.batch))
	if s.bytes > bounds.DomainBatchBytesMax {
		s.rejected = "the changes of one request exceed domain_batch_bytes_max"
	}
	if s.rejected != "" {
		return false
	}
	path = strings.Clone(path)
	s.undo = append(s.undo, earlierValue{path, k.values[path]})
	k.setValue(path, value)
	return true
}

func (k *Kit) setValue(path string, value []byte) {
	if value == nil {
		delete(k.values, path)
	} else {
		k.values[path] = value
	}
}

// storeRefusal returns why the family cannot write now, or the empty string. It reads nothing from
// the disk.
func (k *Kit) storeRefusal(need store.Need) string {
	if reason := k.noRoom.Load(); reason != nil && need == store.Adding {
		return *reason
	}
	return k.base.Store.Recheck(need)
}

// measureRoom notes whether the disk and the family's quota allow more data. It may read the disk,
// so the caller holds no lock.
func (k *Kit) measureRoom() {
	if reason := k.base.Store.Refusal(store.Adding); reason != "" {
		k.noRoom.Store(new(reason))
	} else {
		k.noRoom.Store(nil)
	}
}
