package cluster_test

import (
	"cmp"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/devtoken"
	"github.com/fitzwire/fitz/internal/testenv/devcert"
)

const (
	secret       = "the-secret-of-jwts-and-the-admin-token-0123456789"
	mismatchCode = "cluster.listener_mismatch"
)

// logLines is a node's log.
type logLines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logLines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logLines) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), text)
}

// reconfigure gives all nodes a listener on port 1 and an admin listener on port 2, and then restarts
// one follower with another listener on port 1.
func (w *world) reconfigure(before, after config.Listener) (leader, follower *node) {
	env := map[string]string{settings.SettingHmacSecret.Env: secret}
	keyed, _, err := config.Load([]string{"--auth", "token", "--family", "acme=1"}, func(name string) string { return env[name] }, io.Discard)
	w.must(err)
	w.limits = func(c *config.Config) { c.Auth, c.AdminToken = keyed.Auth, secret }
	before.Name, after.Name = cmp.Or(before.Name, "listed"), "listed"
	w.listeners = []config.Listener{before, {Name: "admin", Transport: config.TransportAdmin}}
	w.found("a", "b", "c")
	leader = w.leader()
	follower = w.others(leader)[0]
	w.stop(follower)
	w.listeners[0] = after
	w.start(follower)
	w.awaitWhole()
	return leader, follower
}

func (w *world) dialAddress(ctx context.Context, _, address string) (net.Conn, error) {
	return (&host{network: w.net, name: "client"}).Dial(ctx, address)
}

func (w *world) tryConnect(url string, options ...fitz.Option) error {
	c, err := fitz.Connect(background, url, append(options, fitz.WithClock(trueClock{time.Now()}), fitz.WithDialer(w.dialAddress))...)
	if err != nil {
		return err
	}
	return c.Close()
}

func (w *world) expectAnswer(url string, secure *tls.Config, status int, text string) {
	w.Helper()
	request, err := http.NewRequest(http.MethodGet, url, nil)
	w.must(err)
	request.Header.Set("Authorization", "Bearer "+secret)
	response, err := (&http.Transport{DialContext: w.dialAddress, TLSClientConfig: secure, DisableKeepAlives: true}).RoundTrip(request)
	w.must(err)
	defer response.Body.Close()
	if body, _ := io.ReadAll(response.Body); response.StatusCode != status || !strings.Contains(string(body), text) {
		w.Errorf("%s: %s: %s", url, response.Status, body)
	}
}

// certify returns a listener's TLS, and that of a client without a certificate.
func (w *world) certify() (config.TLS, *tls.Config) {
	dir, server := w.TempDir(), config.TLS{MinVersion: config.TLS12, ClientAuth: config.ClientAuthNone}
	authority, err := devcert.New("test")
	w.must(err)
	pair, err := authority.Issue(devcert.Leaf{Hosts: []string{"a", "b", "c"}})
	w.must(err)
	server.CertFile, server.KeyFile, err = pair.Write(dir)
	w.must(err)
	return server, &tls.Config{RootCAs: authority.Pool()}
}

func listenerWith(transport, auth string, secure *config.TLS) config.Listener {
	return config.Listener{Transport: transport, Auth: auth, TLS: secure}
}

func TestWeakerListenerOfTheLeaderAdmitsNobody(t *testing.T) {
	const tcp, ws = config.TransportTCP, config.TransportWebSocket
	for _, c := range []struct {
		transport, scheme, reason string // the client suits the leader's listener
		change                    func(before, after *config.Listener, secure config.TLS)
	}{
		{tcp, "tcp", "has auth", func(_, l *config.Listener, _ config.TLS) { l.Auth = config.AuthToken }},
		{ws, "ws", "has auth", func(_, l *config.Listener, _ config.TLS) { l.Auth = config.AuthToken }},
		{ws, "ws", "has transport", func(_, l *config.Listener, _ config.TLS) { l.Transport = tcp }},
		{config.TransportAdmin, "ws", "has transport", func(_, l *config.Listener, _ config.TLS) { l.Transport = ws }},
		{tcp, "tcp", "has no listener", func(l, _ *config.Listener, _ config.TLS) { l.Name = "another" }},
		{tcp, "tcp", "has tls", func(_, l *config.Listener, secure config.TLS) { l.TLS = &secure }},
		{tcp, "tls", "has client_auth", func(before, after *config.Listener, secure config.TLS) {
			before.TLS, after.TLS = new(secure), new(secure)
			after.TLS.ClientAuth, after.TLS.ClientCAFile = config.ClientAuthRequired, secure.CertFile
		}},
	} {
		t.Run(c.transport+" "+c.reason, func(t *testing.T) {
			simulate(t, 1, func(w *world) {
				server, client := w.certify()
				before := listenerWith(c.transport, config.AuthAnonymous, nil)
				after := before
				c.change(&before, &after, server)
				leader, follower := w.reconfigure(before, after)
				var options []fitz.Option
				if before.TLS != nil {
					options = append(options, fitz.WithTLSConfig(client))
				}
				for range 3 {
					if err := w.tryConnect(c.scheme+"://"+follower.name+":1", options...); fitz.CodeOf(err) != "conn.refused" {
						w.Fatalf("connecting through the follower: %v", err)
					}
				}
				for _, n := range []*node{leader, follower} {
					if count := n.log.count(c.reason); count != 1 {
						w.Errorf("node %s has logged the reason %d times", n.name, count)
					}
				}
				w.connect("client of another listener", follower)
			})
		})
	}
}

func TestTokensAreSwitchedOnWithoutLockingClientsOut(t *testing.T) {
	simulate(t, 1, func(w *world) {
		old, strict := w.reconfigure(
			listenerWith(config.TransportTCP, config.AuthAnonymous, nil), listenerWith(config.TransportTCP, config.AuthToken, nil))
		token, err := devtoken.Mint([]byte(secret), devtoken.Claims{
			Subject: "test", Audience: []string{"fitz"}, Expires: time.Now().Add(time.Hour), Family: "acme", Permissions: []string{"kv://**#*"},
		})
		w.must(err)
		url := func(n *node) string { return "tcp://" + n.name + ":1" }
		w.must(w.tryConnect(url(strict)+","+url(old), fitz.WithToken(token)))
		_, err = old.HandOver(strict.name)
		w.must(err)
		w.awaitLeader(old)
		for _, n := range w.running() {
			w.must(w.tryConnect(url(n), fitz.WithToken(token)))
			if err := w.tryConnect(url(n)); fitz.CodeOf(err) != "auth.rejected" {
				w.Errorf("node %s, without a token: %v", n.name, err)
			}
		}
	})
}

//
func TestSessionThroughAFollowerEndsWithItsToken(t *testing.T) {
	simulate(t, 1, func(w *world) {
		strict := listenerWith(config.TransportTCP, config.AuthToken, nil)
		_, follower := w.reconfigure(strict, strict)
		expires := time.Now().Add(time.Minute).Truncate(time.Second)
		token, err := devtoken.Mint([]byte(secret), devtoken.Claims{
			Subject: "test", Audience: []string{"fitz"}, Expires: expires, Family: "acme", Permissions: []string{"kv://**#*"},
		})
		w.must(err)
		c, err := fitz.Connect(background, "tcp://"+follower.name+":1",
			fitz.WithToken(token), fitz.WithClock(trueClock{time.Now()}), fitz.WithDialer(w.dialAddress))
		w.must(err)
		defer c.Close()
		time.Sleep(time.Until(expires) - time.Second)
		if status := c.Status(); status.State != fitz.ConnReady {
			w.Errorf("before the expiry: %+v", status)
		}
		time.Sleep(15 * time.Second)
		if status := c.Status(); fitz.CodeOf(status.Reason) != "auth.rejected" {
			w.Errorf("after the expiry: %+v", status)
		}
	})
}

func TestMismatchClosesTheLivePageButNotTheAdminAPI(t *testing.T) {
	simulate(t, 1, func(w *world) {
		server, client := w.certify()
		leader, follower := w.reconfigure(
			listenerWith(config.TransportWebSocket, config.AuthAnonymous, nil), listenerWith(config.TransportWebSocket, config.AuthToken, &server))
		w.expectAnswer("https://"+follower.name+":1/ws", client, http.StatusServiceUnavailable, mismatchCode)
		w.expectAnswer("https://"+follower.name+":1/readyz", client, http.StatusServiceUnavailable, mismatchCode)
		for _, probe := range []string{settings.AdminPathLivez, settings.AdminPathHealthz} {
			w.expectAnswer("https://"+follower.name+":1"+probe, client, http.StatusOK, "ok")
		}
		for _, n := range w.others(leader) {
			admin := "http://" + n.name + ":2"
			w.expectAnswer(admin+settings.AdminPathStatus, nil, http.StatusOK, "ready")
			if n == follower {
				w.expectAnswer(admin+settings.AdminPathPageSession, nil, http.StatusServiceUnavailable, mismatchCode)
			} else { // the leader answers, and misses the upgrade's headers
				w.expectAnswer(admin+settings.AdminPathPageSession, nil, http.StatusBadRequest, "")
			}
		}
	})
}
