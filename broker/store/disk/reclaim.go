package disk

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/fitzwire/fitz/broker/store"
)

// Pebble frees deleted data only when later writes push the deletes out of the memtable and down to the level of the data. An idle broker
// has no later writes, so the engine does both itself where that is worth the work (ST-14).

const (
	// maintainEvery is the time between two looks at the free space, and reclaimEvery the number of looks between two rounds of reclaiming.
	maintainEvery = time.Second
	reclaimEvery  = 5
	// worthFlush is how many bytes the deletes in the memtable must free for it to be written out early.
	worthFlush = 4 << 20
	// A compaction must free worthCompaction bytes, and one part in worthShare of what it rewrites.
	worthCompaction = 256 << 10
	worthShare      = 10
	// unknownValue is the assumed size of a KV value that is deleted unread.
	unknownValue = 4 << 10
)

// frees estimates the bytes that an operation frees. Pebble writes out the deletes of ranges by itself.
func frees(op store.Op) int64 {
	switch {
	case op.Verb != store.Delete:
		return 0
	case op.Frees == 0 && (store.Table(op.Key[0]) == store.KVRows || store.Table(op.Key[0]) == store.KVPairs):
		return unknownValue
	}
	return int64(len(op.Key)) + int64(op.Frees)
}

// noteDeletes is called when batches are in the memtable.
func (e *engine) noteDeletes(batches []store.Batch) {
	var bytes int64
	for _, batch := range batches {
		for _, op := range batch {
			bytes += frees(op)
		}
	}
	e.deleted.Add(bytes)
}

// maintain runs until the engine closes.
func (e *engine) maintain() {
	e.background.Go(e.keepWitnessSynced)
	ticker := time.NewTicker(cmp.Or(e.MaintainEvery, maintainEvery))
	defer ticker.Stop()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	round := make(chan struct{})
	e.background.Go(func() {
		for range round {
			e.reclaimRound(ctx)
		}
	})
	defer close(round)
	for looks := 1; ; looks++ {
		select {
		case <-e.closing:
			return
		case <-ticker.C:
		}
		e.available() // deletes do not ask the file system
		if looks%reclaimEvery == 0 {
			select {
			case round <- struct{}{}:
			default: // the last round is still running
			}
		}
	}
}

// reclaimRound needs no memory of earlier rounds, so it also finishes what was deleted before a restart.
func (e *engine) reclaimRound(ctx context.Context) {
	if e.Exhausted() {
		return
	}
	if e.deleted.Load() >= worthFlush {
		e.deleted.Store(0)
		e.writeOut()
	}
	for _, first := range e.tablesWithDeletes() {
		// A compaction of this range may have taken the table along.
		present := slices.ContainsFunc(e.tablesWithDeletes(), func(t pebble.SSTableInfo) bool { return t.FileNum == first.FileNum })
		if !present || ctx.Err() != nil {
			continue
		}
		low, high := first.Smallest.UserKey, append(slices.Clone(first.Largest.UserKey), 0)
		rewrites, err := e.db.EstimateDiskUsage(low, high)
		if free, _ := e.Space(); err == nil && rewrites <= worthShare*freedBy(first) && rewrites-min(rewrites, freedBy(first)) < free/2 {
			e.compact(ctx, keyRange{low, high})
		}
	}
}

func freedBy(t pebble.SSTableInfo) uint64 {
	return t.TableStats.PointDeletionsBytesEstimate + t.TableStats.RangeDeletionsBytesEstimate
}

// tablesWithDeletes returns the tables whose deletes lie above much data. Pebble empties the first level and cleans the last by itself.
func (e *engine) tablesWithDeletes() []pebble.SSTableInfo {
	levels, err := e.db.SSTables()
	if err != nil { // a file is missing, which its readers report
		return nil
	}
	return slices.DeleteFunc(slices.Concat(levels[1:len(levels)-1]...), func(t pebble.SSTableInfo) bool { return freedBy(t) < worthCompaction })
}
