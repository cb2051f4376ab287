package fitz

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// The set of leases is a sorted map, and differences are those of two maps.
//
//fitz:tier bulky
func TestItems(t *testing.T) {
	chance := rand.New(rand.NewPCG(1, 2))
	type version struct {
		set  items
		want map[string]*item
	}
	now, before := version{want: map[string]*item{}}, version{want: map[string]*item{}}
	check := func(v version) {
		t.Helper()
		sorted := slices.IsSortedFunc(v.set,
			func(a, b *item) int { return slices.Compare(strings.Split(a.Route, "/"), strings.Split(b.Route, "/")) })
		if len(v.set) != len(v.want) || !sorted {
			t.Fatalf("%d of %d leases, sorted %v", len(v.set), len(v.want), sorted)
		}
		for _, x := range v.set {
			if v.want[x.Route] != x || v.set.get(x.Route) != x {
				t.Fatalf("%s: %v, want %v", x.Route, v.set.get(x.Route), v.want[x.Route])
			}
		}
	}
	for step := range 40_000 {
		route := fmt.Sprintf("lease://a%s/%c%d", []string{"", "/b", "-b"}[chance.IntN(3)], '!'+chance.IntN(90),
			chance.IntN(60))
		if chance.IntN(20_000) < step/2 { // grows first and shrinks then
			now.set = now.set.set(route, nil)
			delete(now.want, route)
		} else {
			now.want[route] = &item{LeaseEntry: LeaseEntry{Route: route}}
			now.set = now.set.set(route, now.want[route])
		}
		if step%500 != 0 {
			continue
		}
		check(now)
		found := 0
		for a, b := range differences(before.set, now.set) {
			route := ""
			for _, x := range []*item{a, b} {
				if x != nil {
					route = x.Route
				}
			}
			if a == b || a != before.want[route] || b != now.want[route] {
				t.Fatalf("%s: %v and %v", route, a, b)
			}
			found++
		}
		for route := range now.want {
			if before.want[route] != now.want[route] {
				found--
			}
		}
		for route := range before.want {
			if now.want[route] == nil {
				found--
			}
		}
		if found != 0 {
			t.Fatalf("%d differences too many", found)
		}
		before = version{slices.Clone(now.set), maps.Clone(now.want)}
	}
	if _, err := newItems([]*item{{LeaseEntry: LeaseEntry{Route: "a"}},
		{LeaseEntry: LeaseEntry{Route: "a"}}}); CodeOf(err) != sdk.CodeProtocolViolation {
		t.Errorf("a route twice: %v", err)
	}
}

// detached is an observer without a session, and the registration whose changes count.
func detached(ctx context.Context, o ObserveOptions) (*InventoryObserver, *watcher) {
	c := &engine{options: &options{wall: time.Now, limits: Limits{StatusEvents: 1}}, clock: systemClock{}, life: ctx,
		events: make(chan notable, 1)}
	c.setServices(newLeaseClient(baseService{c}))
	x, w := newObserver(c, Selector{}, o), &watcher{}
	x.source = w
	return x, w
}

// A view of 100,000 leases. The floor of each is what no other way of doing it could save: a change of a map, the
// memory of a snapshot, sorting.
func BenchmarkView(b *testing.B) {
	const n = 100_000
	o, w := detached(b.Context(), ObserveOptions{MaxItems: 2 * n, ChangeBuffer: 1})
	routes := make([]string, n)
	for i := range routes {
		routes[i] = fmt.Sprintf("lease://acme/renderers/worker-%07d", i*7919%n)
	}
	listing := func() []*item {
		found := make([]*item, n)
		for i := range found {
			found[i] = &item{LeaseEntry: LeaseEntry{Route: routes[i], HolderIncarnation: "0123456789abcdef"}}
		}
		return found
	}
	install := func(found []*item) {
		next, err := newItems(found)
		if err == nil {
			err = o.install(o.collect(), next, 1, "")
		}
		if err != nil {
			b.Fatal(err)
		}
	}
	install(listing())
	b.Run("change", func(b *testing.B) {
		entry := LeaseEntry{}
		for i := 0; b.Loop(); i++ {
			entry.Route = routes[i%n]
			o.push(w, LeaseChange{Route: entry.Route, Revision: o.revision + 1, Held: &entry})
		}
	})
	b.Run("change/floor", func(b *testing.B) {
		view := map[string]*item{}
		for i := 0; b.Loop(); i++ {
			view[routes[i%n]] = &item{}
		}
	})
	b.Run("snapshot", func(b *testing.B) {
		for b.Loop() {
			o.Snapshot()
		}
	})
	b.Run("snapshot/floor", func(b *testing.B) {
		for b.Loop() {
			kept = new(Inventory)
		}
	})
	b.Run("listing", func(b *testing.B) {
		for b.Loop() {
			b.StopTimer()
			found := listing()
			b.StartTimer()
			install(found)
		}
	})
	b.Run("listing/floor", func(b *testing.B) {
		for b.Loop() {
			b.StopTimer()
			found := listing()
			b.StartTimer()
			slices.SortFunc(found, func(a, b *item) int { return strings.Compare(a.Route, b.Route) })
		}
	})
}

var kept *Inventory
