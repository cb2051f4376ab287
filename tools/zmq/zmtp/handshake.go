package zmtp

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// Config describes this side of a connection.
type Config struct {
	// Type is the socket type to announce. It is required.
	Type SocketType
	// RoutingID is the name by which a ROUTER addresses a REQ, DEALER or ROUTER. It has at most 255 bytes, and does
	// not start with a zero byte. Without one, the ROUTER generates an id.
	RoutingID []byte
	// Security is the mechanism and this side's role in it. Nil means NULL, which neither authenticates nor encrypts.
	Security Security
	// Admit, if set, can refuse a peer with an error before that may send messages, so that it keeps them for its next
	// connection. PlainClient and CurveClient never call it, because their peer is ready first. With NULL this side then
	// waits for the peer's metadata before it sends its own, so set Admit only on the side that accepts connections.
	Admit func(Peer) error
}

// Security is one of PlainClient, PlainServer, CurveClient and CurveServer. The role is independent of which side
// has dialled.
type Security interface {
	role() (mechanism string, server bool)
	validate() error
	// exchange runs the handshake's commands, which follow the greeting.
	exchange(context.Context, *handshake) error
}

// Validate returns ErrConfig if Handshake would not accept the configuration.
func (c Config) Validate() error {
	switch {
	case partners[c.Type] == nil:
		return fmt.Errorf("%w: %q is not a socket type", ErrConfig, c.Type)
	case len(c.RoutingID) > 0 && !c.Type.hasRoutingID():
		return fmt.Errorf("%w: RoutingID applies to REQ, DEALER and ROUTER, not to %s", ErrConfig, c.Type)
	case len(c.RoutingID) > MaxRoutingIDSize || len(c.RoutingID) > 0 && c.RoutingID[0] == 0:
		return fmt.Errorf("%w: RoutingID has at most %d bytes, and does not start with a zero byte",
			ErrConfig, MaxRoutingIDSize)
	case c.Security != nil:
		return c.Security.validate()
	}
	return nil
}

// Handshake greets and authenticates the peer on conn. Give ctx a deadline, because a peer can stall. If ctx ends
// first, the error wraps its cause; ctx has no effect after the call. On an error, conn is closed.
//
// Both sides write before they read, so conn must buffer as a socket does. net.Pipe does not.
func Handshake(ctx context.Context, conn net.Conn, config Config) (*Conn, error) {
	h := &handshake{conn: conn, config: config}
	stop := context.AfterFunc(ctx, func() { conn.SetDeadline(time.Unix(1, 0)) })
	err := h.run(ctx)
	if !stop() {
		err = context.Cause(ctx)
	}
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("ZMTP handshake: %w", err)
	}
	return &Conn{
		conn: conn, local: config.Type, peer: h.peer, cipher: h.cipher,
		in: bufio.NewReaderSize(conn, BufferSize), out: bufio.NewWriterSize(conn, BufferSize),
	}, nil
}

// handshake reads and writes without buffers, so a peer that is not authenticated occupies one command at most.
type handshake struct {
	conn   net.Conn
	config Config
	peer   Peer
	cipher *cipher
}

func (h *handshake) run(ctx context.Context) error {
	if err := h.config.Validate(); err != nil {
		return err
	}
	security := h.config.Security
	if security == nil {
		security = null{}
	}
	if err := h.greet(security.role()); err != nil {
		return err
	}
	return security.exchange(ctx, h)
}

func (h *handshake) send(name string, data ...[]byte) error {
	if err := h.writeCommand(command(name, data...)); err != nil {
		return fmt.Errorf("sending %s: %w", name, err)
	}
	return nil
}

func (h *handshake) writeCommand(body []byte) error {
	_, err := h.conn.Write(append(appendHeader(nil, flagCommand, len(body)), body...))
	return err
}

// expect returns the data of the next command, which must have this name.
func (h *handshake) expect(name string) ([]byte, error) {
	body, err := h.readCommand()
	if err != nil {
		return nil, fmt.Errorf("waiting for %s: %w", name, truncated(err))
	}
	got, data, err := parseCommand(body)
	switch {
	case err != nil:
		return nil, err
	case got == cmdHello && name == cmdWelcome:
		return nil, fmt.Errorf("%w: both sides are clients", ErrMechanism)
	case got != name:
		return nil, fmt.Errorf("%w: expected the command %s, and got %.20q", ErrProtocol, name, got)
	}
	return data, nil
}

func (h *handshake) expectReady() ([]byte, error) {
	data, err := h.expect(cmdReady)
	return data, explainEnd(err, "libzmq does at an incompatible socket type")
}

// explainEnd adds the usual reason to the error, if the peer has closed the connection without giving one.
func explainEnd(err error, usually string) error {
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("the peer closed the connection, as %s: %w", usually, err)
	}
	return err
}

func (h *handshake) readCommand() ([]byte, error) {
	raw := make([]byte, longHeaderSize)
	if _, err := io.ReadFull(h.conn, raw[:shortHeaderSize]); err != nil {
		return nil, err
	}
	raw = raw[:headerSize(raw[0])]
	if _, err := io.ReadFull(h.conn, raw[shortHeaderSize:]); err != nil {
		return nil, err
	}
	flags, size, err := parseHeader(raw)
	switch {
	case err != nil:
		return nil, err
	case flags != flagCommand:
		return nil, fmt.Errorf("%w: a message arrived during the handshake", ErrProtocol)
	case size > MaxCommandSize:
		return nil, commandTooLarge(size)
	}
	return readGrowing(h.conn, int(size))
}

// deny tells the client that Authenticate has failed, without the cause, and returns the handshake's error.
func (h *handshake) deny(ctx context.Context, spelling string, cause error) error {
	const status = "400" // libzmq reports only the status codes of ZAP as failed authentication
	if ctx.Err() == nil && !errors.Is(cause, ErrTryAgain) {
		_ = h.writeCommand(appendShort([]byte(spelling), status)) // the denial is the error, heard or not
	}
	return fmt.Errorf("%w: %w", ErrDenied, cause)
}
