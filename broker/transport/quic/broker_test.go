package quic

import (
	"bytes"
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	quicgo "github.com/quic-go/quic-go"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/devtoken"
	"github.com/fitzwire/fitz/internal/testenv/devcert"
)

const leaseRoute = "lease://acme/quic/a"

func newClock() *clock.Manual { return clock.NewManual(time.Now()) }

func (r *rig) write(name, content string) string {
	path := filepath.Join(r.dir, name)
	r.must(os.WriteFile(path, []byte(content), 0o600))
	return path
}

// tokenAuth returns the flags of a broker that wants JWTs, and one that it accepts.
func (r *rig) tokenAuth() (args []string, token string) {
	const secret = "a-secret-that-is-long-enough-for-HS256"
	token, err := devtoken.Mint([]byte(secret), devtoken.Claims{
		Subject: "test", Audience: []string{"fitz"}, Expires: time.Now().Add(time.Hour), Family: "acme", Permissions: []string{"queue://**"},
	})
	r.must(err)
	return []string{"--auth", "token", "--hmac-secret-file", r.write("secret", secret), "--family", "acme=1"}, token
}

func (r *rig) expectFailure(code fitz.Code, text, url string, options ...fitz.Option) {
	r.Helper()
	if _, err := r.tryConnect(url, options...); fitz.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		r.Errorf("%v, want %s with %q", err, code, text)
	}
}

func TestKeysAndTokensAreThoseOfTLS(t *testing.T) {
	t.Run("the broker's key", func(t *testing.T) {
		r := newRig(t)
		r.startBroker(newClock())
		r.connect(r.pinnedURL())
		r.connect("quic://"+r.address, fitz.WithCAFile(r.ca))
		r.expectFailure(fitz.CodeConnRefused, "certificate", "quic://"+r.address)
		r.expectFailure(fitz.CodeConnRefused, "the address pins", "quic://sha256:"+strings.Repeat("0", 64)+"@"+r.address)
	})
	t.Run("tokens", func(t *testing.T) {
		r := newRig(t)
		args, token := r.tokenAuth()
		r.startBroker(newClock(), args...)
		r.connect(r.pinnedURL(), fitz.WithToken(token))
		r.expectFailure(fitz.CodeAuthRejected, "", r.pinnedURL(), fitz.WithToken(token+"x"))
	})
	t.Run("client keys", func(t *testing.T) {
		r := newRig(t)
		cert, key, hash := r.issue(t.TempDir(), devcert.Leaf{Name: "known", Client: true})
		otherCert, otherKey, otherHash := r.issue(t.TempDir(), devcert.Leaf{Name: "other", Client: true})
		table := r.write("principals.yaml", `principals: [{key: "`+hash+`", family: 1, permissions: ["lease://**"]}]`)
		r.startBroker(newClock(), "--auth", "peer", "--principals-file", table)
		r.connect(r.pinnedURL(), fitz.WithClientCertificate(cert, key))
		r.expectFailure(fitz.CodeAuthRejected, otherHash, r.pinnedURL(), fitz.WithClientCertificate(otherCert, otherKey))
	})
	t.Run("client CA", func(t *testing.T) {
		r := newRig(t)
		cert, key, _ := r.issue(t.TempDir(), devcert.Leaf{Name: "known", Client: true})
		b := r.startBroker(newClock(), "--tls-client-auth", "required", "--tls-client-ca", r.ca)
		r.connect(r.pinnedURL(), fitz.WithClientCertificate(cert, key))
		r.expectFailure(fitz.CodeConnRefused, "certificate required", r.pinnedURL())
		r.await("the failure is counted", func() bool { return r.metric(b, "fitz_tls_handshake_failures_total") == 1 })
	})
}

func TestCertificateIsReloaded(t *testing.T) {
	r, now := newRig(t), newClock()
	r.startBroker(now)
	before := r.connect(r.pinnedURL())
	_, _, r.pin = r.issue(r.dir, devcert.Leaf{Name: "renewed"})
	now.Advance(settings.FileCheckMs * time.Millisecond)
	r.connect(r.pinnedURL())
	_, err := before.Lease().Query(r.ctx, leaseRoute)
	r.must(err)
}

// sdkStream lets the SDK use a stream whose connection the test controls.
type sdkStream struct {
	*quicgo.Stream
	conn *quicgo.Conn
}

func (s sdkStream) LocalAddr() net.Addr  { return s.conn.LocalAddr() }
func (s sdkStream) RemoteAddr() net.Addr { return s.conn.RemoteAddr() }

// L-80. The broker's clock stands, so only QUIC's own idle timeout can end a session.
func TestSilentLossKeepsLeasesAndACloseFreesThem(t *testing.T) {
	r, now := newRig(t), newClock()
	b := r.startBroker(now)
	hold := func(endpoint *quicgo.Transport) *quicgo.Conn {
		// The broker takes a shorter idle timeout from the client, but not less than this.
		conn, err := r.dialFrom(endpoint, r.clientTLS(), &quicgo.Config{MaxIdleTimeout: 5 * time.Second})
		r.must(err)
		c := r.connect("fitz://quic", fitz.WithDialer(func(ctx context.Context, _, _ string) (net.Conn, error) {
			s, err := conn.OpenStreamSync(ctx)
			return sdkStream{s, conn}, err
		}))
		_, err = c.Lease().Acquire(r.ctx, leaseRoute, time.Hour, nil)
		r.must(err)
		return conn
	}
	r.must(hold(r.endpoint()).CloseWithError(0, ""))
	r.await("a close frees the lease", func() bool { return b.Load().Leases == 0 })

	vanishing := r.endpoint()
	hold(vanishing)
	r.must(vanishing.Close())
	r.await("the lease is retained or freed", func() bool { return r.metric(b, "fitz_sessions_retained") == 1 || b.Load().Leases == 0 })
	if b.Load().Leases != 1 {
		t.Fatal("an idle timeout has freed the lease")
	}
	now.Advance(bounds.SessionIdleMs * time.Millisecond)
	r.await("the lease ends when its holder must have noticed", func() bool { return b.Load().Leases == 0 })
}

// Invariant 4 and T-55, with more transfers than a ticket has sessions over TCP.
func TestEachTransferHasItsOwnStream(t *testing.T) {
	r := newRig(t)
	args, token := r.tokenAuth()
	b := r.startBroker(clock.System(), args...)
	c := r.connect(r.pinnedURL(), fitz.WithToken(token), fitz.WithLimits(fitz.Limits{Transfers: 100}))
	const route, most = "queue://acme/quic/files", bounds.SDKQUICTransferStreamsMax
	var uploads sync.WaitGroup
	var sources []*io.PipeWriter
	finish := sync.OnceFunc(func() {
		for _, source := range sources {
			_ = source.Close()
		}
		uploads.Wait()
	})
	defer finish()
	for n := 1; n <= most+2; n++ {
		from, source := io.Pipe()
		sources = append(sources, source)
		uploads.Go(func() {
			if _, err := c.Upload(r.ctx, route, from); err != nil {
				t.Error(err)
			}
			_ = from.Close()
		})
		_, err := source.Write(make([]byte, bounds.AttachmentBlockBytes+1)) // the last byte is read after CREATE
		r.must(err)
		if got, want := b.Status().Sessions.QUIC, uint64(1+min(n, most)); got != want {
			t.Fatalf("%d stalled uploads have %d sessions, want %d", n, got, want)
		}
	}
	data := bytes.Repeat([]byte("0123456789"), 300_000)
	moveOne := func() {
		file, err := c.Upload(r.ctx, route, bytes.NewReader(data))
		r.must(err)
		var got bytes.Buffer
		if r.must(c.Download(r.ctx, file, &got)); !bytes.Equal(got.Bytes(), data) {
			t.Error("the download differs")
		}
	}
	moveOne()
	finish()
	moveOne()
	if sessions, handshakes := b.Status().Sessions.QUIC, r.metric(b, "fitz_tls_handshakes_total"); sessions != 1+most || handshakes != 1 {
		t.Errorf("%d sessions after %v handshakes", sessions, handshakes)
	}
	r.must(c.Close())
	r.await("the client's end closes its connection", func() bool { return r.metric(b, "fitz_quic_connections") == 0 })
}

// W-16: a close must not discard what the broker has not read.
func TestNoticesBeforeACloseArrive(t *testing.T) {
	r := newRig(t)
	b := r.startBroker(clock.System())
	c := r.connect(r.pinnedURL())
	const notices = 200
	for range notices {
		r.must(c.Notice().Publish(r.ctx, "notice://acme/quic/a", make([]byte, 4000)))
	}
	r.must(c.Close())
	r.await("the session ends", func() bool { return b.Status().Sessions.QUIC == 0 })
	if got := r.metric(b, "fitz_records_received_total"); got < notices {
		t.Errorf("the broker has read %v records", got)
	}
}

func TestBlockedUDPIsOneClearErrorAndTheNextAddressIsTried(t *testing.T) {
	r := newRig(t)
	b := r.startBroker(newClock())
	silent, err := net.ListenPacket("udp", "127.0.0.1:0")
	r.must(err)
	defer silent.Close()
	blocked := "quic://" + r.pin + "@" + silent.LocalAddr().String()
	clear := "no answer over QUIC from " + silent.LocalAddr().String() + ": UDP may be blocked"
	r.expectFailure(fitz.CodeConnRefused, clear, blocked, fitz.WithLimits(fitz.Limits{ConnectTimeout: 100 * time.Millisecond}))
	r.expectFailure(fitz.CodeConnRefused, clear, blocked, fitz.WithLimits(fitz.Limits{ConnectTimeout: patience}))
	r.connect(blocked + ",fitzs://" + r.pin + "@" + b.Addresses()["tcp"])
	if sessions := b.Status().Sessions; sessions.TCP != 1 || sessions.QUIC != 0 {
		t.Errorf("%+v", sessions)
	}
	r.expectFailure(fitz.CodeConfigInvalid, "WithDialer", r.pinnedURL(), fitz.WithDialer(new(net.Dialer).DialContext))
}

func TestShutdownTellsClientsAndFreesThePort(t *testing.T) {
	r := newRig(t)
	b := r.startBroker(clock.System())
	c := r.connect(r.pinnedURL())
	lease, err := c.Lease().Acquire(r.ctx, leaseRoute, time.Hour, nil)
	r.must(err)
	unused := r.dial()
	r.await("both handshakes are complete", func() bool { return r.metric(b, "fitz_tls_handshakes_total") == 2 })
	b.Shutdown(r.ctx)
	r.await("both clients know", func() bool { return lease.Err() != nil && unused.Context().Err() != nil })
	if err := context.Cause(unused.Context()); !closedByPeer(err) {
		t.Errorf("the connection has ended with %v", err)
	}
	socket, err := net.ListenPacket("udp", r.address)
	r.must(err)
	r.must(socket.Close())
}

func TestListenerNeedsACertificateAndAFreePort(t *testing.T) {
	r := newRig(t)
	if _, err := config.LoadEmbedded([]string{"--quic", "localhost:0"}, nil); err == nil || !strings.Contains(err.Error(), "--quic: QUIC needs TLS") {
		t.Errorf("without a certificate: %v", err)
	}
	r.startBroker(newClock())
	secure := []string{"--quic", r.address, "--tls-cert", r.cert, "--tls-key", r.key}
	if _, err := config.LoadEmbedded(append(secure, "--tcp", r.address), nil); err != nil {
		t.Errorf("TCP with the same port number: %v", err)
	}
	c, err := config.LoadEmbedded(secure, nil)
	r.must(err)
	if _, err := broker.Start(r.ctx, c, broker.WithQUIC(Listen)); err == nil || !strings.Contains(err.Error(), "is in use; choose another with --quic") {
		t.Errorf("at a port in use: %v", err)
	}
	if _, err := broker.Start(r.ctx, c); err == nil || !strings.Contains(err.Error(), "only fitzd can listen for QUIC") {
		t.Errorf("in the embedded broker: %v", err)
	}
}
