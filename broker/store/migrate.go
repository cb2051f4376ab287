package store

import (
	"bytes"
	"cmp"
	"fmt"
	"log/slog"
	"slices"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// A migration converts data in place, in small batches. Each batch also stores the position that it
// reaches, so after a crash every row is either converted and before the position, or untouched and
// after it. Only the tables that steps name are read.

// Step is one pass of a migration.
type Step struct {
	Name string // for the log
	// Table is the table to convert. If it is zero, Convert is called once, with a nil key and value.
	Table Table
	// Convert is called for each row in key order. Its changes take effect exactly once, but it may be
	// called again after a crash, so it keeps all state in the data. Key and value are valid until it
	// returns. It returns Damage(key) for a malformed row.
	Convert func(edit *Edit, key, value []byte) error
}

// Migration brings the data of an engine to the latest format (ST-10). Nothing else may use the
// engine meanwhile.
type Migration struct {
	Engine  Engine
	History History
	Limits  *bounds.Limits
	Log     *slog.Logger
}

// positionKey holds the position of an unfinished migration. It is outside all tables and backups.
var positionKey = []byte{0, 'm'}

// IsMigrationKey reports whether a key holds the position of a migration, which a copy of the rows needs too.
func IsMigrationKey(key []byte) bool { return bytes.Equal(key, positionKey) }

// position is how far a migration has come.
type position struct {
	format uint64 // the last format that is complete
	step   uint64 // index into the steps of the next format
	next   []byte // the lowest key that this step has not converted; empty at its start
}

func (p position) encode() []byte { return append(AppendNumbers(nil, p.format, p.step), p.next...) }

// Run migrates data that is marked with a format. It calls mark before it changes any table; mark
// must durably mark the data with the latest format, so that older programs reject it.
func (m Migration) Run(marked int, mark func() error) error {
	at, resumed, err := m.position(marked)
	latest := m.History.Latest()
	if err != nil || !resumed && marked == latest {
		return err
	}
	if m.History.Rewrites(int(at.format), latest) {
		if err := m.awaitRoom(batchBytes); err != nil { // while the older program can still open the data
			return err
		}
	}
	m.Log.Info("migration started", "from", at.format, "to", latest, "resumed", resumed)
	// The position comes first: without it, data with the new mark would count as converted.
	if err := m.commit(nil, at); err != nil {
		return err
	}
	if err := mark(); err != nil {
		return err
	}
	for ; at.format < uint64(latest); at = (position{format: at.format + 1}) {
		for steps := m.History[at.format].Steps; at.step < uint64(len(steps)); {
			step := steps[at.step]
			if at, err = m.runStep(step, at); err != nil {
				return fmt.Errorf("migration to format %d, step %q: %w", at.format+1, step.Name, err)
			}
		}
	}
	if err := m.Engine.Apply([]Batch{{{Verb: Delete, Key: positionKey}}}, true); err != nil {
		return err
	}
	m.Log.Info("migration finished", "format", latest)
	return nil
}

// Pending reports whether Run may have work to do.
func (m Migration) Pending(marked int) bool {
	_, resumed, err := m.position(marked)
	return err != nil || resumed || marked != m.History.Latest()
}

// position returns where to start, and whether an earlier run stored that position.
func (m Migration) position(marked int) (at position, stored bool, err error) {
	value, stored, err := m.Engine.Get(positionKey)
	if err != nil || !stored {
		return position{format: uint64(marked)}, false, err
	}
	next, ok := ReadNumbers(value, &at.format, &at.step)
	if !ok || at.format < 1 || at.format > uint64(marked) {
		return at, true, Damage(positionKey)
	}
	at.next = next
	return at, true, nil
}

// A batch ends after storage_slice_max rows, or when it has read or written batchBytes. Progress is
// logged every progressBatches batches and at the end of each step.
const (
	batchBytes      = 1 << 20
	progressBatches = 100
)

// runStep runs the rest of a step, and returns the position after it.
func (m Migration) runStep(step Step, at position) (position, error) {
	format, rows := int(at.format)+1, 0
	tables := slices.Concat(m.History.Tables(format-1), m.History[format-1].Adds)
	for batches := 1; ; batches++ {
		edit := &Edit{data: m.Engine, tables: tables, changed: map[string]Op{}}
		n, next, err := edit.convertBatch(step, at.next)
		if err != nil {
			return at, err
		}
		rows += n
		at.next = next
		done := next == nil
		if done {
			at.step++
		}
		if len(edit.batch) > 0 || done { // rows that need no change cost no write
			if err := m.awaitRoom(edit.bytes); err != nil {
				return at, err
			}
			if err := m.commit(edit.batch, at); err != nil {
				return at, err
			}
		}
		if done || batches%progressBatches == 0 {
			m.Log.Info("migration progress", "format", format, "step", step.Name, "rows", rows, "complete", done)
		}
		if done {
			return at, nil
		}
	}
}

func (m Migration) commit(batch Batch, at position) error {
	batch.Set(positionKey, at.encode())
	return m.Engine.Apply([]Batch{batch}, true)
}

// awaitRoom waits for compactions until a write leaves half of the reserve free (ST-06).
func (m Migration) awaitRoom(size int) error {
	for {
		free, total := m.Engine.Space()
		needed := Reserve(m.Limits, total)/2 + writeRoom*uint64(size)
		if free >= needed || total == Unlimited {
			return nil
		}
		if !m.Engine.Rest() {
			return fmt.Errorf("the migration needs %d free bytes and has %d; free some space and try again", needed, free)
		}
	}
}

// Edit is a step's access to the data. It copies the bytes that it is given. A misuse or a failed
// read fails the migration when Convert returns.
type Edit struct {
	data    Source
	tables  []Table
	row     []byte // the key that is being converted
	batch   Batch
	bytes   int
	changed map[string]Op // the last operation of the batch on each key
	err     error
}

// Get returns the value of a key, including all earlier changes of the migration.
func (e *Edit) Get(key []byte) (value []byte, found bool) {
	if op, changed := e.changed[string(key)]; changed {
		return op.Value, op.Verb == Set
	}
	value, found, err := e.data.Get(key)
	e.err = cmp.Or(err, e.err)
	return value, found
}

// Set sets the value of a key. In the step's own table the key must not be after the current row,
// or the step would convert its own output.
func (e *Edit) Set(key, value []byte) {
	e.add(Op{Verb: Set, Key: bytes.Clone(key), Value: bytes.Clone(value)})
}

// Delete removes a key, with the same restriction as Set.
func (e *Edit) Delete(key []byte) { e.add(Op{Verb: Delete, Key: bytes.Clone(key)}) }

func (e *Edit) add(op Op) {
	switch {
	case len(op.Key) == 0 || !slices.Contains(e.tables, Table(op.Key[0])):
		e.err = fmt.Errorf("it writes %.200q, which is in no table of the format", op.Key)
	case e.row != nil && op.Key[0] == e.row[0] && bytes.Compare(op.Key, e.row) > 0:
		e.err = fmt.Errorf("it writes %.200q, which it has yet to convert", op.Key)
	default:
		e.batch = append(e.batch, op)
		e.bytes += len(op.Key) + len(op.Value)
		e.changed[string(op.Key)] = op
	}
}

// convertBatch converts one batch of rows, starting at a key. It returns the first key that is left,
// or nil at the end of the table.
func (e *Edit) convertBatch(step Step, from []byte) (rows int, next []byte, err error) {
	convert := func(key, value []byte) {
		e.row = key
		err := step.Convert(e, key, value)
		e.err = cmp.Or(e.err, err)
	}
	if step.Table == 0 {
		convert(nil, nil)
		return 0, nil, e.err
	}
	if len(from) == 0 {
		from = []byte{byte(step.Table)}
	}
	read := 0
	err = e.data.Scan(from, []byte{byte(step.Table) + 1}, false, func(key, value []byte) bool {
		if rows == bounds.StorageSliceMax || max(read, e.bytes) >= batchBytes {
			next = bytes.Clone(key)
			return false
		}
		rows++
		read += len(key) + len(value)
		convert(key, value)
		return e.err == nil
	})
	return rows, next, cmp.Or(err, e.err)
}
