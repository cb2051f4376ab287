package schedule_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// H-07: whenever the power fails around a minute, and wherever the clock is afterwards, a batch is there or not, one that was answered is
// there, and no minute is served twice.
//
//fitz:tier bulky
func TestPowerCutsAroundAMinute(t *testing.T) {
	cutShort, served := 0, 0
	for seed := range uint64(size(5, 1000)) {
		random := rand.New(rand.NewPCG(seed, 0))
		w := start(t, storetest.Options{Seed: seed})
		version := func(n int) []entry {
			payload := func(e *entry) { e.Payload = strconv.AppendInt(nil, int64(n), 10) }
			return []entry{with(job("a"), payload), with(single("b"), payload)}
		}
		w.session().create(version(0)...)
		answered, sent, times := 0, 0, map[string]int{}
		for range 10 {
			s := w.subscriber(every)
			w.Clock.Advance(max(w.untilMinute()-time.Second, 0))
			w.Settle()
			w.CutAfter(1 + random.IntN(8))
			for range 4 {
				if random.IntN(2) == 0 {
					if sent++; s.try(version(sent)...) == 0 {
						answered = sent
					}
				}
				w.Advance(500 * time.Millisecond)
				for _, e := range s.heard() {
					key := fmt.Sprint(e.Route, w.Clock.Wall().Truncate(time.Minute))
					if times[key]++; times[key] > 1 {
						t.Fatalf("seed %d: %s is served twice", seed, key)
					}
					served++
				}
			}
			if w.Dark() {
				cutShort++
			}
			w.PowerCut(time.Duration(random.IntN(8)-5) * time.Second)
			w.Check()
			there := w.session().page("", 0).Entries
			n, _ := strconv.Atoi(string(there[0].Payload))
			if n < answered || n > sent || fmt.Sprint(there) != fmt.Sprint(version(n)) {
				t.Fatalf("seed %d: %v after versions %d to %d", seed, there, answered, sent)
			}
			answered = n
		}
		w.Close()
	}
	if t.Logf("%d cuts inside a write, %d occurrences", cutShort, served); cutShort == 0 || served == 0 {
		t.Fail()
	}
}

// H-08: a full minute is delivered within its second, and no 10 ms have more than a fraction of the NOTIFY budget of a session.
func TestMinuteIsSpread(t *testing.T) {
	limits := bounds.Default()
	for _, c := range []struct{ n, bytes int }{{size(10_000, int(limits.SchedulesPerFamilyMax)), 50}, {100, bounds.ScheduleEntryBytesMax}} {
		w := inMemory(t, nil)
		s := w.subscriber(every)
		s.createMany(c.n, func(i int) entry { return sized(numbered(i), c.bytes) })
		w.Advance(time.Minute - 10*time.Millisecond)
		heard := 0
		for range 100 {
			w.Advance(10 * time.Millisecond)
			burst := s.heard()
			if int64(len(burst)) > limits.SessionNotifyFramesMax/4 || int64(len(burst)*c.bytes) > limits.SessionNotifyBytesMax/4 {
				t.Fatalf("%d of %d bytes at once", len(burst), c.bytes)
			}
			for _, e := range burst {
				equal(t, e.Route, numbered(heard).Route)
				heard++
			}
		}
		equal(t, heard, c.n)
	}
}

// H-02, H-12: definitions that change while their minute is delivered fire once, or not at all when they are new or gone.
func TestChangesDuringARound(t *testing.T) {
	const n = 2 * bounds.StorageSliceMax
	w := inMemory(t, nil)
	s := w.subscriber(every)
	s.createMany(n, numbered)
	w.nextMinute()
	equal(t, len(s.heard()), n/2)
	s.create(numbered(0), numbered(n-1), numbered(n))
	equal(t, s.cancel(string(numbered(n/2).Payload)), 0)
	w.step(-time.Hour)
	w.Advance(time.Second)
	rest := s.heard()
	equal(t, [3]any{len(rest), rest[0].Route, rest[len(rest)-1].Route}, [3]any{n/2 - 1, numbered(n/2 + 1).Route, numbered(n - 1).Route})
}

// W-96: a turn offers at most one slice of pushes, however many definitions meet however many registrations.
func TestTurnsOfARoundAreBounded(t *testing.T) {
	const definitions, subscribers = 100, 50
	for _, define := range []func(string) entry{job, single} {
		w := inMemory(t, func(l *bounds.Limits) { l.FanoutSliceMax = 2 * subscribers })
		w.session().createMany(definitions, func(i int) entry { return define(strconv.Itoa(i)) })
		for range subscribers {
			w.subscriber(every).Full = true
		}
		w.Stall()
		w.nextMinute()
		w.Unstall()
		w.Store.Flush()
		offered := []float64{0}
		for total := 0.0; w.Schedule().ServeTurn(); {
			before := total
			total = w.Metric("fitz_schedule_notify_dropped_total")
			offered = append(offered, total-before)
		}
		equal(t, slices.Max(offered) <= float64(w.Limits.FanoutSliceMax), true)
		equal(t, w.Metric("fitz_schedule_notify_dropped_total"), definitions*subscribers)
	}
}

func heap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// H-13: what is charged covers what is kept, also after every definition was replaced.
//
//fitz:tier bulky
func TestMemoryIsWithinItsCharge(t *testing.T) {
	n := size(2000, int(bounds.Default().SchedulesPerFamilyMax))
	for _, length := range []int{1, 1000} {
		w := inMemory(t, nil)
		s := w.session()
		s.create(job("first"))
		equal(t, s.cancel("first"), 0)
		define := func(i int) entry { return job(fmt.Sprintf("%06d%0*d", i, length, 0)) }
		before := heap()
		s.createMany(n, define)
		s.createMany(n, define)
		w.Store.Submit(store.Change{Batch: store.Batch{{Verb: store.DeleteRange, Key: []byte{0}, Value: []byte{0xff}}}}) // not those of the engine
		w.Store.Flush()
		w.Settle()
		e := define(0)
		beside := (heap()-before)/n - len(e.Route) - len(e.Cron) - len(e.Payload)
		if t.Logf("%d bytes beside an entry of %d", beside, len(raw(e))); beside > bounds.ScheduleOverhead {
			t.Fail()
		}
	}
}

// H-13
//
//fitz:tier bulky
func TestMemoryOfAQueueIsWithinTheCharge(t *testing.T) {
	const n = 2000
	w := inMemory(t, nil)
	s := w.session()
	s.define(queued("@yearly", "first", once))
	before := heap()
	var o *options
	for i := range n {
		o = queued("CRON_TZ=UTC @yearly", fmt.Sprintf("%06d", i), once)
		s.define(o)
	}
	w.Store.Submit(store.Change{Batch: store.Batch{{Verb: store.DeleteRange, Key: []byte{0}, Value: []byte{0xff}}}})
	w.Store.Flush()
	w.Settle()
	beside := (heap()-before)/n - len(o.Route) - len(o.Cron) - len(o.Payload) - len(o.Queue)
	if beside > bounds.ScheduleOverhead {
		t.Errorf("%d bytes beside a definition", beside)
	}
	runtime.KeepAlive(w)
}
