package disk

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/backup"
)

// Restore makes a data directory of a backup, in the latest format and with a new identity. The directory holds no data before, and
// none after an error. Each amendment gets the restored rows, and returns changes that are stored before the directory can be used.
func Restore(o Options, from io.Reader, amendments ...Amendment) error {
	return create(o, func(e *engine) error { return e.fill(from, amendments) })
}

// Amendment returns the changes to make to restored data.
type Amendment func(restored store.Source) (store.Batch, error)

// Read calls read with the rows of a directory that no broker uses, and changes nothing. Unlike Check, it neither migrates them nor
// minds corruption in table files that read does not reach.
func Read(o Options, read func(store.Source) error) error {
	e, err := own(o, false, func(e *engine) error {
		exists, err := e.verify()
		if err == nil && !exists {
			return fmt.Errorf("%s is not a data directory", e.Dir)
		}
		return err
	})
	if err != nil {
		return err
	}
	return errors.Join(read(e), e.Close())
}

// create makes a data directory with fill.
func create(o Options, fill func(*engine) error) error {
	fresh := false
	e, err := own(o, true, func(e *engine) error {
		o = e.Options
		names, err := e.FS.List(e.dbDir())
		files, _ := e.attachments.names()                                                                             // if they cannot be listed, none can be written either
		if _, absent := e.FS.Stat(e.witnessFile()); err != nil || absent == nil || len(files) > 0 || len(names) > 1 { // beside the lock
			return fmt.Errorf("%s holds data; move it away, or name another directory", e.Dir)
		}
		fresh = true
		e.allowPacks()
		return fill(e)
	})
	if err == nil {
		return e.Close()
	} else if fresh {
		return errors.Join(err, o.FS.RemoveAll(o.dbDir()), o.FS.RemoveAll(o.attachmentsDir()))
	}
	return err
}

func (e *engine) fill(from io.Reader, amendments []Amendment) error {
	r, err := backup.NewReader(from)
	if err != nil {
		return err
	}
	if r.Format > e.format {
		return fmt.Errorf("the backup has format %d, and this fitzd reads formats up to %d; restore it with a newer fitzd", r.Format, e.format)
	}
	if err := e.beginFilling(); err != nil {
		return err
	}
	if err := e.copyRows(r); err != nil {
		return err
	}
	if err := e.migration().Run(r.Format, func() error { return nil }); err != nil {
		return err
	}
	for _, amend := range amendments {
		changes, err := amend(e)
		if err == nil {
			err = e.Apply([]store.Batch{changes}, false)
		}
		if err != nil {
			return err
		}
	}
	return e.markRestored()
}

// beginFilling opens a new directory. A start rejects it until markRestored.
func (e *engine) beginFilling() error {
	if err := e.open(false); err != nil {
		return err
	}
	return e.Apply(nil, true)
}

// markRestored gives a filled directory its identity, syncs it and makes it usable.
func (e *engine) markRestored() error {
	if err := e.Apply([]store.Batch{store.Restored(time.Now())}, true); err != nil {
		return err
	}
	return e.createWitness()
}

// copyRows stores and syncs the rows and files of a backup. It rejects a table that the backup's format
// does not have, because no domain would read it (ST-11).
func (e *engine) copyRows(r *backup.Reader) error {
	tables := e.Formats.Tables(r.Format)
	files, err := e.openFiles()
	if err != nil {
		return err
	}
	defer files.Close()
	receiver := store.NewFileReceiver(files)
	var batch store.Batch
	err = r.Each(func(key, value []byte) error {
		if store.IsFileKey(key) && slices.Contains(tables, store.FileReferences) {
			return receiver.Take(key, value)
		}
		if !slices.Contains(tables, store.Table(key[0])) {
			return fmt.Errorf("the table %q is unknown in format %d: the backup is corrupt, or another program wrote it", key[0], r.Format)
		}
		batch.Set(key, value)
		if len(batch) < bounds.StorageSliceMax {
			return nil
		}
		full := batch
		batch = nil
		return e.Apply([]store.Batch{full}, false)
	})
	if err := cmp.Or(err, receiver.Close()); err != nil {
		return err
	}
	return e.Apply([]store.Batch{batch}, true)
}
