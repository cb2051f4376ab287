// Package dedup remembers the idempotency keys of one family, so that a repeated send stores nothing
// and gets the ids of its original. It knows no jobs.
//
// A key has the sequence and the receipt of its latest request. It lasts for queue_key_ms, or as a
// long key for the lifetime that a send has named. Each kind has its own limit, so that long
// keys cannot crowd out the SDKs' resends. All keys are in memory, with one map entry, one timer and
// one row each. The family lock protects them.
package dedup

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Use is the idempotency key of a request. The name is empty if it has none.
type Use struct {
	Name         string
	Sequence     uint64
	LifetimeSecs uint32 // 0 if the request names none
}

// Parse validates the fields of a request.
func Parse(name []byte, hasName bool, sequence uint64, hasSequence bool, lifetimeSecs uint64) (Use, error) {
	switch {
	case hasName && len(name) == 0:
		return Use{}, errors.New("the key is empty")
	case hasSequence && !hasName:
		return Use{}, errors.New("a sequence needs a key")
	case lifetimeSecs > 0 && !hasName:
		return Use{}, errors.New("a key lifetime needs a key")
	}
	return Use{string(name), sequence, uint32(lifetimeSecs)}, nil
}

// fullName identifies a key by its queue's path, so that the key can outlive an idle queue.
type fullName struct{ path, name string }

// charge returns what a key counts for queue_index_bytes_max.
func (n fullName) charge() int64 { return bounds.QueueMessageOverhead + int64(len(n.path)+len(n.name)) }

// duplicatesCharge returns what the duplicates in a key's receipt count for queue_index_bytes_max.
func duplicatesCharge(count int64) int64 {
	if count == 0 {
		return 0
	}
	return 96 + 20*count
}

// Key is a remembered idempotency key. When its timer fires, the wheel's owner calls Keys.Expire.
type Key struct {
	timer.Deadline
	fullName
	sequence, firstID uint64
	lifetimeSecs      uint32 // the longest that its requests have named, or 0
}

// Compare orders keys as the store does.
func Compare(a, b *Key) int { return cmp.Or(cmp.Compare(a.path, b.path), cmp.Compare(a.name, b.name)) }

// lifetimeAfter returns the lifetime that a key has after a request. k may be nil. A request never
// shortens what an earlier one was promised.
func (k *Key) lifetimeAfter(use Use, now clock.Instant) uint32 {
	if k == nil || k.At <= now {
		return use.LifetimeSecs
	}
	return max(k.lifetimeSecs, use.LifetimeSecs)
}

// Keys are the idempotency keys of a family.
type Keys struct {
	Limits *bounds.Limits

	family          uint32
	wheel           *timer.Wheel
	byName          map[fullName]*Key
	duplicates      map[*Key][]wire.QueueDuplicate // of the few receipts that have any
	bytes           int64
	byPath          map[string]usage
	long, longBytes int64
	loadedPath      string // which consecutive rows of a queue share
}

// usage is what the keys of one queue take.
type usage struct{ bytes, ordinary, long int64 }

// New returns a family without keys.
func New(family uint32, limits *bounds.Limits, wheel *timer.Wheel) *Keys {
	return &Keys{
		Limits: limits, family: family, wheel: wheel,
		byName: map[fullName]*Key{}, duplicates: map[*Key][]wire.QueueDuplicate{}, byPath: map[string]usage{},
	}
}

// Counts returns how many keys count for queue_keys_max, and for queue_long_keys_max.
func (x *Keys) Counts() (ordinary, long int64) { return int64(len(x.byName)) - x.long, x.long }

// Bytes returns what the keys count for queue_index_bytes_max.
func (x *Keys) Bytes() int64 { return x.bytes }

// BytesOf returns the part of Bytes that belongs to one queue.
func (x *Keys) BytesOf(path string) int64 { return x.byPath[path].bytes }

// Verdict is the result of Check. A request that is neither rejected nor resent is new.
type Verdict struct {
	Code    wire.Code // of a rejection
	Text    string
	Resent  bool
	Receipt rows.Receipt // of the original, if that was the key's latest request

	keyBytes  int64
	remembers bool // the request's receipt
}

// Charge returns what a new request with so many duplicates will add to Bytes at most.
func (v Verdict) Charge(duplicates int64) int64 {
	if !v.remembers {
		return 0
	}
	return v.keyBytes + duplicatesCharge(duplicates)
}

// Check decides about a request with a key, and changes nothing.
func (x *Keys) Check(path string, use Use, now clock.Instant) (v Verdict) {
	name := fullName{path, use.Name}
	k, next := x.byName[name], uint64(0)
	if k != nil && k.At > now {
		next = k.sequence + 1
	}
	switch {
	case use.Sequence > next:
		v.Code, v.Text = wire.CodeQueueSequenceGap, fmt.Sprintf("the next sequence of this key is %d", next)
	case use.Sequence < next:
		v.Resent = true
		if use.Sequence == k.sequence {
			v.Receipt = rows.Receipt{FirstID: k.firstID, Duplicates: x.duplicates[k]}
		}
	default:
		v.remembers = true
		if v.Text = x.full(name, k, k.lifetimeAfter(use, now) > 0); v.Text != "" {
			v.Code = wire.CodeQueueFull
		} else if k == nil {
			v.keyBytes = name.charge()
		}
	}
	return v
}

// full returns why there is no room for a long or an ordinary key, or the empty string. k is nil for
// a new one.
func (x *Keys) full(name fullName, k *Key, long bool) string {
	const advice = "; send without a key lifetime, wait for keys to expire, or raise the limit"
	const kept = " for this queue, and the rest is kept for the tenant's other queues"
	own := x.byPath[name.path]
	switch ordinary, _ := x.Counts(); {
	case k != nil && long == (k.lifetimeSecs > 0): // it has its room
	case !long && ordinary >= x.Limits.QueueKeysMax:
		return "queue_keys_max is reached"
	case long && x.long >= x.Limits.QueueLongKeysMax:
		return "queue_long_keys_max is reached" + advice
	case long && x.longBytes+name.charge() > x.Limits.QueueIndexBytesMax/2:
		return "queue_index_bytes_max is reached for keys with a lifetime, which may use half of it" + advice
	case !long && exceedsShare(own.ordinary, x.Limits.QueueKeysMax-ordinary):
		return "queue_keys_max is reached" + kept
	case long && exceedsShare(own.long, x.Limits.QueueLongKeysMax-x.long):
		return "queue_long_keys_max is reached" + kept + advice
	}
	return ""
}

// ShareFactor is how many times the free part of a family's limit one queue may take, in keys and in
// index bytes. So a single queue gets 15/16 of a limit, the largest queue is rejected
// first, and a busy producer does not stop those of other queues.
const ShareFactor = 15

// exceedsShare reports whether a queue with so many keys must not take one of the free ones.
func exceedsShare(own, free int64) bool { return own/ShareFactor >= free }

// Write remembers a new request, and adds its key to the batch of its jobs. It keeps path.
func (x *Keys) Write(batch *store.Batch, path string, use Use, r rows.Receipt, now clock.Instant, wall time.Time) {
	name := fullName{path, use.Name}
	row := rows.Idempotency{
		Receipt: r, Sequence: use.Sequence, Used: wall, LifetimeSecs: x.byName[name].lifetimeAfter(use, now),
	}
	x.remember(name, row, now.Add(x.lifetime(row)))
	batch.Set(store.QueueKeys.Key(x.family, path, []byte(use.Name)), row.Encode())
}

// Load adds a stored key, and reports whether its path is valid.
func (x *Keys) Load(k store.Key, row rows.Idempotency, now clock.Instant, wall time.Time) bool {
	if x.loadedPath == "" || k.Name != x.loadedPath {
		if !rows.ValidPath(k.Name) {
			return false
		}
		x.loadedPath = strings.Clone(k.Name)
	}
	left := min(row.Used.Add(x.lifetime(row)).Sub(wall), x.lifetime(row))
	x.remember(fullName{x.loadedPath, strings.Clone(k.Suffix)}, row, now.Add(max(left, 0)))
	return true
}

// lifetime returns how long after its last use a key is remembered. It is never less than
// queue_key_ms, on which the resends of the SDKs rely.
func (x *Keys) lifetime(row rows.Idempotency) time.Duration {
	return max(rows.Seconds(uint64(row.LifetimeSecs)), domain.Ms(x.Limits.QueueKeyMs))
}

func (x *Keys) remember(name fullName, row rows.Idempotency, until clock.Instant) {
	k := x.byName[name]
	if k == nil {
		k = &Key{fullName: name}
		x.byName[name] = k
	} else {
		x.count(k, -1)
		delete(x.duplicates, k)
	}
	k.sequence, k.firstID, k.lifetimeSecs = row.Sequence, row.FirstID, row.LifetimeSecs
	if len(row.Duplicates) > 0 {
		x.duplicates[k] = slices.Clone(row.Duplicates) // without spare capacity
	}
	x.count(k, 1)
	x.wheel.Set(k, until)
}

// count adds a key to the totals of its family and its queue n times.
func (x *Keys) count(k *Key, n int64) {
	own, bytes := x.byPath[k.path], n*(k.charge()+duplicatesCharge(int64(len(x.duplicates[k]))))
	x.bytes += bytes
	own.bytes += bytes
	if k.lifetimeSecs > 0 {
		x.long += n
		x.longBytes += n * k.charge()
		own.long += n
	} else {
		own.ordinary += n
	}
	if own == (usage{}) {
		delete(x.byPath, k.path)
	} else {
		x.byPath[k.path] = own
	}
}

// Forget removes a key from memory and returns it, or nil if it is unknown.
func (x *Keys) Forget(path, name string) *Key {
	k := x.byName[fullName{path, name}]
	if k != nil {
		x.wheel.Remove(k)
		x.count(k, -1)
		delete(x.byName, k.fullName)
		delete(x.duplicates, k)
	}
	return k
}

// Expire forgets a key, and returns the deletion of its row.
func (x *Keys) Expire(k *Key) (batch store.Batch) {
	x.Forget(k.path, k.name)
	batch.Delete(store.QueueKeys.Key(x.family, k.path, []byte(k.name)))
	return batch
}
