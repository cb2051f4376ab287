package kv

import (
	"bytes"
	"sync/atomic"

	"github.com/tidwall/btree"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

type transaction struct {
	family    *family
	session   peer.Session
	id        uint64
	route     pattern.Route
	readOnly  bool
	snapshot  *store.Snapshot // of a read-only one
	seesHolds bool            // its snapshot has held keys
	committed rows
	keyspace  *keyspace // of a read-write one
	waits     bool      // it came with BEGIN_WAIT

	// Under the lock of the family.
	domain.WheelLinks[*transaction]
	idleAt, agedAt, sparedTo clock.Instant
	behind                   domain.Line // BEGIN requests that wait until it opens

	// Of the session while inUse is set. Keys are those of the store.
	inUse            atomic.Bool
	persistence      wire.KVPersistence
	cleared          btree.Map[string, string]   // deleted ranges, which do not touch: the end by the start
	writes           btree.Map[string, store.Op] // over them
	ttls             map[string]uint64           // in milliseconds, of the writes that have one
	need             store.Need
	mutations, bytes int64        // K-16
	charged          int64        // K-24
	holds            domain.Holds // of the files that its writes name
}

func (t *transaction) Due() clock.Instant { return max(min(t.idleAt, t.agedAt), t.sparedTo) }

// hasRoute is K-06.
func (t *transaction) hasRoute(text string) bool {
	return text == t.route.Path() || text == t.route.Canonical()
}

func (t *transaction) key(key []byte) []byte {
	return store.KVRows.Key(t.family.Number, t.route.Path(), key)
}

// outcome returns what the transaction makes of a key, if it changes the key. The version is known once it commits.
func (t *transaction) outcome(key []byte) (r row, changed bool) {
	if op, written := t.writes.Get(codec.Alias(key)); written {
		return decodeRow(op.Value), true
	}
	_, _, changed = t.clearedAround(key)
	return row{}, changed
}

func (t *transaction) get(key []byte) (r row, err error) {
	r, changed := t.outcome(key)
	if !changed {
		r, err = t.committed.get(key)
		r = t.family.domain.live(r)
	}
	return r, err
}

// replyInsertError answers an INSERT whose key exists or cannot be read, and reports whether it has.
func (t *transaction) replyInsertError(call peer.Call, key []byte) bool {
	r, err := t.get(t.key(key))
	found := r.present()
	if err != nil {
		t.family.ReplyCorrupt(t.session, call, "the key")
	} else if found {
		t.family.ReplyError(t.session, call, wire.CodeKVKeyExists, textKeyExists)
	}
	return found || err != nil
}

// clearedAround returns the deleted range that contains a key.
func (t *transaction) clearedAround(key []byte) (low, high string, inside bool) {
	t.cleared.Descend(codec.Alias(key), func(start, end string) bool {
		low, high, inside = start, end, codec.Alias(key) < end
		return false
	})
	return low, high, inside
}

// put executes a PUT or INSERT, whose route was sent with that many bytes.
func (t *transaction) put(call peer.Call, routeBytes int, key, value []byte, list wire.KVFileList, ttlMs uint64, beyondBound error) {
	files, code, text := domain.ParseItemFiles(list.Owned(), len(value), valueRoom(routeBytes, key))
	if code != 0 && !t.readOnly && beyondBound == nil {
		t.family.ReplyError(t.session, call, code, text)
		return
	}
	t.mutate(call, store.Set, key, value, files, ttlMs, beyondBound)
}

// mutate makes the last four checks of K-23, and executes 104 to 107. value is the end of a range.
func (t *transaction) mutate(call peer.Call, verb store.Verb, key, value []byte, files store.Files, ttlMs uint64, beyondBound error) {
	f, s := t.family, t.session
	size := int64(len(key) + len(value) + bounds.KVMutationOverhead)
	if files.Any() {
		size += bounds.AttachmentListBytes
	}
	switch {
	case t.readOnly:
		f.ReplyError(s, call, wire.CodeKVWriteInReadonly, "the transaction is read-only")
	case beyondBound != nil:
		f.ReplyLimitError(s, call, beyondBound)
	case verb == store.DeleteRange && bytes.Compare(key, value) >= 0:
		f.ReplyError(s, call, wire.CodeKVInvalidRoute, wire.TextRangeOrder)
	case call.Type == wire.TypeKVInsert && t.replyInsertError(call, key):
	case t.mutations >= f.Limits.KVTxMutationsMax || t.bytes+size > f.Limits.KVTxBytesMax:
		f.Do(func() { f.rollBack(t, overBudget) })
		f.ReplyError(s, call, wire.CodeKVTransactionAborted, "the transaction exceeds kv_tx_mutations_max or kv_tx_bytes_max and is rolled back")
	default:
		hold, ok := f.HoldFiles(s, call, files)
		if !ok {
			return
		}
		if reason := t.admit(verb, size); reason != "" {
			hold.Release()
			f.ReplyError(s, call, wire.CodeKVBusy, reason)
			return
		}
		t.holds.Add(hold)
		switch key = t.key(key); verb {
		case store.DeleteRange:
			t.clear(string(key), string(t.key(value)))
		case store.Set:
			t.write(store.Op{Verb: verb, Key: key, Value: encodeRow(0, value, files)}, ttlMs)
		default:
			t.write(store.Op{Verb: verb, Key: key}, 0)
		}
		s.Reply(call, domain.Success)
	}
}

func (t *transaction) write(op store.Op, ttlMs uint64) {
	key := codec.Alias(op.Key)
	t.writes.Set(key, op)
	if ttlMs == 0 {
		delete(t.ttls, key)
		return
	}
	if t.ttls == nil {
		t.ttls = map[string]uint64{}
	}
	t.ttls[key] = ttlMs
}

// startTTLs gives the writes with a time to live their expiry, which counts from the COMMIT (K-54).
func (t *transaction) startTTLs() {
	for key, ttlMs := range t.ttls {
		op, _ := t.writes.Get(key)
		r := decodeRow(op.Value)
		op.Value = encodeRow(t.family.expiryAfter(ttlMs), r.value, r.files)
		t.writes.Set(key, op)
	}
}

// admit counts a mutation, or returns why the broker has no room for it (ST-06, K-24).
func (t *transaction) admit(verb store.Verb, size int64) (reason string) {
	d, need, charge := t.family.domain, store.Removing, size+int64(len(t.route.Path()))
	switch verb {
	case store.Set:
		need = store.Adding
	case store.DeleteRange:
		charge += int64(len(t.route.Path()))
	}
	if reason := t.family.Store.Refusal(need); reason != "" {
		return reason
	}
	if !d.bytes.Take(t.family.Number, charge) {
		return "open transactions have reached kv_tx_total_bytes_max"
	}
	t.need, t.mutations, t.bytes, t.charged = max(t.need, need), t.mutations+1, t.bytes+size, t.charged+charge
	return ""
}

// clear deletes a range: the writes in it go, and it is joined with the ranges that it touches.
func (t *transaction) clear(low, high string) {
	for it := t.writes.Iter(); it.Seek(low) && it.Key() < high; it = t.writes.Iter() {
		delete(t.ttls, it.Key())
		t.writes.Delete(it.Key())
	}
	var joined []string
	t.cleared.Descend(high, func(start, end string) bool {
		if end < low {
			return false
		}
		low, high, joined = min(low, start), max(high, end), append(joined, start)
		return true
	})
	for _, start := range joined {
		t.cleared.Delete(start)
	}
	t.cleared.Set(low, high)
}

func (t *transaction) batch() store.Batch {
	batch := make(store.Batch, 0, t.cleared.Len()+t.writes.Len())
	for low, high := range t.cleared.Scan {
		t.committed.change(&batch, store.Op{Verb: store.DeleteRange, Key: []byte(low), Value: []byte(high)})
	}
	for _, op := range t.writes.Scan {
		t.committed.change(&batch, op)
	}
	return batch
}

// narrowed returns what a batch of removals does to the committed keys. The store writes a removal like a pair and keeps it as long as an
// older snapshot, so that those of absent keys could use up the reserve (ST-06). A removal of keys that cannot be read stays as it is.
func (t *transaction) narrowed(removals store.Batch) (batch store.Batch) {
	for _, op := range removals {
		if op.Verb == store.Delete {
			if _, found, err := t.committed.reader.Get(op.Key); found || err != nil {
				batch.Delete(op.Key)
			}
			continue
		}
		var err error
		first, last := t.firstKey(op.Key, op.Value, false, &err), t.firstKey(op.Key, op.Value, true, &err)
		if err != nil {
			batch = append(batch, op)
		} else if first != nil {
			batch.DeleteRange(first, append(last, 0))
		}
	}
	return batch
}

// firstKey returns the committed key with which a scan begins, or nil.
func (t *transaction) firstKey(low, high []byte, reverse bool, failed *error) []byte {
	for key := range t.committed.reader.Scan(low, high, reverse, failed) {
		return bytes.Clone(key)
	}
	return nil
}
