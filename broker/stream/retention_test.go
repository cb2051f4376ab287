package stream_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/broker/stream"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func TestParseRule(t *testing.T) {
	for keeps, want := range map[string]string{
		"age=1s":                      "stream://r/**=age=1s",
		" bytes=1   age=90m ":         "stream://r/**=age=1h30m0s bytes=1",
		"age=2562047h":                "stream://r/**=age=2562047h0m0s",
		"":                            "needs age",
		"age=999ms":                   "at least 1s",
		"age=-1h":                     "at least 1s",
		"age=7d":                      "stream://r/**=age=168h0m0s",
		"Age = 7 days, bytes=1.5 KiB": "stream://r/**=age=168h0m0s bytes=1536",
		"bytes=010":                   "stream://r/**=bytes=10",
		"age":                         "not a duration",
		"bytes=0":                     "positive number",
		"bytes=1GB":                   "stream://r/**=bytes=1000000000",
		"bytes=1G":                    "ambiguous",
		"age=1h age=2h":               "at most once",
		"count=5":                     "is not age=TIME",
	} {
		rule, err := stream.ParseRule("stream://r/**", keeps)
		if err == nil && rule.String() != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, %v", keeps, rule, err)
		}
	}
}

// kept shows first and record_count of GET_METADATA.
func (c client) kept(path string) string {
	c.t.Helper()
	m := c.info(path).Metadata
	if !m.HasFirst {
		return fmt.Sprint("none of ", m.Last+1, ", ", m.RecordCount)
	}
	return fmt.Sprint("from ", m.First, ", ", m.RecordCount)
}

// pairs counts the pairs of a table.
func (w *world) pairs(table store.Table) (n int) {
	equal(w.t, "walk", w.Store.Each(table, func(store.Key, []byte) bool { n++; return true }), nil)
	return n
}

// S-29, S-34
func TestRetentionByAge(t *testing.T) {
	w := newWorld(t, nil, "r/**=age=2h", "*/*/x=age=1h", "r/b/*=bytes=1000")
	w.Advance(time.Millisecond)
	for _, path := range []string{log, "r/a/y", "s/a/y"} {
		w.write(path, "a", "b")
	}
	w.Advance(30 * time.Minute)
	w.write(log, "c")
	w.Advance(30*time.Minute - time.Millisecond)
	w.expect(from(log, 0), "a b c @3")
	equal(t, "listing", w.list(1)[log], adminapi.Stream{Route: scheme + log, Next: 3, Bytes: 3, OldestSeconds: 3599.999, MaxAgeSeconds: 3600})
	equal(t, "ttl_seconds", fmt.Sprint(w.info(log).Metadata.TTLSeconds, w.info("s/a/y").Metadata.HasTTLSeconds), "3600 false")

	w.Advance(time.Millisecond)
	for _, removed := range []uint64{0, 2} {
		equal(t, "first on the disk", w.first(log), removed)
		w.expect(from(log, 0), "c @3")
		w.expect(from("**", 0), "a b a b c @7")
		equal(t, "kept", w.kept(log), "from 2, 1")
		w.Advance(time.Second)
	}
	equal(t, "listing", w.list(1)[log], adminapi.Stream{Route: scheme + log, First: 2, Next: 3, Bytes: 1, OldestSeconds: 1802, MaxAgeSeconds: 3600})

	w.Advance(2 * time.Hour)
	for range 2 {
		equal(t, "kept", w.kept(log)+"; "+w.kept("r/a/y")+"; "+w.kept("s/a/y"), "none of 3, 0; none of 2, 0; from 0, 2")
		equal(t, "LAST", w.last(log).HasEntry, false)
		equal(t, "records and references", fmt.Sprint(w.pairs(store.StreamRecords), w.pairs(store.StreamCommits)), "2 3")
		equal(t, "timers", w.Clock.Pending(), 0)
		w.Check()
		w.crash()
	}
	w.write(log, "d")
	equal(t, "offsets go on", w.read(from("**", 7)).cursor(), "3 5 5 7")
}

// S-34: only flushed records count, and a commit can go in part.
func TestRetentionByBytes(t *testing.T) {
	w := newWorld(t, nil, "**=bytes=100", "r/a/*=bytes=4")
	w.write(log, "a", "bb", "c")
	w.write("r/a/y", "e", "f")
	w.must(w.begin(log).add("dd").commit(false))
	equal(t, "first before the flush", w.first(log), 0)
	w.Advance(time.Second)
	w.expect(from("**", 0), "c e f dd @6")
	w.Check()
	w.write(log, "larger than the rule")
	w.Advance(time.Second)
	equal(t, "kept", w.kept(log), "none of 5, 0")
	w.Check()
}

// S-29, S-34: rules are those of the present start. While retention is behind, GET_METADATA agrees with READ, for a few reads.
func TestRetentionAfterARestart(t *testing.T) {
	const old = 5 * bounds.StorageSliceMax
	w := newWorld(t, func(l *bounds.Limits) { l.StreamRetentionBytesPerSec = 1000 })
	w.fill(log, old, "old")
	w.Advance(time.Hour)
	w.write(log, "a", "b", "c")
	w.Retain(rulesOf(t, "**=age=1h"))
	w.restart(time.Minute)
	w.Settle()
	equal(t, "first on the disk", w.first(log), bounds.StorageSliceMax)
	if n := w.reads(func() { equal(t, "kept", w.kept(log), fmt.Sprint("from ", old, ", 3")) }); n > 15 {
		t.Errorf("GET_METADATA has read %d pairs", n)
	}
	w.expect(from(log, 0), fmt.Sprint("a b c @", old+3))

	w.Retain(nil)
	w.restart(0)
	w.Advance(24 * time.Hour)
	equal(t, "first without rules", w.info(log).Metadata.First, bounds.StorageSliceMax)

	w.Retain(rulesOf(t, "**=bytes=2"))
	w.restart(0)
	w.Advance(time.Hour)
	w.expect(from("**", 0), fmt.Sprint("b c @", old+3))
	w.Check()
}

// S-34: retention keeps to its budget and comes near it, and takes its resources in turn.
func TestRetentionBudget(t *testing.T) {
	const slice, size = bounds.StorageSliceMax, 100
	const cut = slice * (size + store.Overhead + len(log))
	w := newWorld(t, func(l *bounds.Limits) { l.StreamRetentionBytesPerSec = int64(cut) }, "**=age=1m")
	for _, path := range []string{log, "r/a/y"} {
		w.fill(path, 3*slice, strings.Repeat("b", size))
	}
	w.Advance(time.Minute - time.Second/2)
	for cuts := uint64(1); cuts <= 6; cuts++ {
		w.Advance(time.Second)
		equal(t, "first offsets", fmt.Sprint(w.first(log), w.first("r/a/y")), fmt.Sprint((cuts+1)/2*slice, cuts/2*slice))
		equal(t, "backlog", w.Metric("fitz_stream_retention_backlog"), float64(min(2, 6-cuts)))
	}
	w.Check()
}

// S-34, ST-06: retention waits for no write of a cut, but stays close to a disk that stalls. It goes on when the disk is full.
func TestRetentionOnAStalledAndFullDisk(t *testing.T) {
	const resources, size = 200, 60_000
	w := open(t, storetest.Options{Memory: true, Retention: rulesOf(t, "**=age=1s")})
	for i := range resources {
		w.write(fmt.Sprint("r/a/", i), strings.Repeat("b", size))
	}
	w.Fill(true)
	w.Stall()
	w.Advance(time.Minute)
	equal(t, "removed", w.Metric("fitz_stream_removed_total"), bounds.StreamBatchBytesMax/size+1)
	w.Resume()
	w.Advance(time.Second)
	equal(t, "records", w.pairs(store.StreamRecords), 0)
	w.Check()
}

// S-29, S-34: records go from the front also when the clock steps.
func TestRetentionWithAClockThatSteps(t *testing.T) {
	w := newWorld(t, nil, "**=age=24h")
	step := func(d time.Duration) { w.Clock.SetWall(w.Clock.Wall().Add(d)) }
	w.write(log, "a")
	step(-12 * time.Hour)
	w.write(log, "b")
	w.write("r/a/y", "c")
	equal(t, "created_at", int64(w.last(log).Entry.CreatedAt), w.Clock.Wall().UnixMilli())
	step(30 * time.Hour)
	w.expect(from("**", 0), "a b c @3") // the step may be undone
	w.Advance(bounds.ClockStepPauseSecs * time.Second)
	w.expect(from("**", 0), "a b @3")
	w.Advance(time.Minute + time.Second)
	equal(t, "first offsets", fmt.Sprint(w.first(log), w.first("r/a/y")), "0 1")
	w.Check()

	step(10 * 365 * 24 * time.Hour)
	w.Advance(2*time.Minute + time.Second) // to notice it, and the pause
	equal(t, "first after a wild step", w.first(log), 2)
	w.write(log, "d")
	w.drop(log, everything)
	w.Clock.SetWall(storetest.Start)
	w.write(log, "e")
	w.Advance(24*time.Hour + time.Second)
	equal(t, "first when the clock is right again", w.first(log), 4)
	w.Check()
}

// S-29: a clock that is far off for two seconds neither hides nor deletes a record.
func TestBriefClockExcursionRemovesNothing(t *testing.T) {
	for _, step := range []time.Duration{8 * time.Hour, -8 * time.Hour} {
		w := newWorld(t, nil, "**=age=1h")
		w.write(log, "a")
		w.Advance(time.Minute - time.Second) // retention looks at the clock during the excursion
		w.Clock.SetWall(w.Clock.Wall().Add(step))
		w.write(log, "b")
		w.Advance(2 * time.Second)
		w.expect(from(log, 0), "a b @2")
		w.Clock.SetWall(w.Clock.Wall().Add(-step))
		w.Advance(5 * time.Minute)
		w.expect(from(log, 0), "a b @2")
		w.Check()
	}
}

// S-29: records that were appended while the clock was a year ahead go with the next one, and hold back no other.
func TestFutureTimestampsDoNotStopRetention(t *testing.T) {
	const year = 365 * 24 * time.Hour
	for _, restart := range []bool{false, true} {
		w := newWorld(t, nil, "**=age=1h")
		w.Clock.SetWall(w.Clock.Wall().Add(year))
		w.write(log, "a", "b", "c")
		w.Clock.SetWall(storetest.Start)
		w.Advance(2 * time.Hour)
		w.write(log, "d")
		w.Advance(30 * time.Minute)
		w.write(log, "e")
		if restart {
			w.Restart(0)
		}
		w.Advance(30*time.Minute - time.Second)
		w.expect(from(log, 0), "a b c d e @5")
		w.Advance(2 * time.Second)
		equal(t, "records", w.pairs(store.StreamRecords), 1)
		w.expect(from(log, 0), "e @5")
		w.Check()
		w.Advance(30 * time.Minute)
		equal(t, "records", w.pairs(store.StreamRecords), 0)
	}
}

// A cut reads without the lock. What happens meanwhile is neither lost nor counted twice.
func TestCutRaces(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(w *world)
		want      string
	}{
		"commit":       {func(w *world) { w.begin(log).add("dd").sendCommit(true); w.Store.Flush() }, "dd @4"},
		"shorter drop": {func(w *world) { w.drop(log, 1) }, "@0"},
		"same drop":    {func(w *world) { w.drop(log, everything) }, "@0"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, nil, "**=age=1s")
			w.write(log, "a", "b", "c")
			w.during(2, func() { c.meanwhile(w) })
			w.Advance(time.Second + time.Millisecond)
			w.expect(from(log, 0), c.want)
			equal(t, "removed", w.Metric("fitz_stream_removed_total"), 3)
			w.Check()
			w.Advance(2 * time.Second)
			equal(t, "records in the end", w.pairs(store.StreamRecords), 0)
			w.crash()
			w.Check()
		})
	}
	t.Run("retention in a drop", func(t *testing.T) {
		w := newWorld(t, nil, "**=age=2s")
		w.write(log, "a")
		w.Advance(time.Second)
		w.write(log, "b", "c")
		w.during(2, func() { w.Advance(time.Second) })
		equal(t, "dropped", w.drop(log, 2), adminapi.Changed{Count: 1, Bytes: 1})
		w.expect(from(log, 0), "c @3")
		w.Check()
	})
}

// A page reads without the lock. Whenever its records are removed, it goes on behind them.
func TestReadRacesWithACut(t *testing.T) {
	for _, selector := range scopes {
		for pair := 1; pair <= 6; pair++ {
			w := newWorld(t, nil)
			for _, path := range []string{log, "r/a/y", log, "r/a/y"} {
				w.write(path, "gone", "gone")
			}
			w.write(log, "a", "b")
			w.during(pair, func() { w.drop("**", 8) })
			end := map[bool]string{true: "a b @6", false: "a b @10"}[selector == log]
			if got := strings.ReplaceAll(w.read(from(selector, 0)).String(), "gone ", ""); got != end {
				t.Errorf("%s with a drop at pair %d: %s", selector, pair, got)
			}
			w.expect(from(selector, 0), end)
		}
	}
}

func TestDrop(t *testing.T) {
	const many = 2*bounds.StorageSliceMax + 100
	w := newWorld(t, nil)
	w.fill(log, many, "bb")
	w.write("r/a/y", "a")
	w.write("s/a/x", "a")
	w.Advance(time.Second)
	w.must(w.begin("r/a/y").add("not flushed").commit(false))
	drop := func(ctx context.Context, family uint32, before uint64, at time.Time, dry bool) string {
		changed, err := w.Stream().Drop(ctx, family, w.selector("r/**"), before, at, dry)
		return fmt.Sprintf("{%d %d} %v", changed.Count, changed.Bytes, err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	equal(t, "cancelled", drop(ended, 1, everything, time.Time{}, false), "{0 0} context canceled")
	equal(t, "other family", drop(t.Context(), 2, everything, time.Time{}, false), "{0 0} <nil>")
	equal(t, "offset 0", drop(t.Context(), 1, 0, time.Time{}, false), "{0 0} <nil>")
	equal(t, "time of the first", drop(t.Context(), 1, 0, storetest.Start, false), "{0 0} <nil>")
	equal(t, "dry run", drop(t.Context(), 1, everything, time.Time{}, true), fmt.Sprint("{", many+2, " ", 2*many+12, "} <nil>"))
	equal(t, "offset 1", drop(t.Context(), 1, 1, time.Time{}, false), "{1 2} <nil>")
	equal(t, "offset of the realm", drop(t.Context(), 1, many+1, time.Time{}, true), fmt.Sprint("{", many, " ", 2*many-1, "} <nil>"))
	equal(t, "time", drop(t.Context(), 1, 0, storetest.Start.Add(time.Second), false), fmt.Sprint("{", many, " ", 2*many-1, "} <nil>"))
	w.crash()
	w.expect(from("**", 0), fmt.Sprint("a not flushed @", many+3))
	w.Check()
}

// S-34: the disk holds about what the rule keeps, whether records go in small cuts or in large ones.
//
//fitz:tier bulky
func TestRetentionFreesTheDisk(t *testing.T) {
	const written, size = 2 << 20, 2 << 10
	for _, perCommit := range []int{16, 128} {
		w := newWorld(t, nil, fmt.Sprint("**=bytes=", written/16))
		random, body := rand.NewChaCha8([32]byte{}), make([]byte, size)
		for range written / size / perCommit {
			a := w.begin(log)
			for range perCommit {
				_, _ = random.Read(body) // it cannot fail
				w.must(a.try(wire.StreamAppendRequest{Body: body}))
			}
			w.must(a.commit(true))
			w.Advance(time.Second)
		}
		// The engine frees files in the background and in real time, of which it reports no event.
		for limit := time.Now().Add(5 * time.Minute); w.Store.Status().Bytes > written/2; time.Sleep(10 * time.Millisecond) {
			if time.Now().After(limit) {
				t.Fatalf("commits of %d records: %d bytes on the disk", perCommit, w.Store.Status().Bytes)
			}
		}
	}
}
