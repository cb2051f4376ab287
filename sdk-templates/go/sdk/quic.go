package sdk

import (
	"context"
	"crypto/tls"
	"io"
)

// DialQUIC opens a QUIC connection and its first stream. It is nil unless the program imports the package fitzquic,
// so that other programs do not link QUIC.
var DialQUIC func(ctx context.Context, endpoint string, config *tls.Config) (QUICStream, error)

// QUICStream carries one session. Close resets it, and closes its connection if it was the last stream.
type QUICStream interface {
	io.ReadWriteCloser
	// Leave ends the sending side, and waits briefly until the broker has ended its own. Close ends the wait.
	Leave()
	// Open opens another stream on the same connection.
	Open(ctx context.Context) (QUICStream, error)
}
