//go:build unix

package transport

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"net"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// unixListener is a listening socket with the lock that makes its path ours.
type unixListener struct {
	*net.UnixListener
	path    string
	bound   fs.FileInfo
	lock    *os.File
	release sync.Once
}

// ListenUnix listens on a Unix socket with the given file mode. It replaces a socket that a dead process of the same
// user left at path, and nothing else. It locks the file path.lock until Close, so that of two brokers that start
// together only one finds the socket stale. Close removes both files.
func ListenUnix(path string, mode fs.FileMode) (net.Listener, error) {
	if _, err := leftSocket(path); err != nil { // explains more than a failure to open another user's lock
		return nil, err
	}
	lock, err := lockSocket(path)
	if err != nil {
		return nil, err
	}
	l := &unixListener{path: path, lock: lock}
	if err = removeStale(path); err == nil {
		err = l.listen(mode)
	}
	if err != nil {
		l.removeFiles()
		return nil, err
	}
	return l, nil
}

// leftSocket reports whether a socket of this user is at path. Anything else there is an error.
func leftSocket(path string) (bool, error) {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false, nil
	case err != nil:
		return false, err
	case info.Mode().Type() != fs.ModeSocket:
		return false, fmt.Errorf("%s exists and is not a socket", path)
	}
	if owner := int(info.Sys().(*syscall.Stat_t).Uid); owner != os.Geteuid() {
		return false, fmt.Errorf("the socket %s belongs to uid %d, and the broker runs as uid %d", path, owner, os.Geteuid())
	}
	return true, nil
}

func socketInUse(path string) error {
	return fmt.Errorf("the socket %s is in use by a running process", path)
}

// lockSocket creates and locks path.lock.
func lockSocket(path string) (*os.File, error) {
	for {
		lock, err := os.OpenFile(path+".lock", os.O_CREATE|os.O_RDWR|syscall.O_NOFOLLOW, 0o600)
		if errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("the socket's directory %s does not exist", filepath.Dir(path))
		}
		if err != nil {
			return nil, fmt.Errorf("cannot create the socket %s: %w", path, err)
		}
		var locked fs.FileInfo
		if err = unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err == nil {
			locked, err = lock.Stat()
		}
		if err == nil && isAt(locked, lock.Name()) {
			return lock, nil
		}
		_ = lock.Close() // nothing was written
		switch {
		case errors.Is(err, unix.EWOULDBLOCK):
			return nil, socketInUse(path)
		case err != nil:
			return nil, fmt.Errorf("cannot lock %s: %w", lock.Name(), err)
		}
		// The previous holder removed this file after it was opened here.
	}
}

// isAt reports whether path still names the file.
func isAt(file fs.FileInfo, path string) bool {
	now, err := os.Lstat(path)
	return err == nil && os.SameFile(file, now)
}

// removeStale removes a socket that refuses connections. Another program may listen there without taking the lock.
func removeStale(path string) error {
	if left, err := leftSocket(path); !left {
		return err
	}
	probe, err := net.Dial("unix", path)
	switch {
	case err == nil:
		_ = probe.Close() // nothing was sent
		return socketInUse(path)
	case errors.Is(err, syscall.ECONNREFUSED):
		return os.Remove(path)
	case errors.Is(err, syscall.EAGAIN), errors.Is(err, syscall.EPROTOTYPE): // a full backlog, or a datagram socket
		return socketInUse(path)
	}
	return fmt.Errorf("cannot tell whether the socket %s is in use: %w", path, err)
}

// listen sets the mode between bind and listen, so that no client connects under the mode that the umask gave.
// net.Listen has no step there.
func (l *unixListener) listen(mode fs.FileMode) error {
	syscall.ForkLock.RLock()
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err == nil {
		unix.CloseOnExec(fd)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return os.NewSyscallError("socket", err)
	}
	file := os.NewFile(uintptr(fd), l.path)
	defer func() { _ = file.Close() }() // the listener has its own descriptor
	if err := unix.Bind(fd, &unix.SockaddrUnix{Name: l.path}); err != nil {
		return fmt.Errorf("cannot create the socket %s: %w", l.path, err)
	}
	if l.bound, err = os.Lstat(l.path); err != nil {
		return err
	}
	if err := os.Chmod(l.path, mode); err != nil {
		return err
	}
	if err := unix.Listen(fd, math.MaxInt16); err != nil { // the kernel lowers the backlog to its limit
		return os.NewSyscallError("listen", err)
	}
	listener, err := net.FileListener(file)
	if err != nil {
		return err
	}
	l.UnixListener = listener.(*net.UnixListener)
	return nil
}

// Close is part of net.Listener.
func (l *unixListener) Close() error {
	l.release.Do(l.removeFiles)
	return l.UnixListener.Close()
}

// removeFiles removes the socket and the lock, unless others have replaced them. The next start replaces what is left.
func (l *unixListener) removeFiles() {
	if l.bound != nil && isAt(l.bound, l.path) {
		_ = os.Remove(l.path)
	}
	if locked, err := l.lock.Stat(); err == nil && isAt(locked, l.lock.Name()) {
		_ = os.Remove(l.lock.Name())
	}
	_ = l.lock.Close()
}
