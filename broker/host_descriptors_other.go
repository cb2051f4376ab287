//go:build !unix

package broker

// descriptors reports that the system has no limit of file descriptors.
func descriptors() (uint64, bool) { return 0, false }
