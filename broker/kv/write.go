package kv

import (
	"fmt"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A write without a transaction has three steps, which WRITE and a commit's parts share: check changes nothing, apply cannot
// fail and fills a batch in the same critical section, and publish follows when that batch is done.

// Verb is what a Mutation does.
type Verb uint8

// The verbs. The first three have the values of wire.KVVerb.
const (
	Put       = Verb(wire.KVVerbPut)
	Insert    = Verb(wire.KVVerbInsert)
	Remove    = Verb(wire.KVVerbRemove)
	Check     = Remove + 1 // only tests the condition
	Increment = Check + 1
)

// Mutation describes a write of one key.
type Mutation struct {
	Verb        Verb
	Key, Value  []byte
	Files       store.Files // of a put or insert
	TTLMs       uint64      // 0: none
	Conditional bool
	IfVersion   uint64 // 0: the key must be absent
	Amount      int64  // of an increment
}

// write is a valid Mutation that owns its bytes.
type write struct {
	Mutation
	route  pattern.Route
	key    []byte  // in store.KVRows
	stored []byte  // the row without a time to live, which Value is part of
	cell   *cell   // while it is pinned
	after  row     // what apply has made of the key
	holder *holder // of a put that keeps its hold

	// Of an increment, from check.
	before row
	sum    int64
}

// valueRoom returns the most bytes that a value can have inline.
func valueRoom(routeBytes int, key []byte) int { return bounds.KVValueBytesMax - routeBytes - len(key) }

// checkFiles returns why a mutation cannot have its files, or the empty string.
func (m *Mutation) checkFiles(routeBytes int) string {
	if m.Files.Any() && m.Verb != Put && m.Verb != Insert {
		return "only a put or an insert takes files"
	}
	return domain.CheckItem(m.Files, len(m.Value), valueRoom(routeBytes, m.Key))
}

// checkKey returns why a key is too long, or the empty string.
func (d *Domain) checkKey(key []byte) string {
	if int64(len(key)) > d.Limits.KVKeyBytesMax {
		return fmt.Sprintf("the key has %d bytes, and kv_key_bytes_max is %d", len(key), d.Limits.KVKeyBytesMax)
	}
	return ""
}

// newWrite validates and copies a mutation. routeBytes is the length of the route as it was sent.
func (d *Domain) newWrite(family uint32, r pattern.Route, routeBytes int, m Mutation) (w *write, problem string) {
	switch most := valueRoom(routeBytes, m.Key); {
	case len(r.Canonical()) > bounds.RouteBytesMax:
		return nil, textRouteTooLong
	case d.checkKey(m.Key) != "":
		return nil, d.checkKey(m.Key)
	case m.Verb == Increment && most < numberBytesMax+bounds.AttachmentListBytes:
		return nil, "kv_value_bytes_max leaves no room for a number with this route and key"
	case len(m.Value) > most:
		return nil, fmt.Sprintf("the value has %d bytes, and kv_value_bytes_max allows %d with this route and key", len(m.Value), most)
	case m.TTLMs > bounds.KVTTLMsMax:
		return nil, "the time to live exceeds kv_ttl_ms_max"
	case m.Verb == Remove && (len(m.Value) > 0 || m.TTLMs > 0):
		return nil, "a delete takes no value and no time to live"
	case m.Verb == Insert && m.Conditional:
		return nil, "an insert takes no version"
	}
	w = &write{Mutation: m, route: r.Clone(), key: store.KVRows.Key(family, r.Path(), m.Key)}
	w.Key = w.key[len(w.key)-len(m.Key):]
	if w.Value = nil; m.Verb == Put || m.Verb == Insert {
		w.stored = encodeRow(0, m.Value, m.Files)
		w.Value = w.stored[len(w.stored)-len(m.Value):]
	}
	return w, ""
}

func (w *write) need() store.Need {
	if w.stored != nil || w.Verb == Increment {
		return store.Adding
	}
	return store.Removing
}

func (w *write) size() int { return len(w.key) + len(w.stored) }

// hasCondition reports whether the write cannot do without the key's state.
func (w *write) hasCondition() bool { return w.Conditional || w.Verb == Insert || w.Verb == Increment }

// reads reports whether the key's state is worth a read. A delete of an absent key then writes nothing, and a key whose time to
// live is renewed keeps one entry in the index.
func (w *write) reads() bool { return w.hasCondition() || w.Verb == Remove || w.TTLMs > 0 }

// check returns why the key's state rejects a write, or 0.
func (f *family) check(w *write) (wire.Code, string) {
	switch found := f.domain.live(w.cell.row).version; {
	case w.holder != nil && f.heldBy(w.route.Path(), w.key, *w.holder) == nil:
		return wire.CodeKVHoldLost, textHoldLost
	case w.Verb == Increment:
		return w.add(f.domain.live(w.cell.row))
	case w.Verb == Insert && found != 0:
		return wire.CodeKVKeyExists, textKeyExists
	case !w.Conditional || found == w.IfVersion || f.holds.fences(w):
		return 0, ""
	case found == 0:
		return wire.CodeKVVersionConflict, fmt.Sprintf("the key is absent, and version %d was expected", w.IfVersion)
	case w.IfVersion == 0:
		return wire.CodeKVVersionConflict, "the key exists, and was expected to be absent"
	default:
		return wire.CodeKVVersionConflict, fmt.Sprintf("the key has changed since version %d", w.IfVersion)
	}
}

// apply adds a write that has passed check to a batch, and returns its result.
func (f *family) apply(batch *store.Batch, w *write) (result uint64) {
	c := w.cell
	if w.Verb == Check {
		return w.IfVersion
	}
	if c.row.expiresMs != 0 {
		batch.Delete(expiryKey(f.Number, c.row))
	}
	if w.Verb != Remove {
		f.applyPut(batch, w)
	} else if !c.loaded || c.row.present() {
		f.rows.change(batch, store.Op{Verb: store.Delete, Key: w.key})
	}
	if !c.loaded || w.after.files != c.row.files || w.Files.Any() {
		f.Store.SetFiles(batch, w.key, w.after.files)
	}
	f.holds.follow(batch, w)
	f.written(c, w.after)
	if w.Verb == Increment {
		return uint64(w.sum)
	}
	return w.after.version
}

func (f *family) applyPut(batch *store.Batch, w *write) {
	if w.Verb == Increment {
		w.after = f.incremented(w)
	} else {
		w.after = row{value: w.Value, files: w.Files, expiresMs: f.expiryAfter(w.TTLMs)}
	}
	w.after.version = f.domain.versions.next(f.domain.Store)
	if w.stored == nil || w.after.expiresMs != 0 {
		w.stored = encodeRow(w.after.expiresMs, w.after.value, w.after.files)
	}
	if w.after.expiresMs != 0 {
		batch.Set(expiryKey(f.Number, w.after), expiryValue(w.route.Path(), w.Key))
	}
	stamp(w.stored, w.after.version)
	f.rows.change(batch, store.Op{Verb: store.Set, Key: w.key, Value: w.stored})
}

// publish ends a write that apply has changed something for. The caller notifies.
func (f *family) publish(w *write) {
	f.versionDone(w.after.version)
	if w.after.expiresMs != 0 {
		f.expectExpiry(w.after.expiresMs)
	}
	f.record(w.route.Path(), w.key, w.after)
	f.finish(w.cell)
}

func (f *family) notify(r pattern.Route, mutations uint64) {
	f.Notify(r, func() domain.Message { return &wire.KVNotify{ConcreteRoute: r.Canonical(), MutationCount: mutations} })
}
