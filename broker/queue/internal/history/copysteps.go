package history

import (
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

const (
	// copyBytesMax ends a slice of copies early, so that large values cannot fill the store's queue.
	copyBytesMax = 1 << 20
	// singleDeletesMax is the most steps of a record that are deleted one by one. A deleted range slows later reads, and
	// pays only for many rows.
	singleDeletesMax = 64
)

// stepCopies are the ended jobs whose steps are not copied to their records yet.
type stepCopies struct {
	queued  []*stepCopy
	hasTurn bool // the current sweep is theirs, if there are any
}

type stepCopy struct {
	path string
	id   uint64
	next int // the index in its outline at which the next slice continues
	done func()
}

// CopySteps copies the steps of a job whose removal is durable, if its record keeps them. It calls done with the lock
// once the originals may be deleted. It is safe to repeat after a crash.
func (s *Sweeper) CopySteps(path string, id uint64, done func()) {
	s.copies.queued = append(s.copies.queued, &stepCopy{path: path, id: id, done: done})
	s.Schedule()
}

// copySlice starts to copy the next steps. The deletion of the originals follows in the store's order, so it needs no
// fsync.
func (s *Sweeper) copySlice() {
	slice := s.copies.queued[:min(len(s.copies.queued), bounds.StorageSliceMax)]
	s.running = true
	s.family.Then(func() {
		var w copyWriter
		finished := 0
		for finished < len(slice) && w.add(Reader{s.family}, slice[finished]) {
			finished++
		}
		s.family.Submit(w.batch, store.Buffered, func() {
			for _, c := range slice[:finished] {
				c.done()
			}
			clear(s.copies.queued[:finished])
			s.copies.queued, s.running = s.copies.queued[finished:], false
			s.Schedule()
		})
	})
}

// copyWriter fills the batch of one slice, without the lock.
type copyWriter struct {
	batch        store.Batch
	steps, bytes int
}

// add continues with a job's steps, and reports whether it has reached the last. A job has no outline if its record keeps
// no steps or is deleted.
func (w *copyWriter) add(reader Reader, c *stepCopy) (finished bool) {
	outline, _ := reader.readOutline(c.path, c.id) // a request for the steps reports one that cannot be read
	for ; c.next < len(outline); c.next++ {
		if w.steps == bounds.StorageSliceMax || w.bytes >= copyBytesMax {
			return false
		}
		w.steps++
		w.bytes += copyStep(&w.batch, reader.Family.Store, reader.Family.Number,
			rows.StepRef{Path: c.path, ID: c.id, Name: outline[c.next].Name})
	}
	return true
}

// copyStep adds the copy of one step to a batch, and returns its bytes. A step is missing if it was copied and deleted
// before a restart.
func copyStep(batch *store.Batch, t store.Tenant, family uint32, step rows.StepRef) (bytes int) {
	value, found, _ := t.Get(step.Key(family)) // a request for the step reports one that cannot be read
	if found {
		batch.Set(step.KeptKey(family), value)
	}
	if file := fileOf(step.Key(family), value); file.Present() { // the original holds it until the copy is submitted
		t.SetFiles(batch, step.KeptKey(family), store.Files{Body: file})
	}
	return len(value)
}

// fileOf returns the large value of a step's row, if it has one.
func fileOf(key, value []byte) store.File {
	step, _ := rows.DecodeStep(store.Split(key), value)
	return step.File
}

// eraseSteps adds the deletion of a record's outline and kept steps to a batch. It reads without the lock.
func (s *Sweeper) eraseSteps(batch *store.Batch, e rows.Expiry) {
	low, high := rows.OutlineKey(e.Family, e.Path, e.ID), rows.OutlineKey(e.Family, e.Path, e.ID+1)
	if e.Steps() <= singleDeletesMax {
		var err error
		for key, value := range s.family.Store.Scan(low, high, false, &err) {
			batch.DeleteSized(append([]byte(nil), key...), len(value))
			if s.family.Store.HasFiles(store.QueueKeptSteps) && fileOf(key, value).Present() {
				batch.Delete(store.ReferenceKey(key))
			}
		}
		if err == nil {
			return
		}
	}
	batch.DeleteRange(low, high)
	s.family.Store.DeleteFilesRange(batch, low, high)
}
