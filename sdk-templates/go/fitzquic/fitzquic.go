// Package fitzquic lets [github.com/fitzwire/fitz/generated/go/fitz.Connect] use addresses such as quic://host:port.
// Import it for its effect:
//
//	import _ "github.com/fitzwire/fitz/generated/go/fitzquic"
//
// Over QUIC a session and its leases survive a change of the client's address. The TLS options and pinned keys work
// as for fitzs://. The broker needs the flag --quic.
package fitzquic

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

func init() { sdk.DialQUIC = dial }

// connectionWindow has room beyond the windows of all streams, so that stalled streams hold up no other.
const connectionWindow = 2 * bounds.QUICStreamsMax * bounds.SDKQUICWindowBytes

// packetSize is the UDP payload that every path of QUIC must carry (RFC 9000, section 14).
const packetSize = 1200

func config() *quic.Config {
	return &quic.Config{
		Versions:                       []quic.Version{quic.Version1},
		HandshakeIdleTimeout:           bounds.SDKQUICHandshakeMs * time.Millisecond,
		MaxIdleTimeout:                 bounds.QUICIdleMs * time.Millisecond,
		KeepAlivePeriod:                bounds.QUICKeepAliveMs * time.Millisecond,
		MaxIncomingStreams:             -1,
		MaxIncomingUniStreams:          -1,
		InitialStreamReceiveWindow:     bounds.SDKQUICWindowBytes,
		MaxStreamReceiveWindow:         bounds.SDKQUICWindowBytes,
		InitialConnectionReceiveWindow: connectionWindow,
		MaxConnectionReceiveWindow:     connectionWindow,
		// The library never lowers a packet size, so a client that moves to a tunnel would stall.
		InitialPacketSize:       packetSize,
		DisablePathMTUDiscovery: true,
	}
}

// dial is sdk.DialQUIC. The endpoint's host is an IP address.
func dial(ctx context.Context, endpoint string, secure *tls.Config) (sdk.QUICStream, error) {
	remote, err := net.ResolveUDPAddr("udp", endpoint)
	if err != nil {
		return nil, err
	}
	network := "udp6"
	if remote.IP.To4() != nil {
		network = "udp4"
	}
	// A connected socket would keep its source address after the machine has lost it.
	udp, err := net.ListenUDP(network, nil)
	if err != nil {
		return nil, err
	}
	socket := &roamingSocket{UDPConn: udp}
	c := &connection{socket: socket, endpoint: &quic.Transport{Conn: socket}}
	secure = secure.Clone()
	secure.NextProtos = []string{sdk.Scheme}
	if c.quic, err = c.endpoint.Dial(ctx, remote, secure, config()); err != nil {
		c.close()
		return nil, explain(ctx, endpoint, err)
	}
	socket.established.Store(true)
	return c.open(ctx)
}

// explain names the usual causes of a failed handshake. Other errors are returned unchanged.
func explain(ctx context.Context, endpoint string, err error) error {
	if refused, ok := errors.AsType[*quic.TransportError](err); ok && refused.ErrorCode == quic.ConnectionRefused {
		return fmt.Errorf("the broker at %s is full or shutting down: %w", endpoint, err)
	}
	timedOut := errors.As(err, new(*quic.IdleTimeoutError)) || errors.As(err, new(*quic.HandshakeTimeoutError))
	if timedOut || ctx.Err() != nil || errors.Is(err, os.ErrPermission) { // the last is this machine's firewall
		return fmt.Errorf("no answer over QUIC from %s: UDP may be blocked, or no broker listens there with --quic", endpoint)
	}
	return err
}
