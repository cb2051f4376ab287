package disk

import (
	"fmt"
	"math"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/processors"
)

// memtables is how many may wait to be written out before writes stall.
const memtables = 4

// Logs, flushes and compactions need room for about reserveUnits memtables. The reserve of a small disk has less (ST-06), so there
// memtables, files and levels shrink with it.
const (
	reserveUnits = 32
	smallestUnit = 1 << 16
	largestUnit  = 1 << 30 // Pebble addresses a memtable with 32 bits
)

// Below an overlay, Pebble's memtable takes only small drains, and is smaller by this factor.
const memtableShare = 8

// sizes returns the disk's unit, and the size of a memtable or of a generation of the overlay.
func (e *engine) sizes() (unit, memtable int64) {
	_, total := e.Space()
	unit = int64(min(max(total/store.ReserveShare/reserveUnits, smallestUnit), largestUnit))
	return unit, min(e.Limits.StorageMemtableBytes, unit)
}

func (e *engine) tuning(readOnly bool) *pebble.Options {
	unit, memtable := e.sizes()
	o := &pebble.Options{
		FS:   e.guardedFS(memtable),
		Lock: e.lock, ReadOnly: readOnly, Merger: merger, Logger: logger{e},
		FormatMajorVersion: pebble.FormatTableFormatV6,              // with a checksum of the footer
		CacheSize:          e.Limits.StorageCacheBytes + 2*memtable, // memtables are charged to it
		MemTableSize:       uint64(memtable), MemTableStopWritesThreshold: memtables,
		L0CompactionThreshold: 2, // one flush is enough to free what it deletes
		L0StopWritesThreshold: math.MaxInt32, CompactionConcurrencyRange: e.compactions,
		FlushDelayDeleteRange: reclaimDelay, MaxOpenFiles: bounds.StorageOpenFilesMax, DisableTableStats: readOnly,
		EventListener: e.events(),
	}
	if e.overlay != nil {
		o.DisableWAL, o.FlushDelayDeleteRange = true, 0
		o.MemTableSize = uint64(max(memtable/memtableShare, smallestUnit))
		o.CacheSize -= memtable // one is enough for the batch of a drain
		o.Experimental.CompactionScheduler = &scheduler{deferral: &e.deferral, stop: make(chan struct{})}
	}
	o.Levels[0].FilterPolicy = bloom.FilterPolicy(10)
	for level := range o.TargetFileSizes { // a compaction copies about a dozen tables, for which half of the reserve must be enough
		o.TargetFileSizes[level] = min(min(unit/4, 2<<20)<<level, unit/2, 32<<20)
	}
	o.LBaseMaxBytes, o.MaxManifestFileSize = min(2*unit, 64<<20), min(unit, 16<<20)
	o.EnsureDefaults()
	return o
}

// events passes Pebble's events to the engine. An overlay tells the meter of its drains itself, because one drain can
// take several flushes.
func (e *engine) events() *pebble.EventListener {
	direct := e.overlay == nil
	return &pebble.EventListener{
		WriteStallBegin: func(pebble.WriteStallBeginInfo) {
			if direct {
				e.stalls.Add(1)
			}
		},
		FlushBegin: func(pebble.FlushInfo) {
			processors.BeginWork()
			if direct {
				e.meter.flushBegins()
			}
		},
		FlushEnd: func(pebble.FlushInfo) {
			processors.EndWork()
			if direct {
				e.meter.flushEnds()
			}
			e.deeper.Store(true)
		},
		CompactionBegin: func(pebble.CompactionInfo) {
			processors.BeginWork()
			e.deferral.countCompactions(1)
		},
		CompactionEnd: func(pebble.CompactionInfo) {
			processors.EndWork()
			e.deferral.countCompactions(-1)
			e.meter.filesChanged()
		},
		WALCreated: func(pebble.WALCreateInfo) { // with each memtable
			e.deleted.Store(0)
			e.meter.memtableCloses()
		},
		BackgroundError: e.backgroundError,
		DataCorruption:  e.dataCorruption,
	}
}

// logger implements pebble.Logger. What matters of the other messages also comes as an event or an error.
type logger struct{ e *engine }

func (logger) Infof(string, ...any)  {}
func (logger) Errorf(string, ...any) {}

func (l logger) Fatalf(format string, args ...any) { l.e.Fail(fmt.Errorf(format, args...)) }
