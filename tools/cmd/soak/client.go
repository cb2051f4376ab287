//go:build unix

package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/coder/websocket"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A client speaks the bare protocol. An SDK would hide by its retries what the soak looks for, and cannot misbehave.
type client struct {
	socket *net.TCPConn
	in     *bufio.Reader
	web    *websocket.Conn // nil on TCP
}

func (c *client) upgrade(ctx context.Context) (err error) {
	dial := func(context.Context, string, string) (net.Conn, error) { return c.socket, nil }
	c.web, _, err = websocket.Dial(ctx, "ws://"+c.socket.RemoteAddr().String()+"/ws",
		&websocket.DialOptions{HTTPClient: &http.Client{Transport: &http.Transport{DialContext: dial}}})
	if err == nil {
		c.web.SetReadLimit(bounds.FrameSendMax)
	}
	return err
}

func (c *client) greet() error {
	if err := c.send(wire.TypeConnect, &wire.Connect{}); err != nil {
		return err
	}
	if _, err := c.next(wire.TypeServerHello); err != nil {
		return err
	}
	return c.send(wire.TypeClientHello, &wire.ClientHello{Capabilities: wire.CapLifecycle | wire.CapLiveInventory})
}

func (c *client) write(message []byte) error {
	if err := c.socket.SetDeadline(time.Now().Add(patience)); err != nil {
		return err
	}
	if c.web != nil {
		return c.web.Write(context.Background(), websocket.MessageBinary, message)
	}
	_, err := c.socket.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(message))), message...))
	return err
}

func (c *client) read() (message []byte, err error) {
	if c.web != nil {
		_, message, err = c.web.Read(context.Background())
		return message, err
	}
	var length uint32
	if err := binary.Read(c.in, binary.BigEndian, &length); err != nil {
		return nil, err
	}
	if length > bounds.FrameSendMax {
		return nil, fmt.Errorf("a message of %d bytes", length)
	}
	message = make([]byte, length)
	_, err = io.ReadFull(c.in, message)
	return message, err
}

type (
	encoder interface{ AppendValue([]byte) ([]byte, error) }
	decoder interface{ DecodeValue([]byte) error }
)

func (c *client) send(t wire.MessageType, request encoder) error {
	value, err := request.AppendValue(nil)
	if err != nil {
		return err
	}
	return c.write(codec.AppendRecord(nil, uint16(t), value))
}

// next passes over changes and returns the value of the next other record, which must have that type.
func (c *client) next(t wire.MessageType) ([]byte, error) {
	for {
		message, err := c.read()
		if err != nil {
			return nil, err
		}
		record, _, err := codec.NextRecord(message)
		if err != nil || record.Type == uint16(t) {
			return record.Value, err
		}
		if record.Type != uint16(wire.TypeLeaseChanged) {
			return nil, fmt.Errorf("got %q, want type %d", message, t)
		}
	}
}

var errRefused = errors.New("refused")

func (c *client) receive(t wire.MessageType, reply decoder) error {
	value, err := c.next(t)
	if err != nil {
		return err
	}
	if refusal, ok := wire.DecodeRefusal(value); ok {
		return fmt.Errorf("request of type %d %w: %s", t, errRefused, refusal.Message)
	}
	return reply.DecodeValue(value)
}

func (c *client) call(t wire.MessageType, request encoder, reply decoder) error {
	if err := c.send(t, request); err != nil {
		return err
	}
	return c.receive(t, reply)
}

const owner = "soak"

// acquire waits in line for a route and returns the token.
func (c *client) acquire(route string, ttl time.Duration) (uint64, error) {
	var reply wire.LeaseAcquireReply
	err := c.call(wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: route, OwnerID: owner, TTL: uint64(ttl.Seconds()), Wait: bounds.LeaseWaitSecsMax}, &reply)
	if err == nil && reply.Kind == wire.LeaseGrantKindQueued {
		err = c.receive(wire.TypeLeaseAcquire, &reply)
	}
	if err == nil && reply.Kind != wire.LeaseGrantKindAcquired {
		err = fmt.Errorf("%s: a grant of kind %d", route, reply.Kind)
	}
	return reply.FencingToken, err
}
