// Package revocation keeps the subjects and token ids that an operator has revoked.
//
// All of them are in memory, and are loaded before the broker admits its first session. Changes run
// one at a time, and take effect once they are durable. A look-up takes a read lock that is never
// held while the store writes.
package revocation

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// The claims of a JWT by which it can be revoked.
const (
	Subject = adminapi.RevocationClaimSub
	TokenID = adminapi.RevocationClaimJti
)

// Target is the JWTs of a family in which a claim has a value, whatever their issuer.
type Target struct {
	Family       uint32
	Claim, Value string
}

// Errors of Add and Remove. Every other error is the store's.
var (
	ErrFull = fmt.Errorf("the tenant has %d revocations (revocations_max); undo some with fitz token unrevoke, "+
		"or replace the signing key", bounds.RevocationsMax)
	ErrFamily = errors.New("the broker has no tenant with this number")
)

// List is the revocations of all families. It is safe for concurrent use.
type List struct {
	store *store.Store
	clock clock.Clock

	changing sync.Mutex // held from a change's checks until it has taken effect

	mu       sync.RWMutex
	families map[uint32]map[Target]period
}

// New returns a list that is empty until Load.
func New(s *store.Store, c clock.Clock) *List {
	return &List{store: s, clock: c, families: map[uint32]map[Target]period{}}
}

// Revoked reports whether a JWT with that subject and id is revoked in a family.
func (l *List) Revoked(family uint32, subject, tokenID string) bool {
	_, bySubject := l.find(Target{family, Subject, subject})
	_, byID := l.find(Target{family, TokenID, tokenID})
	return bySubject || byID
}

// find returns the period of a revocation that has not ended.
func (l *List) find(t Target) (_ period, found bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	p, found := l.families[t.Family][t]
	return p, found && !p.over(l.clock.Wall())
}

// Add revokes a target for a duration, or without an end for 0, and returns once that is durable.
// It never shortens a revocation, so that only who may Remove can readmit a client. The target's
// value is not empty.
func (l *List) Add(t Target, duration time.Duration) (adminapi.Revocation, error) {
	l.changing.Lock()
	defer l.changing.Unlock()
	switch err := l.store.Available(store.Reading); {
	case err != nil: // the list is not loaded
		return adminapi.Revocation{}, err
	case t.Family > l.store.Families():
		return adminapi.Revocation{}, ErrFamily
	}
	now := l.clock.Wall()
	p := period{since: unixMilli(now)}
	if duration > 0 {
		p.until = unixMilli(now.Add(duration))
	}
	ended, inForce := l.survey(t.Family, now)
	if old, found := l.find(t); found {
		p = old.extendedBy(p)
	} else if inForce >= bounds.RevocationsMax {
		return adminapi.Revocation{}, ErrFull
	}
	return describe(t, p), l.write(ended, map[Target]period{t: p})
}

// Merge adds the rows of an import, and returns once they are durable. Like Add it shortens no revocation. If a row is malformed,
// nothing changes.
func (l *List) Merge(rows store.Batch) error {
	l.changing.Lock()
	defer l.changing.Unlock()
	added := map[Target]period{}
	for _, row := range rows {
		t, known := decodeTarget(store.Split(row.Key))
		p, whole := decodePeriod(row.Value)
		if !known || !whole {
			return store.Damage(row.Key)
		}
		if old, found := l.find(t); found {
			p = old.extendedBy(p)
		}
		added[t] = p
	}
	return l.write(nil, added)
}

// Remove undoes a revocation, and returns once that is durable.
func (l *List) Remove(t Target) (found bool, err error) {
	l.changing.Lock()
	defer l.changing.Unlock()
	if _, found = l.find(t); !found {
		return false, l.store.Available(store.Reading)
	}
	return true, l.write([]Target{t}, nil)
}

// survey returns one batch of a family's revocations that have ended, and the number of those in
// force.
func (l *List) survey(family uint32, now time.Time) (ended []Target, inForce int) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	const batch = 16 // more than one Add adds, and small enough for a full disk
	for t, p := range l.families[family] {
		if !p.over(now) {
			inForce++
		} else if len(ended) < batch {
			ended = append(ended, t)
		}
	}
	return ended, inForce
}

// write stores a change and then applies it. It counts as a removal, so that neither a quota nor
// the reserve of a full disk keeps an operator from locking out the client that has filled them.
func (l *List) write(removed []Target, added map[Target]period) error {
	if err := l.store.Available(store.Removing); err != nil {
		return err
	}
	var batch store.Batch
	for _, t := range removed {
		batch.Delete(t.key())
	}
	for t, p := range added {
		batch.Set(t.key(), p.encode())
	}
	done := make(chan struct{})
	l.store.Submit(store.Change{Batch: batch, Done: func() { close(done) }})
	if err := l.store.Await(done); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, t := range removed {
		delete(l.families[t.Family], t)
	}
	for t, p := range added {
		l.setLocked(t, p)
	}
	return nil
}

func (l *List) setLocked(t Target, p period) {
	if l.families[t.Family] == nil {
		l.families[t.Family] = map[Target]period{}
	}
	l.families[t.Family][t] = p
}

// InForce returns a family's revocations that have not ended, ordered by claim and value.
func (l *List) InForce(family uint32) ([]adminapi.Revocation, error) {
	if err := l.store.Available(store.Reading); err != nil {
		return nil, err
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	all, now := []adminapi.Revocation{}, l.clock.Wall()
	for t, p := range l.families[family] {
		if !p.over(now) {
			all = append(all, describe(t, p))
		}
	}
	slices.SortFunc(all, func(a, b adminapi.Revocation) int {
		return cmp.Or(cmp.Compare(a.Claim, b.Claim), cmp.Compare(a.Value, b.Value))
	})
	return all, nil
}

func describe(t Target, p period) adminapi.Revocation {
	text := func(ms uint64) string { return time.UnixMilli(int64(ms)).UTC().Format(time.RFC3339) }
	r := adminapi.Revocation{Claim: t.Claim, Value: t.Value, RevokedAt: text(p.since)}
	if p.until != 0 {
		r.EndsAt = text(p.until)
	}
	return r
}
