package lease

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

func TestLeasesThatEndBeforeAListingEnterNoOrder(t *testing.T) {
	const brief = 4000
	h, a := largeFamily(t)
	a.collect("**/r1/**", 0)
	h.expectOrders(0, 1, 2)
	f := h.family(1)
	for i := range brief {
		a.acquire(fmt.Sprint("r1/brief/", i), "w", 30, 0)
	}
	for first, o := range f.orders.from {
		if got := len(o.tree.from(nil)); got != 27 {
			t.Fatalf("order %d has %d leases", first, got)
		}
	}
	for i := 1; i < brief; i++ {
		path := fmt.Sprint("r1/brief/", i)
		a.release(path, "w", f.leases["lease://"+path].token)
	}
	h.drain()
	a.list("*/brief/*", 0)
	h.expect("a: 410 r1/brief/0")
	f.verify(t)
}

// L-50: one turn indexes one batch, and grants that come faster than that do not hold the listing off.
func TestListingWaitsForManyRecentGrantsButNotForLaterOnes(t *testing.T) {
	h, a := largeFamily(t)
	a.collect("**", 0)
	f, b, granted := h.family(1), h.session("b"), 0
	grant := func(n int) {
		for range n {
			b.acquire(fmt.Sprint("new/a/", granted), "w", 30, 0)
			granted++
		}
	}
	grant(12)
	a.list("new/**", 0)
	for _, want := range []int{12, 8, 4} {
		if f.orders.recent.held != want || f.postponed.Len() != 1 {
			t.Fatalf("%d recent grants and %d waiting listings, want %d and 1", f.orders.recent.held, f.postponed.Len(), want)
		}
		grant(10)
		h.domain.ServeTurn()
		f.verify(t)
	}
	if f.postponed.Len() != 0 {
		t.Fatal("the listing still waits")
	}
	grant(1)
	if f.orders.recent.held != 1 {
		t.Error("grants still go straight into the order")
	}
	h.drain()
	if got := a.collect("new/**", 0); len(got) != granted {
		t.Errorf("%d of %d leases are listed", len(got), granted)
	}
}

func TestFamilyWithoutAnOrderKeepsNoRecentGrants(t *testing.T) {
	h, a := largeFamily(t)
	orders := &h.family(1).orders
	if orders.recent.ring != nil {
		t.Fatal("a ring exists before the first listing")
	}
	a.collect("**", 0)
	a.acquire("r9/a/k", "w", 3600, 0)
	h.drain()
	h.pass(orderIdle)
	if orders.recent.ring != nil {
		t.Error("the ring outlives the orders")
	}
	if got := a.collect("r9/**", 0); len(got) != 1 {
		t.Errorf("listed %v", got)
	}
}

// The places wrap around 16 bits, and the ring grows to its limit and no further.
func TestRingOfRecentGrantsLosesNone(t *testing.T) {
	const most = bounds.LeaseRecentGrantsMax
	var r recentGrants
	var all []*lease
	gone, random := map[*lease]bool{}, rand.New(rand.NewPCG(1, 2))
	for i := range 1<<16 + 2*most {
		all = append(all, new(lease))
		if oldest := r.push(all[i]); oldest != nil {
			if i < most || oldest != all[i-most] || gone[oldest] {
				t.Fatalf("grant %d has pushed out the wrong one", i)
			}
			gone[oldest] = true
		}
		l := all[max(i-random.IntN(2*most), 0)]
		if r.has(l) == gone[l] {
			t.Fatalf("after %d grants: in the ring is %t", i, r.has(l))
		}
		if r.has(l) && i > 0 {
			r.remove(l)
			gone[l] = true
		}
	}
	var left []*lease
	for r.held > 0 {
		if l := r.shift(); l != nil {
			left = append(left, l)
		}
	}
	if want := slices.DeleteFunc(all, func(l *lease) bool { return gone[l] }); !slices.Equal(left, want) || len(r.ring) != most {
		t.Errorf("%d grants were left in a ring of %d, want %d", len(left), len(r.ring), len(want))
	}
}
