package lease

import (
	"fmt"
	"math"
	"time"

	"github.com/fitzwire/fitz/broker/store"
)

// This file has the rows that are stored for leases. Each is one number: a family's horizon
// in milliseconds, or the largest fencing token that may be in use.

func horizonKey(family uint32) []byte { return store.LeaseHorizons.Key(family, "", nil) }

func tokenKey() []byte { return store.LeaseTokens.Key(1, "", nil) }

func decodeRow(t store.Table, k store.Key, value []byte) (n uint64, ok bool) {
	rest, ok := store.ReadNumbers(value, &n)
	inPlace := k.Name == "" && k.Suffix == "" && (t == store.LeaseHorizons || k.Family == 1)
	return n, ok && len(rest) == 0 && inPlace && n > 0 && n <= math.MaxInt64
}

// milliseconds returns n milliseconds, or the most that a duration can hold.
func milliseconds(n uint64) time.Duration {
	return time.Duration(min(n, math.MaxInt64/uint64(time.Millisecond))) * time.Millisecond
}

type rows struct {
	tokenLimit uint64
	horizons   map[uint32]time.Duration
}

func readRows(s *store.Store) (r rows, err error) {
	err = s.Each(store.LeaseTokens, func(k store.Key, value []byte) (ok bool) {
		r.tokenLimit, ok = decodeRow(store.LeaseTokens, k, value)
		return ok
	})
	if err != nil {
		return r, err
	}
	r.horizons = map[uint32]time.Duration{}
	err = s.Each(store.LeaseHorizons, func(k store.Key, value []byte) bool {
		ms, ok := decodeRow(store.LeaseHorizons, k, value)
		r.horizons[k.Family] = milliseconds(ms)
		return ok
	})
	return r, err
}

// Check validates the stored rows and returns a summary. It is empty if there are none.
func Check(s *store.Store) (string, error) {
	r, err := readRows(s)
	if err != nil || r.tokenLimit == 0 && len(r.horizons) == 0 {
		return "", err
	}
	return fmt.Sprintf("lease: %d horizons, fencing tokens up to %d", len(r.horizons), r.tokenLimit), nil
}

// Salvage removes the malformed rows of a salvaged copy (ST-16). Fencing tokens then continue above
// the time in microseconds, as after a restore.
func Salvage(r *store.Repair) {
	for _, t := range []store.Table{store.LeaseTokens, store.LeaseHorizons} {
		r.Each(t, func(k store.Key, value []byte) {
			if _, ok := decodeRow(t, k, value); !ok {
				r.Discard(t, k)
			}
		})
	}
}
