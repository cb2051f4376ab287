package queue

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// keyUse is the idempotency key of a request. The name is empty if it has none.
type keyUse struct {
	name         string
	sequence     uint64
	lifetimeSecs uint32 // 0 if the request names none
}

func parseKey(name []byte, hasName bool, sequence uint64, hasSequence bool, lifetimeSecs uint64) (keyUse, error) {
	switch {
	case hasName && len(name) == 0:
		return keyUse{}, errors.New("the key is empty")
	case hasSequence && !hasName:
		return keyUse{}, errors.New("a sequence needs a key")
	case lifetimeSecs > 0 && !hasName:
		return keyUse{}, errors.New("a key lifetime needs a key")
	}
	return keyUse{string(name), sequence, uint32(lifetimeSecs)}, nil
}

// keyName identifies a key by its queue's path, so that the key can outlive an idle queue.
type keyName struct{ path, name string }

// charge returns what a key counts for queue_index_bytes_max.
func (n keyName) charge() int64 { return bounds.QueueMessageOverhead + int64(len(n.path)+len(n.name)) }

// key remembers the latest request that used an idempotency key, for queue_key_ms or its own lifetime.
type key struct {
	deadline
	keyName
	sequence, firstID uint64
	lifetimeSecs      uint32 // the longest that its requests have named, or 0
}

// duplicateCharge is what each entry of a key's latest request counts for queue_index_bytes_max if
// it was a duplicate.
const duplicateCharge = 16

// setDuplicates remembers which entries of a key's latest request were duplicates, for the receipt
// of a resend.
func (f *family) setDuplicates(k *key, duplicates []wire.QueueDuplicate) {
	f.indexBytes += duplicateCharge * int64(len(duplicates)-len(f.duplicates[k]))
	if len(duplicates) == 0 {
		delete(f.duplicates, k)
	} else {
		f.duplicates[k] = duplicates
	}
}

// lifetimeAfter returns the lifetime that a key has after a request. k may be nil. A request never shortens what an
// earlier one was promised.
func (k *key) lifetimeAfter(use keyUse, now clock.Instant) uint32 {
	if k == nil || k.at <= now {
		return use.lifetimeSecs
	}
	return max(k.lifetimeSecs, use.lifetimeSecs)
}

func (k *key) row(f *family) []byte { return store.QueueKeys.Key(f.Number, k.path, []byte(k.name)) }

// checkKey is the part of check that concerns the key. It also returns the charge of a new one.
func (f *family) checkKey(r pattern.Route, use keyUse) (v verdict, charge int64) {
	if use.name == "" {
		return v, 0
	}
	name := keyName{r.Path(), use.name}
	k, next, now := f.keys[name], uint64(0), f.Clock.Now()
	if k != nil && k.at > now {
		next = k.sequence + 1
	}
	switch {
	case use.sequence > next:
		v.code, v.text = wire.CodeQueueSequenceGap, fmt.Sprintf("the next sequence of this key is %d", next)
	case use.sequence < next:
		v.duplicate = true
		if use.sequence == k.sequence {
			v.receipt = receipt{k.firstID, f.duplicates[k]}
		}
	case use.lifetimeSecs > 0 && !f.keepsLifetimes():
		v.code, v.text = wire.CodeQueueFull, lifetimesUnavailable
	default:
		if reason := f.keysFull(name, k, k.lifetimeAfter(use, now) > 0); reason != "" {
			v.code, v.text = wire.CodeQueueFull, reason
		} else if k == nil {
			charge = name.charge()
		}
	}
	return v, charge
}

// keysFull returns why there is no room for a long or an ordinary key, or the empty string. k is its present record.
func (f *family) keysFull(name keyName, k *key, long bool) string {
	switch {
	case k != nil && long == (k.lifetimeSecs > 0): // it has its room
	case long:
		return f.longKeysFull(name)
	case f.ordinaryKeys() >= f.Limits.QueueKeysMax:
		return "queue_keys_max is reached"
	}
	return ""
}

// ordinaryKeys returns how many keys count for queue_keys_max.
func (f *family) ordinaryKeys() int64 { return int64(len(f.keys)) - f.long.count }

// applyKey records a key in the batch of its messages.
func (f *family) applyKey(batch *store.Batch, q *queue, use keyUse, r receipt) {
	name, now := keyName{q.route.Path(), use.name}, f.Clock.Now()
	lifetimeSecs := f.keys[name].lifetimeAfter(use, now)
	k := f.rememberKey(name, lifetimeSecs, now.Add(f.keyLifetime(lifetimeSecs)))
	k.sequence, k.firstID = use.sequence, r.firstID
	f.setDuplicates(k, r.duplicates)
	stamp := stampOf(clock.Latest(f.Clock, f.Clock.Wall()), lifetimeSecs)
	row := store.AppendNumbers(nil, k.sequence, k.firstID, stamp)
	for _, x := range r.duplicates {
		row = store.AppendNumbers(row, uint64(x.Entry), x.MessageID)
	}
	batch.Set(k.row(f), row)
}

func (f *family) rememberKey(name keyName, lifetimeSecs uint32, until clock.Instant) *key {
	k := f.keys[name]
	if k == nil {
		k = &key{keyName: name}
		f.keys[name] = k
		f.indexBytes += name.charge()
	}
	f.long.add(k, -1)
	k.lifetimeSecs = lifetimeSecs
	f.long.add(k, 1)
	f.wheel.Remove(k)
	k.at = until
	f.wheel.Add(k)
	return k
}

func (f *family) dropKey(k *key) {
	delete(f.keys, k.keyName)
	f.setDuplicates(k, nil)
	f.indexBytes -= k.charge()
	f.long.add(k, -1)
}

// expire forgets a key.
func (k *key) expire(f *family) {
	f.dropKey(k)
	var batch store.Batch
	batch.Delete(k.row(f))
	f.submitBuffered(batch)
}

// decodeKey reads a row of store.QueueKeys.
func decodeKey(row store.Key, value []byte) (sequence uint64, r receipt, stamp uint64, ok bool) {
	rest, ok := store.ReadNumbers(value, &sequence, &r.firstID, &stamp)
	for ok && len(rest) > 0 {
		var entry, id uint64
		rest, ok = store.ReadNumbers(rest, &entry, &id)
		r.duplicates = append(r.duplicates, wire.QueueDuplicate{Entry: uint32(entry), MessageID: id})
		ok = ok && entry < bounds.QueueBatchMax && id > 0 && len(r.duplicates) <= bounds.QueueBatchMax
	}
	return sequence, r, stamp, ok && r.firstID > 0 && row.Suffix != "" && len(row.Suffix) <= bounds.QueueKeyBytesMax
}

// keyPaths lets consecutive keys of a queue share its path.
type keyPaths struct{ last string }

func (p *keyPaths) of(row store.Key) (path string, valid bool) {
	if p.last == "" || row.Name != p.last {
		if _, valid := domain.RouteOf(&route.Queue, row.Name); !valid {
			return "", false
		}
		p.last = strings.Clone(row.Name)
	}
	return p.last, true
}

// loadKey adds a stored key, and reports whether its row is valid.
func (f *family) loadKey(paths *keyPaths, row store.Key, value []byte, now clock.Instant, wall time.Time) bool {
	path, valid := paths.of(row)
	sequence, r, stamp, ok := decodeKey(row, value)
	if !valid || !ok || r.firstID > f.domain.idLimit {
		return false
	}
	used, lifetimeSecs := readStamp(stamp)
	lifetime := f.keyLifetime(lifetimeSecs)
	left := min(used.Add(lifetime).Sub(wall), lifetime)
	k := f.rememberKey(keyName{path, strings.Clone(row.Suffix)}, lifetimeSecs, now.Add(max(left, 0)))
	k.sequence, k.firstID = sequence, r.firstID
	f.setDuplicates(k, r.duplicates)
	return true
}
