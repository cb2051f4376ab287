package lease

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"pgregory.net/rapid"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// verifyOrders checks that each order has only held leases, and a complete one all but the latest grants.
func (f *family) verifyOrders(t testing.TB) {
	t.Helper()
	filed := 0
	for _, l := range f.leases {
		if !f.orders.recent.has(l) {
			filed++
		}
	}
	for first, o := range f.orders.from {
		if o == nil {
			continue
		}
		for _, l := range o.tree.from(nil) {
			if f.leases[l.text] != l || f.orders.recent.has(l) {
				t.Fatalf("order %d has %s, which has ended or is a recent grant", first, l.text)
			}
		}
		if o.builder == nil && len(o.tree.from(nil)) != filed {
			t.Fatalf("order %d has %d leases, want %d", first, len(o.tree.from(nil)), filed)
		}
	}
}

// expectOrders compares the orders that family 1 keeps, by their first segments.
func (h *harness) expectOrders(want ...int) {
	h.Helper()
	var got []int
	for first, o := range h.family(1).orders.from {
		if o != nil {
			got = append(got, first)
		}
	}
	if !slices.Equal(got, want) {
		h.Fatalf("orders %v are kept, want %v", got, want)
	}
}

// inventory returns the routes of an admin listing of family 1.
func (h *harness) inventory(path string) (routes []string) {
	h.Helper()
	err := h.domain.Inventory(context.Background(), 1, mustSelector(h, "lease://"+path), func(i Item) bool {
		routes = append(routes, i.Route[len("lease://"):])
		return true
	})
	if err != nil {
		h.Fatal(err)
	}
	return routes
}

// largeFamily returns a session with 27 leases in a family that builds its orders in batches of 4.
func largeFamily(t *testing.T, change ...func(*bounds.Limits)) (*harness, *fakeSession) {
	h := newHarness(t, change...)
	h.domain.orderBatch = 4
	a := h.session("a")
	a.fill(3)
	return h, a
}

func TestOnlyAWildcardListingBuildsAnOrder(t *testing.T) {
	h, a := largeFamily(t)
	a.subscribe("**")
	a.query("r0/a0/k0")
	a.collect("r0/a0/k0", 0)
	h.inventory("r0/a0/k0")
	h.domain.Status(new(adminapi.Status))
	h.domain.Sample()
	h.domain.Usage(1, func(string, int64, int64) {})
	h.expectOrders()
	a.collect("*/a1/*", 0)
	h.expectOrders(1)
	a.collect("r1/**", 0)
	h.expectOrders(0, 1)
}

// L-50: a LIST waits for its order without holding up its session or the family, and shows the leases of the moment of its reply.
func TestCommandsRunWhileAnOrderIsBuilt(t *testing.T) {
	h, a := largeFamily(t)
	a.list("*/a0/k0", 0)
	h.expect()
	o := h.family(1).orders.from[1]
	unmerged := func() (n int) {
		for _, run := range o.builder.runs.sorted {
			n += len(run)
		}
		return n
	}
	for len(o.tree.from(nil)) < 20 {
		sorted, inserted := unmerged(), len(o.tree.from(nil))
		if !h.domain.ServeTurn() {
			t.Fatal("the build has stopped")
		}
		if unmerged()-sorted > 4 || len(o.tree.from(nil))-inserted > 4 {
			t.Fatalf("one turn sorted %d leases and inserted %d", unmerged()-sorted, len(o.tree.from(nil))-inserted)
		}
		a.renew("r1/a0/k0", "w", 10, 3600)
		h.expect("a: 401 token 10")
	}
	a.release("r0/a0/k0", "w", 1)  // is in the order
	a.release("r2/a2/k2", "w", 27) // is not there yet
	a.acquire("r3/a0/k0", "w", 30, 0)
	h.drain()
	h.serve()
	h.expect("a: 410 r1/a0/k0,r2/a0/k0,r3/a0/k0")
	h.family(1).verify(t)
	if _, idle := h.domain.Idle(); !idle {
		t.Error("the domain is not idle after the reply")
	}
}

func TestBuildingAnOrderIsCounted(t *testing.T) {
	h, a := largeFamily(t)
	expect := func(want float64) {
		t.Helper()
		builds, sorted := testutil.ToFloat64(h.metrics.IndexBuildsTotal), testutil.ToFloat64(h.metrics.IndexLeasesSortedTotal)
		if builds != want || sorted != 27*want {
			t.Errorf("%v builds sorted %v leases, want %v builds of 27", builds, sorted, want)
		}
	}
	a.collect("r0/a0/*", 0)
	a.collect("r1/**", 0)
	expect(1)
	h.inventory("*/a0/*")
	expect(2)
	h.domain.orderBatch = 27 // built within the LIST
	a.collect("*/*/k0", 0)
	expect(3)
}

func TestSmallFamilyIsListedAtOnce(t *testing.T) {
	h, a := largeFamily(t)
	h.domain.orderBatch = 27
	a.list("*/a0/k0", 0)
	h.expect("a: 410 r0/a0/k0,r1/a0/k0,r2/a0/k0")
}

func TestOrderIsKeptForAnObserverAndDroppedAfterIt(t *testing.T) {
	h, a := largeFamily(t)
	a.collect("**", 0)
	built := h.family(1).orders.from[0]
	for range 20 {
		h.pass(72 * time.Second) // the longest default interval, with its jitter
		a.collect("**", 0)
	}
	if h.family(1).orders.from[0] != built {
		t.Fatal("the order was built again")
	}
	h.pass(orderIdle - 1)
	h.expectOrders(0)
	h.pass(1)
	h.expectOrders()
	if got := a.collect("**", 5); len(got) != 27 {
		t.Errorf("%d leases are listed after the drop", len(got))
	}
}

// L-66: a snapshot that outlived its order would pin a whole tree without being charged for it.
func TestOrderOutlivesItsSnapshots(t *testing.T) {
	const age = 3 * orderIdle
	h, a := largeFamily(t, func(l *bounds.Limits) {
		l.LeaseSnapshotAgeMs, l.LeaseSnapshotIdleMs = age.Milliseconds(), age.Milliseconds()
	})
	a.page("**", 1, nil)
	h.pass(age - 1)
	h.expectOrders(0)
	h.pass(1)
	h.expectOrders()
}

func TestAdminListingKeepsAnOrderBriefly(t *testing.T) {
	h, a := largeFamily(t)
	a.collect("*/*/k0", 0)
	if got := h.inventory("**/r1/**"); len(got) != 9 {
		t.Errorf("listed %v", got)
	}
	h.expectOrders(0, 1, 2)
	h.pass(adminOrderIdle)
	h.expectOrders(2) // which the client's listing keeps
}

func TestCancelledAdminListingLeavesNoOrder(t *testing.T) {
	h, _ := largeFamily(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := h.domain.capture(ctx, h.domain.Mailbox(1), mustSelector(t, "lease://**")); !errors.Is(err, context.Canceled) {
		t.Fatalf("capture: %v", err)
	}
	h.pass(adminOrderIdle)
	h.expectOrders()
}

// E-12: a LIST that waits is never left unanswered, and their number has a limit.
func TestPostponedListingsAreLimitedAndAnsweredAtStop(t *testing.T) {
	h, a := largeFamily(t, func(l *bounds.Limits) { l.DomainMailboxMax = 2 })
	for range 3 {
		a.list("**", 0)
	}
	h.expect("a: 410 5007 " + textNotAccepted)
	h.domain.Stop()
	h.expect("a: 410 5006 inventory unavailable", "a: 410 5006 inventory unavailable")
}

func TestPostponedListingsLeaveTheirSessionSlotsForRenewals(t *testing.T) {
	h, a := largeFamily(t, func(l *bounds.Limits) { l.SessionInFlightMax = 4 })
	for range 3 {
		a.list("**", 0)
	}
	h.session("b").list("**", 0)
	h.expect("a: 410 5007 " + textNotAccepted)
	h.serve()
	if counted := len(h.family(1).postponedBy); counted != 0 {
		t.Errorf("%d sessions are still counted as waiting", counted)
	}
}

func TestPostponedListingOfAClosedSessionKeepsNoSnapshot(t *testing.T) {
	h, _ := largeFamily(t)
	b := h.session("b")
	b.list("**", 1)
	b.close()
	h.serve()
	if kept, waiting := len(h.domain.snapshots.kept), h.family(1).postponed.Len(); kept != 0 || waiting != 0 {
		t.Errorf("%d snapshots are kept and %d listings wait", kept, waiting)
	}
}

// A build is fast only if the builder yields in order, also where routes differ beyond the key of an entry.
func TestBuilderYieldsEachLeaseOnceInOrder(t *testing.T) {
	long := strings.Repeat("a", 8*keyWords-1)
	segments := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "a-", "a0", "b", long, long + "a", long + "ab"}), depth, depth)
	rapid.Check(t, func(t *rapid.T) {
		leases := map[string]*lease{}
		for _, s := range rapid.SliceOfN(segments, 0, 30).Draw(t, "routes") {
			l := pivot([depth]string(s))
			leases[l.text] = l
		}
		first, batch := rapid.IntRange(0, depth-1).Draw(t, "first"), rapid.IntRange(1, 8).Draw(t, "batch")
		var got []*lease
		b := newBuilder(first, leases)
		for !b.step(batch, func(l *lease) { got = append(got, l) }) {
		}
		want := slices.SortedFunc(maps.Values(leases), func(a, b *lease) int { return compareFrom(first, a, b) })
		if !slices.Equal(got, want) {
			t.Fatalf("%d of %d leases were yielded, or in another order", len(got), len(want))
		}
	})
}

// BenchmarkBuildOrder is the first LIST of a family with a million leases, for each order and for a selector that needs all three.
// It reports how long the family lock is held at a time.
func BenchmarkBuildOrder(b *testing.B) {
	clear(sharedPopulation) // so that the heap holds one family
	p := populate(b, million)
	reader := &counting{&pageCatcher{fakeSession: p.h.session("reader")}}
	for _, path := range []string{"realm-05/**", "*/area-05/*", "*/*/document-000005", "**/area-05/**"} {
		b.Run(path, func(b *testing.B) {
			var holds []time.Duration
			timed := func(turn func() bool) bool {
				began := time.Now()
				more := turn()
				holds = append(holds, time.Since(began))
				return more
			}
			for b.Loop() {
				p.f.orders.from = [depth]*order{}
				timed(func() bool {
					p.h.domain.List(reader, peer.Call{Type: wire.TypeLeaseList}, mustSelector(b, "lease://"+path), wire.LeaseListRequestView{})
					return true
				})
				for timed(p.h.domain.ServeTurn) {
				}
				reader.close() // ends its snapshot
			}
			slices.Sort(holds)
			for _, percent := range []int{50, 99} {
				b.ReportMetric(1000*holds[len(holds)*percent/100].Seconds(), fmt.Sprintf("p%d-hold-ms", percent))
			}
			b.ReportMetric(1000*slices.Max(holds).Seconds(), "longest-hold-ms")
		})
	}
}
