package output

import (
	"context"
	"io"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// No event tells a pipe's writer that the pipe is empty, so AwaitReader looks at intervals that grow between these two.
const (
	readerPollFirst = 50 * time.Microsecond
	readerPollMax   = 50 * time.Millisecond
)

// AwaitReader returns when everything that was written to a pipe has been read, and at once for any other output. A write
// succeeds as soon as the kernel has buffered it, which says nothing about the reader. If the reader has left data
// behind, AwaitReader fails as a write would.
func AwaitReader(ctx context.Context, output io.Writer) error {
	pipe, isFile := output.(*os.File)
	if !isFile {
		return nil
	}
	if info, err := pipe.Stat(); err != nil || info.Mode().Type() != fs.ModeNamedPipe {
		return err
	}
	// Without requested events, a poll ends early only when the last reader has closed the pipe.
	watched := []unix.PollFd{{Fd: int32(pipe.Fd())}}
	for interval := readerPollFirst; ctx.Err() == nil; interval = min(2*interval, readerPollMax) {
		switch unread, err := unix.IoctlGetUint32(int(watched[0].Fd), unix.TIOCINQ); {
		case err != nil || unread == 0:
			return os.NewSyscallError("ioctl", err)
		case watched[0].Revents != 0:
			return &fs.PathError{Op: "write", Path: pipe.Name(), Err: unix.EPIPE}
		}
		if _, err := unix.Ppoll(watched, new(unix.NsecToTimespec(int64(interval))), nil); err != nil && err != unix.EINTR {
			return os.NewSyscallError("ppoll", err)
		}
	}
	return ctx.Err()
}
