package kv

import (
	"bytes"
	"encoding/binary"
	"math"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/route"
)

// Reads treat an expired key as absent, and a sweep removes it. The index store.KVExpiries has an entry for each version with a
// time to live. A write that does not read the key leaves the old entry behind, so the sweep compares versions.

const (
	noExpiry = math.MaxUint64
	// sweepMax is how many entries one sweep takes. Each can cost a read and a notification.
	sweepMax = 256
	// sweepRetry follows a sweep that the store has refused or could not read.
	sweepRetry = time.Second
	// sweepHorizon is the longest sleep, so that a step of the wall clock is noticed.
	sweepHorizon = 10 * time.Second
)

// expiryTime returns the Unix time by which keys expire. During the pause after a large clock step, it is taken from the side
// of the step that expires less. In a cluster a majority has reached it.
func (d *Domain) expiryTime() uint64 {
	r := d.Steps.Look()
	return uint64(max(0, min(clock.Reached(d.Clock, r.Wall).UnixMilli(), r.Former.UnixMilli())))
}

// expiryAfter returns when a key that is written now expires, or 0 without a time to live.
func (f *family) expiryAfter(ttlMs uint64) uint64 {
	if ttlMs == 0 {
		return 0
	}
	return uint64(max(0, clock.Latest(f.Clock, f.Clock.Wall()).Add(time.Millisecond-1).UnixMilli())) + ttlMs
}

// live returns a row as clients see it.
func (d *Domain) live(r row) row {
	if r.expiresMs != 0 && r.expiresMs <= d.expiryTime() {
		return row{}
	}
	return r
}

func expiryKey(family uint32, r row) []byte {
	return binary.BigEndian.AppendUint64(store.KVExpiries.At(family, "", r.expiresMs), r.version)
}

func expiryValue(path string, key []byte) []byte {
	return append(append(append(make([]byte, 0, len(path)+1+len(key)), path...), 0), key...)
}

// expiry is an entry of the index.
type expiry struct {
	of   row // without a value
	path string
	key  []byte // in store.KVRows
	cell *cell
}

func decodeExpiry(k store.Key, value []byte) (e expiry, ok bool) {
	path, key, ok := bytes.Cut(value, []byte{0})
	if !ok || k.Name != "" || len(k.Suffix) != 2*versionSize {
		return e, false
	}
	suffix := []byte(k.Suffix)
	e.of = row{expiresMs: binary.BigEndian.Uint64(suffix), version: binary.BigEndian.Uint64(suffix[versionSize:])}
	e.path = string(path)
	e.key = store.KVRows.Key(k.Family, e.path, key)
	return e, true
}

// sweeper decides when a family's index is swept.
type sweeper struct {
	earliest uint64 // no entry is earlier, apart from those that a running sweep has taken on
	at       clock.Instant
	running  bool
}

func (s *sweeper) due() clock.Instant {
	if s.running || s.earliest == noExpiry {
		return clock.Never
	}
	return s.at
}

// expectExpiry notes an entry that can be read from the index.
func (f *family) expectExpiry(ms uint64) {
	if ms < f.sweeper.earliest {
		f.sweeper.earliest = ms
		f.scheduleSweep()
	}
}

func (f *family) scheduleSweep() {
	now := f.domain.expiryTime()
	wait := min(max(f.sweeper.earliest, now)-now, uint64(sweepHorizon.Milliseconds()))
	f.sweeper.at = f.Clock.Now().Add(domain.Ms(int64(wait)))
}

// startSweep is called when the sweeper is due.
func (f *family) startSweep(now clock.Instant) {
	from, until := f.sweeper.earliest, f.domain.expiryTime()
	switch {
	case from > until:
		f.scheduleSweep()
	case f.Store.Refusal(store.Removing) != "":
		f.sweeper.at = now.Add(sweepRetry)
	default:
		f.sweeper.running, f.sweeper.earliest = true, noExpiry
		f.Then(func() { f.sweep(from, until) })
	}
}

// sweep removes keys that expire between two times. It runs without the lock. It need not wait for a keyspace's transaction,
// to which these keys are absent already.
func (f *family) sweep(from, until uint64) {
	due, next, err := f.dueExpiries(from, until)
	f.Do(func() {
		for i := range due {
			due[i].cell = f.pin(due[i].path, due[i].key)
		}
	})
	stored, readable := make([]row, len(due)), make([]bool, len(due))
	for i, e := range due {
		found, err := f.rows.get(e.key)
		stored[i], readable[i] = found, err == nil
	}
	f.Do(func() {
		var batch store.Batch
		var removed []expiry
		for i, e := range due {
			if readable[i] {
				e.cell.load(stored[i])
			}
			if e.cell.loaded { // otherwise the key is corrupt, and keeps its entry
				batch.Delete(expiryKey(f.Number, e.of))
			}
			if e.cell.row.version == e.of.version {
				batch.DeleteSized(e.key, versionSize+len(stored[i].value))
				f.Store.DeleteFiles(&batch, e.key)
				f.written(e.cell, row{})
				removed = append(removed, e)
			}
			f.unpin(e.cell)
		}
		f.Submit(batch, store.Buffered, func() { f.endSweep(removed, next, err != nil) })
		for _, e := range removed {
			f.serveClaims(e.cell.keyspace)
		}
	})
}

// dueExpiries returns the first entries between two times, and the time from which the next sweep must go on.
func (f *family) dueExpiries(from, until uint64) (due []expiry, next uint64, err error) {
	low, high := store.KVExpiries.At(f.Number, "", from), store.KVExpiries.End(f.Number, "")
	for key, value := range f.Store.Scan(low, high, false, &err) {
		e, ok := decodeExpiry(store.Split(key), value)
		if !ok {
			continue // Check reports it
		}
		if from = e.of.expiresMs; from > until || len(due) == sweepMax {
			return due, from, nil
		}
		due = append(due, e)
	}
	if err != nil {
		return due, from, err
	}
	return due, noExpiry, nil
}

func (f *family) endSweep(removed []expiry, next uint64, failed bool) {
	counts := map[string]uint64{}
	for _, e := range removed {
		counts[e.path]++
		f.record(e.path, e.key, row{})
		f.finish(e.cell)
	}
	for _, e := range removed {
		if r, _ := domain.RouteOf(&route.KV, e.path); counts[e.path] > 0 {
			f.notify(r, counts[e.path])
			delete(counts, e.path)
		}
	}
	f.domain.metrics.ExpiredTotal.Add(float64(len(removed)))
	f.sweeper.running, f.sweeper.earliest = false, min(f.sweeper.earliest, next)
	if f.scheduleSweep(); failed {
		f.sweeper.at = f.Clock.Now().Add(sweepRetry)
	}
}
