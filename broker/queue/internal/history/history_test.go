package history

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// lock stands for the lock of a family. The test runs what is queued, so nothing is concurrent.
type lock struct{ later, done chan func() }

func (l lock) Do(f func())   { l.done <- f }
func (l lock) Then(f func()) { l.later <- f }
func (l lock) Turn() uint64  { return 0 }

type fixture struct {
	*Sweeper
	t     *testing.T
	clock *clock.Manual
	lock  lock
}

func newFixture(t *testing.T, recordsMax int64) *fixture {
	x := &fixture{t: t, clock: clock.NewManual(time.Unix(1000, 0)), lock: lock{make(chan func(), 9), make(chan func(), 9)}}
	limits := bounds.Default()
	limits.QueueRecordsMax = recordsMax
	data := store.New(&limits, x.clock, metrics.NewStorage(nil), func(err error) { t.Error(err) })
	if err := data.Open(store.Memory(1 << 24)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { data.Close() })
	shared := &domain.Shared{Env: domain.NewEnv(&limits, x.clock, data, data.Log)}
	family := &domain.Base{Shared: shared, Turns: x.lock, Number: 1, Store: data.For(1)}
	x.Sweeper = NewSweeper(family, NewIndex(), &timer.Wheel{}, metrics.NewQueue(nil), func() bool { return true })
	return x
}

func (x *fixture) finish(path string, id uint64, keep time.Duration) {
	r := &rows.Record{QueueJobRecord: wire.QueueJobRecord{ID: id}, ExpiryMs: uint64(x.clock.Wall().Add(keep).UnixMilli())}
	var batch store.Batch
	r.Save(&batch, 1, path)
	x.family.Submit(batch, 0, func() { x.Note(path, r) })
	(<-x.lock.done)()
}

// sweep runs the sweeps that are due after a time.
func (x *fixture) sweep(after time.Duration) {
	x.clock.Advance(after)
	for range x.wheel.Expired(x.clock.Now(), 100) {
		x.Expire()
		for len(x.lock.later) > 0 {
			(<-x.lock.later)()
		}
		if x.running {
			_ = x.family.Shared.Store.Flush()
			(<-x.lock.done)()
		}
	}
}

func (x *fixture) expect(path string, want ...uint64) {
	x.t.Helper()
	var got []uint64
	err := Reader{x.family}.List(x.t.Context(), path, math.MaxUint64, func(r wire.QueueJobRecord) bool {
		got = append(got, r.ID)
		return true
	})
	if err != nil || !slices.Equal(got, want) || x.index.Count(path) != uint64(len(want)) {
		x.t.Errorf("%s has %v and counts %d, want %v: %v", path, got, x.index.Count(path), want, err)
	}
}

func TestRecordsGoWhenTheyExpire(t *testing.T) {
	x := newFixture(t, 9)
	x.finish("r/a/q", 1, 2*time.Second)
	x.finish("r/a/q", 2, time.Second)
	x.expect("r/a/q", 2, 1)
	x.sweep(time.Second)
	x.expect("r/a/q", 1)
	x.sweep(time.Second)
	if x.index.Len() != 0 || x.index.Bytes() != 0 {
		t.Errorf("%+v is left", x.index)
	}
}

func TestLargestQueueLosesItsOldestRecords(t *testing.T) {
	x := newFixture(t, 3)
	x.finish("r/a/small", 1, time.Hour)
	for id := range uint64(4) {
		x.finish("r/a/large", id+2, time.Hour)
	}
	x.sweep(0)
	x.expect("r/a/small", 1)
	x.expect("r/a/large", 5, 4)
}

func TestPurgeCountsOneQueue(t *testing.T) {
	x := newFixture(t, 9)
	for id, path := range []string{"r/a/q", "r/a/other", "r/a/q"} {
		x.finish(path, uint64(id+1), time.Hour)
	}
	var purged uint64
	x.Purge("r/a/q", func(count uint64, _ error) { purged = count })
	x.sweep(0)
	x.expect("r/a/q")
	x.expect("r/a/other", 2)
	if purged != 2 {
		t.Errorf("purged %d, want 2", purged)
	}
}

// Jobs finish long after their sending and in any order, and there are more than one slice can read.
func TestRecordsAreEvictedInTheOrderOfFinishing(t *testing.T) {
	const path, n = "r/a/q", 3 * bounds.StorageSliceMax
	for _, spread := range []uint64{1, 50, 10 * n} {
		x, random := newFixture(t, n), rand.New(rand.NewPCG(spread, 70))
		var records []*rows.Record
		var batch store.Batch
		for id := range uint64(n) {
			r := &rows.Record{ExpiryMs: math.MaxInt64}
			r.ID, r.SentAt, r.FinishedAt = id+1, id, id+random.Uint64N(spread)
			r.Save(&batch, 1, path)
			x.index.Add(path, r.ID, r.ExpiryMs)
			records = append(records, r)
		}
		x.family.Submit(batch, 0, func() {})
		(<-x.lock.done)()
		slices.SortFunc(records, func(a, b *rows.Record) int { // the last to finish first
			return cmp.Or(cmp.Compare(b.FinishedAt, a.FinishedAt), cmp.Compare(b.ID, a.ID))
		})
		for _, limit := range []int64{n - 1, n - 100, n / 2} {
			x.family.Limits.QueueRecordsMax = limit
			x.Schedule()
			for sweeps := 0; x.index.Len() > limit && sweeps < n; sweeps++ {
				x.sweep(0)
			}
			var want []uint64
			for _, r := range records[:limit] {
				want = append(want, r.ID)
			}
			slices.Sort(want)
			slices.Reverse(want)
			x.expect(path, want...)
		}
	}
}

func TestRecordThatExpiresAfterASearchIsCountedOnce(t *testing.T) {
	x := newFixture(t, 2*searchShare)
	for id := range uint64(2*searchShare + 1) {
		x.finish("r/a/q", id+1, time.Duration(id+1)*time.Second)
	}
	x.sweep(0) // selects three records, and evicts one
	x.sweep(2 * time.Second)
	x.family.Limits.QueueRecordsMax = 1
	for range 4 * searchShare {
		x.Schedule()
		x.sweep(0)
	}
	x.expect("r/a/q", 2*searchShare+1)
}
