// Package kind is the boundary between the runner and a foreign system. Each kind, such as MQTT, is a package that
// exports a Kind.
//
// A Source or a Sink is one connection. It never reconnects: after an error the runner closes it, waits, opens another
// and checks that one's Proof again.
package kind

import (
	"context"
	"crypto/tls"
	"errors"

	"github.com/fitzwire/fitz/tools/connect/internal/fields"
)

// Kind reads the settings of one foreign system. Its functions report invalid settings with Map.Fail.
type Kind struct {
	Name string
	// Endpoint checks the URL of an endpoint in the runner's file, and reads any further settings into Extra.
	Endpoint func(f *fields.Map, e *Endpoint)
	// Source and Sink read that block of a definition. Any client with write access to KV can write a definition, so
	// it holds no address and no secret.
	Source func(f *fields.Map, o Options) SourceSpec
	Sink   func(f *fields.Map, o Options) SinkSpec
}

// Endpoint is a foreign server as the runner's file describes it.
type Endpoint struct {
	URL                string
	Username, Password string
	TLS                *tls.Config // from ca_file, cert_file and key_file; nil without any of them
	Extra              any         // the kind's own settings

	// Versions is nil unless the endpoint's files are reloaded.
	Versions Versions
}

// Versions gives an endpoint as its secret and certificate files describe it at the moment. An Endpoint never changes:
// a changed file makes a new one.
type Versions interface {
	Get() *Endpoint
	Try(func(*Endpoint) bool) bool
}

// Latest returns the endpoint with the newest valid content of its files. The runner opens each connection with it, so
// only a kind that authenticates every request calls it.
func (e *Endpoint) Latest() *Endpoint {
	if e.Versions == nil {
		return e
	}
	return e.Versions.Get()
}

// Try reports whether check passes with the latest endpoint. After a failure it looks at the files again, because a
// secret may have been replaced a moment ago.
func (e *Endpoint) Try(check func(*Endpoint) bool) bool {
	if e.Versions == nil {
		return check(e)
	}
	return e.Versions.Try(check)
}

// Options are the parts of a definition that every kind needs.
type Options struct {
	Name         string // of the connector: lower-case letters, digits, - and _
	InFlight     int    // unacknowledged messages at most
	MessageBytes int    // the largest message
	Envelope     bool   // messages keep their topic and headers
	Suppress     bool   // the definition requires that duplicates are suppressed
}

// SourceSpec is the source of a definition.
type SourceSpec interface {
	// Claim returns the most that a connection can prove, without connecting.
	Claim() Proof
	// Open connects and probes the server. ctx limits only the opening.
	Open(ctx context.Context, e *Endpoint) (Source, error)
}

// Source is a connection from which messages are received. Receive, Ack and Lag are each called by one goroutine, and
// may run at the same time. They return when their context ends. Close is called after all of them have returned.
type Source interface {
	// Proof returns what this connection proves.
	Proof() Proof
	// Receive waits for at least one message, and returns at most limit, in order.
	Receive(ctx context.Context, limit int) ([]Message, error)
	// Ack acknowledges the oldest unacknowledged messages, in the order of Receive, once they are in the queue.
	Ack(ctx context.Context, batch []Message) error
	// Lag returns how many messages wait at the server, or UnknownLag.
	Lag(ctx context.Context) (int64, error)
	// Close ends the connection. Unacknowledged messages are redelivered in the next one.
	Close() error
}

// Listener is a SourceSpec whose senders connect to the runner. The runner calls Listen instead of Open, and keeps the
// Port while the broker is away.
type Listener interface {
	// Listen opens the endpoint's address. It calls rejected, from any goroutine, for each request that it turns away.
	// The cause is shown in the status, so it quotes nothing of the request. caller is an address, for the log.
	Listen(e *Endpoint, rejected func(cause, caller string)) (Port, error)
}

// Port is an open address, which holds its requests until a Source has acknowledged them.
type Port interface {
	// Source returns a new connection to the port. The previous one must be closed.
	Source() Source
	// Release frees the address, and returns whether requests are still held. Receive fails with ErrClosed once they
	// are answered.
	Release() (holding bool)
	// Close frees the address, and tells the senders of held requests to repeat them.
	Close()
}

// ErrClosed says that the runner's own side has ended a connection.
var ErrClosed = errors.New("the connection is closed")

// UnknownLag is the lag of a server that does not report it.
const UnknownLag = -1
