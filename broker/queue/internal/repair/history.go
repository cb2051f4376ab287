package repair

import (
	"bytes"
	"slices"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
)

// This file checks and salvages the rows that a record owns with keep_history.

// histories are the rows of two tables that the records announce, by their keys.
type histories struct {
	keys     map[string]bool
	outlines map[string]uint32 // how many steps each lists
}

// add notes the rows of a record with a history. It returns a job that announces the same body, files and failures.
func (h histories) add(k store.Key, r *rows.Record) *backlog.Job {
	if r.Unique != "" {
		h.keys[string(rows.RecordKey(k.Family, k.Name, r.Unique, r.ID))] = true
	}
	if r.History.Steps > 0 {
		h.outlines[string(rows.OutlineKey(k.Family, k.Name, r.ID))] = r.History.Steps
	}
	return &backlog.Job{ID: r.ID, Size: r.History.Size, Details: r.History.Details()}
}

// check checks that the tables have these rows and no others. It empties the maps.
func (h histories) check(s *store.Store) error {
	err := s.Each(store.QueueRecordKeys, func(k store.Key, value []byte) bool {
		key := keyOf(store.QueueRecordKeys, k)
		found := h.keys[key]
		delete(h.keys, key)
		return found && len(value) == 0
	})
	if err != nil {
		return err
	}
	for key := range h.keys {
		return store.Damage([]byte(key))
	}
	return h.checkSteps(s)
}

func keyOf(t store.Table, k store.Key) string {
	return string(t.Key(k.Family, k.Name, []byte(k.Suffix)))
}

// checkSteps checks that each outlined step has its copy, or its original if that is not copied yet.
func (h histories) checkSteps(s *store.Store) error {
	uncopied := map[string]*rows.OutlinedStep{}
	err := s.Each(store.QueueKeptSteps, func(k store.Key, value []byte) bool {
		key := keyOf(store.QueueKeptSteps, k)
		if count, isOutline := h.outlines[key]; isOutline {
			delete(h.outlines, key)
			outline, ok := rows.DecodeOutline(value)
			for i := range outline {
				uncopied[key+outline[i].Name] = &outline[i]
			}
			return ok && len(outline) == int(count)
		}
		step := uncopied[key]
		delete(uncopied, key)
		row, _ := rows.DecodeStep(k, value)
		return step != nil && isRowOf(step, k, value) && hasReference(s, []byte(key), row.File)
	})
	if err != nil {
		return err
	}
	for key := range h.outlines {
		return store.Damage([]byte(key))
	}
	for key, step := range uncopied {
		k := store.Split([]byte(key))
		value, _, err := s.Get([]byte(keyOf(store.QueueSteps, k)))
		if err != nil {
			return err
		}
		if !isRowOf(step, k, value) {
			return store.Damage([]byte(key))
		}
	}
	return nil
}

func isRowOf(step *rows.OutlinedStep, k store.Key, value []byte) bool {
	row, ok := rows.DecodeStep(k, value)
	return ok && step.Matches(&row)
}

// noteHistories finds the bodies that belong to finished jobs, so that none becomes a dead letter. If a record is lost,
// its expiry entry still tells.
func (s *salvage) noteHistories() {
	s.Each(store.QueueRecordExpiries, func(k store.Key, value []byte) {
		if e, ok := rows.DecodeExpiry(k, value); ok && e.HasHistory() {
			s.bequeathed[familyID{k.Family, e.ID}] = true
		}
	})
	s.Each(store.QueueRecords, func(k store.Key, value []byte) {
		if r, ok := rows.DecodeRecord(k, value); ok && r.HistoryKept {
			s.bequeathed[familyID{k.Family, r.ID}] = true
		}
	})
}

// history repairs that of a record which stays. Without its body it has none, and a lost step is left out.
func (s *salvage) history(batch *store.Batch, k store.Key, r *rows.Record) {
	key := rows.BodyKey(k.Family, r.ID)
	body, found := s.Get(key)
	_, headers, whole := rows.SplitBody(body, r.History.Size, r.History.HeaderBytes)
	if !found || !whole || rows.CheckHeaders(headers) != nil || !r.History.Details().Announces(domain.SalvagedFiles(s.Repair, key)) {
		s.Lost(k.Family, "the history of %q message %d, which has finished", rows.RouteText(k.Name), r.ID)
		r.DropHistory()
		return
	}
	if r.History.Steps == 0 {
		return
	}
	key = rows.OutlineKey(k.Family, k.Name, r.ID)
	value, _ := s.Get(key)
	outline, _ := rows.DecodeOutline(value)
	outline = slices.DeleteFunc(outline, func(step rows.OutlinedStep) bool {
		return !s.keepStep(k.Family, rows.StepRef{Path: k.Name, ID: r.ID, Name: step.Name}, &step)
	})
	if len(outline) != int(r.History.Steps) {
		s.Lost(k.Family, "steps of %q message %d, which has finished", rows.RouteText(k.Name), r.ID)
		r.History.Steps = uint32(len(outline))
	}
	if len(outline) > 0 {
		batch.Set(key, outline.Encode())
		s.keptSteps[string(key)] = true
	}
}

// keepStep reports whether a step's copy or its original is intact, and notes an intact copy. It deletes an outdated
// original, which would be copied again.
func (s *salvage) keepStep(family uint32, ref rows.StepRef, step *rows.OutlinedStep) bool {
	key, keptKey := ref.Key(family), ref.KeptKey(family)
	original, found := s.Get(key)
	copied, _ := s.Get(keptKey)
	row, _ := rows.DecodeStep(store.Split(keptKey), copied)
	if !isRowOf(step, store.Split(keptKey), copied) || s.lostFile(keptKey, row.File) {
		return isRowOf(step, store.Split(key), original)
	}
	s.keptSteps[string(keptKey)] = true
	if found && !bytes.Equal(original, copied) {
		s.Delete(store.QueueSteps, store.Split(key))
	}
	return true
}

// dropOrphans deletes the bodies and kept steps that have lost their record. It follows the records.
func (s *salvage) dropOrphans() {
	for x := range s.bequeathed {
		if !s.kept[x].hasBody {
			var batch store.Batch
			batch.Delete(rows.BodyKey(x.family, x.id))
			batch.Delete(store.ReferenceKey(rows.BodyKey(x.family, x.id)))
			s.Change(batch...)
		}
	}
	s.Each(store.QueueKeptSteps, func(k store.Key, _ []byte) {
		if !s.keptSteps[keyOf(store.QueueKeptSteps, k)] {
			s.Delete(store.QueueKeptSteps, k)
		}
	})
}
