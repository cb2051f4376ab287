package fitz

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"slices"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// checkQUIC reports why a client cannot use the quic:// addresses of its list (W-19).
func checkQUIC(list []address, o *options) error {
	switch {
	case !slices.ContainsFunc(list, func(a address) bool { return a.quic }):
		return nil
	case sdk.DialQUIC == nil:
		return errors.New("address: quic:// needs the import of github.com/fitzwire/fitz/generated/go/fitzquic")
	case o.lookup == nil:
		return errors.New("address: quic:// cannot use the dialer of WithDialer")
	}
	return nil
}

// quicTransport is a QUIC stream, which has the framing of TCP.
type quicTransport struct {
	tcpTransport
	stream sdk.QUICStream
}

// openQUIC opens a stream on the connection of another one, or on a new connection if beside is nil.
func openQUIC(ctx context.Context, beside sdk.QUICStream, endpoint string, o *options, secure *tls.Config) (transport, error) {
	var stream sdk.QUICStream
	var err error
	if beside != nil {
		stream, err = beside.Open(ctx)
	} else {
		stream, err = sdk.DialQUIC(ctx, endpoint, secure)
	}
	if err != nil {
		return nil, err
	}
	return &quicTransport{tcpTransport{conn: stream, in: bufio.NewReader(stream), max: o.limits.MaxFrame}, stream}, nil
}

// buffered is false because a write may wait for the congestion window, which the streams share.
func (t *quicTransport) buffered() bool { return false }
func (t *quicTransport) leave()         { t.stream.Leave() }
func (t *quicTransport) close()         { _ = t.stream.Close() }

// quicStream returns the session's stream, or nil if it is not on QUIC.
func (s *session) quicStream() sdk.QUICStream {
	if t, ok := s.transport.(*quicTransport); ok {
		return t.stream
	}
	return nil
}
