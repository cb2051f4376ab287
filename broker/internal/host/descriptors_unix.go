//go:build unix

package host

import "golang.org/x/sys/unix"

// descriptors returns how many file descriptors the process may have. False: the system does not report it.
func descriptors() (uint64, bool) {
	var limit unix.Rlimit
	err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit)
	return uint64(limit.Cur), err == nil // its type is signed on some systems
}
