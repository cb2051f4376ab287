package overlay

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// logWriter appends to the log. It reuses files, because an fsync of existing blocks writes no metadata. A file is
// synced before the next one begins.
type logWriter struct {
	fs       vfs.FS
	dir      string
	reuseMax int64 // the size of a file beyond which it is removed instead

	file         vfs.File // nil until a generation's first write
	current      logFile
	offset       int64
	buffer       []byte
	last, synced uint64 // numbers of writes

	mu sync.Mutex
	// spare has the drained files, of which the oldest goes first. So the writes in all files are consecutive, and a
	// salvage that cannot tell how far the tables have come may repeat them all.
	spare []logFile

	files, bytes atomic.Int64
}

type logFile struct {
	logName
	size int64
}

// bufferBytes is the most that is passed to the kernel at once. Without an fsync, less stays in the buffer.
const bufferBytes = 256 << 10

func (w *logWriter) path(name logName) string { return w.fs.PathJoin(w.dir, name.String()) }

func (w *logWriter) append(number uint64, write []byte, sync bool) error {
	if w.file == nil {
		if err := w.beginFile(number); err != nil {
			return err
		}
	}
	w.last = number
	w.buffer = record{number: number, synced: w.synced, write: write}.appendHeader(w.buffer, w.current.salt)
	for len(w.buffer)+len(write) >= bufferBytes {
		fits := max(bufferBytes-len(w.buffer), 0)
		w.buffer, write = append(w.buffer, write[:fits]...), write[fits:]
		if err := w.writeBuffer(); err != nil {
			return err
		}
	}
	w.buffer = append(w.buffer, write...)
	if !sync {
		return nil
	}
	return w.sync()
}

func (w *logWriter) writeBuffer() error {
	_, err := w.file.Write(w.buffer)
	w.offset += int64(len(w.buffer))
	w.buffer = w.buffer[:0]
	if w.offset > w.current.size {
		w.bytes.Add(w.offset - w.current.size)
		w.current.size = w.offset
	}
	return err
}

func (w *logWriter) sync() error {
	if w.synced == w.last {
		return nil
	}
	if err := w.writeBuffer(); err != nil {
		return err
	}
	if err := w.file.SyncData(); err != nil {
		return err
	}
	w.synced = w.last
	return nil
}

// beginFile opens the file for a generation, and makes its name durable.
func (w *logWriter) beginFile(first uint64) (err error) {
	var salt [8]byte
	_, _ = rand.Read(salt[:]) // it never fails
	spare, found := w.takeSpare()
	w.current = logFile{logName{first, binary.BigEndian.Uint64(salt[:])}, spare.size}
	w.offset, w.last, w.synced = 0, first-1, first-1
	if found {
		w.file, err = w.fs.ReuseForWrite(w.path(spare.logName), w.path(w.current.logName), vfs.WriteCategoryUnspecified)
	} else {
		w.files.Add(1)
		w.file, err = w.fs.Create(w.path(w.current.logName), vfs.WriteCategoryUnspecified)
	}
	if err != nil {
		return err
	}
	return w.syncDir()
}

// endFile syncs and closes the current file, if one is open.
func (w *logWriter) endFile() error {
	if w.file == nil {
		return nil
	}
	err := errors.Join(w.sync(), w.file.Close())
	w.file = nil
	return err
}

func (w *logWriter) takeSpare() (f logFile, found bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.spare) == 0 {
		return f, false
	}
	f, w.spare = w.spare[0], w.spare[1:]
	return f, true
}

// recycle takes a file whose writes are durable in the tables. It may run beside append.
func (w *logWriter) recycle(f logFile) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.spare = append(w.spare, f)
	if f.size <= w.reuseMax {
		return nil
	}
	for _, spare := range w.spare {
		if err := w.fs.Remove(w.path(spare.logName)); err != nil {
			return err
		}
		w.files.Add(-1)
		w.bytes.Add(-spare.size)
	}
	w.spare = nil
	return nil
}

// remove durably removes files of earlier processes.
func (w *logWriter) remove(names []logName) error {
	for _, name := range names {
		if err := w.fs.Remove(w.path(name)); err != nil {
			return err
		}
	}
	return w.syncDir()
}

func (w *logWriter) syncDir() error {
	dir, err := w.fs.OpenDir(w.dir)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
