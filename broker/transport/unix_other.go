//go:build !unix

package transport

import (
	"errors"
	"io/fs"
	"net"
)

// ListenUnix fails: without file modes, nothing would limit who connects.
func ListenUnix(string, fs.FileMode) (net.Listener, error) {
	return nil, errors.New("the broker has no Unix sockets on this platform; use TCP on localhost")
}
