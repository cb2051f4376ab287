package families

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/internal/backup"
)

// Import describes what to import into a family.
type Import struct {
	Input io.Reader // an export or a backup
	// From is the family in the input. By default it is that of an export, and in a backup the one with the same number.
	From uint32
	// Move keeps the identity of a frozen family's export, and with it all stream positions.
	Move bool
	// Bytes is the size of the family in the input, or 0 if it is unknown.
	Bytes uint64
}

func badInput(format string, args ...any) error {
	return fmt.Errorf("%w: %w", ErrInput, fmt.Errorf(format, args...))
}

// open reads the start of the input, checks it against the request, and settles From.
func (i *Import) open(family uint32) (*backup.Reader, error) {
	r, err := backup.NewReader(i.Input)
	if err != nil {
		return nil, badInput("%w", err)
	}
	formats := store.Formats()
	switch latest := formats.Latest(); {
	case r.Format > latest:
		return nil, badInput("the input has format %d, and this broker reads formats up to %d; upgrade it first", r.Format, latest)
	case formats.Rewrites(r.Format, latest):
		return nil, badInput("the input has format %d; migrate it with fitzd restore, and export the tenant from there", r.Format)
	case i.Move && (r.Export == nil || !r.Export.Frozen):
		return nil, badInput("a move needs the export of a frozen tenant, because any other may lack writes")
	case r.Export == nil:
		i.From = cmp.Or(i.From, family)
	case i.From != 0 && i.From != r.Export.Family:
		return nil, badInput("the export is that of tenant %d, not %d", r.Export.Family, i.From)
	default:
		i.From = r.Export.Family
	}
	return r, nil
}

// Import fills an empty family, whole or not at all (ST-43 to ST-45). A frozen family stays frozen. Any other is stopped meanwhile.
// It returns the number of rows, which is 0 for a family that has only counters and revocations.
func (m *Manager) Import(ctx context.Context, family uint32, i Import) (rows uint64, err error) {
	err = m.operate(family, store.Removing, func(t store.Tenant) error {
		r, err := i.open(family)
		if err != nil {
			return err
		}
		if m.Format != nil && m.Format() < uint64(r.Format) { // an older node could not read its rows
			return ErrOldFormat
		}
		if err := requireEmpty(t); err != nil { // before any client is sent away
			return err
		}
		if reason := t.NoRoomFor(i.Bytes); reason != "" {
			return errors.New(reason)
		}
		if err := m.stop(family); err != nil {
			return err
		}
		state := t.State()
		if err := requireEmpty(t); err != nil { // a client has written meanwhile
			return errors.Join(err, m.start(family, state))
		}
		state.Importing = true
		if err := t.SetState(state); err != nil {
			return err
		}
		if rows, err = m.fill(ctx, family, r, i); err != nil {
			return cmp.Or(m.abandon(family), err)
		}
		return nil
	})
	return rows, err
}

// fill writes the rows, raises the counters and ends the state Importing.
func (m *Manager) fill(ctx context.Context, family uint32, r *backup.Reader, i Import) (rows uint64, _ error) {
	t := m.Store.For(family)
	imported, err := t.Import(ctx, r, i.From)
	switch {
	case errors.Is(err, backup.ErrDamaged), errors.As(err, new(backup.Failure)):
		return 0, badInput("%w", err)
	case err != nil:
		return 0, err
	case r.Export == nil && i.From != family && imported.RowCount == 0 && len(imported.Revocations) == 0:
		// A backup does not list its families, so a mistyped number would restore an empty one, which a thaw then serves.
		return 0, badInput("the backup has no data of tenant %d; check --from", i.From)
	}
	if err := m.MergeRevocations(imported.Revocations); err != nil {
		return 0, err
	}
	// Unless the family moves, its source may have issued more numbers since, and will use its stream offsets again (ST-31).
	id, floor := store.NewDataID(), uint64(max(m.Clock.Wall().UnixMicro(), 0))
	if i.Move {
		id, floor = r.Export.DataID, r.Export.CounterFloor
	}
	for table, raise := range m.Counters {
		if err := raise(max(floor, imported.Counters[table])); err != nil {
			return 0, err
		}
	}
	return imported.RowCount, m.start(family, store.FamilyState{Frozen: t.State().Frozen, IDMask: t.MaskFor(id)})
}

// abandon removes an unfinished import, and returns the family to its state before.
func (m *Manager) abandon(family uint32) error {
	t := m.Store.For(family)
	state := t.State()
	state.Importing = false
	if err := t.Clear(state); err != nil {
		return err
	}
	return m.start(family, state)
}

// recoverRetry is the time between two looks at a store that has no space even for a delete.
const recoverRetry = time.Second

// recoverImport abandons the import of a claimed family after a start.
func (m *Manager) recoverImport(family uint32) {
	defer m.release(family)
	for m.Store.Refusal(store.Removing) != "" {
		if !m.sleepUntil(m.Clock.Now().Add(recoverRetry)) {
			return
		}
	}
	if m.abandon(family) == nil { // otherwise the term is over, and the next leader does it
		m.Log.Warn("an interrupted import was removed", "family", family)
	}
}
