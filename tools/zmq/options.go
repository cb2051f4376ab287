package zmq

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	"github.com/fitzwire/fitz/tools/zmq/zmtp"
)

// The defaults of Options and Context.
const (
	DefaultHWM          = 1000
	DefaultQueueBytes   = 8 << 20
	DefaultMaxMsgSize   = 64 << 20
	DefaultMaxPeers     = 1024
	DefaultBacklog      = 100
	DefaultHandshakeIvl = 30 * time.Second
	DefaultLinger       = time.Second
	DefaultReconnectIvl = 100 * time.Millisecond
	DefaultMaxSockets   = 1023
)

// connectedLinger replaces DefaultLinger while a peer is connected, and so probably only slow.
const connectedLinger = 30 * time.Second

// Options are a socket's settings, which are fixed for its life. For a limit, zero means the default and a negative
// value means no limit.
type Options struct {
	// SndHWM and RcvHWM are how many messages each peer's outgoing and incoming queue holds. The default is 1,000.
	SndHWM, RcvHWM int
	// QueueBytes is the number of bytes at which a queue is full. Each frame counts 64 bytes more than its size.
	// A queue below the limit takes one more message of any allowed size. The subscriptions of each peer, and the
	// socket's own, have the same limit and are charged alike. The default is 8 MiB.
	QueueBytes int64
	// MaxMsgSize is the size in bytes of the largest message, in either direction. It covers all frames on the wire,
	// and each after the first counts 64 bytes more. A peer that declares more is disconnected. The default is 64 MiB.
	MaxMsgSize int64
	// MaxPeers is how many peers the socket has at most. It counts each Connect, each accepted connection from before
	// its handshake, and each departed peer with unread messages. The default is 1,024.
	MaxPeers int
	// Backlog is how many connections the kernel holds for a listener to accept. It has no effect on Windows. The
	// default is 100, and a negative value means the kernel's maximum.
	Backlog int
	// HandshakeIvl is how long a connection may take until it is ready, including the dial. The default is 30 seconds.
	HandshakeIvl time.Duration
	// Linger is how long Close, Disconnect and Unbind let peers read their remaining messages. The default is
	// 1 second, and except for REQ up to 30 seconds while the peer is connected. To drop the messages at once, use
	// time.Nanosecond.
	Linger time.Duration
	// ReconnectIvl is the pause before Connect dials again. The default is 100 ms. With a negative value it dials once.
	ReconnectIvl time.Duration

	// HeartbeatIvl is the time between two PINGs. By default none are sent, because a peer whose queue is full answers
	// none. The socket answers a peer's PINGs regardless, and TCP keep-alive is always on.
	HeartbeatIvl time.Duration
	// HeartbeatTimeout is how long a peer may stay silent beyond HeartbeatIvl before it is disconnected. The time
	// counts only while the socket reads that peer. The default is HeartbeatIvl, and a negative value means no limit.
	HeartbeatTimeout time.Duration
	// HeartbeatTTL is the silence after which each PING allows the peer to disconnect, up to 6,553.5 seconds. By
	// default there is none.
	HeartbeatTTL time.Duration

	// Security is a zmtp.PlainClient, PlainServer, CurveClient or CurveServer. The default is the mechanism NULL, which
	// neither authenticates nor encrypts.
	Security zmtp.Security
	// RoutingID is the name by which a ROUTER addresses this REQ, DEALER or ROUTER. It has at most 255 bytes, and does
	// not start with a zero byte. By default the ROUTER generates one for each connection.
	RoutingID []byte
	// RouterMandatory makes a ROUTER's Send return ErrNoRoute or ErrFull, where it would drop the message.
	RouterMandatory bool
	// RouterHandover gives a routing id that is in use to the newcomer, and disconnects its holder. By default the
	// newcomer is disconnected.
	RouterHandover bool

	// OnEvent, if set, is told of every connection and failure. It runs concurrently, in the goroutine of the peer or
	// listener, which waits for it. It must not call Close, or wait in Send or Recv.
	OnEvent func(Event)
	// Logger gets a warning when messages are lost, and without OnEvent also when a handshake or a connection fails.
	// Each kind is logged at most once a minute. The default is slog.Default().
	Logger *slog.Logger
}

func (o Options) validate(t Type) error {
	switch {
	case t != Router && (o.RouterMandatory || o.RouterHandover):
		return fmt.Errorf("%w: RouterMandatory and RouterHandover apply to ROUTER, not to %s", ErrConfig, t)
	case o.HeartbeatIvl <= 0 && (o.HeartbeatTimeout > 0 || o.HeartbeatTTL > 0):
		return fmt.Errorf("%w: HeartbeatTimeout and HeartbeatTTL need a HeartbeatIvl", ErrConfig)
	case o.HeartbeatTTL > zmtp.MaxTTL:
		return fmt.Errorf("%w: HeartbeatTTL is at most %v", ErrConfig, zmtp.MaxTTL)
	}
	return nil
}

// forever represents no limit on a duration. Two of them can be added.
const forever = time.Duration(math.MaxInt64 / 2)

// withDefaults replaces each zero limit with its default, and each negative one with a value that is never reached.
func (o Options) withDefaults() Options {
	o.SndHWM = limit(o.SndHWM, DefaultHWM, math.MaxInt)
	o.RcvHWM = limit(o.RcvHWM, DefaultHWM, math.MaxInt)
	o.QueueBytes = limit(o.QueueBytes, DefaultQueueBytes, math.MaxInt64)
	o.MaxMsgSize = limit(o.MaxMsgSize, DefaultMaxMsgSize, zmtp.NoLimit)
	o.MaxPeers = limit(o.MaxPeers, DefaultMaxPeers, math.MaxInt)
	o.Backlog = limit(o.Backlog, DefaultBacklog, math.MaxInt32)
	o.HandshakeIvl = limit(o.HandshakeIvl, DefaultHandshakeIvl, forever)
	o.Linger = limit(o.Linger, DefaultLinger, forever)
	o.ReconnectIvl = limit(o.ReconnectIvl, DefaultReconnectIvl, forever)
	o.HeartbeatIvl = limit(o.HeartbeatIvl, forever, forever)
	o.HeartbeatTimeout = limit(o.HeartbeatTimeout, o.HeartbeatIvl, forever)
	o.HeartbeatTTL = max(o.HeartbeatTTL, 0)
	o.RoutingID = slices.Clone(o.RoutingID)
	o.Logger = cmp.Or(o.Logger, slog.Default())
	return o
}

func limit[T ~int | ~int64](value, byDefault, none T) T {
	switch {
	case value == 0:
		return byDefault
	case value < 0:
		return none
	}
	return min(value, none)
}
