package replica

import (
	"errors"

	"github.com/fitzwire/fitz/broker/store"
)

// Unapplied returns the changes to a table that a stopped node has in its log and not yet in its
// rows, in order. They may have been acknowledged, because applying an entry is not synced. The
// directory of a single broker has none.
func Unapplied(from store.Source, table store.Table) (changes store.Batch, err error) {
	s, found, err := readState(from)
	if err != nil || !found || s.id == 0 {
		return nil, err
	}
	if _, installing, err := from.Get(installingKey); err != nil {
		return nil, err
	} else if installing || s.applied.index == 0 {
		return nil, errors.New("this node has not received all of the cluster's data; name the directory of another")
	}
	for index := s.applied.index + 1; ; index++ {
		batches, found, err := readBatches(from, index)
		if err != nil || !found {
			return changes, err
		}
		for _, b := range batches {
			for _, op := range b {
				if store.Table(op.Key[0]) == table {
					changes = append(changes, op)
				}
			}
		}
	}
}

// readBatches returns the writes of a log entry, and reports whether the log has that entry.
func readBatches(from store.Source, index uint64) (batches []store.Batch, found bool, err error) {
	key := logKey(index)
	value, found, err := from.Get(key)
	if err != nil || !found {
		return nil, false, err
	}
	_, payload, err := decodeRecord(key, value)
	if err == nil {
		batches, err = decodePayload(payload)
	}
	return batches, true, err
}
