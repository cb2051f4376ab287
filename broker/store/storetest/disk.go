package storetest

import (
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// Watch returns a file system that calls before in front of each operation that changes it. An error is the result of that operation.
func Watch(files vfs.FS, before func(errorfs.Op) error) vfs.FS {
	return watched{errorfs.Wrap(files, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsRead {
			return nil
		}
		return before(op)
	}))}
}

type watched struct{ vfs.FS }

// ReuseForWrite replaces that of errorfs, which returns a file that it does not watch: every log but the first few.
func (w watched) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if err := w.Rename(from, to); err != nil {
		return nil, err
	}
	return w.OpenReadWrite(to, category)
}

// power counts the operations of a file system, and fails in front of one of them.
type power struct {
	files, survivor *vfs.MemFS
	keep            vfs.CrashCloneCfg
	left            atomic.Int64
	dark            atomic.Bool
	darkened        chan struct{}
	once            sync.Once
	file            string // of the operation
}

func (p *power) count(op errorfs.Op) error {
	if p.left.Add(-1) == 0 {
		p.cut(op.Path)
	}
	return nil
}

// cut darkens the sessions first, so that what they have received was sent before the copy.
func (p *power) cut(file string) {
	p.once.Do(func() {
		p.dark.Store(true)
		close(p.darkened)
		p.file, p.survivor = file, p.files.CrashClone(p.keep)
	})
}
