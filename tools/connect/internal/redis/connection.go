// Package redis implements the kind redis: a consumer group on a Redis stream as a source, and XADD as a sink.
package redis

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/remote"
)

// Kind is Redis streams.
var Kind = kind.Kind{Name: "redis", Endpoint: readEndpoint, Source: readSource, Sink: readSink}

const answerTimeout = 30 * time.Second

func init() {
	logging.Disable() // every error is also returned, and the runner logs it
}

type endpoint struct {
	remote.Address
	database int
}

func readEndpoint(f *fields.Map, e *kind.Endpoint) {
	a := remote.ReadAddress(f, e,
		remote.Schemes{Plain: "redis", Secure: "rediss", PlainPort: "6379", SecurePort: "6379", Path: true})
	database, err := strconv.ParseUint(cmp.Or(a.Path, "0"), 10, 31)
	if err != nil {
		f.Fail("url", "the path must be the number of a database, as in redis://HOST:6379/0")
	}
	if e.Username != "" && e.Password == "" {
		f.Fail("password", "missing: a username needs a password")
	}
	e.Extra = endpoint{a, int(database)}
}

// streamSpec is what a source and a sink have in common.
type streamSpec struct {
	kind.Options
	stream string
	field  string // of an entry, for the body
}

func readStream(f *fields.Map, o kind.Options) streamSpec {
	return streamSpec{o, f.Required("stream"), f.String("field", "body")}
}

// connection is a client with one socket. A pool would reconnect unseen, to a server that was not probed.
type connection struct {
	client *redis.Client
	socket net.Conn
}

func connect(ctx context.Context, e *kind.Endpoint) (*connection, error) {
	extra := e.Extra.(endpoint)
	socket, err := extra.Dial(ctx)
	if err != nil {
		return nil, err
	}
	var used atomic.Bool
	c := &connection{socket: socket, client: redis.NewClient(&redis.Options{
		Addr: extra.Host, DB: extra.database, Username: e.Username, Password: e.Password,
		Protocol: 2, DisableIdentity: true, PoolSize: 1, MaxRetries: -1, DialerRetries: 1, ConnMaxIdleTime: -1,
		ReadTimeout: answerTimeout, WriteTimeout: answerTimeout,
		Dialer: func(context.Context, string, string) (net.Conn, error) {
			if used.Swap(true) {
				return nil, errors.New("the connection to Redis ended")
			}
			return socket, nil
		},
	})}
	if err := c.run(ctx, func(p redis.Pipeliner) { p.Ping(ctx) }); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// run sends the commands that queue adds in one round trip, and returns their first error. The end of ctx closes the
// connection, since the library cannot cancel a command.
func (c *connection) run(ctx context.Context, queue func(redis.Pipeliner)) error {
	defer remote.Interrupt(ctx, c.socket)()
	pipeline := c.client.Pipeline()
	queue(pipeline)
	commands, err := pipeline.Exec(ctx)
	if err == nil {
		return nil
	}
	for _, command := range commands {
		command.SetErr(withoutEcho(command.Err()))
	}
	return cmp.Or(ctx.Err(), withoutEcho(err))
}

// withoutEcho removes the arguments that Redis quotes for an unknown command. They can be the
// password or a message, and other clients can read an error in the status.
func withoutEcho(err error) error {
	if err == nil {
		return nil
	}
	if reply, _, echoes := strings.Cut(err.Error(), " with args beginning with:"); echoes {
		return replyError(strings.TrimSuffix(reply, ","))
	}
	return err
}

func (c *connection) close() {
	c.client.Close()
	c.socket.Close()
}

// isReply reports whether err is an answer of the server, after which the connection is still usable.
func isReply(err error) bool {
	_, ok := errors.AsType[redis.Error](err)
	return ok
}
