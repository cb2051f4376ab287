//go:build unix

package main

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
)

// proxy is a plain TCP proxy. It accepts while the broker is down, and closes such a connection in order, as socat and HAProxy do.
type proxy struct {
	net.Listener
	target  string
	hole    atomic.Pointer[atomic.Bool] // of connections from now on: nothing comes through any more
	ended   chan struct{}
	running sync.WaitGroup
}

func newProxy(target string) (*proxy, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	p := &proxy{Listener: listener, target: target, ended: make(chan struct{})}
	p.hole.Store(new(atomic.Bool))
	p.running.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			p.running.Go(func() { p.serve(client) })
		}
	})
	return p, nil
}

func (p *proxy) serve(client net.Conn) {
	defer client.Close()
	hole := p.hole.Load()
	broker, err := net.Dial("tcp", p.target)
	if err != nil {
		return
	}
	defer broker.Close()
	over := make(chan struct{}, 2)
	forward := func(to, from net.Conn) {
		_, _ = io.Copy(link{to, hole}, from) // its end is all that matters
		over <- struct{}{}
	}
	p.running.Go(func() { forward(broker, client) })
	p.running.Go(func() { forward(client, broker) })
	select {
	case <-over:
	case <-p.ended:
	}
	if hole.Load() {
		<-p.ended // a black hole swallows the end of a connection, too
	}
}

// blackHole swallows everything that the connections of now send, and leaves them open. Later connections work.
func (p *proxy) blackHole() { p.hole.Swap(new(atomic.Bool)).Store(true) }

// end closes all connections.
func (p *proxy) end() {
	close(p.ended)
	_ = p.Close()
	p.running.Wait()
}

// link is one direction of a connection.
type link struct {
	to   net.Conn
	hole *atomic.Bool
}

func (l link) Write(b []byte) (int, error) {
	if l.hole.Load() {
		return len(b), nil
	}
	return l.to.Write(b)
}
