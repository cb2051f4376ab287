// Package failures stores and reads the failed attempts of one family's jobs, and keeps them within
// queue_failure_bytes_max. It knows nothing of the backlog.
//
// Failures are only in the store, and a job's details have their count. The family lock protects a [Writer]. Reading
// needs no lock, and takes any missing row for one that the limit has removed.
package failures

import (
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Read returns the stored failures of a job, the oldest first.
func Read(f *domain.Base, path string, id uint64) (all []wire.QueueJobFailure, err error) {
	var found []rows.Failure
	low, high := rows.FailuresKey(f.Number, path, id), rows.FailuresKey(f.Number, path, id+1)
	for key, value := range f.Store.Scan(low, high, false, &err) {
		row, ok := rows.DecodeFailure(store.Split(key), value)
		if !ok {
			return nil, f.Store.Corrupt(key)
		}
		found = append(found, row)
	}
	rows.SortFailures(found)
	for _, row := range found {
		all = append(all, row.QueueJobFailure)
	}
	return all, err
}

// LatestCauses returns the causes of the last failure of a job with so many. It is for listings, which show a job even
// if that row is missing or corrupt.
func LatestCauses(f *domain.Base, path string, id uint64, count rows.FailureCount) string {
	if count == 0 {
		return ""
	}
	key := count.Key(f.Number, path, id)
	value, _, _ := f.Store.Get(key)
	if row, ok := rows.DecodeFailure(store.Split(key), value); ok && row.Number == count {
		return row.Causes
	}
	return ""
}
