package link

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/netip"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/broker/cluster/internal/golden"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/transport"
)

// recorder is a canned connection that keeps what is written to it.
type recorder struct {
	canned
	sent []byte
}

func record(received []byte) *recorder {
	return &recorder{canned: canned{Reader: bytes.NewReader(received)}}
}

func (r *recorder) Write(p []byte) (int, error) {
	r.sent = append(r.sent, p...)
	return len(p), nil
}
func (*recorder) Close() error                     { return nil }
func (*recorder) SetDeadline(time.Time) error      { return nil }
func (*recorder) SetWriteDeadline(time.Time) error { return nil }

func TestFramesArePinned(t *testing.T) {
	f := golden.Open(t)
	pinHandshakes(t, f)
	pinRelay(f)
	pinPulses(t, f)
	f.RequireConstants("Kind")
	f.RequireConstants("frame")
	f.RequireFields(Hello{}, Client{}, Policy{}, reply{})
}

func pinHandshakes(t *testing.T, f *golden.Frames) {
	for _, c := range []struct {
		name   string
		kind   Kind
		client *Client
		answer error
	}{
		{"Control", Control, nil, nil},
		{"Appends", Appends, nil, nil},
		{"Snapshot", Snapshot, nil, nil},
		{"Files", Files, nil, nil},
		{"Relayed", Relayed, &Client{Listener: "tcp", Remote: netip.MustParseAddrPort("192.0.2.7:50736")}, nil},
		{"Relayed from IPv6", Relayed, &Client{Listener: "http", Remote: netip.MustParseAddrPort("[2001:db8::7]:9")}, nil},
		{"Relayed from Unix", Relayed, &Client{Listener: "unix", Credentials: &transport.Credentials{UID: 4, GID: 5}}, nil},
		{"Relayed from a pipe", Relayed, &Client{Listener: "pipe", Pipe: &transport.PipeClient{SID: "S-1-5-18", PID: 4}}, nil},
		{"Relayed with a policy", Relayed, &Client{Listener: "tcp", Policy: new(PolicyOf(config.Listener{
			Transport: config.TransportTCP, Auth: config.AuthToken,
		}))}, nil},
		{"Relayed with a grace", Relayed, &Client{Listener: "tcp", DrainMs: 10_000}, nil},
		{"Relayed from QUIC", Relayed, &Client{Listener: "quic", Key: "sha256:ab", Policy: &Policy{
			Transport: config.TransportQUIC, Auth: config.AuthPeer, TLS: config.TLS13, ClientAuth: config.ClientAuthNone,
		}}, nil},
		{"rejected", Control, nil, &Rejection{"another cluster"}},
		{"busy", Control, nil, errors.New("try again")},
	} {
		hello := Hello{
			Kind: c.kind, From: "a", To: "b", ID: 1<<63 - 1, Cluster: 2, Process: 3,
			Address: "a.example:4193", Version: "1.2.3", Client: c.client,
		}
		dialler := record(nil)
		_, _ = Open(t.Context(), dialler, nil, hello) // it gets no reply
		acceptor := record(f.Check(c.name, dialler.sent))
		accepted, got, err := Accept(acceptor, nil)
		f.Must(err)
		f.Equal(c.name, got, hello)
		accepted.Checked = c.client != nil && c.client.Policy != nil
		_ = accepted.Reply(c.answer) // it returns the answer
		_, err = Open(t.Context(), record(f.Check(c.name+", reply", acceptor.sent)), nil, hello)
		f.Equal(c.name+", reply", err, c.answer)
	}
}

func pinRelay(f *golden.Frames) {
	for _, c := range []struct {
		name, data string
		kind       byte
		end        error
	}{
		{"frameData", "bytes\x00\xff", frameData, ErrLost},
		{"frameEnd", "", frameEnd, nil},
		{"frameReset", "", frameReset, syscall.ECONNRESET},
		{"frameLeaving", "", frameLeaving, ErrLost},
	} {
		sender := record(nil)
		f.Must(NewRelay(newConn(sender, unsecured), nil).writeFrame(c.kind, []byte(c.data)))
		receiver := NewRelay(newConn(record(f.Check(c.name, sender.sent)), unsecured), nil)
		data, err := io.ReadAll(receiver)
		f.Equal(c.name, []any{string(data), err, receiver.leaving}, []any{c.data, c.end, c.kind == frameLeaving})
	}
	sender := record(nil)
	_, err := NewRelay(newConn(sender, unsecured), nil).Write(make([]byte, 1<<17))
	f.Must(err)
	f.Check("header of the largest frameData", sender.sent[:relayHeader])
}

// pinPulses pins a pulse alone, and two pulses of which only the first follows a read.
func pinPulses(t *testing.T, f *golden.Frames) {
	const name = "pulse with progress"
	reports := 0
	f.Equal(name, newConn(record(f.Check(name, pulsesAfter(t, "rows", 2))), unsecured).WatchProgress(func() { reports++ }), io.EOF)
	f.Equal(name, reports, 1)
	f.Equal("pulse", newConn(record(f.Check("pulse", pulsesAfter(t, "", 1))), unsecured).Watch(), io.EOF)
}

// pulsesAfter returns the first pulses of a connection that has read text.
func pulsesAfter(t *testing.T, text string, count int) []byte {
	pulses := record([]byte(text))
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(count)*KeepAlive+KeepAlive/2)
		defer cancel()
		c := newConn(pulses, unsecured)
		if _, err := c.In.Discard(len(text)); err != nil {
			t.Fatal(err)
		}
		c.Pulse(ctx)
	})
	return pulses.sent
}
