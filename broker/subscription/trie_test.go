package subscription

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/route"
)

// flexible is a trie with the registrations in it.
type flexible struct {
	Trie[struct{}]
	all  []*Registration[struct{}]
	last uint64
}

func (f *flexible) add(path string) {
	sel, err := route.Notice.ParseSelector("notice://" + path)
	if err != nil {
		panic(err)
	}
	f.last++
	f.all = append(f.all, &Registration[struct{}]{ID: f.last, Selector: sel})
	f.Add(f.all[len(f.all)-1])
}

func (f *flexible) match(t *testing.T, path string) (ids []uint64, steps int) {
	var w Walk[struct{}]
	for f.Match(&w, path, f.last); !w.Done(); {
		left := 1
		if r := w.Next(&left); r != nil {
			ids = append(ids, r.ID)
		}
		steps += 1 - left
		if len(w.pending) > 3*bounds.RouteSegmentsMax || len(w.found) > bounds.MatchPatternsMax {
			t.Fatalf("the walk keeps %d nodes and %d patterns", len(w.pending), len(w.found))
		}
	}
	return ids, steps
}

// a walk that is put aside while registrations come and go finds what Matches does, in order.
func TestTrieAgreesWithMatches(t *testing.T) {
	path := func(most int, segments ...string) *rapid.Generator[string] {
		return rapid.Map(rapid.SliceOfN(rapid.SampledFrom(segments), 1, most), func(s []string) string {
			return strings.Join(slices.CompactFunc(s, func(a, b string) bool { return a == "**" && b == "**" }), "/")
		})
	}
	patterns, routes := path(6, "**", "*", "a", "b", "c"), path(bounds.RouteSegmentsMax, "a", "b", "c")
	rapid.Check(t, func(t *rapid.T) {
		var f flexible
		for _, p := range rapid.SliceOfN(patterns, 100, 200).Draw(t, "patterns") {
			f.add(p)
		}
		r, _ := route.Notice.ParseRoute("notice://" + routes.Draw(t, "route"))
		want := slices.DeleteFunc(slices.Clone(f.all), func(x *Registration[struct{}]) bool { return !x.Selector.Matches(r) })
		var w Walk[struct{}]
		for f.Match(&w, r.Path(), f.last); !w.Done(); {
			steps := rapid.IntRange(5, 50).Draw(t, "steps")
			if got := w.Next(&steps); got != nil {
				if len(want) == 0 || got != want[0] {
					t.Fatalf("found %v, want the first of %v", got, want)
				}
				want = want[1:]
			}
			gone := rapid.SampledFrom(f.all).Draw(t, "removed")
			is := func(x *Registration[struct{}]) bool { return x == gone }
			f.Remove(gone)
			f.all, want = slices.DeleteFunc(f.all, is), slices.DeleteFunc(want, is)
			f.add(patterns.Draw(t, "added"))
		}
		for _, r := range f.all {
			f.Remove(r)
		}
		if len(want) > 0 || !f.root.leaf() {
			t.Fatalf("not found: %v; left in the trie: %+v", want, f.root)
		}
	})
}

// W-96: a route costs the same steps among 1,000 and 1,000,000 registrations, wherever they have their wildcards.
func TestTrieCostFollowsMatches(t *testing.T) {
	shapes := []string{"a/%d/b", "a/%d/*", "*/%d/**", "**/%d/b", "**/%d/**"}
	most := 1_000_000
	if testing.Short() {
		most = 20_000
	}
	var f flexible
	var costs []int
	for _, size := range []int{1000, most} {
		for i := len(f.all); i < size; i++ {
			f.add(fmt.Sprintf(shapes[i%len(shapes)], i/len(shapes)))
		}
		ids, steps := f.match(t, "a/7/b")
		if costs = append(costs, steps); len(ids) != len(shapes) || steps != costs[0] || steps > 6*len(ids) {
			t.Errorf("%d registrations: %d found in %v steps", size, len(ids), costs)
		}
	}
	t.Logf("steps: %v", costs)
}

// the patterns that make a search go back cost two steps for each node, and a walk keeps little however many of them match.
func TestTrieHostilePatterns(t *testing.T) {
	var f flexible
	for i := range 3 * bounds.MatchPatternsMax {
		f.add(strings.NewReplacer("0", "**/a/", "1", "**/*/").Replace(fmt.Sprintf("%031b", i)) + "**/a")
	}
	nodes := map[string]bool{}
	for _, r := range f.all {
		for path := r.Selector.Path(); path != ""; path = path[:max(0, strings.LastIndex(path, "/"))] {
			nodes[path] = true
		}
	}
	ids, steps := f.match(t, strings.Repeat("a/", bounds.RouteSegmentsMax-1)+"a")
	if different := len(slices.Compact(slices.Sorted(slices.Values(ids)))); len(ids) != len(f.all) || different != len(ids) || steps > 2*len(nodes) {
		t.Errorf("%d of %d found, %d different, in %d steps for %d nodes", len(ids), len(f.all), different, steps, len(nodes))
	}
}

func BenchmarkTrie(b *testing.B) {
	for _, size := range []int{1, 1000, 100_000} { // one registration is the floor
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			var f flexible
			for i := range size {
				f.add(fmt.Sprintf("a/%d/*", i))
			}
			var w Walk[struct{}]
			for steps := math.MaxInt; b.Loop(); {
				for f.Match(&w, "a/0/b", f.last); w.Next(&steps) != nil; {
				}
			}
		})
	}
}
