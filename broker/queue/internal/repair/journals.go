package repair

import (
	"bytes"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
)

// This file checks and salvages the journals of flows. No other row announces one, so a lost page goes unnoticed,
// and its flow continues as if its entries had been forgotten.

// checkJournals checks that each page is valid and belongs to a job.
func checkJournals(s *store.Store, jobs map[familyID]*backlog.Job) error {
	return s.Each(store.QueueJournals, func(k store.Key, value []byte) bool {
		page, ok := rows.DecodeJournalPage(k, value)
		j := jobs[familyID{k.Family, page.ID}]
		return ok && j != nil && j.Queue.Route.Path() == page.Path
	})
}

// journals keeps the intact pages of the jobs that stay, and moves them with a job that has lost its queue.
func (s *salvage) journals() {
	s.Each(store.QueueJournals, func(k store.Key, value []byte) {
		page, ok := rows.DecodeJournalPage(k, value)
		if !ok {
			s.Discard(store.QueueJournals, k)
			return
		}
		owner := familyID{k.Family, page.ID}
		page.Path = s.pathOf(owner, page.Path)
		_, inQueue := s.Get(store.QueueMessages.At(k.Family, page.Path, page.ID))
		switch {
		case !inQueue || !s.kept[owner].present:
			s.Delete(store.QueueJournals, k)
		case page.Path != k.Name:
			s.Set(page.Key(k.Family), bytes.Clone(value))
			s.Delete(store.QueueJournals, k)
		}
	})
}
