package fitzquic

import (
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"syscall"
)

// roamingSocket treats a packet that has no route as lost, once the handshake is complete. A machine that changes
// networks has no route for a moment, and quic-go would end the connection at the first failed write.
type roamingSocket struct {
	*net.UDPConn
	established atomic.Bool
}

// noRoute are the errors of a machine between two networks. The numbers are Windows' for the same four.
var noRoute = []syscall.Errno{
	syscall.EADDRNOTAVAIL, syscall.ENETDOWN, syscall.ENETUNREACH, syscall.EHOSTUNREACH, 10049, 10050, 10051, 10065,
}

// sent returns the result of writing a packet of that size.
func (s *roamingSocket) sent(size int, err error) (int, error) {
	errno, _ := errors.AsType[syscall.Errno](err)
	if err == nil || s.established.Load() && slices.Contains(noRoute, errno) {
		return size, nil
	}
	return 0, err
}

func (s *roamingSocket) WriteTo(packet []byte, to net.Addr) (int, error) {
	_, err := s.UDPConn.WriteTo(packet, to)
	return s.sent(len(packet), err)
}

func (s *roamingSocket) WriteMsgUDP(packet, oob []byte, to *net.UDPAddr) (n, oobn int, err error) {
	_, oobn, err = s.UDPConn.WriteMsgUDP(packet, oob, to)
	n, err = s.sent(len(packet), err)
	return n, oobn, err
}
