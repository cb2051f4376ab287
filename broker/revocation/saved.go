package revocation

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// Saved is the revocations of data that no broker serves. A restore carries them from the old
// directory into the new one.
type Saved struct{ periods map[Target]period }

// Read returns the revocations that are in force at now, once the later changes are applied to data.
// A malformed row is an error.
func Read(data store.Source, later store.Batch, now time.Time) (Saved, error) {
	s := Saved{map[Target]period{}}
	var malformed error
	err := data.Scan([]byte{byte(store.Revocations)}, []byte{byte(store.Revocations) + 1}, false, func(key, value []byte) bool {
		malformed = s.apply(store.Op{Verb: store.Set, Key: key, Value: value}, now)
		return malformed == nil
	})
	for _, op := range later {
		malformed = cmp.Or(malformed, s.apply(op, now))
	}
	return s, cmp.Or(err, malformed)
}

// apply sets or deletes one row. Nothing deletes a range of revocations.
func (s Saved) apply(op store.Op, now time.Time) error {
	t, known := decodeTarget(store.Split(op.Key))
	p, whole := decodePeriod(op.Value)
	switch {
	case !known || op.Verb != store.Delete && !whole:
		return store.Damage(op.Key)
	case op.Verb == store.Delete || p.over(now):
		delete(s.periods, t)
	default:
		s.periods[t] = p
	}
	return nil
}

// Carried is a revocation that restored data lacked, or had with an earlier end.
type Carried struct {
	Family uint32
	adminapi.Revocation
}

// Beyond returns the rows that add s to restored, and what they revoke, in order. Like List.Add it
// shortens no revocation.
func (s Saved) Beyond(restored Saved) (rows store.Batch, carried []Carried) {
	for _, t := range slices.SortedFunc(maps.Keys(s.periods), compareTargets) {
		p := s.periods[t]
		if old, found := restored.periods[t]; found {
			p = old.extendedBy(p)
			if p == old {
				continue
			}
		}
		rows.Set(t.key(), p.encode())
		carried = append(carried, Carried{t.Family, describe(t, p)})
	}
	return rows, carried
}

func compareTargets(a, b Target) int {
	return cmp.Or(cmp.Compare(a.Family, b.Family), cmp.Compare(a.Claim, b.Claim), cmp.Compare(a.Value, b.Value))
}
