package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

const (
	// slowDiskServer is the process behind a FUSE file system whose fsync takes slowFsync. The servers
	// run unchanged on it, so the delay is the same for every way to ask for an fsync.
	slowDiskServer = "slow-disk"
	slowFsync      = time.Millisecond

	mountFolder = "mounted"
	fusermount  = "fusermount3"
)

// onSlowDisk is on for a server whose directory is on the slow disk.
func onSlowDisk(kind string, prepare loader) setup {
	return func(b *bench) (*load, error) {
		dir, err := b.mountSlowDisk()
		if err != nil {
			return nil, err
		}
		s, err := b.startIn(kind, dir)
		if err != nil {
			return nil, err
		}
		return prepare(b, s)
	}
}

// mountSlowDisk returns an empty directory on a new slow disk.
func (b *bench) mountSlowDisk() (string, error) {
	_, noDevice := os.Stat("/dev/fuse")
	if _, noHelper := exec.LookPath(fusermount); noDevice != nil || noHelper != nil && os.Geteuid() != 0 {
		return "", fmt.Errorf("%w: /dev/fuse, and root or %s (Debian: apt-get install fuse3)", errMissing, fusermount)
	}
	dir, err := os.MkdirTemp(b.dir, slowDiskServer)
	if err != nil {
		return "", err
	}
	if _, err := b.startIn(slowDiskServer, dir); err != nil {
		return "", err
	}
	mounted := filepath.Join(dir, mountFolder)
	b.cleanup(func() {
		if unix.Unmount(mounted, unix.MNT_DETACH) != nil {
			_ = exec.Command(fusermount, "-u", "-z", mounted).Run() // if it fails, so does the removal of the directory
		}
	})
	return mounted, nil
}

// serveSlowDisk mounts mountFolder in dir, and keeps its files in another folder there.
func serveSlowDisk(dir string) error {
	mounted, backing := filepath.Join(dir, mountFolder), filepath.Join(dir, "backing")
	if err := errors.Join(os.Mkdir(mounted, 0o700), os.Mkdir(backing, 0o700)); err != nil {
		return err
	}
	root, err := fs.NewLoopbackRoot(backing)
	if err != nil {
		return err
	}
	cached := time.Hour // nothing else changes the files
	options := &fs.Options{EntryTimeout: &cached, AttrTimeout: &cached, MountOptions: fuse.MountOptions{DirectMount: true, DisableXAttrs: true}}
	server, err := fuse.NewServer(slowDisk{fs.NewNodeFS(root, options)}, mounted, &options.MountOptions)
	if err != nil {
		return err
	}
	go server.Serve()
	return server.WaitMount()
}

// slowDisk only waits in an fsync, so that the real disk adds nothing to that time.
type slowDisk struct{ fuse.RawFileSystem }

func (d slowDisk) FsyncDir(cancel <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	return d.Fsync(cancel, in)
}

func (slowDisk) Fsync(<-chan struct{}, *fuse.FsyncIn) fuse.Status {
	left := unix.NsecToTimespec(slowFsync.Nanoseconds()) // Go's timers may be a millisecond late
	for unix.Nanosleep(&left, &left) == unix.EINTR {
	}
	return fuse.OK
}
