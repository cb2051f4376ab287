package fitz

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

// Option changes how a client is made.
type Option func(*options)

// Limits bounds what one client keeps and how long it waits. Fields that are 0 have their defaults.
//
// While the client is connected, calls beyond the default Queue and QueueBytes wait in order, at most for the request
// timeout. If either is set, such calls fail at once with request.overload.
type Limits struct {
	ConnectTimeout time.Duration // one attempt to connect
	RequestTimeout time.Duration // limits one request, apart from its time in a lease's wait queue
	CloseTimeout   time.Duration // Client.Close, the release of its leases included
	InFlight       int           // requests that are sent and not answered
	Queue          int           // requests that wait to be sent, and calls that wait for one lease
	QueueBytes     int64         // of those requests
	MaxFrame       int64         // bytes of a transport message that is received
	StatusEvents   int           // changes of a status that are kept for each reader

	// BodyMax is the size in bytes of the largest body or value that the client sends or receives in blocks. The
	// default is 16 MiB. A body is held in memory, so send anything larger as an attachment.
	BodyMax int64
	// Transfers is how many uploads run at a time. The same limit applies separately to downloads and to calls, and to
	// large bodies and attachments. Further transfers wait, and fail with request.overload if no running one moves for
	// the request timeout. The default is 16.
	Transfers int
}

// options is what the options of Connect make.
type options struct {
	wait    bool // for a broker that is not there yet
	token   func(context.Context) (string, error)
	tls     tlsOptions
	owner   string
	service string
	log     *slog.Logger
	silent  bool // the program has set neither a logger nor Hooks.Event, and log discards
	hooks   Hooks
	dial    dialFunc
	lookup  lookupFunc // nil: dial resolves names
	clock   Clock
	wall    func() time.Time
	random  func() float64
	limits  Limits
	invalid []error

	instrumentation Hooks // newOptions merges it into hooks

	fixedToken  bool // token always returns the same JWT
	strictQueue bool // the program has limited the queue of requests, so no call waits beyond it
}

// WithWaitForBroker makes Connect keep trying until its context ends, for programs that may start before their broker.
// It still fails at once if the token of WithToken has expired.
func WithWaitForBroker() Option { return func(o *options) { o.wait = true } }

// WithToken sets the token of every session. Tokens are secret: they are in no error, log or status of the SDK. Send
// them over TLS only, unless broker and client are on one machine.
//
// A session ends when its token expires, and this one cannot be renewed. The client then closes permanently:
// RunUntilSignal and QueueConsumer.Wait return auth.rejected, and calls fail with a conn.closed that wraps it. A
// program that outlives its token needs WithTokenFile or WithTokenSource.
func WithToken(token string) Option {
	return func(o *options) {
		o.token, o.fixedToken = func(context.Context) (string, error) { return token, nil }, true
	}
}

// WithTokenSource sets where the token of each session comes from. It is asked before an attempt to connect, never
// twice at a time, with a context that ends after the connect timeout. When it fails, or when the broker rejects the
// token, the attempt fails and is retried with exponential backoff. A token that the broker may accept later is sent
// again without asking. It is also asked before the session's token expires, so that the session continues.
func WithTokenSource(source func(context.Context) (string, error)) Option {
	return func(o *options) { o.token, o.fixedToken = source, false }
}

// WithTokenFile sets a file that holds the token of each session. White space around the token does not count. A file
// that cannot be read, is empty, or is longer than token_bytes_max is a source that fails.
//
// A client without a token option uses the file that the environment variable FITZ_TOKEN_FILE names, if that is set.
func WithTokenFile(name string) Option {
	return WithTokenSource(func(context.Context) (string, error) {
		content, err := readTextFile(name)
		token := strings.TrimSpace(string(content))
		if err == nil && (token == "" || len(token) > bounds.TokenBytesMax) {
			err = fmt.Errorf("%s: not a token of 1 to %d bytes", name, bounds.TokenBytesMax)
		}
		return token, err
	})
}

// WithTLSConfig sets what the connections to addresses with TLS (fitzs, tls, wss, quic) are made with; the other
// options of TLS come on top. It is not changed. Versions before TLS 1.2 are config.invalid, and so are options of TLS
// with an address without.
func WithTLSConfig(config *tls.Config) Option { return func(o *options) { o.tls.base = config } }

// WithCAFile sets a file with certificates in PEM that are trusted instead of those of the machine. It is read before
// every attempt to connect: one that is bad is config.invalid of Connect, and later on an attempt that has failed.
func WithCAFile(name string) Option {
	return func(o *options) {
		o.tls.caFile = name
		o.require("CA file", name)
	}
}

// WithServerName sets the name that the certificate of the broker must have, instead of the host of the address.
func WithServerName(name string) Option {
	return func(o *options) {
		o.tls.serverName = name
		o.require("server name", name)
	}
}

// WithClientCertificate sets the certificate that is shown to a broker which asks for one, and its key, both in PEM.
// The files are read before every attempt to connect, so that they can be replaced while the client runs; bad ones are
// as with WithCAFile.
func WithClientCertificate(certFile, keyFile string) Option {
	return func(o *options) {
		o.tls.certFile, o.tls.keyFile = certFile, keyFile
		o.require("certificate file", certFile)
		o.require("key file", keyFile)
	}
}

// WithOwnerID sets the logical owner of the leases of the client, which everybody with read access can see. The default
// is made of host, process and a random part.
func WithOwnerID(id string) Option {
	return func(o *options) {
		o.owner = id
		o.check(checkOwner(id))
	}
}

// WithLogger sets where the client logs to. Without it the client logs only problems to slog.Default, and not even those
// if Hooks.Event is set: rejected tokens and notices, long outages, failures of consumers and outboxes, lost keys and
// removed stream records.
func WithLogger(log *slog.Logger) Option { return func(o *options) { o.log = log } }

// WithHooks adds functions that are called for what the client does. If the option is repeated, the hooks are called in
// the order given, and the functions that they return in the reverse order. Each gets the context that the previous one
// has returned. Those of WithInstrumentation come first.
func WithHooks(hooks Hooks) Option { return func(o *options) { o.hooks = o.hooks.around(hooks) } }

// WithDialer sets how network connections are opened, for example through a proxy. For an address with TLS the client
// secures what it returns. The network is "tcp", "unix" or "pipe". Host names are passed to it unresolved, and for a
// list of addresses it may be called concurrently. A quic:// address with it is config.invalid.
func WithDialer(dial func(ctx context.Context, network, address string) (net.Conn, error)) Option {
	return func(o *options) { o.dial, o.lookup = dial, nil }
}

// WithClock replaces the clock of everything that the client measures. The deadlines of callers' contexts, and the
// functions of WithDialer and WithTokenSource, still use the machine's clock. A WallClock also replaces the time of
// day.
func WithClock(clock Clock) Option {
	return func(o *options) {
		o.clock, o.wall = clock, time.Now
		if c, ok := clock.(WallClock); ok {
			o.wall = c.Wall
		}
	}
}

// WithRandom replaces the source of jitter: numbers that are uniform in [0, 1).
func WithRandom(random func() float64) Option { return func(o *options) { o.random = random } }

// WithLimits sets limits. A negative one is config.invalid.
func WithLimits(limits Limits) Option {
	return func(o *options) {
		o.limits = limits
		l := &limits
		if min(l.ConnectTimeout, l.RequestTimeout, l.CloseTimeout) < 0 ||
			min(l.InFlight, l.Queue, l.StatusEvents, l.Transfers) < 0 ||
			min(l.QueueBytes, l.MaxFrame, l.BodyMax) < 0 {
			o.check(errors.New("a limit is negative"))
		}
	}
}

func (o *options) check(err error) {
	if err != nil {
		o.invalid = append(o.invalid, err)
	}
}

// require reports that something was set to nothing: what was asked for would be left out silently.
func (o *options) require(what, value string) {
	if value == "" {
		o.check(errors.New(what + ": empty"))
	}
}

// newOptions applies options to the defaults.
func newOptions(list []Option) (*options, error) {
	o := &options{
		clock: systemClock{}, wall: time.Now, random: rand.Float64,
		dial: dialSystem, lookup: net.DefaultResolver.LookupNetIP, owner: defaultOwner(),
	}
	if name := os.Getenv(sdk.EnvTokenFile); name != "" {
		WithTokenFile(name)(o)
	}
	for _, option := range list {
		option(o)
	}
	if o.log == nil {
		o.log, o.silent = slog.New(slog.DiscardHandler), o.hooks.Event == nil
	}
	o.hooks = o.instrumentation.around(o.hooks)
	l := &o.limits
	o.strictQueue = l.Queue != 0 || l.QueueBytes != 0
	l.ConnectTimeout = cmp.Or(l.ConnectTimeout, sdk.DefaultConnectTimeout)
	l.RequestTimeout = min(cmp.Or(l.RequestTimeout, sdk.DefaultRequestTimeout), math.MaxInt64/2) // a wait is added to it
	l.CloseTimeout = cmp.Or(l.CloseTimeout, bounds.SDKCloseTimeoutMs*time.Millisecond)
	l.InFlight = cmp.Or(l.InFlight, sdk.DefaultInFlight)
	l.Queue = cmp.Or(l.Queue, sdk.DefaultQueue)
	l.QueueBytes = cmp.Or(l.QueueBytes, bounds.SDKQueueBytesMax)
	l.MaxFrame = cmp.Or(l.MaxFrame, sdk.DefaultMaxFrame)
	l.StatusEvents = cmp.Or(l.StatusEvents, bounds.SDKStatusEvents)
	l.BodyMax = cmp.Or(l.BodyMax, sdk.DefaultBodyMax)
	l.Transfers = cmp.Or(l.Transfers, sdk.DefaultTransfers)
	return o, errors.Join(o.invalid...)
}

// sessionPrefix begins owner ids that some clients show without their first parts (C-40).
const sessionPrefix = "session:"

// checkOwner reports why a text cannot be an owner id (L-10, C-40).
func checkOwner(id string) error {
	if id == "" || len(id) > bounds.LeaseOwnerBytesMax || !utf8.ValidString(id) ||
		strings.HasPrefix(id, sessionPrefix) {
		return fmt.Errorf("owner id: not UTF-8 of 1 to %d bytes that does not begin with %q", bounds.LeaseOwnerBytesMax,
			sessionPrefix)
	}
	return nil
}

// defaultOwner makes an owner id of host, process and a random part (L-10).
func defaultOwner() string {
	host, _ := os.Hostname() // the rest is enough
	return fmt.Sprintf("%s-%d-%016x", host, os.Getpid(), rand.Uint64())
}
