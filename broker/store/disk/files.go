package disk

import (
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// guarded is the file system that Pebble gets. A write or flush that fails ends the process before Pebble sees it (ST-05): Pebble reports
// some only with a later write, and dies of others in a way that cannot be recovered, with the exit status of a wrong configuration.
type guarded struct {
	vfs.FS
	fail func(error)
}

func (g guarded) check(err error) error {
	if err != nil {
		g.fail(err)
	}
	return err
}

func (g guarded) file(f vfs.File, err error) (vfs.File, error) {
	if g.check(err) != nil {
		return nil, err
	}
	return guardedFile{f, g}, nil
}

// Create flushes the directory in front of a marker. Pebble does so only afterwards, so that a power cut could keep the marker and take the
// list of files that it names.
func (g guarded) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if strings.HasPrefix(g.PathBase(name), "marker.") {
		if err := syncDir(g, g.PathDir(name)); err != nil {
			return nil, err
		}
	}
	return g.file(g.FS.Create(name, category))
}

func (g guarded) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return g.file(g.FS.ReuseForWrite(from, to, category))
}

// OpenDir leaves its own error to Pebble: nothing has been written.
func (g guarded) OpenDir(name string) (vfs.File, error) {
	dir, err := g.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return guardedFile{dir, g}, nil
}

type guardedFile struct {
	vfs.File
	fs guarded
}

func (f guardedFile) Write(p []byte) (int, error) {
	n, err := f.File.Write(p)
	return n, f.fs.check(err)
}

func (f guardedFile) Sync() error     { return f.fs.check(f.File.Sync()) }
func (f guardedFile) SyncData() error { return f.fs.check(f.File.SyncData()) }
func (f guardedFile) Close() error    { return f.fs.check(f.File.Close()) }
