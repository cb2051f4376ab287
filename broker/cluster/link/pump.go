package link

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/poison"
)

// Pump is the follower's part of a relay. It copies bytes both ways until the leader closes the link,
// and closes both connections. The client sees an orderly end only if the leader has sent one, because
// existing clients can take it for a rejected token (C-26).
//
// When leaving ends, the leader is asked to send the client away. A client that reads nothing for
// patience is reset. The observer may be nil.
func (r *Relay) Pump(leaving context.Context, client net.Conn, patience time.Duration, observer transport.RelayObserver) {
	defer context.AfterFunc(leaving, func() { r.signal(frameLeaving) })()
	transport.LimitUnsent(client, bounds.SessionUnsentBytes)
	var upstream sync.WaitGroup
	upstream.Go(func() { r.pumpUp(client, observer) })
	orderly, delivered := r.pumpDown(client, patience, observer)
	switch {
	case !delivered:
	case observer != nil && !r.ending.Load() && observer.CanAnswer(orderly): // ending: the client has gone
		r.link.Close()
		_ = client.SetReadDeadline(time.Unix(1, 0)) // it interrupts pumpUp
		upstream.Wait()
		if observer.Answer(client) {
			SetLinger(client, -1)
		}
	case orderly:
		SetLinger(client, -1)
		if half, ok := client.(interface{ CloseWrite() error }); ok {
			_ = half.CloseWrite() // the close below ends it too
		}
		_, _ = r.link.In.ReadByte() // until the leader closes the link
	}
	r.link.Close()
	_ = client.Close()
	upstream.Wait()
}

// pumpUp copies to the leader, and tells it how the client's side has ended.
func (r *Relay) pumpUp(client net.Conn, observer transport.RelayObserver) {
	var b buffer
	for {
		n, err := b.read(client)
		if n > 0 {
			if observer != nil {
				observer.FromClient(b.bytes[:n])
			}
			if _, err := r.Write(b.bytes[:n]); err != nil {
				return // what the leader has sent before decides how the client's connection ends
			}
		}
		if err != nil {
			r.clientEnded(err)
			return
		}
	}
}

func (r *Relay) clientEnded(err error) {
	switch {
	case err == io.EOF:
		r.finish(frameEnd)
	case transport.PeerClosed(err):
		r.finish(frameReset)
	default:
		r.link.Close()
	}
}

// pumpDown copies to the client. It reports whether the leader has ended in order, and whether the client
// has taken every byte. After the client has gone it reads on, because closing the link could discard the
// frame that says so.
func (r *Relay) pumpDown(client net.Conn, patience time.Duration, observer transport.RelayObserver) (orderly, delivered bool) {
	var b buffer
	var failed error
	for {
		n, err := b.read(r)
		if n > 0 && failed == nil {
			if observer != nil {
				observer.FromLeader(b.bytes[:n])
			}
			if failed = writePatiently(client, b.bytes[:n], patience); failed != nil {
				r.clientEnded(failed)
			}
		}
		if err != nil {
			return err == io.EOF, failed == nil
		}
	}
}

// writePatiently fails if the client takes no byte for patience.
func writePatiently(client net.Conn, p []byte, patience time.Duration) error {
	for {
		_ = client.SetWriteDeadline(time.Now().Add(patience)) // on a closed connection the write fails too
		n, err := client.Write(p)
		if n == 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		p = p[n:]
	}
}

// buffer is small until a read fills it, so that idle clients cost little.
type buffer struct {
	bytes []byte
	used  int // by the last read
}

func (b *buffer) read(from io.Reader) (int, error) {
	poison.Overwrite(b.bytes[:b.used])
	if b.bytes == nil {
		b.bytes = make([]byte, idleBuffer/2)
	} else if b.used == len(b.bytes) && len(b.bytes) < relayFrameMax {
		b.bytes = make([]byte, relayFrameMax)
	}
	n, err := from.Read(b.bytes)
	b.used = n
	return n, err
}

// SetLinger chooses how the OS ends a TCP connection: 0 is a reset, and -1 an orderly end.
func SetLinger(nc net.Conn, seconds int) {
	if tcp, ok := nc.(interface{ SetLinger(int) error }); ok {
		_ = tcp.SetLinger(seconds) // it fails only on a closed connection
	}
}
