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
	"sync"
	"time"

	"github.com/coder/websocket"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A client speaks the bare protocol. An SDK would hide by its retries what the soak looks for, and cannot misbehave.
type client struct {
	socket   *net.TCPConn
	in       *bufio.Reader
	web      *websocket.Conn   // nil on TCP
	replies  chan codec.Record // closed when nothing more is read
	readErr  error             // why
	token    string            // empty: anonymous
	cutAfter int               // requests, after the last of which send returns errCut; 0: never

	writing sync.Mutex
	mute    bool // calls are not answered
}

var (
	errGone = errors.New("the connection has ended")
	errCut  = errors.New("the link is cut")
)

func gone(err error) error {
	if err != nil {
		return fmt.Errorf("%w: %w", errGone, err)
	}
	return nil
}

// dial connects. The connection is closed when ctx ends.
func (c *client) dial(ctx context.Context, address string, web bool) error {
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return gone(err)
	}
	context.AfterFunc(ctx, func() { _ = socket.Close() })
	c.socket, c.in, c.replies = socket.(*net.TCPConn), bufio.NewReader(socket), make(chan codec.Record)
	if !web {
		return nil
	}
	dial := func(context.Context, string, string) (net.Conn, error) { return socket, nil }
	c.web, _, err = websocket.Dial(ctx, "ws://"+address+"/ws",
		&websocket.DialOptions{HTTPClient: &http.Client{Transport: &http.Transport{DialContext: dial}}})
	if err == nil {
		c.web.SetReadLimit(bounds.FrameSendMax)
	}
	return gone(err)
}

// listen reads until the connection or ctx ends. What pushed does not take is a reply, and nothing is read until that is received.
func (c *client) listen(ctx context.Context, pushed func(codec.Record) bool) {
	defer close(c.replies)
	for {
		message, err := c.read()
		if c.readErr = gone(err); err != nil {
			return
		}
		record, _, err := codec.NextRecord(message)
		if c.readErr = err; err != nil {
			return
		}
		if pushed(record) {
			continue
		}
		select {
		case c.replies <- record:
		case <-ctx.Done():
			c.readErr = gone(ctx.Err())
			return
		}
	}
}

func (c *client) greet() error {
	if err := c.send(wire.TypeConnect, &wire.Connect{Token: c.token}); err != nil {
		return err
	}
	if _, err := c.next(wire.TypeServerHello); err != nil {
		return err
	}
	return c.send(wire.TypeClientHello, &wire.ClientHello{Capabilities: wire.CapLifecycle | wire.CapLiveInventory})
}

// write sends a transport message. The caller holds the lock, or has silenced the client.
func (c *client) write(message []byte) error {
	if c.web != nil {
		return gone(c.web.Write(context.Background(), websocket.MessageBinary, message))
	}
	_, err := c.socket.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(message))), message...))
	return gone(err)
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

// post sends a record, unless the client is silenced.
func (c *client) post(t wire.MessageType, m encoder) error {
	value, err := m.AppendValue(nil)
	c.writing.Lock()
	defer c.writing.Unlock()
	if err != nil || c.mute {
		return err
	}
	return c.write(codec.AppendRecord(nil, uint16(t), value))
}

func (c *client) silence() {
	c.writing.Lock()
	defer c.writing.Unlock()
	c.mute = true
}

// send sends a request, and gives the broker its time to answer.
func (c *client) send(t wire.MessageType, request encoder) error {
	if err := c.socket.SetDeadline(time.Now().Add(patience)); err != nil {
		return gone(err)
	}
	if err := c.post(t, request); err != nil {
		return err
	}
	if c.cutAfter--; c.cutAfter == 0 {
		return errCut
	}
	return nil
}

// next returns the value of the next reply, which must have that type.
func (c *client) next(t wire.MessageType) ([]byte, error) {
	record, open := <-c.replies
	if !open {
		return nil, c.readErr
	}
	if record.Type != uint16(t) {
		return nil, fmt.Errorf("got type %d with %q, want type %d", record.Type, record.Value, t)
	}
	return record.Value, nil
}
