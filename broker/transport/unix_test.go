//go:build unix

package transport

import (
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// socketPath returns a path that is short enough for a socket, which one below t.TempDir may not be.
func socketPath(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "fitz")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return filepath.Join(dir, "s")
}

// foreignSocket listens without the lock, and leaves its socket behind as a killed process does.
func foreignSocket(t *testing.T, path string) net.Listener {
	t.Helper()
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	l.(*net.UnixListener).SetUnlinkOnClose(false)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

func expectListenError(t *testing.T, path, want string) {
	t.Helper()
	if _, err := ListenUnix(path, 0o600); err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("%v, want %q", err, want)
	}
}

// reach connects to path and returns what the listener accepts.
func reach(t *testing.T, l net.Listener, path string) net.Conn {
	t.Helper()
	near, err := net.Dial("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	far, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = near.Close(), far.Close() })
	return far
}

func TestUnixSocketHasItsModeAndLeavesNoFiles(t *testing.T) {
	path := socketPath(t)
	for _, mode := range []fs.FileMode{0o600, 0o666} {
		l, err := ListenUnix(path, mode)
		if err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != mode {
			t.Errorf("%v, %v, want mode %v", info, err, mode)
		}
		got, ok := PeerCredentials(reach(t, l, path))
		if ok != HasCredentials || ok && got != (Credentials{uint32(os.Geteuid()), uint32(os.Getegid())}) {
			t.Errorf("credentials %v, %v", got, ok)
		}
		_ = l.Close()
		if left, _ := os.ReadDir(filepath.Dir(path)); len(left) > 0 {
			t.Errorf("left behind: %v", left)
		}
	}
}

func TestOneOfManyReplacesAStaleSocket(t *testing.T) {
	path := socketPath(t)
	_ = foreignSocket(t, path).Close()
	won := make(chan net.Listener, 8)
	var all sync.WaitGroup
	for range cap(won) {
		all.Go(func() {
			if l, err := ListenUnix(path, 0o600); err == nil {
				won <- l
			} else if !strings.Contains(err.Error(), "is in use") {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if len(won) != 1 {
		t.Fatalf("%d listeners", len(won))
	}
	l := <-won
	defer l.Close()
	reach(t, l, path)
}

func TestLiveSocketOfAnotherProgramIsNotTakenOver(t *testing.T) {
	path := socketPath(t)
	l := foreignSocket(t, path)
	expectListenError(t, path, "is in use by a running process")
	reach(t, l, path)
}

func TestCloseLeavesASuccessorsSocket(t *testing.T) {
	path := socketPath(t)
	l, err := ListenUnix(path, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	successor := foreignSocket(t, path)
	_ = l.Close()
	reach(t, successor, path)
}

func TestUnusableSocketPathsAreNamed(t *testing.T) {
	path := socketPath(t)
	expectListenError(t, filepath.Join(path, "below"), "directory "+path+" does not exist")
	if err := os.WriteFile(path, []byte("data"), 0o600); err != nil {
		t.Fatal(err)
	}
	expectListenError(t, path, "exists and is not a socket")
	if text, _ := os.ReadFile(path); string(text) != "data" {
		t.Errorf("the file holds %q", text)
	}
}

func TestSocketOfAnotherUserIsNotReplaced(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a socket to another user")
	}
	path := socketPath(t)
	_ = foreignSocket(t, path).Close()
	if err := os.Lchown(path, 65532, 65532); err != nil {
		t.Fatal(err)
	}
	expectListenError(t, path, "belongs to uid 65532, and the broker runs as uid 0")
}
