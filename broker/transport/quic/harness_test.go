package quic

import (
	"context"
	"crypto/tls"
	"net"
	"runtime"
	"testing"
	"time"

	quicgo "github.com/quic-go/quic-go"
	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	_ "github.com/fitzwire/fitz/generated/go/fitzquic"
	"github.com/fitzwire/fitz/internal/testenv/devcert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// patience is far more than anything here takes.
const patience = time.Minute

// rig has the certificate of one test's listener.
type rig struct {
	*testing.T
	ctx            context.Context
	authority      *devcert.Authority
	dir            string
	ca, cert, key  string
	pin            string
	address        string
	refusedAtBound chan string
}

func newRig(t *testing.T) *rig {
	if socket, err := net.ListenPacket("udp", "127.0.0.1:0"); err == nil {
		_ = socket.Close()
	} else if runtime.GOOS == "windows" {
		t.Skipf("not under Wine: it needs UDP: %v", err)
	}
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	r := &rig{T: t, ctx: ctx, dir: t.TempDir(), refusedAtBound: make(chan string, 2*bounds.QUICBacklogMax)}
	var err error
	r.authority, err = devcert.New("test")
	r.must(err)
	r.ca, err = r.authority.Write(r.dir)
	r.must(err)
	r.cert, r.key, r.pin = r.issue(r.dir, devcert.Leaf{Name: "broker"})
	return r
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// issue writes a certificate and its key, and returns the files and the hash of the key.
func (r *rig) issue(dir string, leaf devcert.Leaf) (cert, key, hash string) {
	pair, err := r.authority.Issue(leaf)
	r.must(err)
	cert, key, err = pair.Write(dir)
	r.must(err)
	parsed, err := pair.TLS()
	r.must(err)
	return cert, key, transport.KeyHash(parsed.Leaf)
}

// await polls what sockets change.
func (r *rig) await(what string, done func() bool) {
	r.Helper()
	for !done() {
		select {
		case <-r.ctx.Done():
			r.Fatalf("never: %s", what)
		case <-time.After(time.Millisecond):
		}
	}
}

// listen starts a listener without a broker.
func (r *rig) listen(slots *transport.Slots, change func(*bounds.Limits)) *listener {
	c, err := config.LoadEmbedded(nil, nil)
	r.must(err)
	change(&c.Limits)
	secure, err := transport.OpenTLS(transport.TLSOptions{
		CertFile: r.cert, KeyFile: r.key, Min: tls.VersionTLS12, Clock: clock.System(),
		Reload: func(kind string) reload.Options {
			return reload.Options{Clock: clock.System(), Every: time.Hour, Kind: kind}
		},
	})
	r.must(err)
	opened, err := Listen("127.0.0.1:0", transport.QUICOptions{
		TLS: secure, Limits: &c.Limits, Slots: slots,
		Refused: func(bound string) { r.refusedAtBound <- bound }, Connections: func(float64) {},
	})
	r.must(err)
	r.Cleanup(opened.End)
	l := opened.(*listener)
	l.starting.Do(l.start)
	r.address = l.Addr().String()
	return l
}

func defaults(*bounds.Limits) {}

func (r *rig) clientTLS() *tls.Config {
	return &tls.Config{RootCAs: r.authority.Pool(), ServerName: "localhost", NextProtos: []string{protocol}}
}

// endpoint returns a client's socket. Closing it makes its connections vanish without a packet.
func (r *rig) endpoint() *quicgo.Transport {
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	r.must(err)
	endpoint := &quicgo.Transport{Conn: socket}
	r.Cleanup(func() { _, _ = endpoint.Close(), socket.Close() })
	return endpoint
}

func (r *rig) dialFrom(endpoint *quicgo.Transport, secure *tls.Config, c *quicgo.Config) (*quicgo.Conn, error) {
	remote, err := net.ResolveUDPAddr("udp", r.address)
	if err != nil {
		return nil, err
	}
	return endpoint.Dial(r.ctx, remote, secure, c)
}

// dial opens a connection without the SDK.
func (r *rig) dial() *quicgo.Conn {
	r.Helper()
	conn, err := r.dialFrom(r.endpoint(), r.clientTLS(), nil)
	r.must(err)
	return conn
}

// open opens a stream, and sends the byte without which the listener does not learn of it.
func (r *rig) open(conn *quicgo.Conn) *quicgo.Stream {
	r.Helper()
	s, err := conn.OpenStreamSync(r.ctx)
	r.must(err)
	r.must(s.SetDeadline(time.Now().Add(patience)))
	_, err = s.Write([]byte{1})
	r.must(err)
	return s
}

// accept returns the listener's end of a stream from open.
func (r *rig) accept(l *listener) net.Conn {
	r.Helper()
	nc, err := l.Accept()
	r.must(err)
	r.must(nc.SetDeadline(time.Now().Add(patience)))
	_, err = nc.Read(make([]byte, 1))
	r.must(err)
	return nc
}

// startBroker runs a broker with the listeners quic and tcp, both with TLS.
func (r *rig) startBroker(c clock.Clock, args ...string) *broker.Broker {
	loaded, err := config.LoadEmbedded(append(args, "--quic", "localhost:0", "--tcp", "127.0.0.1:0", "--tls-cert", r.cert, "--tls-key", r.key), nil)
	r.must(err)
	b, err := broker.Start(r.ctx, loaded, broker.WithQUIC(Listen), broker.WithClock(c))
	r.must(err)
	r.Cleanup(b.Close)
	r.address = b.Addresses()["quic"]
	return b
}

func (r *rig) pinnedURL() string { return "quic://" + r.pin + "@" + r.address }

func (r *rig) tryConnect(url string, options ...fitz.Option) (*fitz.Client, error) {
	c, err := fitz.Connect(r.ctx, url, options...)
	if err == nil {
		r.Cleanup(func() { _ = c.Close() })
	}
	return c, err
}

func (r *rig) connect(url string, options ...fitz.Option) *fitz.Client {
	r.Helper()
	c, err := r.tryConnect(url, options...)
	r.must(err)
	return c
}

// metric returns the sum of a metric's series.
func (r *rig) metric(b *broker.Broker, name string) (sum float64) {
	families, err := b.Registry().Gather()
	r.must(err)
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if family.GetName() == name {
				sum += m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	return sum
}
