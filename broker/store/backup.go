package store

import (
	"context"
	"io"
	"slices"

	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/internal/backup"
)

// Backup writes all rows and files of one moment, except those of unfinished imports.
func (s *Store) Backup(ctx context.Context, w io.Writer) error {
	return s.writeCopy(ctx, w, nil, func(all Source) (Source, error) {
		states, err := ReadFamilyStates(all)
		return without(all, states.Where(importing)), s.checked(err)
	})
}

// Export writes a backup that has only the family's data, and the counters that cover its numbers (ST-42). The family's state
// must not change meanwhile.
func (t Tenant) Export(ctx context.Context, w io.Writer) error {
	spans := append(dataSpans(t.family), Revocations.spanOf(t.family))
	for _, counter := range counterTables {
		spans = append(spans, counter.spanOf(1))
	}
	slices.SortFunc(spans, compareSpans)
	export := &backup.Export{Family: t.family, Frozen: t.State().Frozen, DataID: t.DataID(), CounterFloor: t.CounterFloor()}
	return t.writeCopy(ctx, w, export, func(all Source) (Source, error) { return selection{all, spans}, nil })
}

// writeCopy writes the rows that pick selects of one moment, and their files. export is nil in a backup. One copy runs at a time,
// because each keeps old data from being freed; others wait until ctx ends.
func (s *Store) writeCopy(ctx context.Context, w io.Writer, export *backup.Export, pick func(Source) (Source, error)) error {
	if err := s.Available(Reading); err != nil {
		return err
	}
	if err := s.beginCopy(ctx, export != nil); err != nil {
		return err
	}
	defer func() { <-s.copying }()
	snapshot, err := s.FlushedSnapshot()
	if err != nil {
		return err
	}
	defer snapshot.Close()
	rows := snapshot.Reader
	if rows.source, err = pick(snapshot.source); err != nil {
		return err
	}
	var corrupt error
	var reading filestore.Name
	out := &untilError{w, &corrupt} // a backup that lacks data must not get the checksum of a whole one
	read := func(name filestore.Name, number uint32, buffer []byte) (filestore.Block, error) {
		reading = name
		return s.readBlock(ctx, name, number, buffer)
	}
	err = backup.Write(out, Formats().Latest(), func(yield func(key, value []byte) bool) {
		if export != nil && !yield(export.Pair()) {
			return
		}
		for key, value := range rows.Scan([]byte{1}, []byte{lastByte}, false, &corrupt) {
			if !yield(key, value) {
				return
			}
		}
		if corrupt == nil {
			filePairs(rows.source, &corrupt, read)(yield)
		}
	})
	if IsCorruption(err) && reading != (filestore.Name{}) {
		return s.blameOwners(ctx, rows.source, reading, err)
	}
	return err
}

// beginCopy waits until no other copy runs. A waiting export is counted, because a family that moves is
// down meanwhile.
func (s *Store) beginCopy(ctx context.Context, isExport bool) error {
	if isExport {
		s.metrics.ExportsWaiting.Inc()
		defer s.metrics.ExportsWaiting.Dec()
	}
	select {
	case s.copying <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// untilError is a writer that fails once *err is set.
type untilError struct {
	w   io.Writer
	err *error
}

func (u *untilError) Write(p []byte) (int, error) {
	if *u.err != nil {
		return 0, *u.err
	}
	return u.w.Write(p)
}
