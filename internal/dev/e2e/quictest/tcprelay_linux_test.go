package quictest

import (
	"errors"
	"io"
	"math"
	"net"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// A relay that reads a TCP stream cannot lose a part of it. So this one has the kernel drop packets that arrive at its
// own sockets, which needs no privilege, and the kernel's real recovery follows. Loopback does not split a burst into
// segments, so a loss takes the whole burst.

// segmentBytes is about the payload of a QUIC packet. Loopback's own segments have 64 KiB.
const segmentBytes = 1400

// randomNumber is the offset at which a socket filter loads a random number (SKF_AD_OFF + SKF_AD_RANDOM).
const randomNumber = 0xfffff000 + 56

// lossy returns a socket's control function that drops a percentage of the packets that it receives.
func lossy(percent int) func(network, address string, c syscall.RawConn) error {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: randomNumber},
		{Code: unix.BPF_JMP | unix.BPF_JGE | unix.BPF_K, K: math.MaxUint32 / 100 * uint32(percent), Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: math.MaxUint32},
		{Code: unix.BPF_RET | unix.BPF_K, K: 0},
	}
	return func(_, _ string, c syscall.RawConn) (failed error) {
		err := c.Control(func(fd uintptr) {
			failed = errors.Join(unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_MAXSEG, segmentBytes),
				unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}))
		})
		return errors.Join(err, failed)
	}
}

// tcpRelay relays connections to an address until the test ends, and returns its own.
func (r *rig) tcpRelay(to string, lossPercent int) string {
	listening := net.ListenConfig{Control: lossy(lossPercent)}
	listening.SetMultipathTCP(false) // which takes no filter
	front, err := listening.Listen(r.ctx, "tcp", "127.0.0.1:0")
	r.must(err)
	var running sync.WaitGroup
	r.Cleanup(func() {
		_ = front.Close()
		running.Wait()
	})
	running.Go(func() {
		for near, err := front.Accept(); err == nil; near, err = front.Accept() {
			far, err := (&net.Dialer{Control: lossy(lossPercent)}).DialContext(r.ctx, "tcp", to)
			if err != nil {
				_ = near.Close() // the client reports it
				continue
			}
			for _, ends := range [][2]net.Conn{{near, far}, {far, near}} {
				running.Go(func() {
					_, _ = io.Copy(ends[0], ends[1])
					_, _ = near.Close(), far.Close()
				})
			}
		}
	})
	return front.Addr().String()
}
