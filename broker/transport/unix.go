package transport

import (
	"fmt"
	"net"
	"runtime"
	"strings"
)

// CheckSocketPath returns an error if the kernel cannot take path as the address of a Unix socket.
func CheckSocketPath(path string) error {
	limit := 103 // sun_path without its NUL
	if runtime.GOOS == "linux" || runtime.GOOS == "windows" {
		limit = 107
	}
	switch {
	case strings.ContainsRune(path, 0):
		return fmt.Errorf("the socket path %q contains a NUL", path)
	case len(path) > limit:
		return fmt.Errorf("the socket path %s has %d bytes, and the limit is %d", path, len(path), limit)
	}
	return nil
}

// unixPeer is the address of every peer on a Unix socket. A peer's own address is empty or a name that it chose.
var unixPeer = &net.UnixAddr{Net: "unix", Name: "unix"}

// shownAddress returns a peer's address for logs and listings.
func shownAddress(remote net.Addr) net.Addr {
	if remote == nil || remote.Network() == unixPeer.Net {
		return unixPeer
	}
	return remote
}
