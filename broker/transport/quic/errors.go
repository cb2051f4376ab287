package quic

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	quicgo "github.com/quic-go/quic-go"
)

// socketError returns the error that a TCP socket would have. Only a frame in which the peer closes the stream or the
// connection satisfies transport.PeerClosed (L-80). After an idle timeout the peer may still trust its leases, and a
// stateless reset comes from whoever has the peer's address and token now.
func socketError(err error) error {
	switch {
	case err == nil, err == io.EOF, errors.Is(err, os.ErrDeadlineExceeded):
		return err
	case closedByPeer(err):
		return syscall.ECONNRESET
	}
	// It wraps nothing, because the library's errors pass for a deadline or for net.ErrClosed.
	return fmt.Errorf("the QUIC connection is lost: %v", err)
}

func closedByPeer(err error) bool {
	if e, ok := errors.AsType[*quicgo.StreamError](err); ok {
		return e.Remote
	}
	if e, ok := errors.AsType[*quicgo.ApplicationError](err); ok {
		return e.Remote
	}
	e, ok := errors.AsType[*quicgo.TransportError](err)
	return ok && e.Remote
}

// handshakeError returns the error with which a handshake over TCP would have failed, so that both count alike.
func handshakeError(err error) error {
	if e, ok := errors.AsType[*quicgo.TransportError](err); ok && e.ErrorCode.IsCryptoError() {
		return errors.New(e.Error())
	}
	if errors.As(err, new(*quicgo.IdleTimeoutError)) || errors.As(err, new(*quicgo.HandshakeTimeoutError)) {
		return os.ErrDeadlineExceeded
	}
	return socketError(err)
}
