package disk

import (
	"errors"
	"io/fs"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/store/filestore"
)

// unfinishedSuffix ends the name of a file until all of it is synced.
const unfinishedSuffix = ".part"

func (o *Options) attachmentsDir() string { return o.FS.PathJoin(o.Dir, "attachments") }

// attachments implements filestore.Directory. The directory is made with its first file. Its errors fail one transfer and not the
// process, so it does not use the guarded file system.
type attachments struct {
	*Options
	space    func() (free, total uint64)
	readOnly bool         // it is only checked or salvaged
	format   atomic.Int64 // of the directory, once it is open for writing

	mu     sync.Mutex
	handle vfs.File // of the directory, once it is known to be durable
}

func (e *engine) Directory() filestore.Directory { return &e.attachments }

// openFiles returns an index of the directory, for a program that does not serve. The caller closes it.
func (e *engine) openFiles() (*filestore.Store, error) {
	files := filestore.New(e.Limits, clock.System())
	return files, files.Open(e.Directory())
}

func (a *attachments) path(name filestore.Name, finished bool) string {
	if finished {
		return a.Path(name)
	}
	return a.Path(name) + unfinishedSuffix
}

func (a *attachments) Path(name filestore.Name) string {
	return a.FS.PathJoin(a.attachmentsDir(), name.String())
}

func (a *attachments) names() ([]string, error) {
	names, err := a.FS.List(a.attachmentsDir())
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return names, nil
	}
	return nil, refused(err)
}

func (a *attachments) List() (map[filestore.Name]int64, error) {
	names, err := a.names()
	if err != nil {
		return nil, err
	}
	lengths := map[filestore.Name]int64{}
	for _, text := range names {
		name, ok := filestore.ParseName(text)
		if !ok {
			continue
		}
		info, err := a.FS.Stat(a.Path(name))
		if err == nil {
			lengths[name] = info.Size()
		} else if !unreadable(err) { // one that is lost counts as missing
			return nil, refused(err)
		}
	}
	return lengths, nil
}

// recover removes the files of uploads that a crash has cut. It syncs the names of the others, and settles the packs that
// were open, because a row may name their files from now on.
func (a *attachments) recover() error {
	names, err := a.names()
	if err != nil || len(names) == 0 {
		return err
	}
	if err := (packs{a}).settle(); err != nil {
		return err
	}
	for _, text := range names {
		stem, unfinished := strings.CutSuffix(text, unfinishedSuffix)
		if name, ok := filestore.ParseName(stem); ok && unfinished {
			err = errors.Join(err, a.Remove(name, false))
		}
	}
	if err = errors.Join(err, a.Sync()); err != nil {
		return refused(err)
	}
	return nil
}

// open returns the directory, which it makes if need be.
func (a *attachments) open() (vfs.File, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.handle != nil {
		return a.handle, nil
	}
	if err := a.FS.MkdirAll(a.attachmentsDir(), 0o700); err != nil {
		return nil, err
	}
	if err := syncDir(a.FS, a.FS.PathDir(a.attachmentsDir())); err != nil {
		return nil, err
	}
	handle, err := a.FS.OpenDir(a.attachmentsDir())
	if err == nil {
		a.handle = handle
	}
	return handle, err
}

func (a *attachments) Create(name filestore.Name) (filestore.File, error) {
	if _, err := a.open(); err != nil {
		return nil, err
	}
	return a.FS.Create(a.path(name, false), vfs.WriteCategoryUnspecified)
}

func (a *attachments) Open(name filestore.Name, finished bool) (filestore.File, error) {
	return a.openPath(a.path(name, finished), !finished)
}

func (a *attachments) openPath(path string, write bool) (filestore.File, error) {
	if !write {
		return a.FS.Open(path)
	}
	if _, err := a.FS.Stat(path); err != nil { // OpenReadWrite would make a file with a hole
		return nil, err
	}
	return a.FS.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
}

func (a *attachments) Finish(name filestore.Name) error {
	return a.FS.Rename(a.path(name, false), a.path(name, true))
}

func (a *attachments) Sync() error {
	handle, err := a.open()
	if err != nil {
		return err
	}
	return handle.Sync()
}

func (a *attachments) Overwrite(name filestore.Name, number uint32, block filestore.Block) error {
	f, err := a.openPath(a.Path(name), true)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(block, int64(number)*filestore.BlockBytes)
	return errors.Join(err, f.SyncData(), f.Close())
}

func (a *attachments) Remove(name filestore.Name, finished bool) error {
	return a.removePath(a.path(name, finished))
}

func (a *attachments) removePath(path string) error {
	if a.readOnly {
		return errors.New("the directory is open only for reading")
	}
	if err := a.FS.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (a *attachments) close() error {
	if a.handle == nil {
		return nil
	}
	return a.handle.Close()
}
