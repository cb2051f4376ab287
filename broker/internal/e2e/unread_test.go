package e2e_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A closed connection whose peer does not read counts for connections_max until it is reset, close_unread_ms after the close, so that
// the system keeps no bytes that nothing counts.
func TestUnreadConnectionsAreReset(t *testing.T) {
	for _, transport := range rawclient.Transports {
		t.Run(transport, func(t *testing.T) {
			s := besiege(t, transport)
			s.welcome()
			before := metric(t, s.Broker, "fitz_sent_bytes_total", transport)
			h, err := s.enemy(1, true)
			if err != nil {
				t.Fatal(err)
			}
			// More than the system takes, and little enough for the broker to read all requests: what it has not read would make a reset anyway.
			list := h.framed(h.record(wire.TypeLeaseList, &wire.LeaseListRequest{Selector: siegeSelector, Limit: 500}))
			begin := rawclient.Record(wire.TypeConnect, nil)
			if err := errors.Join(h.Conn.(*net.TCPConn).SetReadBuffer(4<<10), h.send(begin), h.raw(bytes.Repeat(list, 120))); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			eventually(t, "the socket takes everything", func() bool { return s.Load().Session.Stalled == 1 && s.Settle(ctx) == nil })
			eventually(t, "it is not closed", func() bool {
				s.clock.Advance(milliseconds(defaults.SessionWriteTimeoutMs) / 10)
				return metric(t, s.Broker, "fitz_session_closes_total", wire.CloseWriteTimeout.Name) == 1
			})
			// The clock may have moved on since the close, but not by as much as the peer has.
			if got := metric(t, s.Broker, "fitz_connections"); got != 2 {
				t.Errorf("%v connections count after the close, want 2", got)
			}
			s.clock.Advance(bounds.CloseUnreadMs * time.Millisecond)
			eventually(t, "it still counts", func() bool { return metric(t, s.Broker, "fitz_connections") == 1 })
			if got := metric(t, s.Broker, "fitz_unread_resets_total"); got != 1 {
				t.Errorf("%v resets, want 1", got)
			}
			// What the system had not sent is gone, which the peer sees when it reads after all. An upgrade may have read the first 512 bytes.
			read, _ := io.Copy(io.Discard, h)
			if sent := metric(t, s.Broker, "fitz_sent_bytes_total", transport) - before; float64(read) >= sent-512 {
				t.Errorf("the peer still got %d of %v bytes", read, sent)
			}
		})
	}
}

// L-80, W-38: a peer that closes long after the broker, but before close_unread_ms are over, frees its leases and its slot at once.
func TestLateCloseIsNoticed(t *testing.T) {
	for _, transport := range rawclient.Transports {
		t.Run(transport, func(t *testing.T) {
			s := besiege(t, transport) // its clock does not move
			late := rawclient.Dial(t, transport, address(s.Broker, transport))
			late.Connect()
			late.Request(0, wire.TypeLeaseAcquire, acquire("late", 0))
			expectGrant(t, late, 0, wire.LeaseGrantKindAcquired)
			late.Send(rawclient.Record(wire.TypeConnect, nil))
			eventually(t, "the broker does not close", func() bool {
				return metric(t, s.Broker, "fitz_session_closes_total", wire.CloseUnexpectedConnect.Name) == 1
			})
			if retained, slots := metric(t, s.Broker, "fitz_sessions_retained"), metric(t, s.Broker, "fitz_connections"); retained != 1 || slots != 1 {
				t.Errorf("%v sessions retained in %v slots before the peer closes", retained, slots)
			}
			_ = late.Conn.Close()
			eventually(t, "the close is not noticed", func() bool {
				return metric(t, s.Broker, "fitz_sessions_retained") == 0 && metric(t, s.Broker, "fitz_connections") == 0
			})
		})
	}
}

// W-34: a broker that is killed has no time for anything, and yet clients that it has not answered see a reset: an orderly end would be a
// refusal for them (C-26).
func TestKilledBrokerRefusesNobody(t *testing.T) {
	command := exec.Command(os.Args[0], "-test.run=^$")
	b := inProcess(t, command)
	var waiting, served []*rawclient.Client
	for _, transport := range rawclient.Transports {
		waiting = append(waiting, rawclient.Dial(t, transport, b.at(transport)))
		client := rawclient.Dial(t, transport, b.at(transport))
		client.Connect()
		served = append(served, client)
	}
	eventually(t, "not all have a session", func() bool { return b.gauge("fitz_sessions") == float64(len(waiting)+len(served)) })
	if err := command.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	<-b.ended
	for _, client := range waiting {
		client.ExpectReset()
	}
	for _, client := range served {
		if _, err := client.Conn.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("a client with an answer reads %v, want the end of the stream", err)
		}
	}
}

// The admin interface answers when clients have taken all file descriptors that they may.
func TestDescriptorsRunOut(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("there is no limit of file descriptors")
	}
	b := inProcess(t, exec.Command("/bin/sh", "-c", `ulimit -n 300 && exec "$0" -test.run='^$'`, os.Args[0]))
	if got := b.gauge("fitz_connections_limit"); got != 300-bounds.DescriptorsReserved {
		t.Errorf("%v connections at most, want %d", got, 300-bounds.DescriptorsReserved)
	}
	for range 300 { // those behind the limit wait in the backlog
		nc := rawclient.Dial(t, rawclient.TCP, b.at(rawclient.TCP))
		nc.Send(rawclient.Record(wire.TypeConnect, nil))
	}
	eventually(t, "the limit is not reached", func() bool { return b.gauge("fitz_connections") == 300-bounds.DescriptorsReserved })
	if got := b.gauge("fitz_accept_failures_total"); got != 0 {
		t.Errorf("%v times the system had no descriptor", got)
	}
	b.end()
}
