package transport

import "golang.org/x/sys/unix"

// HasCredentials reports whether this platform tells who is at the other end of a Unix socket.
const HasCredentials = true

func socketCredentials(fd uintptr) (Credentials, error) {
	peer, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return Credentials{}, err
	}
	return Credentials{UID: peer.Uid, GID: peer.Gid}, nil
}
