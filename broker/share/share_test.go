package share

import (
	"math/rand/v2"
	"testing"
)

func fill(p *Pool, family uint32) (n int64) {
	for p.Take(family, 1) {
		n++
	}
	return n
}

func TestOneFamilyLeavesTheSharesOfTheOthers(t *testing.T) {
	for _, c := range []struct {
		families     uint32
		first, other int64
	}{{0, 1000, 0}, {1, 1000, 0}, {2, 875, 125}, {10, 775, 25}, {251, 1000, 0}} {
		p := NewPool(1000, c.families)
		if got := fill(p, 1); got != c.first {
			t.Errorf("%d families: the first got %d, want %d", c.families, got, c.first)
		}
		if got := fill(p, c.families+1); got != 0 {
			t.Errorf("%d families: an unknown family got %d", c.families, got)
		}
		for family := uint32(2); family <= c.families; family++ {
			if got := fill(p, family); got != c.other {
				t.Errorf("%d families: family %d got %d, want %d", c.families, family, got, c.other)
			}
		}
	}
}

func TestOverdraftOfOneFamilyLeavesTheOtherItsShare(t *testing.T) {
	p := NewPool(80, 2)
	p.Add(1, 500)
	if got := fill(p, 2); got != 10 || p.Fits(1, 0) || !p.Exceeds(1) || p.Exceeds(2) {
		t.Errorf("family 2 got %d", got)
	}
}

func TestPoolAgreesWithItsDefinition(t *testing.T) {
	const limit, families, share = 200, 5, 10
	random, p := rand.New(rand.NewPCG(1, 2)), NewPool(limit, families)
	var used [families + 1]int64
	for step := range 20_000 {
		family, n := 1+random.Uint32N(families), 1+random.Int64N(30)
		if random.IntN(5) < 2 {
			n = min(2*n, used[family])
			p.Release(family, n)
			used[family] -= n
			continue
		}
		after, reserved := used, int64(0)
		after[family] += n
		for _, u := range after[1:] {
			reserved += max(u, share)
		}
		if p.Take(family, n) != (reserved <= limit) {
			t.Fatalf("step %d: family %d takes %d at %v", step, family, n, used)
		}
		if reserved <= limit {
			used = after
		}
	}
}

func TestNewLimitKeepsWhatIsUsed(t *testing.T) {
	p := NewPool(0, 2)
	p.Add(1, 500)
	for limit, want := range map[int64][2]int64{800: {200, 300}, 400: {-150, 50}} {
		p.SetLimit(limit)
		if got := [2]int64{p.Room(1), p.Room(2)}; got != want {
			t.Errorf("at %d the families have room for %v, want %v", limit, got, want)
		}
	}
}
