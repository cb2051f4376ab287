package lease

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// selectorsByIndex need the first, the second, the third and all three trees of a grid.
var selectorsByIndex = []string{"0/**", "*/0/*", "*/*/0", "**/0/**"}

// grid is a family whose routes are scattered differently in each tree. It records no replies.
type grid struct {
	*harness
	f     *family
	owner *silent
}

func gridRoute(i int) string { return fmt.Sprintf("lease://%d/%d/%d", i%20, i/20%20, i/400) }

func newGrid(t testing.TB, leases int, change ...func(*bounds.Limits)) *grid {
	h := newHarness(t, append(change, func(l *bounds.Limits) { l.LeasesPerSessionMax = l.LeasesPerFamilyMax })...)
	g := &grid{h, h.family(1), &silent{h.session("owner")}}
	for i := range leases {
		g.toggle(gridRoute(i))
	}
	return g
}

// toggle acquires a free route or releases a held one.
func (g *grid) toggle(text string) {
	r, at := mustRoute(g.TB, text), moment{0, stillClock}
	if l := g.f.leases[text]; l != nil {
		g.f.release(g.owner, peer.Call{Type: wire.TypeLeaseRelease}, r, []byte("w"), l.token, at)
	} else {
		g.f.acquire(g.owner, peer.Call{Type: wire.TypeLeaseAcquire}, r, []byte("w"), 3600, 0, at)
	}
}

// locks takes and releases many locks, and lets the older half of them reach the trees.
func (g *grid) locks(route func(int) string) {
	const n = 2048
	for i := range 2 * n {
		g.toggle(route(i % n))
		g.f.orders.fileRecent(g.f.orders.recent.held - n/2)
	}
}

// keepSnapshot starts a listing and returns the id of its snapshot.
func (s *fakeSession) keepSnapshot(path string) uint64 {
	page, refused := s.page(path, 1, nil)
	if !page.HasNext {
		s.h.Errorf("LIST %s keeps no snapshot: %q", path, refused)
	}
	return page.Next.SnapshotID
}

// regrant replaces a lease with a new one on the same route.
func (s *fakeSession) regrant(path string) {
	s.release(path, "w", s.h.family(s.family).leases["lease://"+path].token)
	s.acquire(path, "w", 3600, 0)
}

func (h *harness) pinned() int64 { return int64(testutil.ToFloat64(h.metrics.ListPinnedBytes)) }

// L-66: closing snapshots frees as much heap as they were charged.
//
//fitz:tier bulky
func TestPinnedBytesMatchTheHeap(t *testing.T) {
	const leases, noise = 8000, 16 << 10 // the noise includes the snapshots' own records
	workloads := map[string]func(g *grid, round int){
		"renewals": func(g *grid, _ int) {
			for text, l := range g.f.leases {
				g.f.renew(g.owner, renewCall, mustRoute(g.TB, text), []byte("w"), l.token, 3600, moment{0, stillClock})
			}
		},
		"repeated locks": func(g *grid, _ int) { g.locks(func(i int) string { return fmt.Sprint("lease://web/carts/x", i) }) },
		"scattered locks": func(g *grid, round int) {
			g.locks(func(i int) string { return fmt.Sprint(gridRoute(i*37%leases), "-", round) })
		},
		"removals": func(g *grid, round int) {
			for i := round; i < leases; i += 7 {
				g.toggle(gridRoute(i))
			}
		},
		"regrants": func(g *grid, _ int) { g.locks(gridRoute) },
	}
	for name, work := range workloads {
		for _, selector := range selectorsByIndex {
			t.Run(name+"/"+selector, func(t *testing.T) {
				g := newGrid(t, leases)
				var ids []uint64
				for round := range 3 {
					ids = append(ids, g.session("reader").keepSnapshot(selector))
					work(g, round)
				}
				runtime.GC() // a pool is emptied by the second collection
				heap := int64(heapBytes())
				for _, i := range []int{1, 0, 2} {
					charged := g.pinned()
					g.domain.snapshots.drop(ids[i])
					refunded, freed := charged-g.pinned(), heap-int64(heapBytes())
					heap -= freed
					t.Logf("snapshot %d: %d bytes refunded, %d freed", i, refunded, freed)
					if freed > refunded+noise || refunded > freed+freed/8+noise {
						t.Error("the charge differs from the heap")
					}
				}
				if g.pinned() != 0 {
					t.Errorf("%d bytes are pinned without a snapshot", g.pinned())
				}
			})
		}
	}
}

// reach adds the size of every node and lease below n.
func (n *node) reach(sizes map[any]int64) {
	sizes[n] = n.bytes()
	for _, l := range n.items[:n.count] {
		sizes[l] = l.pinnedBytes()
	}
	for i := 0; n.children != nil && i <= n.count; i++ {
		n.children[i].reach(sizes)
	}
}

// reachedOnlyBy walks the trees, and returns the bytes that the snapshots reach and the family does not.
func (f *family) reachedOnlyBy(snapshots ...*snapshot) (bytes int64) {
	kept, live := map[any]int64{}, map[any]int64{}
	for first, o := range f.orders.from {
		if o != nil {
			o.tree.root.reach(live)
		}
		for _, s := range snapshots {
			if t := s.listing.trees[first]; t != nil {
				t.root.reach(kept)
			}
		}
	}
	for object, size := range kept {
		bytes += size - live[object]
	}
	return bytes
}

// L-66, L-67: in whatever order snapshots start and end, the charges are exact and the limits hold.
func TestPinnedBytesAreWhatOnlySnapshotsReach(t *testing.T) {
	const leases, sessionMax, totalMax = 400, 60_000, 100_000
	rng := rand.New(rand.NewPCG(3, 4))
	g := newGrid(t, leases, func(l *bounds.Limits) {
		l.LeaseSnapshotSessionBytesMax, l.LeaseSnapshotTotalBytesMax = sessionMax, totalMax
	})
	k := g.domain.snapshots
	readers := []*fakeSession{g.session("a"), g.session("b"), g.session("c"), g.session("d")}
	for step := range 400 {
		selector := selectorsByIndex[rng.IntN(len(selectorsByIndex))]
		switch action := rng.IntN(8); {
		case action < 2:
			readers[rng.IntN(len(readers))].keepSnapshot(selector)
		case action == 2 && len(k.kept) > 0:
			k.drop(slices.Sorted(maps.Keys(k.kept))[rng.IntN(len(k.kept))])
		case action == 3:
			g.inventory(selector)
		default:
			for range rng.IntN(30) {
				g.toggle(gridRoute(rng.IntN(leases)))
			}
		}
		if want := g.f.reachedOnlyBy(slices.Collect(maps.Values(k.kept))...); g.pinned() != want || want > totalMax {
			t.Fatalf("step %d: the broker is charged %d bytes and pins %d", step, g.pinned(), want)
		}
		g.f.pins.tally()
		charged, later := map[uint64]int64{}, map[uint64][]*snapshot{} // by session
		for _, h := range slices.Backward(g.f.pins.leases.holds) {
			s := h.snapshot
			charged[s.session] += s.pinned
			later[s.session] = append(later[s.session], s)
			if want := g.f.reachedOnlyBy(later[s.session]...); charged[s.session] != want || want > sessionMax {
				t.Fatalf("step %d: a session is charged %d bytes and pins %d", step, charged[s.session], want)
			}
		}
	}
	if testutil.ToFloat64(g.metrics.ListEvictionsTotal) == 0 {
		t.Error("no limit was reached")
	}
}

// L-66: leases that are granted after a snapshot cost it only the nodes that they displace, once.
func TestLaterLocksDoNotEvictAListing(t *testing.T) {
	g := newGrid(t, 8000, func(l *bounds.Limits) { l.LeaseSnapshotSessionBytesMax = 16 * nodeBytes })
	g.session("reader").keepSnapshot("**")
	for round := range 20 {
		g.locks(func(i int) string { return fmt.Sprint("lease://web/carts/", round, "-", i) })
		g.inventory("web/**") // other captures make the tree copy its nodes again
	}
	if len(g.kept()) != 1 || g.pinned() == 0 {
		t.Errorf("%d snapshots pin %d bytes", len(g.kept()), g.pinned())
	}
}

// filledLeaseBytes is what one lease of fill pins after its removal (L-60, L-66).
const filledLeaseBytes = int64(56 + len("lease://r0/a0/k0") + len("w") + pinnedOverhead)

// L-67: a session that is one byte above its limit loses its oldest snapshot. Renewals pin nothing.
func TestSnapshotSessionBytes(t *testing.T) {
	for extra, want := range map[int64][]uint64{0: {1, 2}, -1: {2}} {
		h := newHarness(t, func(l *bounds.Limits) { l.LeaseSnapshotSessionBytesMax = 2*(nodeBytes+filledLeaseBytes) + extra })
		a, b := h.session("a"), h.session("b")
		a.fill(2)
		b.keepSnapshot("**")
		a.regrant("r1/a1/k0")
		b.keepSnapshot("**")
		a.regrant("r1/a1/k1") // both snapshots have it
		for range 100 {
			a.renew("r0/a0/k0", "w", 1, 3600)
		}
		if got := h.kept(); !slices.Equal(got, want) {
			t.Errorf("%+d bytes: kept %v, want %v", extra, got, want)
		}
	}
}

// L-66, L-67: the broker is charged once for what snapshots share, and evicts its oldest.
func TestSnapshotTotalBytes(t *testing.T) {
	for extra, want := range map[int64][]uint64{0: {1, 2, 3}, -1: {2, 3}} {
		h := newHarness(t, func(l *bounds.Limits) { l.LeaseSnapshotTotalBytesMax = 2*(nodeBytes+filledLeaseBytes) + extra })
		a, b, o := h.session("a"), h.session("b"), h.sessionIn("o", 2)
		a.fill(2)
		o.fill(2)
		for _, s := range []*fakeSession{o, a, b} {
			s.keepSnapshot("**")
		}
		o.regrant("r1/a1/k1")
		a.regrant("r1/a1/k1")
		if got := h.kept(); !slices.Equal(got, want) {
			t.Errorf("%+d bytes: kept %v, want %v", extra, got, want)
		}
	}
}

// L-67: a listing of a family that does not change is not evicted for the bytes that others pin.
func TestQuietFamilyKeepsItsListings(t *testing.T) {
	h := newHarness(t, func(l *bounds.Limits) { l.LeaseSnapshotTotalBytesMax = 1 })
	a, o := h.session("a"), h.sessionIn("o", 2)
	a.fill(2)
	o.fill(2)
	o.keepSnapshot("**")
	a.keepSnapshot("**")
	a.regrant("r1/a1/k1")
	if got := h.kept(); !slices.Equal(got, []uint64{1}) {
		t.Errorf("kept %v, want the listing of the quiet family", got)
	}
}

// A change that pins nothing does not pay for the accounting (invariant 12).
func TestChangeThatPinsNothingTakesNoSharedLock(t *testing.T) {
	g := newGrid(t, 10)
	toggleTwice := func(route string) {
		g.f.pins.snapshots = nil // any use panics
		g.toggle(route)
		g.toggle(route)
		g.f.pins.snapshots = g.domain.snapshots
	}
	toggleTwice(gridRoute(0))
	id := g.session("reader").keepSnapshot("**")
	toggleTwice("lease://web/carts/1")
	g.domain.snapshots.drop(id)
	toggleTwice(gridRoute(1))
	if g.f.pins.leases.holds != nil || g.f.pins.nodes[0].holds != nil {
		t.Error("a ledger keeps its table without a snapshot")
	}
}

// L-66, L-67: families that change at once, and evict each other's snapshots, stay within the broker's limit.
func TestSnapshotBytesOfManyFamilies(t *testing.T) {
	const families, rounds, budget = 8, 1000, 20_000
	h := newHarness(t, func(l *bounds.Limits) { l.LeaseSnapshotTotalBytesMax = budget })
	k := h.domain.snapshots
	var group sync.WaitGroup
	for i := range uint32(families) {
		group.Go(func() {
			s := h.sessionIn("s", i+1)
			s.fill(2)
			for round := range uint32(rounds) {
				if round%7 == i%7 {
					s.keepSnapshot("**")
				}
				s.regrant(fmt.Sprint("r0/a0/k", round%2))
				k.mu.Lock()
				if k.pinned > budget {
					t.Errorf("%d bytes are pinned, at most %d", k.pinned, budget)
				}
				k.mu.Unlock()
			}
		})
	}
	group.Wait()
	k.stop()
	if k.pinned != 0 {
		t.Errorf("%d bytes are pinned without a snapshot", k.pinned)
	}
}

// L-67: sessions that reach their limit one after the other are evicted in few passes.
func TestManyAbandonedListingsAreEvictedInBatches(t *testing.T) {
	const listings, leases, sessionMax = 1500, 8000, 1 << 20
	g := newGrid(t, leases, func(l *bounds.Limits) { l.LeaseSnapshotSessionBytesMax = sessionMax })
	for i := range listings {
		g.session(fmt.Sprint("reader", i)).keepSnapshot("**")
		g.toggle(gridRoute(i))
	}
	kept, passes := g.domain.snapshots.kept, 0
	for i := listings; len(kept) > listings/2; i++ {
		if i == leases {
			t.Fatalf("%d listings outlived every lease", len(kept))
		}
		before := len(kept)
		g.toggle(gridRoute(i))
		if len(kept) < before {
			passes++
		}
	}
	if passes == 0 || passes > 20 {
		t.Errorf("half of the listings were evicted in %d passes", passes)
	}
}
