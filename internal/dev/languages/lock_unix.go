//go:build unix

package languages

import (
	"os"
	"syscall"
)

// lockFile waits for a lock that lasts until the file is closed.
func lockFile(file *os.File) error {
	for {
		if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX); err != syscall.EINTR {
			return err
		}
	}
}
