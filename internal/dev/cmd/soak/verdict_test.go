//go:build unix

package main

import (
	"io"
	"strings"
	"testing"
	"time"
)

// expect wants an error with that text, or none for an empty one.
func expect(t *testing.T, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || err != nil && !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %q", err, text)
	}
}

func TestJudge(t *testing.T) {
	p := plan{sessions: 100, leases: 1000, changes: 60}
	for _, c := range []struct {
		name, metric string
		value        func(second int) int
		want         string
	}{
		{"warming up", heap, func(s int) int { return 30 * min(s, 30) }, ""},
		{"a peak at the end", heap, func(s int) int { return 1000 + s/100*5000 }, ""},
		{"a leak below a sawtooth", heap, func(s int) int { return 1000 + 3*s + s%5*50 }, "heap"},
		{"a goroutine for each fault", goroutines, func(s int) int { return 100 + s/10 }, "goroutines"},
		{"a leak beside the heap", resident, func(s int) int { return 1000 + 5*s }, "resident"},
		{"compactions", stored, func(s int) int { return 1000 + s%10*100 }, ""},
		{"data that stays", stored, func(s int) int { return 1000 + 10*s + s%10*100 }, "data directory"},
		{"a flood's remains in a small store", stored, func(s int) int { return 2 + s/70 }, ""},
		{"a leak in a small store", stored, func(s int) int { return 2 + s/15 }, "data directory"},
		{"a domain that stands still", acts[3].name, func(s int) int { return 5 * min(s, 70) }, acts[3].name},
		{"notices that are lost", echoes, func(s int) int { return 4 * s }, echoes},
		{"no occurrences", occurrences, func(int) int { return 0 }, occurrences},
		{"few sessions", sessions, func(int) int { return 89 }, "sessions"},
		{"few leases", held, func(int) int { return 899 }, "leases"},
		{"a stall", changed, func(s int) int { return 60 * min(s, 70) }, "changes"},
		{"no faults", struck, func(int) int { return 0 }, "faults"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var samples []sample
			for s := range 105 {
				r := reading{heap: 1000, goroutines: 100, sessions: 100, held: 1000, changed: float64(60 * s), struck: float64(s)}
				r[resident], r[stored], r[echoes], r[occurrences] = 1000, 1000, float64(5*s), float64(s/60*100)
				for _, a := range acts {
					r[a.name] = float64(5 * s)
				}
				r[c.metric] = float64(c.value(s))
				r[heap] *= 1e6
				r[stored] *= 1e6
				samples = append(samples, sample{time.Duration(s) * time.Second, r})
			}
			expect(t, judge(io.Discard, p, samples), c.want)
		})
	}
	expect(t, judge(io.Discard, p, nil), "too few")
}

func TestLeftovers(t *testing.T) {
	before := reading{goroutines: 10, descriptors: 8}
	expect(t, leftovers(before, before), "")
	expect(t, leftovers(before, reading{goroutines: 11 + scrapeGoroutines}), goroutines)
	expect(t, leftovers(before, reading{descriptors: 9}), descriptors)
	expect(t, leftovers(before, reading{descriptors: 9, storeFiles: 1}), "")
	for _, name := range holdings {
		expect(t, leftovers(before, reading{name: 1}), name)
		expect(t, leftovers(before, reading{name: -1}), name)
	}
}

func TestLedger(t *testing.T) {
	l := newLedger()
	enter := func(token uint64, now, until int64) error {
		return l.enter(claim{"r", token, time.Unix(until, 0)}, func() time.Time { return time.Unix(now, 0) })
	}
	expect(t, enter(2, 0, 5), "")
	expect(t, enter(3, 4, 9), "two holders")
	expect(t, enter(3, 5, 10), "") // the first has expired
	l.leave(claim{route: "r", token: 2})
	expect(t, enter(4, 6, 11), "two holders")
	l.leave(claim{route: "r", token: 3})
	expect(t, enter(3, 6, 11), "after token")
	expect(t, enter(1, 6, 11), "after token")
	expect(t, enter(1, 6, 5), "") // late
	expect(t, enter(4, 6, 11), "")
}
