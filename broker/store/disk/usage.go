package disk

import (
	"encoding/binary"
	"math"
	"sync"

	"github.com/fitzwire/fitz/broker/store"
)

// meter tracks the space that each family takes (ST-20). A key starts with its table and its family, so
// Pebble can tell from the indexes of its files how much of them belongs to a family. The meter adds
// the writes that are not in those files yet. Nothing is stored, and startup reads nothing.
type meter struct {
	mu       sync.Mutex
	accounts map[uint32]*account
	version  uint64 // changes with the set of table files
}

// account is one family's part of the meter.
type account struct {
	written, flushing, flushed int64 // bytes set since the start: until now, and until the last flush began and ended

	estimated bool
	version   uint64 // of the estimate
	inFiles   int64  // the estimate
	counted   int64  // the part of written that it includes

	// What decides whether to compact.
	room    int64 // as Shrink last reported
	changed int64 // bytes of all operations since the last compaction
	removed bool  // one of them was a delete
}

// account returns the account of a family. The lock is held.
func (m *meter) account(family uint32) *account {
	a := m.accounts[family]
	if a == nil {
		if m.accounts == nil {
			m.accounts = map[uint32]*account{}
		}
		a = &account{room: math.MaxInt64}
		m.accounts[family] = a
	}
	return a
}

// count notes written batches, and reports whether one of their families needs a compaction.
func (m *meter) count(batches []store.Batch) (wasteful bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, batch := range batches {
		a := m.account(batch.Family())
		for _, op := range batch {
			size := int64(len(op.Key) + len(op.Value))
			a.changed += size
			if op.Verb == store.Set {
				a.written += size
			} else {
				a.removed = true
			}
		}
		wasteful = wasteful || a.wasteful()
	}
	return wasteful
}

func (m *meter) flushBegins() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, a := range m.accounts {
		a.flushing = a.written
	}
}

func (m *meter) flushEnds() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.version++
	for _, a := range m.accounts {
		a.flushed = a.flushing
	}
}

func (m *meter) filesChanged() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.version++
}

// Usage estimates again only when the table files have changed. Pebble is never called with the
// meter's lock, because its events take that lock.
func (e *engine) Usage(family uint32) int64 {
	m := &e.meter
	m.mu.Lock()
	defer m.mu.Unlock()
	a := m.account(family)
	empty := a.inFiles == 0 && a.counted == a.flushed // no compaction can change that
	if version, flushed := m.version, a.flushed; !a.estimated || a.version != version && !empty {
		m.mu.Unlock()
		bytes, err := e.estimate(family)
		m.mu.Lock()
		// After an error the last estimate stays. Reads of the data report corruption and I/O errors.
		if err == nil && version >= a.version {
			a.estimated, a.version, a.inFiles, a.counted = true, version, bytes, flushed
		}
	}
	return a.inFiles + a.written - a.counted
}

// borderBytes is about the most that the blocks at the borders of a key range add to its estimate.
const borderBytes = 1 << 20

// estimate returns the bytes of table files that hold a family's keys.
func (e *engine) estimate(family uint32) (total int64, err error) {
	for _, r := range rangesOf(family) {
		bytes, err := e.db.EstimateDiskUsage(r.low, r.high)
		if err != nil {
			return 0, err
		}
		if bytes > 0 && bytes <= borderBytes && e.isEmpty(r) { // the blocks belong to its neighbours
			continue
		}
		total += int64(bytes)
	}
	return total, nil
}

func (e *engine) isEmpty(r keyRange) bool {
	found := false
	err := e.Scan(r.low, r.high, false, func(_, _ []byte) bool {
		found = true
		return false
	})
	return err == nil && !found
}

type keyRange struct{ low, high []byte }

// rangesOf returns a family's keys in every table.
func rangesOf(family uint32) (ranges []keyRange) {
	formats := store.Formats()
	for _, t := range formats.Tables(formats.Latest()) {
		ranges = append(ranges, keyRange{
			binary.BigEndian.AppendUint32([]byte{byte(t)}, family), binary.BigEndian.AppendUint32([]byte{byte(t)}, family+1),
		})
	}
	return ranges
}
