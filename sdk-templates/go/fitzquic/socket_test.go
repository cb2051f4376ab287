package fitzquic

import (
	"errors"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/quic-go/quic-go"
)

// Without these methods quic-go would send one packet per system call.
var _ quic.OOBCapablePacketConn = (*roamingSocket)(nil)

func writeError(errno syscall.Errno) error {
	return &net.OpError{Op: "write", Net: "udp", Err: os.NewSyscallError("sendmsg", errno)}
}

func TestMissingRouteLosesPacketsButNotTheConnection(t *testing.T) {
	var s roamingSocket
	if _, err := s.sent(5, writeError(syscall.ENETUNREACH)); err == nil {
		t.Error("a handshake without a route must fail at once, so that the next address is tried")
	}
	s.established.Store(true)
	if n, err := s.sent(5, writeError(syscall.ENETUNREACH)); n != 5 || err != nil {
		t.Errorf("without a route: %d, %v", n, err)
	}
	if _, err := s.sent(5, writeError(syscall.EMSGSIZE)); !errors.Is(err, syscall.EMSGSIZE) {
		t.Errorf("another error is hidden: %v", err)
	}
}

func TestLocalFirewallIsBlockedUDP(t *testing.T) {
	if err := explain(t.Context(), "a:1", writeError(syscall.EPERM)); !strings.Contains(err.Error(), "UDP may be blocked") {
		t.Error(err)
	}
}

func TestRefusalNamesItsCauses(t *testing.T) {
	refusal := &quic.TransportError{ErrorCode: quic.ConnectionRefused, Remote: true}
	if err := explain(t.Context(), "a:1", refusal); !strings.Contains(err.Error(), "full or shutting down") {
		t.Error(err)
	}
}
