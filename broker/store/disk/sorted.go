package disk

import (
	"bytes"
	"slices"

	"github.com/fitzwire/fitz/broker/store"
)

// inKeyOrder returns operations that have the effect of the batches when they are written atomically:
// the last one of each key, sorted by key. The memtable remembers where its last insert was, so it
// finds the place of the next key with little search. If a range is deleted, the order stays as it is.
func inKeyOrder(batches []store.Batch) []*store.Op {
	count := 0
	for _, batch := range batches {
		count += len(batch)
	}
	ops, ranges := make([]*store.Op, 0, count), false
	for _, batch := range batches {
		for i := range batch {
			ops = append(ops, &batch[i])
			ranges = ranges || batch[i].Verb == store.DeleteRange
		}
	}
	if ranges || count < 2 {
		return ops
	}
	ops = byTable(ops) // the keys of one table often come in order, which makes the sort linear
	slices.SortStableFunc(ops, func(a, b *store.Op) int { return bytes.Compare(a.Key, b.Key) })
	last := ops[:0]
	for i, op := range ops {
		if i+1 == len(ops) || !bytes.Equal(op.Key, ops[i+1].Key) {
			last = append(last, op)
		}
	}
	return last
}

// byTable sorts by the first byte of the key, and keeps the order within a table.
func byTable(ops []*store.Op) []*store.Op {
	table := func(op *store.Op) byte {
		if len(op.Key) == 0 {
			return 0
		}
		return op.Key[0]
	}
	var next [256]int // first the size of each table, and then where its next operation goes
	for _, op := range ops {
		next[table(op)]++
	}
	start := 0
	for t, size := range next {
		next[t] = start
		start += size
	}
	sorted := make([]*store.Op, len(ops))
	for _, op := range ops {
		sorted[next[table(op)]] = op
		next[table(op)]++
	}
	return sorted
}
