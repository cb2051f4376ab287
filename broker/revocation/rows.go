package revocation

import (
	"fmt"
	"math"
	"time"

	"github.com/fitzwire/fitz/broker/store"
)

// A row's key has the family, the claim as its name and the claim's value as its suffix, which may
// contain any byte. Its value has the two times of a period.

// period is when a revocation was made and when it ends, in Unix milliseconds. until is 0 if it
// never ends.
type period struct{ since, until uint64 }

func unixMilli(t time.Time) uint64 { return uint64(max(t.UnixMilli(), 0)) }

func (p period) over(now time.Time) bool { return p.until != 0 && p.until <= unixMilli(now) }

// extendedBy returns the period with the later of both ends.
func (p period) extendedBy(other period) period {
	if p.until != 0 && (other.until == 0 || other.until > p.until) {
		p.until = other.until
	}
	return p
}

func (p period) encode() []byte { return store.AppendNumbers(nil, p.since, p.until) }

func (t Target) key() []byte { return store.Revocations.Key(t.Family, t.Claim, []byte(t.Value)) }

func decodeTarget(k store.Key) (_ Target, ok bool) {
	return Target{k.Family, k.Name, k.Suffix}, (k.Name == Subject || k.Name == TokenID) && k.Suffix != ""
}

func decodePeriod(value []byte) (p period, ok bool) {
	rest, ok := store.ReadNumbers(value, &p.since, &p.until)
	return p, ok && len(rest) == 0 && max(p.since, p.until) <= math.MaxInt64
}

// Load reads all revocations. A malformed row fails the start, because skipping it would admit a
// revoked client.
func (l *List) Load() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.store.Each(store.Revocations, func(k store.Key, value []byte) bool {
		target, known := decodeTarget(k)
		p, whole := decodePeriod(value)
		l.setLocked(target, p)
		return known && whole
	})
}

// Check returns a summary of the rows, which Load has validated. It is empty if there are none.
func (l *List) Check() (string, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	rows := 0
	for _, family := range l.families {
		rows += len(family)
	}
	if rows == 0 {
		return "", nil
	}
	return fmt.Sprintf("access: %d revocations", rows), nil
}

// Salvage repairs the rows of a salvaged copy (ST-16). A revocation whose times are unreadable is
// kept without an end.
func Salvage(r *store.Repair) {
	r.Each(store.Revocations, func(k store.Key, value []byte) {
		target, known := decodeTarget(k)
		if _, whole := decodePeriod(value); !known {
			r.Discard(store.Revocations, k)
		} else if !whole {
			r.Lost(k.Family, "the times of the revocation of %s %q; it stays until it is undone", k.Name, k.Suffix)
			r.Set(target.key(), period{since: unixMilli(r.Time)}.encode())
		}
	})
}
