package store

import (
	"math/rand/v2"
	"time"
)

// identityKey holds the identity of the data and its counter floor. It is outside all tables, so no backup contains it.
var identityKey = []byte{0, 'd'}

// dataIDLimit keeps an identity exact in a float64, which is what JSON tools make of it.
const dataIDLimit = 1 << 53

// identity tells one history of the data from another that began with the same backup (ST-30, ST-31).
type identity struct{ id, floor uint64 }

// NewDataID returns a random identity.
func NewDataID() uint64 { return 1 + rand.Uint64N(dataIDLimit-1) }

func newIdentity(floor uint64) identity { return identity{NewDataID(), floor} }

func (i identity) batch() Batch {
	return Batch{{Verb: Set, Key: identityKey, Value: AppendNumbers(nil, i.id, i.floor)}}
}

// Restored returns the change that gives a copy of the data a new identity, and makes its message ids and KV versions continue
// above a time in Unix microseconds.
func Restored(at time.Time) Batch { return newIdentity(uint64(max(at.UnixMicro(), 0))).batch() }

// loadIdentity reads the identity. Data that has none gets one, which is durable before any client sees it.
func (s *Store) loadIdentity() error {
	value, found, err := s.engine.Get(identityKey)
	if err != nil {
		return err
	}
	if found {
		rest, ok := ReadNumbers(value, &s.identity.id, &s.identity.floor)
		if !ok || len(rest) > 0 || s.identity.id == 0 || s.identity.id >= dataIDLimit {
			return Damage(identityKey)
		}
		return nil
	}
	s.identity = newIdentity(0)
	if s.engine.Stats().ReadOnly {
		return nil
	}
	return s.engine.Apply([]Batch{s.identity.batch()}, true)
}

// DataID returns the identity of the data, which a restore changes. It is never 0, and is valid from the domains' Load on.
func (s *Store) DataID() uint64 { return s.identity.id }

// DataID returns the identity of the family's data, which an import or a drop changes too.
func (t Tenant) DataID() uint64 { return max(t.identity.id^t.State().IDMask, 1) }

// MaskFor returns the FamilyState.IDMask that gives the family an identity.
func (t Tenant) MaskFor(id uint64) uint64 { return (t.identity.id ^ id) % dataIDLimit }

// CounterFloor returns the number that new message ids and KV versions must exceed: the time of the last restore in Unix
// microseconds, or 0. It is valid from the domains' Load on.
func (s *Store) CounterFloor() uint64 { return s.identity.floor }
