package main

import (
	"context"
	"io"
	"net"
	"time"
)

// The slow link, from the client to the server. The other direction is not limited.
const (
	linkBytesPerSecond = 20_000_000 / 8
	packetBytes        = 1500
	// linkPackets is the length of the link's one queue: 26 ms. A router's decides how long a small
	// message waits for the packets of other connections.
	linkPackets = 44
)

type packet struct {
	to   net.Conn
	data []byte // nil closes the connection
}

// throttle starts a proxy for s, whose connections share one slow link.
func (b *bench) throttle(s *server) (*server, error) {
	listener, err := net.Listen("tcp", anyPort)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(b.ctx)
	b.cleanup(func() {
		stop()
		_ = listener.Close()
	})
	queue := make(chan packet, linkPackets)
	go transmit(ctx, queue)
	go func() {
		for near, err := listener.Accept(); err == nil; near, err = listener.Accept() {
			go forward(ctx, near, s.Address, queue)
		}
	}()
	return &server{addresses: addresses{Address: listener.Addr().String()}}, nil
}

// forward reads from a client only while the queue has room.
func forward(ctx context.Context, near net.Conn, address string, queue chan<- packet) {
	defer near.Close()
	far, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	go func() {
		defer near.Close()
		_, _ = io.Copy(near, far) // the client sees that its connection has ended
	}()
	for more := true; more; {
		p := packet{far, make([]byte, packetBytes)}
		n, err := near.Read(p.data)
		if p.data, more = p.data[:n], err == nil; !more {
			p.data = nil
		}
		select {
		case queue <- p:
		case <-ctx.Done():
			return
		}
	}
}

// transmit delivers each packet when the link would have.
func transmit(ctx context.Context, queue <-chan packet) {
	const catchUp = 5 * time.Millisecond // after a timer that fires late
	var due time.Time
	for {
		select {
		case p := <-queue:
			if earliest := time.Now().Add(-catchUp); due.Before(earliest) {
				due = earliest
			}
			due = due.Add(time.Duration(len(p.data)) * time.Second / linkBytesPerSecond)
			time.Sleep(time.Until(due))
			if _, err := p.to.Write(p.data); err != nil || p.data == nil {
				_ = p.to.Close() // it may be closed already
			}
		case <-ctx.Done():
			return
		}
	}
}
