package store

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/backup"
)

// Imported describes what an import has read.
type Imported struct {
	RowCount uint64
	// Revocations are not written, because they are merged with those that the family has.
	Revocations Batch
	// Counters has the largest message id (QueueIDs), version (KVVersions) and fencing token (LeaseTokens) that the source may
	// have used.
	Counters map[Table]uint64
}

// counterMax is far above every counter, and leaves room to continue.
const counterMax = 1 << 62

// Import writes the rows and files that a backup or export has of the family from, in batches. The family must be sealed, empty and
// in the state Importing, and must be cleared after an error. An input that is not as it was written fails with backup.ErrDamaged.
func (t Tenant) Import(ctx context.Context, r *backup.Reader, from uint32) (Imported, error) {
	m := &importer{Tenant: t, ctx: ctx, from: from, tables: Formats().Tables(r.Format)}
	m.Counters = map[Table]uint64{}
	files := &fileImporter{importer: m, staged: stagedSpan(t.family), named: t.files.NewHold()}
	defer files.close()
	err := r.Each(func(key, value []byte) error {
		if IsFileKey(key) {
			return files.take(key, value)
		}
		return m.take(key, value)
	})
	if err == nil {
		err = files.finish()
	}
	if err == nil && m.RowCount == 0 && t.State().Frozen {
		err = m.leaveTrace()
	}
	return m.Imported, err
}

// leaveTrace gives a family without rows one that changes nothing: its schedules have served no minute yet. A thaw tells a completed
// import from a failed one by finding a row.
func (m *importer) leaveTrace() error {
	m.batch.Set(ScheduleClaims.Key(m.family, "", nil), AppendNumbers(nil, 0))
	return m.write()
}

// importer writes the rows of an import.
type importer struct {
	Tenant
	Imported
	ctx    context.Context
	from   uint32
	tables []Table // of the input's format
	batch  Batch
	bytes  int
}

func malformed(format string, args ...any) error {
	return fmt.Errorf("%w: %s", backup.ErrDamaged, fmt.Sprintf(format, args...))
}

// take gets a row of any family, and owns its bytes.
func (m *importer) take(key, value []byte) error {
	table, family := Table(key[0]), Split(key).Family
	switch {
	case family == 0 || !slices.Contains(m.tables, table):
		return malformed("it has a row that is in no table")
	case slices.Contains(counterTables, table):
		var n uint64
		if _, ok := ReadNumbers(value, &n); !ok || n > counterMax {
			return malformed("it has a malformed counter")
		}
		m.Counters[table] = n
		return nil
	case family != m.from:
		return nil
	}
	binary.BigEndian.PutUint32(key[1:], m.family)
	if table == Revocations {
		m.Revocations.Set(key, value)
	}
	if len(m.Revocations) > 2*bounds.RevocationsMax { // with room for those that have ended
		return malformed("it has far more revocations than revocations_max")
	}
	if !table.holdsData() {
		return nil
	}
	m.RowCount++
	if table == FileReferences {
		key = FamilyStates.Key(m.family, stagedName, key)
	}
	m.batch.Set(key, value)
	m.bytes += len(key) + len(value)
	if m.bytes < batchBytes && len(m.batch) < importBatchRows {
		return nil
	}
	return m.write()
}

// importBatchRows keeps a batch of small rows from delaying the writes of other families for more than a few milliseconds.
const importBatchRows = 4 * bounds.StorageSliceMax

// write stores the batch, and returns when it can be read. So an import has one batch in memory, and yields to other writers.
func (m *importer) write() error {
	if len(m.batch) == 0 {
		return nil
	}
	if err := m.awaitRoom(); err != nil {
		return err
	}
	done := make(chan struct{})
	m.Store.Submit(Change{Batch: m.batch, Within: Buffered, Done: func() { close(done) }})
	m.batch, m.bytes = nil, 0
	return m.Await(done)
}

// Dropped data counts for a family until the engine has compacted it, which a rejection starts. That takes real time.
const (
	compactionPatience = 5 * time.Second
	compactionPoll     = 100 * time.Millisecond
)

// awaitRoom returns nil once the family may add data.
func (m *importer) awaitRoom() error {
	for waited := time.Duration(0); m.ctx.Err() == nil; waited += compactionPoll {
		reason := m.Refusal(Adding)
		if reason == "" {
			return nil
		}
		if m.volatile || waited >= compactionPatience || m.Refusal(Reading) != "" {
			return errors.New(reason)
		}
		time.Sleep(compactionPoll)
	}
	return m.ctx.Err()
}

// NoRoomFor returns why the free space above the reserve cannot take an import of that many bytes, or the empty string.
func (s *Store) NoRoomFor(bytes uint64) string {
	s.measure()
	if spare := uint64(max(s.aboveReserve(), 0)); spare < bytes {
		return fmt.Sprintf("storage full: the import has %d bytes, and %d are free above storage_reserve_bytes", bytes, spare)
	}
	return ""
}
