package overlay

import (
	"runtime"
	"sync"

	"github.com/fitzwire/fitz/broker/store"
)

// generation has the writes between two drains. One goroutine at a time adds to it, and any may read.
type generation struct {
	// Of the writer.
	allocated int
	free      []byte // the rest of the last chunk
	ranges    ranges

	mu        sync.Mutex
	index     index
	present   layer    // without a write that is being added
	viewed    position // the end of the last layer that a reader may have
	snapshots map[*snapshot]layer
	frozen    bool // nothing but viewed changes any more
}

func newGeneration() *generation {
	g := &generation{ranges: newRanges(), index: newIndex(), snapshots: map[*snapshot]layer{}}
	g.present = layer{generation: g, ranges: newRanges()}
	return g
}

// About the memory of a deleted range, and what a write takes in the history or for its header in the log.
const (
	rangeBytes    = 128
	writeOverhead = 48
)

// memory returns to the writer about how much the generation takes. Its log file is smaller.
func (g *generation) memory() int {
	return g.allocated + g.index.bytes + rangeBytes*g.ranges.tree.Len() + writeOverhead*g.present.writes
}

// Small writes share chunks, which saves work for the garbage collector. Chunks grow with the generation.
const (
	chunkMin = 1 << 10
	chunkMax = 256 << 10
)

// allocate returns an empty slice with room for size bytes.
func (g *generation) allocate(size int) []byte {
	if size > len(g.free) {
		chunk := min(max(g.allocated/8, chunkMin), chunkMax)
		if size > chunk/8 {
			g.allocated += size
			return make([]byte, 0, size)
		}
		g.allocated += chunk
		g.free = make([]byte, chunk)
	}
	room := g.free[:0:size]
	g.free = g.free[size:]
	return room
}

// add makes a well-formed write readable, and keeps its bytes.
func (g *generation) add(number uint64, write []byte) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.index.history = append(g.index.history, write)
	next, at, deletesRange := g.present, g.present.end(), false
	next.writes, next.last, next.bytes = next.writes+1, number, next.bytes+len(write)
	lengthy := len(write) > briefBytes
	if lengthy {
		g.viewed = at
	}
	for ops := 1; len(write) > 0; ops++ {
		op, size := decodeOp(write)
		if op.Verb == store.DeleteRange {
			g.ranges.add(deletion{span{op.Key, op.Value}, at})
			deletesRange = true
		} else {
			next.bytes -= g.index.put(op.Key, version{at: at, size: uint32(size)}, g.viewed)
		}
		write, at = write[size:], at+position(size)
		if lengthy && ops%opsPerLock == 0 {
			g.admitReaders()
		}
	}
	if deletesRange {
		next.ranges = ranges{g.ranges.tree.Copy()}
	}
	g.present = next
}

// Readers wait while a write of up to briefBytes is added. A longer one admits them every opsPerLock operations.
const (
	briefBytes = 64 << 10
	opsPerLock = 512
)

func (g *generation) admitReaders() {
	g.mu.Unlock()
	runtime.Gosched()
	g.mu.Lock()
}

// view returns the present layer, which later writes do not change.
func (g *generation) view() layer {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.viewed = g.present.end()
	return g.present
}

// lookup is layer.lookup for the present. Unlike a view, it keeps no replaced versions.
func (g *generation) lookup(key []byte) (op store.Op, changed bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.present.lookupLocked(key)
}

// register notes a snapshot for the drain. It reports false if that has begun.
func (g *generation) register(s *snapshot, at layer) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.frozen {
		g.snapshots[s] = at
	}
	return !g.frozen
}

func (g *generation) unregister(s *snapshot) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.frozen {
		delete(g.snapshots, s)
	}
}

func (g *generation) freeze() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.frozen = true
}
