package disk

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/cockroachdb/pebble/v2"

	"github.com/fitzwire/fitz/broker/store"
)

func (e *engine) migration() store.Migration {
	return store.Migration{Engine: e, History: e.Formats, Limits: e.Limits, Log: e.Log}
}

// migrateUnlessMember leaves a cluster's directory to its node, which calls Upgrade.
func (e *engine) migrateUnlessMember() error {
	if member, err := store.IsMember(e); err != nil || member {
		return err
	}
	return e.migrate()
}

// Upgrade implements store.Upgrader.
func (e *engine) Upgrade() error {
	if e.format < e.Formats.Latest() {
		if err := e.markLatest(); err != nil {
			return err
		}
	}
	return e.migrate()
}

// migrate brings an open directory to the latest format (ST-10).
func (e *engine) migrate() error {
	if err := e.migration().Run(e.format, e.markLatest); err != nil {
		return fmt.Errorf("%s: %w", e.Dir, err)
	}
	return nil
}

// markLatest replaces the file VERSION with one that names the latest format. All writes are synced.
func (e *engine) markLatest() error {
	e.replacingWitness.Lock()
	defer e.replacingWitness.Unlock()
	err := e.witness.Close() // Windows cannot replace an open file
	e.witness, e.format = nil, e.Formats.Latest()
	if err == nil {
		err = e.createWitness()
	}
	if err == nil {
		err = e.openWitness()
	}
	if err != nil {
		return refused(err)
	}
	e.allowPacks()
	return nil
}

// preview is a read-only directory as it will be after its migration. The changes stay in memory,
// in a batch that is never committed.
type preview struct {
	*engine
	changes *pebble.Batch
	logged  int // the bytes of the changes that come from the overlay
}

// previewMigration returns the data in the latest format without writing to the directory.
func (e *engine) previewMigration() (store.Engine, error) {
	p := &preview{engine: e, changes: e.db.NewIndexedBatch()}
	if e.overlay != nil {
		for op := range e.overlay.Recovered().Ops {
			if err := addOp(p.changes, &op); err != nil {
				return nil, err
			}
		}
		p.logged = p.changes.Len()
	}
	e.Source = source{p.changes}
	m := e.migration()
	m.Engine, m.Log = p, slog.New(slog.DiscardHandler)
	err := m.Run(e.format, func() error { return nil })
	if err == nil {
		err = e.Formats.CheckTables(p)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", e.Dir, err)
	}
	return p, nil
}

func (p *preview) Apply(batches []store.Batch, _ bool) (err error) {
	defer recovered(&err) // Pebble panics when a batch reaches 4 GiB
	if err := p.add(p.changes, batches); err != nil {
		return err
	}
	if int64(p.changes.Len()-p.logged) > p.Limits.StorageMemoryBytesMax {
		return errors.New("the changes exceed storage_memory_bytes_max; raise it, or check the directory after a broker has migrated it")
	}
	return nil
}

// Space is unlimited, because a preview takes no disk space.
func (p *preview) Space() (free, total uint64) { return store.Unlimited, store.Unlimited }

// Snapshot returns the preview itself, which does not change after its migration.
func (p *preview) Snapshot() store.Source { return borrowed{p.Source} }

// borrowed is a source that its user does not own.
type borrowed struct{ store.Source }

func (borrowed) Close() error { return nil }
