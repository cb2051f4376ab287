package fitz

import (
	"iter"
	"slices"
	"time"
)

// Inventory is an immutable view of the leases that match a selector, in segment order. It is advisory and can be stale
// at any time: ownership is decided only by acquire, extend and release.
type Inventory struct {
	Version        uint64    // grows by 1 with every change of any lease
	BrokerLifetime string    // of the broker process that was listed
	TakenAt        time.Time // wall clock
	Stale          bool      // something may have changed since that was not seen

	items items
	at    time.Duration // of the clock of the client
}

// Len returns the number of leases.
func (i *Inventory) Len() int { return len(i.items) }

// All yields the leases in segment order. Remaining times are those at TakenAt.
func (i *Inventory) All() iter.Seq[LeaseEntry] {
	return func(yield func(LeaseEntry) bool) {
		for _, x := range i.items {
			if !yield(x.aged(i.at)) {
				return
			}
		}
	}
}

// Get returns the lease of a route. False: it was not held.
func (i *Inventory) Get(route string) (LeaseEntry, bool) {
	x := i.items.get(route)
	if x == nil {
		return LeaseEntry{}, false
	}
	return x.aged(i.at), true
}

// item is a lease of an inventory.
type item struct {
	LeaseEntry
	seen time.Duration // when the broker had sent it
}

// aged returns the lease with the time that is left at an instant.
func (x *item) aged(now time.Duration) LeaseEntry {
	e := x.LeaseEntry
	e.Remaining = max(e.Remaining-max(now-x.seen, 0), 0)
	return e
}

// sameHolding reports whether a and b are one acquisition.
func sameHolding(a, b *item) bool {
	return a.HolderIncarnation == b.HolderIncarnation && a.OwnerID == b.OwnerID && a.AcquiredAt.Equal(b.AcquiredAt)
}

// items is a set of leases in segment order.
type items []*item

func byRoute(a, b *item) int { return compareRoutes(a.Route, b.Route) }

// newItems returns the set of what a listing has, which is in an order of its own (L-51).
func newItems(found []*item) (items, error) {
	slices.SortFunc(found, byRoute)
	for i := range found[min(1, len(found)):] {
		if found[i].Route == found[i+1].Route {
			return nil, violation("a listing with a route twice", nil)
		}
	}
	return found, nil
}

// compareRoutes orders routes segment by segment, each by its bytes. No segment holds a slash, so that it is enough
// that a slash comes before every other byte.
func compareRoutes(a, b string) int {
	i, n := 0, min(len(a), len(b))
	for i < n && a[i] == b[i] {
		i++
	}
	switch {
	case i == n:
		return len(a) - len(b)
	case a[i] == '/':
		return -1
	case b[i] == '/':
		return 1
	}
	return int(a[i]) - int(b[i])
}

// find returns the place of a route.
func (s items) find(route string) (place int, found bool) {
	return slices.BinarySearchFunc(s, route, func(x *item, r string) int { return compareRoutes(x.Route, r) })
}

// get returns the lease of a route, or nil.
func (s items) get(route string) *item {
	if place, found := s.find(route); found {
		return s[place]
	}
	return nil
}

// set gives a route that lease, or none when x is nil. It returns the set and uses its memory.
func (s items) set(route string, x *item) items {
	place, found := s.find(route)
	switch {
	case found && x != nil:
		s[place] = x
	case found:
		return slices.Delete(s, place, place+1)
	case x != nil:
		return slices.Insert(s, place, x)
	}
	return s
}

// differences yields the routes that x and y do not have in common, in segment order, with their leases.
func differences(x, y items) iter.Seq2[*item, *item] {
	return func(yield func(before, after *item) bool) {
		for len(x)+len(y) > 0 {
			order := 0
			switch {
			case len(x) == 0:
				order = 1
			case len(y) == 0:
				order = -1
			case x[0].Route != y[0].Route:
				order = compareRoutes(x[0].Route, y[0].Route)
			}
			var before, after *item
			if order <= 0 {
				before, x = x[0], x[1:]
			}
			if order >= 0 {
				after, y = y[0], y[1:]
			}
			if before != after && !yield(before, after) {
				return
			}
		}
	}
}
