package e2e_test

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/testenv/devcert"
)

// leading is a lifetime without a cluster. The test takes the place of its node.
type leading struct {
	t        *testing.T
	front    *broker.Front
	lifetime *broker.Lifetime
	deposed  atomic.Bool
}

func beginLeading(t *testing.T, c *config.Config) *leading {
	t.Helper()
	front, err := broker.OpenFront(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(front.Close)
	node := broker.Node{State: func() string { return adminapi.StatusStateReady }, Sample: func() {}}
	if err := front.Serve(node); err != nil {
		t.Fatal(err)
	}
	l := &leading{t: t, front: front}
	term := &broker.Term{Engine: store.Memory(1 << 30), MaySend: func() bool { return !l.deposed.Load() }}
	if l.lifetime, err = front.Begin(term); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.lifetime.Close)
	return l
}

// connect passes the lifetime a connection, and returns the client's end.
func (l *leading) connect(listener string) net.Conn {
	l.t.Helper()
	client, server := net.Pipe()
	l.t.Cleanup(func() { _ = client.Close() })
	if err := l.lifetime.Admit(l.t.Context(), listener, server); err != nil {
		l.t.Fatal(err)
	}
	return client
}

// status forwards a request for the status to an admin listener, without TLS.
func (l *leading) status(listener string) error {
	l.t.Helper()
	conn := l.connect(listener)
	dial := func(context.Context, string, string) (net.Conn, error) { return conn, nil }
	client := http.Client{Timeout: patience, Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	response, err := client.Get("http://localhost" + settings.AdminPathStatus)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		l.t.Fatalf("the status is answered with %s", response.Status)
	}
	return nil
}

// the front admits every address, so the limit has to hold in the lifetime.
func TestLifetimeLimitsTheConnectionsOfOnePeer(t *testing.T) {
	c := load(t, "--tcp=127.0.0.1:0", "--http=off", "--admin=127.0.0.1:0", "--limit=connections_per_address_max=1")
	l := beginLeading(t, c)
	rawclient.New(t, l.connect(settings.ListenerTCP.Name)).Connect()
	rawclient.New(t, l.connect(settings.ListenerTCP.Name)).ExpectReset()
	_, metrics := get(t, l.front.Addresses()[settings.ListenerAdmin.Name], settings.AdminPathMetrics, "")
	if !strings.Contains(metrics, "\nfitz_address_refusals_total 1\n") {
		t.Error("the second connection was not refused for its address")
	}
}

// CL-06: the admin interface needs the leader lease, as sessions do.
func TestDeposedLifetimeAnswersNoAdminRequest(t *testing.T) {
	l := beginLeading(t, load(t, "--tcp=127.0.0.1:0", "--http=off", "--admin=127.0.0.1:0"))
	if err := l.status(settings.ListenerAdmin.Name); err != nil {
		t.Fatal(err)
	}
	l.deposed.Store(true)
	if l.status(settings.ListenerAdmin.Name) == nil {
		t.Error("the request is answered without the leader lease")
	}
}

// The node that takes an admin request ends its TLS, so the lifetime must not expect a second handshake.
func TestLifetimeTakesForwardedAdminRequestsWithoutTLS(t *testing.T) {
	dir, pair := t.TempDir(), issue(t, authority(), devcert.Leaf{Name: "broker"})
	text := fmt.Sprintf(`{tcp: "127.0.0.1:0", http: off, admin: off, listeners: [
		{transport: admin, address: "127.0.0.1:0", tls: {cert: %q, key: %q}}]}`,
		filepath.Join(dir, certPEM), filepath.Join(dir, keyPEM))
	for name, content := range map[string][]byte{certPEM: pair.Cert, keyPEM: pair.Key, tlsConfig: []byte(text)} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c := load(t, "--config", filepath.Join(dir, tlsConfig))
	admin := slices.IndexFunc(c.Listeners, func(l config.Listener) bool { return l.TLS != nil })
	if err := beginLeading(t, c).status(c.Listeners[admin].Name); err != nil {
		t.Error(err)
	}
}

func TestBrokerAndFrontRefreshKeySets(t *testing.T) {
	type closer interface{ Close() }
	public := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)).Public().(ed25519.PublicKey)
	for name, open := range map[string]func(*config.Config, broker.Option) (closer, error){
		"broker": func(c *config.Config, o broker.Option) (closer, error) { return broker.Start(t.Context(), c, o) },
		"front":  func(c *config.Config, o broker.Option) (closer, error) { return broker.OpenFront(t.Context(), c, o) },
	} {
		t.Run(name, func(t *testing.T) {
			var fetches atomic.Int64
			issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				fetches.Add(1)
				fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, base64.RawURLEncoding.EncodeToString(public))
			}))
			defer issuer.Close()
			c := load(t, "--tcp=127.0.0.1:0", "--http=off", "--admin=off", "--auth=token", "--family=dev=1", "--jwks=i="+issuer.URL)
			now := clock.NewManual(time.Unix(1_700_000_000, 0))
			opened, err := open(c, broker.WithClock(now))
			if err != nil {
				t.Fatal(err)
			}
			defer opened.Close()
			eventually(t, "the key set is fetched only at the start", func() bool {
				now.Advance(time.Minute)
				return fetches.Load() > 1
			})
		})
	}
}
