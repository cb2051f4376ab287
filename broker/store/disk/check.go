package disk

import (
	"context"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2/sstable"
)

// checkTables reads every block of every table file, and checks the order of their keys.
func (e *engine) checkTables() error {
	levels, err := e.db.SSTables()
	if err != nil {
		return err
	}
	for _, table := range slices.Concat(levels...) {
		name := e.FS.PathJoin(e.dbDir(), table.BackingSSTNum.String()+".sst")
		if err := e.checkTable(name); err != nil {
			return damaged(name, err)
		}
	}
	if err := e.db.CheckLevels(nil); err != nil {
		return damaged(e.dbDir(), err)
	}
	return nil
}

func (e *engine) checkTable(name string) (err error) {
	defer recovered(&err)
	f, err := e.FS.Open(name)
	if err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	r, err := sstable.NewReader(context.Background(), readable, e.tuning(true).MakeReaderOptions())
	if err != nil {
		return errors.Join(err, readable.Close())
	}
	return errors.Join(r.ValidateBlockChecksums(), r.Close())
}
