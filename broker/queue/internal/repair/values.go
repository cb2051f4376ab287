package repair

import (
	"slices"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
)

// This file checks and salvages the files of large values.

// hasReference reports whether a row has the reference to its large value, and none without one.
func hasReference(s *store.Store, owner []byte, file store.File) bool {
	value, found, err := s.Get(store.ReferenceKey(owner))
	files, _ := store.DecodeFiles(value)
	return err == nil && found == file.Present() && files == store.Files{Body: file}
}

// lostFile reports whether a row's large value is gone, if it has one. The store has removed the references to files
// that it could not copy. A reference that the row does not announce is removed here.
func (s *salvage) lostFile(owner []byte, file store.File) bool {
	files := domain.SalvagedFiles(s.Repair, owner)
	if files == (store.Files{Body: file}) {
		return false
	}
	s.Change(store.Op{Verb: store.Delete, Key: store.ReferenceKey(owner)})
	return file.Present()
}

// lostResultOf returns a job of j's step whose result is gone.
func (s *salvage) lostResultOf(j rows.Job, step *rows.Step) (_ rows.StepJob, found bool) {
	lostFile := func(x rows.StepJob) bool { return s.lostResult[familyID{j.Family, x.ID}] }
	if i := slices.IndexFunc(step.Jobs, lostFile); i >= 0 {
		return step.Jobs[i], true
	}
	return missingResult(step, j.Extras().Awaits, func(id uint64) bool { return s.completed[familyID{j.Family, id}] })
}
