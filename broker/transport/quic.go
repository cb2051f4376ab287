package transport

import (
	"crypto/tls"
	"net"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// This file has what the broker knows of QUIC without linking it. The listener is in package quic.

// QUICListener yields the streams of its connections. Close only stops accepting.
type QUICListener interface {
	net.Listener
	// End closes the connections that are left, tells their peers, and frees the port.
	End()
}

// QUICOptions are what a QUIC listener needs. All are required, and the functions must not block.
type QUICOptions struct {
	TLS    *TLS
	Limits *bounds.Limits
	// Slots counts the connections that have no stream. Whoever accepts a stream counts that.
	Slots *Slots
	// Refused gets the name of the limit at which a connection or stream was refused.
	Refused func(bound string)
	// Connections gets each change in the number of connections.
	Connections func(change float64)
}

// ListenQUIC binds a UDP address.
type ListenQUIC func(address string, o QUICOptions) (QUICListener, error)

// quicConn is a session on a QUIC stream, which has the framing of TCP.
type quicConn struct{ *tcpConn }

// NewQUIC is NewTCP for a stream that a QUICListener has accepted, or that another node relays.
func NewQUIC(nc net.Conn, maxMessage int, in *Inbound) Conn {
	return quicConn{NewTCP(nc, maxMessage, in).(*tcpConn)}
}

func (quicConn) Transport() string { return QUIC }

// Proof is part of Conn.
func (c quicConn) Proof() Proof { return Proof{Key: ClientKey(c.stream.Conn)} }

// ClientKey returns the KeyHash of the certificate that the client of a QUIC stream has proved, or "". A stream, and a
// connection that relays one, report it with a method of this name.
func ClientKey(nc net.Conn) string {
	if keyed, ok := nc.(interface{ ClientKey() string }); ok {
		return keyed.ClientKey()
	}
	return ""
}

// QUICConfig returns the listener's configuration for handshakes of QUIC. Each gets the current certificate and
// client CA. Without session tickets no client can send 0-RTT data, which could be replayed (W-15).
func (t *TLS) QUICConfig(protocol string) *tls.Config {
	current := func(hello *tls.ClientHelloInfo) (config *tls.Config, err error) {
		config = t.config
		if config.GetConfigForClient != nil {
			if config, err = config.GetConfigForClient(hello); err != nil {
				return nil, err
			}
		}
		config = config.Clone()
		config.MinVersion, config.NextProtos, config.SessionTicketsDisabled = tls.VersionTLS13, []string{protocol}, true
		return config, nil
	}
	return &tls.Config{MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true, GetConfigForClient: current}
}

// NoteHandshake counts and logs the end of a handshake with QUICConfig. err is nil if it was completed.
func (t *TLS) NoteHandshake(remote net.Addr, err error) {
	if err != nil {
		t.failed(remote, err)
		return
	}
	t.done()
}

// Further limits at which a QUIC listener refuses, as bounds.yaml names them.
const (
	BoundConnectionsPerAddress = "connections_per_address_max"
	BoundHandshakes            = "quic_handshakes_max"
	BoundBacklog               = "quic_backlog_max"
)

// QUICBounds are all that QUICOptions.Refused may get.
var QUICBounds = []string{BoundConnections, BoundConnectionsPerAddress, BoundHandshakes, BoundBacklog}

// Hold takes a slot without waiting, for a QUIC connection that has no stream. If there is none, release is nil and
// bound names the limit.
func (s *Slots) Hold(remote net.Addr) (release func(), bound string) {
	address := addressOf(remote)
	if !s.Addresses.take(address) {
		return nil, BoundConnectionsPerAddress
	}
	if !s.tryTake() {
		s.Addresses.release(address)
		return nil, BoundConnections
	}
	return func() {
		s.Addresses.release(address)
		s.put()
	}, ""
}
