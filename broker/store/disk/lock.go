package disk

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// noLocks reports whether the error of a lock means that the file system has none.
func noLocks(err error) bool {
	return errors.Is(err, syscall.ENOLCK) || errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported)
}

// ownedByOther reports whether the error of a lock means that another process has it.
func ownedByOther(err error) bool {
	return err != nil && !errors.As(err, new(*fs.PathError)) && !noLocks(err)
}

// takeLock makes this process the owner of the directory. One that only reads needs no right to write.
func (e *engine) takeLock(writes bool) (err error) {
	e.lock, err = pebble.LockDirectory(e.dbDir(), e.FS)
	if !writes && (errors.Is(err, syscall.EROFS) || errors.Is(err, fs.ErrPermission) && !ownedByOther(err)) {
		e.lock, err = pebble.LockDirectory(e.dbDir(), readLocking{e.FS})
	}
	switch name := e.FS.PathJoin(e.dbDir(), "LOCK"); {
	case err == nil:
		return nil
	case ownedByOther(err):
		return fmt.Errorf("%s: another process owns the data; stop it, or use another --data-dir or --storage memory", name)
	case errors.As(err, new(*fs.PathError)):
		return e.unwritable(err)
	default:
		return fmt.Errorf("%s: the file system does not support locks (%w); mount it with locks, or use another --data-dir", name, err)
	}
}

// readLocking is a file system whose locks are shared, and need no writable file. They still exclude a broker that uses the same files
// through another mount.
type readLocking struct{ vfs.FS }

func (r readLocking) Lock(name string) (io.Closer, error) {
	f, err := r.Open(name)
	if errors.Is(err, fs.ErrNotExist) { // no broker has used this copy
		return io.NopCloser(nil), nil
	} else if err != nil {
		return nil, err
	}
	if err := lockShared(f); err != nil {
		_ = f.Close() // nothing was written
		return nil, err
	}
	return f, nil
}
