package headroom

import (
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestHeapGrowsByTheHeadroomOrAsByDefault(t *testing.T) {
	for live := uint64(0); live < 4*growthBytes; live += 100_000 {
		percent := percentFor(live)
		if growth := live * uint64(percent) / 100; growth < live || growth > max(live, growthBytes) || percent > percentMax {
			t.Fatalf("GOGC is %d for %d live bytes", percent, live)
		}
	}
}

func TestPercentIsRaisedOnlyWhileASmallHeapIsBusy(t *testing.T) {
	const small, medium, large, shrunk = 2 << 20, 8 << 20, 1 << 30, -1
	type phase struct {
		collections int
		gap         time.Duration
		live        uint64
	}
	busy := phase{busyStreak, busyGap, small}
	for name, c := range map[string]struct {
		phases []phase
		want   []int
	}{
		"light load":          {[]phase{{100, busyGap + 1, small}}, nil},
		"short burst":         {[]phase{{busyStreak - 1, 1, small}}, nil},
		"large heap":          {[]phase{{100, 1, large}}, nil},
		"rarer once raised":   {[]phase{busy, {100, idleGap - 1, small}}, []int{400, 100, shrunk}},
		"growing heap":        {[]phase{busy, {1, 1, medium}, {1, 1, large}}, []int{400, 200, 100}},
		"light load and busy": {[]phase{busy, {3, 2 * idleGap, small}, busy}, []int{400, 100, shrunk, 400, 100, shrunk}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var got []int
			var live uint64
			collected := make(chan struct{})
			defer close(collected)
			go manager{
				collected:  collected,
				liveBytes:  func() uint64 { return live },
				setPercent: func(percent int) int { got = append(got, percent); return 0 },
				shrink:     func() { got = append(got, shrunk) },
			}.run()
			for _, p := range c.phases {
				live = p.live
				for range p.collections {
					<-time.After(p.gap)
					collected <- struct{}{}
					synctest.Wait()
				}
			}
			<-time.After(idleGap)
			synctest.Wait()
			if !slices.Equal(got, c.want) {
				t.Errorf("%s: got %v, want %v", name, got, c.want)
			}
		})
	}
}

func TestEveryCollectionIsSignalledWithItsLiveBytes(t *testing.T) {
	held := make([]byte, 1<<20)
	collected := make(chan struct{}, 1)
	signalCollections(collected)
	for range 3 {
		runtime.GC()
		<-collected
		if live := liveBytes(); live < uint64(len(held)) {
			t.Errorf("%d live bytes", live)
		}
	}
	runtime.KeepAlive(held)
}
