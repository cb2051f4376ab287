//go:build unix

package zeromq

import (
	"bufio"
	"context"
	"net"
	"testing"

	"github.com/go-zeromq/zmq4"

	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

// buffered saves the library two system calls for each message. It writes its buffer before every read.
type buffered struct {
	net.Conn
	*bufio.ReadWriter
}

func (b buffered) Write(p []byte) (int, error) { return b.Writer.Write(p) }

func (b buffered) Read(p []byte) (int, error) {
	if err := b.Flush(); err != nil {
		return 0, err
	}
	return b.Reader.Read(p)
}

func BenchmarkZeroMQ(b *testing.B) {
	p := startPeer(b, "pull", "push")
	var last buffered
	wrap := func(conn net.Conn) net.Conn {
		last = buffered{conn, bufio.NewReadWriter(
			bufio.NewReaderSize(conn, bufferBytes), bufio.NewWriterSize(conn, bufferBytes))}
		return last
	}
	open := func(address string, socket zmq4.SocketType) (*zmq4.Conn, buffered) {
		c := &client{address: address, socket: socket, wrap: wrap}
		kindtest.Check(b, c.use(context.Background(), func(*zmq4.Conn) error { return last.Flush() }))
		b.Cleanup(func() { c.conn.Close() })
		return c.conn, last
	}
	producer, buffer := open(p.in, zmq4.Push)
	kindtest.Measure(b, kindtest.System{
		Kind: "zeromq", Endpoint: url(p.out), SinkEndpoint: url(p.in), Messages: 100_000,
		Produce: func(_ string, n int) {
			kindtest.Parallel(b, n, 1, func(int) error { return producer.SendMsg(zmq4.NewMsg(kindtest.Body)) })
			kindtest.Check(b, buffer.Flush())
		},
		Subscribe: func(string) func(int) {
			consumer, _ := open(p.out, zmq4.Pull)
			return func(n int) {
				defer consumer.Close()
				kindtest.Parallel(b, n, 1, func(int) error {
					_, err := receive(consumer)
					return err
				})
			}
		},
	})
}
