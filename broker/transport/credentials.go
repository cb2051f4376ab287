package transport

import "net"

// Credentials are the effective user and primary group of the process that opened a Unix socket, as the kernel
// recorded them then. The process id is left out: ids are reused, so one must never authorise.
type Credentials struct{ UID, GID uint32 }

// PeerCredentials returns the credentials of a connection's peer. A connection that wraps or relays another one
// reports them with a method of this name and result. False: there are none, as on TCP.
func PeerCredentials(nc net.Conn) (Credentials, bool) {
	switch c := nc.(type) {
	case interface{ PeerCredentials() (Credentials, bool) }:
		return c.PeerCredentials()
	case *net.UnixConn:
		return kernelCredentials(c)
	}
	return Credentials{}, false
}

func kernelCredentials(c *net.UnixConn) (Credentials, bool) {
	raw, err := c.SyscallConn()
	if err != nil {
		return Credentials{}, false
	}
	var found Credentials
	var failed error
	if err := raw.Control(func(fd uintptr) { found, failed = socketCredentials(fd) }); err != nil || failed != nil {
		return Credentials{}, false
	}
	return found, true
}

// PeerCredentials returns those of the connection that the listener accepted.
func (a *Accepted) PeerCredentials() (Credentials, bool) { return PeerCredentials(a.raw) }
