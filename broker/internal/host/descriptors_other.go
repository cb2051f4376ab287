//go:build !unix

package host

// descriptors reports that the system has no limit of file descriptors.
func descriptors() (uint64, bool) { return 0, false }
