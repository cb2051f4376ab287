package disk

import (
	"bufio"
	"errors"
	"io/fs"
	"strings"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// guarded is the file system that Pebble and the overlay get. A write or flush that fails, unless for lack of space, ends the process before Pebble sees it (ST-05): Pebble reports
// some only with a later write, and dies of others in a way that cannot be recovered, with the exit status of a wrong configuration.
type guarded struct {
	vfs.FS
	engine     *engine
	compacting bool // the file is the output of a compaction
	overlaid   bool // Pebble's log is off
	fail       func(error)
	step       int64 // in which logs and tables grow

	flushAsync func(log vfs.File) (begun bool, err error)
}

func (e *engine) guardedFS(memtable int64) guarded {
	return guarded{FS: e.FS, engine: e, overlaid: e.overlay != nil, fail: e.Fail, step: min(memtable/4, stepMax), flushAsync: e.flushAsync}
}

// GetDiskUsage reports every failure as a missing feature, because Pebble takes any other for a failure of the store.
func (g guarded) GetDiskUsage(path string) (vfs.DiskUsage, error) {
	usage, err := g.FS.GetDiskUsage(path)
	if err != nil {
		return usage, vfs.ErrUnsupported
	}
	return usage, nil
}

func (g guarded) check(err error) error {
	if err != nil {
		g.fail(err)
	}
	return err
}

func (g guarded) file(open func() (vfs.File, error)) (vfs.File, error) {
	var f vfs.File
	err := g.write(func() (err error) {
		f, err = open()
		return err
	})
	if err != nil {
		return nil, err
	}
	return guardedFile{f, g}, nil
}

// Create flushes the directory in front of a marker. Pebble does so only afterwards, so that a power cut could keep the marker and take the
// list of files that it names.
func (g guarded) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if g.overlaid && isPebbleLog(g.PathBase(name)) {
		return vfs.NewMem().Create("unused", category) // with its log off, Pebble would still leave an empty one at each start
	}
	if strings.HasPrefix(g.PathBase(name), "marker.") {
		if err := syncDir(g, g.PathDir(name)); err != nil {
			return nil, err
		}
	}
	if g.compacting = category == "pebble-compaction"; g.compacting && g.engine.space.sinceCompactionFailed() < compactionPause {
		g.engine.space.pause(compactionPause)
	}
	f, err := g.file(func() (vfs.File, error) { return g.FS.Create(name, category) })
	switch {
	case err != nil:
		return nil, err
	case strings.HasSuffix(name, ".log"):
		return &logFile{File: f, fs: g, name: name}, nil
	case strings.HasSuffix(name, ".sst"):
		return tableFile{f, bufio.NewWriterSize(f, int(g.step))}, nil
	case strings.HasPrefix(g.PathBase(name), "MANIFEST-"):
		return &manifestFile{File: f, size: &g.engine.manifestBytes}, nil
	}
	return f, nil
}

func (g guarded) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := g.file(func() (vfs.File, error) { return g.FS.ReuseForWrite(from, to, category) })
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if g.check(err) != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &logFile{File: f, fs: g, name: to, size: info.Size()}, nil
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

func (f guardedFile) Write(p []byte) (written int, err error) {
	err = f.fs.write(func() error {
		n, err := f.File.Write(p[written:])
		written += max(n, 0)
		return err
	})
	return written, err
}

func (f guardedFile) WriteAt(p []byte, offset int64) (n int, err error) {
	err = f.fs.write(func() (err error) {
		n, err = f.File.WriteAt(p, offset)
		return err
	})
	return n, err
}

func (f guardedFile) Sync() error     { return f.fs.check(f.File.Sync()) }
func (f guardedFile) SyncData() error { return f.fs.check(f.File.SyncData()) }
func (f guardedFile) Close() error    { return f.fs.check(f.File.Close()) }

// stepMax is the step of the files, unless memtables are small.
const stepMax = 256 << 10

// logFile is a log that is filled with zeros ahead of its records. A flush that changes the size of a file, or uses a block for the first
// time, must also write its metadata, and takes two to three times as long. A reused log avoids that, but there is none of full size
// before several memtables are written, which with little load is never. Zeros end a log as the rest of an old one does.
//
// Pebble promises WriteAt only for files of OpenReadWrite. It works for the others as long as none is opened for appending.
type logFile struct {
	vfs.File
	fs                     guarded
	name                   string
	size, written, flushed int64
}

func (f *logFile) Write(p []byte) (int, error) {
	n, err := f.File.Write(p)
	f.written += int64(n)
	return n, err
}

// SyncData grows the file, unless flushes are so large that writing their bytes twice would cost more than it saves, or the zeros would
// take room that removals and the next start need (ST-06).
func (f *logFile) SyncData() error {
	if step := f.fs.step; f.written > f.size && f.written-f.flushed < step/2 {
		if usage, unknown := f.fs.GetDiskUsage(f.fs.engine.Dir); unknown != nil || usage.TotalBytes == 0 || usage.AvailBytes > uint64(reserveUnits*step) {
			if _, err := f.WriteAt(make([]byte, step), f.written); err != nil {
				return err
			}
			f.size = f.written + step
		}
	}
	f.flushed = f.written
	switch begun, err := f.fs.flushAsync(f.File); {
	case !begun:
		return f.File.SyncData()
	case err != nil:
		return f.fs.check(&fs.PathError{Op: "fdatasync", Path: f.name, Err: err})
	}
	return nil
}

// manifestFile is a list of files. It reports its size only with a flush, so that a new one counts when it is whole.
type manifestFile struct {
	vfs.File
	written uint64
	size    *atomic.Uint64
}

func (f *manifestFile) Write(p []byte) (int, error) {
	f.written += uint64(len(p))
	return f.File.Write(p)
}

func (f *manifestFile) Sync() error {
	f.size.Store(f.written)
	return f.File.Sync()
}

// tableFile gathers the blocks of a table, for each of which Pebble would call the system.
type tableFile struct {
	vfs.File
	buffer *bufio.Writer
}

func (f tableFile) Write(p []byte) (int, error) { return f.buffer.Write(p) }

func (f tableFile) Sync() error     { return errors.Join(f.buffer.Flush(), f.File.Sync()) }
func (f tableFile) SyncData() error { return errors.Join(f.buffer.Flush(), f.File.SyncData()) }
func (f tableFile) Close() error    { return errors.Join(f.buffer.Flush(), f.File.Close()) }

func (f tableFile) SyncTo(length int64) (whole bool, err error) {
	if err := f.buffer.Flush(); err != nil {
		return false, err
	}
	return f.File.SyncTo(length)
}
