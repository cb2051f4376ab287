package disk

import (
	"cmp"
	"errors"
	"io/fs"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A process that is killed, or exits after a failed fsync, leaves bytes and names that the kernel shows and the disk
// lacks. A start that trusted them would delete tables on the word of a manifest, or serve a write, that a power cut can
// still take back (ST-17). So a start first settles the directory: afterwards it reads only what is on the disk.
//
// An fsync alone is not enough. When one fails, Linux marks the pages clean and keeps them, so the next one succeeds
// without writing them. Dropping the file from the page cache removes such pages. Unlike a copy it needs no free space,
// so it also works on a full disk.

// settle makes durable all that a start reads. It changes no file's content. Table files and finished attachments need
// nothing, because they are synced before anything names them.
func (e *engine) settle() error {
	for _, name := range e.files("MANIFEST-", ".log") {
		if err := e.settleFile(name); err != nil {
			return err
		}
	}
	// Its cached count is true even if the disk lacks it, so it is not dropped.
	if name := e.witnessFile(); exists(e.FS, name) {
		if err := e.syncAtStart(e.openToSync, name); err != nil {
			return err
		}
	}
	if err := e.syncAtStart(e.FS.OpenDir, e.dbDir()); err != nil {
		return err
	}
	return e.syncAtStart(e.FS.OpenDir, e.Dir)
}

// settleFile makes a file read as it will after a power cut.
func (o *Options) settleFile(name string) error {
	if err := o.syncAtStart(o.openToSync, name); err != nil {
		return err
	}
	if err := o.DropCache(name); err != nil {
		return refused(err)
	}
	return nil
}

// openToSync opens an existing file for writing, without which Windows cannot sync it. Unix can, and a start needs no
// right to write the files of earlier processes.
func (o *Options) openToSync(name string) (vfs.File, error) {
	f, err := o.FS.OpenReadWrite(name, vfs.WriteCategoryUnspecified)
	if errors.Is(err, fs.ErrPermission) {
		return o.FS.Open(name)
	}
	return f, err
}

// syncAtStart syncs a file or a directory. A failed fsync ends the process like any other (ST-05): it may only report a
// write that failed after the last process had ended, and then the next start succeeds.
func (o *Options) syncAtStart(open func(name string) (vfs.File, error), name string) error {
	f, err := open(name)
	if err != nil {
		return damaged(name, err)
	}
	if err = cmp.Or(f.Sync(), f.Close()); err != nil {
		o.Fail(err)
	}
	return err
}
