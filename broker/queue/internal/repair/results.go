package repair

import (
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/index"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
)

// This file checks and salvages default records and the marks of evicted ones.

// checkResults checks that no default record has the id of a job, and that those records and their expiry entries match.
func checkResults(s *store.Store, ids *index.IDs, jobs map[familyID]*backlog.Job) error {
	expected := map[rows.ResultExpiry]bool{}
	err := s.Each(store.QueueResults, func(k store.Key, value []byte) bool {
		r, ok := rows.DecodeResult(k, value)
		if !ok {
			return false
		}
		expected[r.ResultExpiry(k.Family, k.Name, len(value))] = true
		return jobs[familyID{k.Family, r.ID}] == nil && ids.Issued(r.ID) &&
			hasReference(s, store.QueueResults.Join(k), rows.ResultOf(&r.QueueJobRecord).File)
	})
	if err != nil {
		return err
	}
	err = s.Each(store.QueueResultExpiries, func(k store.Key, _ []byte) bool {
		e, _ := rows.DecodeResultExpiry(k)
		found := expected[e]
		delete(expected, e)
		return found
	})
	if err != nil {
		return err
	}
	for e := range expected {
		return store.Damage(e.Key())
	}
	return nil
}

// results keeps each default record unless its job is back, and rebuilds its expiry entry.
func (s *salvage) results() {
	s.Each(store.QueueResultExpiries, func(k store.Key, _ []byte) { s.Delete(store.QueueResultExpiries, k) })
	s.Each(store.QueueResults, func(k store.Key, value []byte) {
		r, ok := rows.DecodeResult(k, value)
		if !ok || s.kept[familyID{k.Family, r.ID}].present {
			s.Discard(store.QueueResults, k)
			return
		}
		s.checkResultFile(store.QueueResults, k, r)
		var batch store.Batch
		r.SaveResult(&batch, k.Family, k.Name)
		s.Change(batch...)
		s.highestID = max(s.highestID, r.ID)
	})
	s.Each(store.QueueEvictedResults, func(k store.Key, value []byte) {
		if _, ok := rows.DecodeEvicted(k, value); !ok {
			s.Discard(store.QueueEvictedResults, k)
		}
	})
}

// checkResultFile drops the large result of a record in a table, if its file is lost.
func (s *salvage) checkResultFile(t store.Table, k store.Key, r *rows.Record) {
	if s.lostFile(t.Join(k), rows.ResultOf(&r.QueueJobRecord).File) {
		s.Lost(k.Family, "the large result in the record of %q message %d", rows.RouteText(k.Name), r.ID)
		r.SetResult(rows.Value{}, true)
	}
}
