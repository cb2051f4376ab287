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
	// Bytes set since the start: all, those in memtables that are closed, and of these the ones whose flush has begun and ended.
	written, closed, flushing, flushed int64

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

// count notes batches that are about to be written, and reports whether one of their families needs a compaction.
func (m *meter) count(batches []store.Batch) (wasteful bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, batch := range batches {
		a := m.account(batch.Family())
		for _, op := range batch {
			size := int64(len(op.Key) + len(op.Value))
			a.changed += size
			if op.Verb != store.Set {
				a.removed = true
			} else if store.Counted(op.Key) {
				a.written += size
			}
		}
		wasteful = wasteful || a.wasteful()
	}
	return wasteful
}

// memtableCloses is called when later writes go to a new memtable. The flush of the old one may begin much later.
func (m *meter) memtableCloses() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, a := range m.accounts {
		a.closed = a.written
	}
}

func (m *meter) flushBegins() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, a := range m.accounts {
		a.flushing = a.closed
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
	empty := a.inFiles == 0 && a.written == 0 // no compaction can change that
	if version, flushed := m.version, a.flushed; !a.estimated || a.version != version && !empty {
		m.mu.Unlock()
		bytes, err := e.estimate(family)
		m.mu.Lock()
		// After an error the last estimate stays. Reads of the data report corruption and I/O errors.
		if err == nil && version >= a.version {
			a.update(version, bytes, flushed)
		}
	}
	return a.inFiles + a.written - a.counted
}

// update takes an estimate that began when so many bytes were flushed. If a flush has overlapped it, it may
// include later bytes, which would count twice. It is then taken only if it lowers the usage.
func (a *account) update(version uint64, bytes, flushed int64) {
	overlapped := a.flushing != flushed
	if !a.estimated || !overlapped || bytes-flushed < a.inFiles-a.counted {
		a.inFiles, a.counted = bytes, flushed
	}
	a.estimated, a.version = true, version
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
		if bytes > 0 && bytes <= borderBytes { // most of it may belong to its neighbours
			bytes = e.liveBytes(r, bytes)
		}
		total += int64(bytes)
	}
	return total, nil
}

// liveBytes returns the size of the keys and values in a range, or most if that is less or the range cannot be read.
func (e *engine) liveBytes(r keyRange, most uint64) (bytes uint64) {
	err := e.Scan(r.low, r.high, false, func(key, value []byte) bool {
		bytes += uint64(len(key) + len(value))
		return bytes < most
	})
	if err != nil {
		return most
	}
	return min(bytes, most)
}

type keyRange struct{ low, high []byte }

// rangesOf returns a family's keys in every table that counts for its quota.
func rangesOf(family uint32) (ranges []keyRange) {
	formats := store.Formats()
	for _, t := range formats.Tables(formats.Latest()) {
		if !t.Counts() {
			continue
		}
		ranges = append(ranges, keyRange{
			binary.BigEndian.AppendUint32([]byte{byte(t)}, family), binary.BigEndian.AppendUint32([]byte{byte(t)}, family+1),
		})
	}
	return ranges
}
