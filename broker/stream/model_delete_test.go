package stream_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// slots is streams_per_family_max in the ledger's world: fewer than there are paths.
const slots = 3

// ledger models single requests, deletion and eviction as a list of every record that was ever appended. A record's body is its index.
type ledger struct {
	*world
	*rand.Rand
	paths   []string
	removed []bool
	// unsure applies the request whose reply the power cut has taken, if the data shows its effect.
	unsure func()
}

func (l *ledger) indexes(selector string, axis int) (indexes []int) {
	for i, path := range l.paths {
		if matches(selector, path, axis) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

func (l *ledger) hasRecords(path string) bool {
	return slices.ContainsFunc(l.indexes(path, inResource), func(i int) bool { return !l.removed[i] })
}

func (l *ledger) append(path string) {
	next, b := uint64(len(l.indexes(path, inResource))), to(path)
	for i := range 1 + l.IntN(3) {
		b.Records = append(b.Records, wire.StreamNewRecord{Body: fmt.Append(nil, len(l.paths)+i)})
	}
	apply := func() {
		for range b.Records {
			l.paths, l.removed = append(l.paths, path), append(l.removed, false)
		}
	}
	var want wire.Code
	if others := slices.DeleteFunc(slices.Clone(paths), func(p string) bool { return p == path || !l.hasRecords(p) }); len(others) == slots {
		want = wire.CodeStreamBusy
	}
	code := l.tryBatch(b.at(next))
	if code == storetest.Lost {
		l.unsure = func() {
			if l.locate(path) > next {
				apply()
			}
		}
		return
	}
	if equal(l.t, "append to "+path, code, want); code == 0 {
		apply()
	}
}

// remove empties a stream, by DELETE or as an operator. Either takes effect whole or not at all, since the stream is small.
func (l *ledger) remove(path string) {
	apply := func() {
		for _, i := range l.indexes(path, inResource) {
			l.removed[i] = true
		}
	}
	if l.IntN(2) == 0 {
		l.sendDelete(path)
	} else {
		_, err := l.Stream().Drop(context.Background(), 1, l.selector(path), everything, time.Time{}, false)
		equal(l.t, "drop", err, nil)
	}
	if l.Settle(); !l.Dark() {
		apply()
		return
	}
	l.unsure = func() {
		if !l.last(path).HasEntry {
			apply()
		}
	}
}

// read checks one FETCH from a random position. No selector has a route filter, so the count of removed offsets is exact.
func (l *ledger) read(selector string) {
	scope := l.indexes(selector, axisOf(selector))
	end := uint64(len(scope))
	q := after(selector, l.Uint64N(end+1)).until(l.Uint64N(2*end + 1))
	q.Limit, q.KnownEnd, q.FailOnRemoved = 1+l.Uint32N(20), end, l.IntN(4) == 0
	var got fetched
	code, stop := l.Call(wire.TypeStreamFetch, &q.StreamFetchRequest, &got), max(q.Position, min(end, q.Until))
	switch {
	case code == storetest.Lost:
		return
	case q.FailOnRemoved && q.Position < stop && l.removed[scope[q.Position]]:
		equal(l.t, "at a removed offset", code, wire.CodeStreamRecordsRemoved)
		return
	case code != 0, got.Next > stop, got.Next == q.Position && got.Next < stop, len(got.Records) > int(q.Limit), q.FailOnRemoved && got.Removed > 0:
		l.t.Fatalf("%+v: %v, %v", q, code, &got)
	}
	want := fetched{wire.StreamFetchReply{Next: got.Next, End: end}}
	for _, i := range scope[q.Position:got.Next] {
		if l.removed[i] {
			want.Removed++
		} else {
			want.Records = append(want.Records, wire.StreamFetchedRecord{Body: fmt.Append(nil, i)})
		}
	}
	equal(l.t, fmt.Sprintf("%+v", q), got.String(), want.String())
}

func (l *ledger) step() {
	switch path, kind := paths[l.IntN(len(paths))], l.IntN(20); {
	case kind < 7:
		l.append(path)
	case kind < 11:
		l.remove(path)
	case kind < 12:
		l.Advance(time.Duration(l.IntN(3000)) * time.Millisecond)
	default:
		segments := segmentsOf(path)
		l.read([]string{path, segments[0] + "/" + segments[1] + "/*", segments[0] + "/**", "**"}[l.IntN(4)])
	}
}

// S-18, S-70, S-73, S-75 to S-77: across power cuts no offset of any scope is used again, a deletion is whole or absent, and every offset
// is either read or reported as removed.
//
//fitz:tier bulky
func TestModelOfDeletion(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+uint64(*crashes/crashesPerHistory); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			l := &ledger{Rand: rand.New(rand.NewPCG(seed, 0))}
			l.world = open(t, storetest.Options{Seed: seed, Limits: func(limits *bounds.Limits) {
				limits.StreamsPerFamilyMax = slots
				limits.StreamRetentionBytesPerSec = []int64{300, limits.StreamRetentionBytesPerSec}[seed%2]
				limits.StreamReadExaminedMax = []int64{1, 3, limits.StreamReadExaminedMax}[seed%3]
			}})
			for range crashesPerHistory {
				l.unsure = func() {}
				l.CutAfter(1 + l.IntN(200))
				for steps := 100; steps > 0 && !l.Dark(); steps-- {
					l.step()
				}
				l.crash()
				l.unsure()
				l.Check()
			}
		})
	}
}
