package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"net"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

const readBuffer = lengthBytes + bounds.FrameSendMax

// A conn is what all raw clients are made of: requests are appended to a buffer and leave in one write, and replies are looked at
// where they were read.
type conn struct {
	socket net.Conn
	in     *bufio.Reader
	out    []byte
	jwt    string
	err    error // of a request that could not be encoded
}

func (b *bench) dial(s *server) (*conn, error) {
	socket, err := net.Dial("tcp", s.Address)
	if err != nil {
		return nil, err
	}
	b.cleanup(func() { _ = socket.Close() })
	context.AfterFunc(b.ctx, func() { _ = socket.Close() }) // interrupts a read
	stream := socket
	if s.tls != nil {
		stream = tls.Client(socket, s.tls)
	}
	return &conn{socket: stream, in: bufio.NewReaderSize(stream, readBuffer), jwt: s.jwt}, nil
}

func (c *conn) flush() error {
	if c.err != nil {
		return c.err
	}
	if len(c.out) == 0 {
		return nil
	}
	_, err := c.socket.Write(c.out)
	c.out = c.out[:0]
	return err
}

// take returns the next n bytes, which are valid until the next read.
func (c *conn) take(n int) ([]byte, error) {
	data, err := c.in.Peek(n)
	if err == nil {
		_, err = c.in.Discard(n)
	}
	return data, err
}

func (c *conn) expectLine(want string) error {
	line, err := c.in.ReadSlice('\n')
	if err == nil && string(line) != want {
		return fmt.Errorf("got %q, want %q", line, want)
	}
	return err
}
