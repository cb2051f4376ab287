//go:build darwin || freebsd

package transport

import (
	"errors"

	"golang.org/x/sys/unix"
)

// HasCredentials reports whether this platform tells who is at the other end of a Unix socket.
const HasCredentials = true

func socketCredentials(fd uintptr) (Credentials, error) {
	peer, err := unix.GetsockoptXucred(int(fd), unix.SOL_LOCAL, unix.LOCAL_PEERCRED)
	if err != nil {
		return Credentials{}, err
	}
	if peer.Ngroups < 1 {
		return Credentials{}, errors.New("the peer has no group")
	}
	return Credentials{UID: peer.Uid, GID: peer.Groups[0]}, nil
}
