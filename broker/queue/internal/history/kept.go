package history

import (
	"errors"
	"math"

	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// The errors of a read of a job's history, besides corruption.
var (
	ErrNoRecord = errors.New(wire.TextMessageNotFound)
	ErrNotKept  = errors.New("the job has finished, and its record has no history: its queue did not have the setting keep_history")
	ErrDropped  = errors.New("the job has finished, and its history was dropped: storage was nearly full, or a salvage has lost its body")
)

// Kept is a record with a history. Its methods need no lock, and return ErrNoRecord if a sweep has deleted the
// record meanwhile.
type Kept struct {
	*rows.Record
	Path   string
	reader Reader
}

// Kept returns the history of a finished job.
func (x Reader) Kept(path string, id uint64) (Kept, error) {
	r, err := x.Find(path, id)
	switch {
	case err != nil:
	case r == nil:
		err = ErrNoRecord
	case r.HistoryDropped:
		err = ErrDropped
	case !r.HistoryKept:
		err = ErrNotKept
	}
	return Kept{r, path, x}, err
}

// missing returns the error for a row that is not as the record announces (ST-13).
func (k Kept) missing(key []byte) error {
	switch r, _, err := k.reader.read(store.QueueRecords, k.Path, k.ID); {
	case err != nil:
		return err
	case r == nil:
		return ErrNoRecord
	}
	return k.reader.Family.Store.Corrupt(key)
}

// Content is what a job was sent with.
type Content struct {
	Body    []byte
	Headers []wire.QueueHeader
	Files   store.Files
}

// Content reads the job's body, headers and files.
func (k Kept) Content() (c Content, err error) {
	f := k.reader.Family
	key := rows.BodyKey(f.Number, k.ID)
	value, found, err := f.Store.Get(key)
	if err == nil && k.History.HasFiles() {
		c.Files, err = f.Store.Files(key)
	}
	if err != nil {
		return Content{}, err
	}
	var whole bool
	c.Body, c.Headers, whole = rows.SplitBody(value, k.History.Size, k.History.HeaderBytes)
	if !found || !whole || !k.History.Details().Announces(c.Files) {
		return Content{}, k.missing(key)
	}
	return c, nil
}

// Outline reads the list of the job's steps, which is empty if it had none.
func (k Kept) Outline() (rows.Outline, error) {
	if k.History.Steps == 0 {
		return nil, nil
	}
	outline, err := k.reader.readOutline(k.Path, k.ID)
	if err == nil && outline == nil {
		err = k.missing(rows.OutlineKey(k.reader.Family.Number, k.Path, k.ID))
	}
	return outline, err
}

// readOutline returns nil if there is none.
func (x Reader) readOutline(path string, id uint64) (rows.Outline, error) {
	key := rows.OutlineKey(x.Family.Number, path, id)
	value, found, err := x.Family.Store.Get(key)
	if !found {
		return nil, err
	}
	outline, ok := rows.DecodeOutline(value)
	if !ok {
		return nil, x.Family.Store.Corrupt(key)
	}
	return outline, nil
}

// Step reads the row of a step in the job's outline. The original is deleted only after it was copied, so it is tried
// first.
func (k Kept) Step(s *rows.OutlinedStep) (rows.Step, error) {
	f, ref := k.reader.Family, rows.StepRef{Path: k.Path, ID: k.ID, Name: s.Name}
	for _, key := range [...][]byte{ref.Key(f.Number), ref.KeptKey(f.Number)} {
		value, found, err := f.Store.Get(key)
		if err != nil {
			return rows.Step{}, err
		}
		if !found {
			continue
		}
		if row, ok := rows.DecodeStep(store.Split(key), value); ok && s.Matches(&row) {
			return row, nil
		}
		return rows.Step{}, f.Store.Corrupt(key)
	}
	return rows.Step{}, k.missing(ref.KeptKey(f.Number))
}

// GetUnique is Get for the kept job with the highest id among those with a unique key.
func (x Reader) GetUnique(path, unique string) (wire.QueueJobRecord, error) {
	for id := uint64(math.MaxUint64); ; {
		var err error
		if id, err = x.previousWithKey(path, unique, id); id == 0 {
			return wire.QueueJobRecord{}, err
		}
		if r, err := x.Get(path, id); err != nil || r.State != wire.QueueJobStateUnknown { // it may have expired
			return r, err
		}
	}
}

// previousWithKey returns the highest id below before of a record with a unique key, or 0.
func (x Reader) previousWithKey(path, unique string, before uint64) (id uint64, err error) {
	f := x.Family
	for key := range f.Store.Scan(rows.RecordKey(f.Number, path, unique, 0), rows.RecordKey(f.Number, path, unique, before), true, &err) {
		return rows.RecordKeyID(key), nil
	}
	return 0, err
}
