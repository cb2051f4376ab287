// Package udprelay stands in for a NAT and a lossy network between one QUIC client and a broker on loopback.
package udprelay

import (
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
)

// Relay forwards the datagrams of the client that has sent last.
type Relay struct {
	to      *net.UDPAddr
	front   *net.UDPConn
	back    atomic.Pointer[net.UDPConn]
	client  atomic.Pointer[net.UDPAddr]
	loss    atomic.Int32 // in percent
	largest atomic.Int64 // in bytes; 0 is no limit
	answers atomic.Int64
	running sync.WaitGroup
}

// Start relays to an address until Close.
func Start(to string) (*Relay, error) {
	r := &Relay{}
	var err error
	if r.to, err = net.ResolveUDPAddr("udp", to); err != nil {
		return nil, err
	}
	if r.front, err = listen(); err != nil {
		return nil, err
	}
	if err := r.Rebind(); err != nil {
		_ = r.front.Close() // nothing was received
		return nil, err
	}
	r.running.Go(func() {
		r.forward(r.front, func(datagram []byte, from *net.UDPAddr) {
			r.client.Store(from)
			_, _ = r.back.Load().WriteToUDP(datagram, r.to) // a failure is a loss
		})
	})
	return r, nil
}

// socketBuffer is large, so that the relay loses little besides what it is told to.
const socketBuffer = 4 << 20

func listen() (*net.UDPConn, error) {
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err == nil {
		_ = socket.SetReadBuffer(socketBuffer) // the default size works too
	}
	return socket, err
}

// forward passes on what a socket receives and the relay does not lose, until the socket is closed.
func (r *Relay) forward(socket *net.UDPConn, send func(datagram []byte, from *net.UDPAddr)) {
	buffer := make([]byte, 1<<16)
	for n, from, err := socket.ReadFromUDP(buffer); err == nil; n, from, err = socket.ReadFromUDP(buffer) {
		if largest := r.largest.Load(); rand.Int32N(100) >= r.loss.Load() && (largest == 0 || int64(n) <= largest) {
			send(buffer[:n], from)
		}
	}
}

// Address returns the address for the client.
func (r *Relay) Address() string { return r.front.LocalAddr().String() }

// Rebind gives the client a new source port. What the broker sends to the old one is lost.
func (r *Relay) Rebind() error {
	back, err := listen()
	if err != nil {
		return err
	}
	if old := r.back.Swap(back); old != nil {
		_ = old.Close() // nothing is buffered for sending
	}
	r.answers.Store(0)
	r.running.Go(func() {
		r.forward(back, func(datagram []byte, _ *net.UDPAddr) {
			r.answers.Add(1)
			_, _ = r.front.WriteToUDP(datagram, r.client.Load()) // a failure is a loss
		})
	})
	return nil
}

// Answers returns how many datagrams the broker has sent to the current source port.
func (r *Relay) Answers() int64 { return r.answers.Load() }

// Lose drops that percentage of the datagrams in each direction from now on.
func (r *Relay) Lose(percent int) { r.loss.Store(int32(percent)) }

// Narrow drops the datagrams of more than that many bytes from now on, as a tunnel does.
func (r *Relay) Narrow(bytes int) { r.largest.Store(int64(bytes)) }

// Close returns when nothing is left.
func (r *Relay) Close() {
	_, _ = r.front.Close(), r.back.Load().Close() // nothing is buffered for sending
	r.running.Wait()
}
