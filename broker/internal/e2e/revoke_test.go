package e2e_test

import (
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/revocation"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/devtoken"
)

const rootToken = "the-root-admin-token"

// controlled is a broker with JWTs, an admin token and the families dev and ops, whose data
// outlasts it.
type controlled struct {
	*broker.Broker
	t      *testing.T
	clock  *clock.Manual
	log    *logged
	config *config.Config
	data   store.Engine
}

func newControlled(t *testing.T, args ...string) *controlled {
	t.Helper()
	environment := map[string]string{
		"FITZ_JWT_HMAC_SECRET": tokenSecret, "FITZ_ROUTE_FAMILY_MAP": "dev=1,ops=2", "FITZ_FAMILIES": "2", "FITZ_ADMIN_TOKEN": rootToken,
	}
	args = append([]string{
		"--tcp", "127.0.0.1:0", "--http", "127.0.0.1:0", "--admin", "127.0.0.1:0", "--auth", "token",
		"--limit", "session_idle_ms=1h", "--limit", "heartbeat_ms=10m",
	}, args...)
	c, _, err := config.Load(args, func(name string) string { return environment[name] }, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	w := &controlled{t: t, clock: clock.NewManual(successionStart), log: &logged{}, config: c, data: store.Memory(1 << 30)}
	w.start()
	return w
}

func (w *controlled) start(options ...broker.Option) {
	w.t.Helper()
	b, err := broker.Start(w.t.Context(), w.config, append(options, newReplica(w.data).option(), broker.WithClock(w.clock), w.log.option())...)
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(b.Close)
	w.Broker = b
}

func (w *controlled) jwt(family, subject, id string, life time.Duration, permissions ...string) []byte {
	if permissions == nil {
		permissions = []string{"lease://**"}
	}
	token, err := devtoken.Mint([]byte(tokenSecret), devtoken.Claims{
		Subject: subject, ID: id, Audience: []string{"fitz"}, Expires: w.clock.Wall().Add(life), Family: family, Permissions: permissions,
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return []byte(token)
}

// knock sends CONNECT and CLIENT_HELLO over a new WebSocket.
func (w *controlled) knock(token []byte) *rawclient.Client {
	c := rawclient.Dial(w.t, rawclient.WebSocket, address(w.Broker, rawclient.WebSocket))
	hello := &wire.ClientHello{}
	hello.SetCapabilities(wire.AnnouncedCapabilities)
	c.Send(rawclient.Record(wire.TypeConnect, token), rawclient.Encode(w.t, wire.TypeClientHello, hello))
	return c
}

func (w *controlled) signIn(token []byte) *rawclient.Client {
	w.t.Helper()
	c := w.knock(token)
	c.Expect(0, wire.TypeServerHello)
	c.Sync(1)
	return c
}

func (w *controlled) expectRevoked(token []byte) {
	w.t.Helper()
	var goaway wire.Goaway
	c := w.knock(token)
	err := goaway.DecodeValue(c.Expect(0, wire.TypeGoaway))
	if _ = c.Conn.Close(); err != nil || goaway.Code != wire.CodeTokenNotAccepted || goaway.Reason != "token revoked" {
		w.t.Errorf("%+v, %v", goaway, err)
	}
}

// request sends an admin request with the method of its path.
func (w *controlled) request(token, target string) *http.Response {
	w.t.Helper()
	path, _, _ := strings.Cut(target, "?")
	request, err := http.NewRequest(strings.ToUpper(methodOf(path)), "http://"+adminAddress(w.Broker)+target, nil)
	if err != nil {
		w.t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+token)
	response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(request)
	if err != nil {
		w.t.Fatal(err)
	}
	return response
}

// expect sends an admin request, and returns the body of an answer with that status.
func (w *controlled) expect(status int, token, target string) string {
	w.t.Helper()
	response := w.request(token, target)
	body, err := io.ReadAll(response.Body)
	if err = errors.Join(err, response.Body.Close()); err != nil || response.StatusCode != status {
		w.t.Fatalf("%s: %d %s, %v; want %d", target, response.StatusCode, body, err, status)
	}
	return string(body)
}

func revocationOf(claim, value string) string {
	return "?family=1&claim=" + claim + "&value=" + url.QueryEscape(value)
}

// revoke revokes in family 1, and returns the number of closed sessions.
func (w *controlled) revoke(claim, value string) uint64 {
	w.t.Helper()
	var revoked adminapi.Revoked
	body := w.expect(http.StatusOK, rootToken, settings.AdminPathRevocationAdd+revocationOf(claim, value))
	if err := json.Unmarshal([]byte(body), &revoked); err != nil {
		w.t.Fatal(err)
	}
	return revoked.Sessions
}

// without recheck_access
func TestRevocationClosesSessionsAndKeepsThemOut(t *testing.T) {
	subject := strings.Repeat("long ", 100) // more than the listing of sessions keeps
	for claim, value := range map[string]string{"sub": subject, "jti": "leaked"} {
		t.Run(claim, func(t *testing.T) {
			w := newControlled(t, "--recheck-access=false")
			token := w.jwt("dev", subject, "leaked", time.Hour)
			main := w.signIn(token)
			var reply wire.AttachmentTicketReply
			main.Request(1, wire.TypeAttachmentTicket, &wire.AttachmentTicketRequest{})
			if err := reply.DecodeValue(main.Expect(1, wire.TypeAttachmentTicket)); err != nil {
				t.Fatal(err)
			}
			second := w.signIn([]byte(reply.Ticket))
			spared := []*rawclient.Client{
				w.signIn(w.jwt("ops", subject, "leaked", time.Hour)), w.signIn(w.jwt("dev", subject+"x", "other", time.Hour)),
			}
			if closed := w.revoke(claim, value); closed != 2 {
				t.Errorf("%d sessions are closed", closed)
			}
			main.ExpectClose(wire.CloseAccessWithdrawn)
			second.ExpectGone()
			for _, c := range spared {
				c.Sync(2)
				_ = c.Conn.Close()
			}
			w.expectRevoked(token)

			w.Close()
			w.start()
			w.expectRevoked(token)
			w.Close()
			w.start(broker.WithFailover(w.clock.Now()))
			w.expectRevoked(token)

			w.expect(http.StatusOK, rootToken, settings.AdminPathRevocationRemove+revocationOf(claim, value))
			w.signIn(token)
		})
	}
}

//
func TestWorkerWithOneMinuteTokensHoldsALeaseUntilItIsRevoked(t *testing.T) {
	w := newControlled(t)
	issued := 0
	fresh := func() []byte {
		issued++
		return w.jwt("dev", "worker", strings.Repeat("i", issued), time.Minute)
	}
	c := w.signIn(fresh())
	c.Request(1, wire.TypeLeaseAcquire, acquire("worker", 0))
	renewal := &wire.LeaseRenewRequest{
		Route: route, OwnerID: "worker", FencingToken: expectGrant(t, c, 1, wire.LeaseGrantKindAcquired).FencingToken, TTL: 30,
	}
	for range 5 * 60 {
		w.clock.Advance(time.Second)
		c.Request(2, wire.TypeLeaseRenew, renewal)
		got := c.Receive()
		if got.Type == wire.TypeTokenNeeded {
			got = c.Receive()
			c.Send(rawclient.Record(wire.TypeNewToken, fresh()))
			c.Sync(2)
		}
		var reply wire.LeaseRenewReply
		if err := reply.DecodeValue(got.Value); got.Type != wire.TypeLeaseRenew || err != nil {
			t.Fatalf("%+v, %v", got, err)
		}
		renewal.FencingToken = reply.FencingToken
	}
	if issued < 6 || w.Status().Leases.Held != 1 {
		t.Fatalf("%d tokens, %+v", issued, w.Status().Leases)
	}
	if w.revoke("jti", "i") != 0 || w.revoke("sub", "worker") != 1 {
		t.Error("the session has the id of its first JWT, or is not closed")
	}
	_ = c.TryRaw(c.Framed(rawclient.Encode(t, wire.TypeLeaseRenew, renewal))) // the connection may be gone
	c.ExpectClose(wire.CloseAccessWithdrawn)
	w.clock.Advance(withdrawalLimit)
	w.expectRevoked(fresh())
}

//
func TestSessionCannotChangeToARevokedToken(t *testing.T) {
	w := newControlled(t)
	c := w.signIn(w.jwt("dev", "worker", "first", time.Minute))
	w.revoke("jti", "leaked")
	w.clock.Advance(30 * time.Second)
	c.Expect(0, wire.TypeTokenNeeded)
	c.Send(rawclient.Record(wire.TypeNewToken, w.jwt("dev", "worker", "leaked", time.Hour)))
	c.Sync(2)
	w.clock.Advance(2 * time.Second)
	var needed wire.TokenNeeded
	if err := needed.DecodeValue(c.Expect(0, wire.TypeTokenNeeded)); err != nil || needed.Reason != "token revoked" {
		t.Fatalf("%+v, %v", needed, err)
	}
	c.Send(rawclient.Record(wire.TypeNewToken, w.jwt("dev", "worker", "second", time.Hour)))
	c.Sync(3)
	if closed := w.revoke("jti", "second"); closed != 1 {
		t.Errorf("%d sessions are closed", closed)
	}
}

// checkRevocations gets every answer of the three paths.
func (d *described) checkRevocations() {
	w := newControlled(d.t)
	list, add, remove := settings.AdminPathRevocations, settings.AdminPathRevocationAdd, settings.AdminPathRevocationRemove
	target := revocationOf("sub", "mailer")
	d.check(add, w.request(rootToken, add+target+"&seconds=60"), false)
	d.check(list, w.request(rootToken, list+"?family=1"), false)
	d.check(remove, w.request(rootToken, remove+target), true)
	d.check(remove, w.request(rootToken, remove+target), true)
	for _, wrong := range []string{
		target + "&seconds=0", target + "&for=1", revocationOf("aud", "x"), revocationOf("sub", ""),
		revocationOf("sub", strings.Repeat("x", 1025)), "?family=3&claim=sub&value=x",
	} {
		w.expect(http.StatusBadRequest, rootToken, add+wrong)
	}

	w.Close()
	without, err := broker.Start(d.t.Context(), w.config, broker.WithDisk(func() (store.Engine, error) { return nil, store.ErrUnwritable }))
	if err != nil {
		d.t.Fatal(err)
	}
	defer without.Close()
	w.Broker = without
	for _, path := range []string{list, add, remove} {
		d.check(path, w.request(rootToken, path), true)
		d.check(path, w.request(rootToken, path+target), false)
	}

	full := admin.Options{Port: 4192, Token: func() string { return rootToken }}
	full.Revocations.Add = func(revocation.Target, time.Duration) (adminapi.Revoked, error) {
		return adminapi.Revoked{}, revocation.ErrFull
	}
	request, recorder := httptest.NewRequest(http.MethodPost, "http://localhost:4192"+add+target, nil), httptest.NewRecorder()
	request.Header.Set("Authorization", "Bearer "+rootToken)
	admin.Handler(full).ServeHTTP(recorder, request)
	d.check(add, recorder.Result(), true)
}

func (l *logged) option() broker.Option { return broker.WithLog(slog.New(slog.NewTextHandler(l, nil))) }
