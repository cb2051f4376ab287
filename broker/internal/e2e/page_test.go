package e2e_test

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/testenv/devcert"
)

func adminAddress(b *broker.Broker) string { return b.Addresses()[settings.ListenerAdmin.Name] }

// dialPage opens the WebSocket of the live page as a browser does.
func dialPage(t *testing.T, b *broker.Broker) *rawclient.Client {
	t.Helper()
	at := adminAddress(b)
	return rawclient.Upgrade(t, rawclient.Dial(t, rawclient.TCP, at).Conn, "Host: "+at, "Origin: http://"+at)
}

// pageHandshake returns the answer to that handshake with other header lines.
func pageHandshake(t *testing.T, b *broker.Broker, header ...string) *http.Response {
	t.Helper()
	at := adminAddress(b)
	c := rawclient.Dial(t, rawclient.TCP, at)
	defer func() { _ = c.Conn.Close() }()
	return c.Handshake(append([]string{"Host: " + at, "Origin: http://" + at}, header...)...)
}

// expectReadOnly expects of a session that would have every permission elsewhere that it can read, and begin no change.
func expectReadOnly(t *testing.T, c *rawclient.Client) {
	t.Helper()
	const keys, queue, stream, schedule = "kv://r/a/k", "queue://r/a/k", "stream://r/a/k", "schedule://r/a/k/x"
	for _, r := range []struct {
		typ     wire.MessageType
		value   rawclient.Encoder
		refusal wire.Code
	}{
		{wire.TypeLeaseAcquire, acquire("page", 0), wire.CodeLeaseUnauthorized},
		{wire.TypeNoticePublish, &wire.NoticePublishRequest{Route: "notice://r"}, wire.CodeNoticeUnauthorized},
		{wire.TypeRPCSubscribeWorker, &wire.RPCSubscribeWorkerRequest{Pattern: "rpc://r", MaxConcurrent: 1}, wire.CodeRPCUnauthorized},
		{wire.TypeKVBegin, &wire.KVBeginRequest{Route: keys, Mode: wire.KVTxModeReadWrite}, wire.CodeKVUnauthorized},
		{wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: queue}, wire.CodeQueueUnauthorized},
		{wire.TypeQueueReserve, &wire.QueueReserveRequest{Selector: queue, Reservation: 60}, wire.CodeQueueUnauthorized},
		{wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: stream}, wire.CodeStreamUnauthorized},
		{wire.TypeScheduleCreate, &wire.ScheduleCreateRequest{Route: schedule, Cron: "* * * * *"}, wire.CodeScheduleUnauthorized},
		{wire.TypeScheduleSubscribe, &wire.ScheduleSubscribeRequest{Selector: schedule}, wire.CodeScheduleUnauthorized},
	} {
		c.Request(1, r.typ, r.value)
		c.ExpectRefusal(1, r.typ, r.refusal)
	}
	c.Request(0, wire.TypeRPCCall, &wire.RPCCallRequest{CallID: [16]byte{1}, Route: "rpc://r"})
	if value := c.Expect(0, wire.TypeRPCResponse); !strings.Contains(string(value), wire.TextPermissionDenied) {
		t.Errorf("a call is answered with %q", value)
	}
	if page := list(t, c, wire.LeaseListRequest{Selector: "lease://r/**"}); len(page.Items) != 1 || page.Items[0].OwnerID != "holder" {
		t.Errorf("the listing has %+v", page.Items)
	}
}

// the broker lets the session of a page change nothing.
func TestPageIsReadOnly(t *testing.T) {
	b := start(t)
	holder, page := rawclient.Dial(t, rawclient.TCP, address(b, rawclient.TCP)), dialPage(t, b)
	holder.Connect()
	holder.Request(1, wire.TypeLeaseAcquire, acquire("holder", 0))
	expectGrant(t, holder, 1, wire.LeaseGrantKindAcquired)
	page.Connect()
	expectReadOnly(t, page)

	unannounced := dialPage(t, b) // an anonymous session needs no CONNECT
	unannounced.Request(0, wire.TypeLeaseAcquire, acquire("page", 0))
	unannounced.ExpectRefusal(0, wire.TypeLeaseAcquire, wire.CodeLeaseUnauthorized)
}

// with tokens it needs one, and has of it the family and what it may read.
func TestPageWithTokens(t *testing.T) {
	b := startGuarded(t, "dev=1,ops=2")
	for family, owner := range map[string]string{"dev": "stranger", "ops": "holder"} {
		c := rawclient.Dial(t, rawclient.TCP, address(b, rawclient.TCP))
		enter(t, c, family, "lease://**")
		c.Request(1, wire.TypeLeaseAcquire, acquire(owner, 0))
		expectGrant(t, c, 1, wire.LeaseGrantKindAcquired)
	}
	page := dialPage(t, b)
	enter(t, page, "ops", "lease://r/**", "notice://**", "rpc://**", "kv://**", "queue://**", "stream://**", "schedule://**")
	expectReadOnly(t, page)
	page.Request(1, wire.TypeLeaseList, &wire.LeaseListRequest{Selector: "lease://**"})
	page.ExpectRefusal(1, wire.TypeLeaseList, wire.CodeLeaseUnauthorized)

	without := dialPage(t, b)
	without.Request(0, wire.TypeLeaseQuery, &wire.LeaseQueryRequest{Route: route})
	without.ExpectClose(wire.CloseConnectRequired)
}

// no other web page gets a session, neither from its own origin nor by a name of its own for this machine.
func TestPageHostAndOrigin(t *testing.T) {
	b := start(t, "--"+settings.SettingWebsocketOrigins.Flag, "http://app.example")
	_, port, _ := strings.Cut(adminAddress(b), ":")
	for _, test := range []struct {
		header []string
		want   int
	}{
		{nil, http.StatusSwitchingProtocols},
		{[]string{"Origin:"}, http.StatusSwitchingProtocols},
		{[]string{"Host: localhost:" + port, "Origin: http://localhost:" + port}, http.StatusSwitchingProtocols},
		{[]string{"Host: evil.example:" + port, "Origin: http://evil.example:" + port}, http.StatusForbidden},
		{[]string{"Origin: http://evil.example"}, http.StatusForbidden},
		{[]string{"Origin: http://app.example"}, http.StatusForbidden},
		{[]string{"Origin: http://127.0.0.1:1"}, http.StatusForbidden},
		{[]string{"Origin: null"}, http.StatusForbidden},
	} {
		if got := pageHandshake(t, b, test.header...).StatusCode; got != test.want {
			t.Errorf("%q: %d, want %d", test.header, got, test.want)
		}
	}
	if n := metric(t, b, "fitz_admin_refusals_total", "origin"); n != 4 {
		t.Errorf("%v origins were counted", n)
	}
}

// where there is an admin token the files load without it, and nothing else does.
func TestPageWithAdminToken(t *testing.T) {
	const token = "right/+token=="
	b := start(t, "--admin-token-file", tokenIn(t, token))
	offer := func(token string) string {
		return "Sec-WebSocket-Protocol: bearer, " + base64.RawURLEncoding.EncodeToString([]byte(token))
	}
	for header, want := range map[string]int{
		"Authorization:": http.StatusUnauthorized, offer(""): http.StatusUnauthorized, offer("wrong"): http.StatusUnauthorized,
		offer(token): http.StatusSwitchingProtocols, "Authorization: Bearer " + token: http.StatusSwitchingProtocols,
	} {
		if got := pageHandshake(t, b, header).StatusCode; got != want {
			t.Errorf("%q: %d, want %d", header, got, want)
		}
	}
	if chosen := pageHandshake(t, b, offer(token)).Header.Get("Sec-WebSocket-Protocol"); chosen != "bearer" {
		t.Errorf("the subprotocol is %q", chosen)
	}
	for path, want := range map[string]int{
		settings.AdminPathPage: http.StatusOK, settings.AdminPathPageScript: http.StatusOK, settings.AdminPathPageStyle: http.StatusOK,
		settings.AdminPathPageIcon: http.StatusOK, settings.AdminPathPageAccess: http.StatusUnauthorized,
	} {
		response := asked(t, adminAddress(b), path, "")
		if _ = response.Body.Close(); response.StatusCode != want {
			t.Errorf("%s: %d, want %d", path, response.StatusCode, want)
		}
	}
}

// The page may load only its own files, and has no script or style in its document.
func TestPagePolicy(t *testing.T) {
	response := asked(t, adminAddress(start(t)), settings.AdminPathPage, "")
	document, err := io.ReadAll(response.Body)
	if _ = response.Body.Close(); err != nil {
		t.Fatal(err)
	}
	policy := response.Header.Get("Content-Security-Policy")
	strict := regexp.MustCompile(`^default-src 'none'(; [a-z-]+ '(none|self|script)')+$`)
	if !strict.MatchString(policy) || !strings.Contains(policy, "frame-ancestors 'none'") {
		t.Errorf("the policy is %q", policy)
	}
	if found := regexp.MustCompile(`<script[^>]*>[^<]|<style| (style|on[a-z]+)=|//`).Find(document); found != nil {
		t.Errorf("the document has %q", found)
	}
}

// the page has the authentication of the strictest WebSocket listener, or no session.
func TestPageFollowsTheWebSocketListeners(t *testing.T) {
	dir := t.TempDir()
	files := &secured{tb: t, dir: dir}
	pair := issue(t, authority(), devcert.Leaf{Name: "broker"})
	files.write(certPEM, pair.Cert)
	files.write(keyPEM, pair.Key)
	files.write(caPEM, authority().PEM())
	files.write("secret", []byte(tokenSecret))
	tokens := fmt.Sprintf("auth: anonymous\nadmin_open_reads: true\nhmac_secret_file: %q\nfamily_map: {dev: 1}\n", files.path("secret"))
	certificates := fmt.Sprintf(", tls: {cert: %q, key: %q, client_ca: %q, client_auth: %s}",
		files.path(certPEM), files.path(keyPEM), files.path(caPEM), config.ClientAuthRequired)
	listener := func(transport, more string) string {
		return fmt.Sprintf("  - {transport: %s, address: \"127.0.0.1:0\"%s}\n", transport, more)
	}
	for name, test := range map[string]struct{ listeners, more, want string }{
		"anonymous beside tokens over TCP": {listener("websocket", "") + listener("tcp", ", auth: token"), tokens, adminapi.PageAccessAuthAnonymous},
		"one of two with tokens":           {listener("websocket", "") + listener("websocket", ", auth: token"), tokens, adminapi.PageAccessAuthToken},
		"none":                             {listener("tcp", ""), "", adminapi.PageAccessAuthNone},
		"one of two with certificates":     {listener("websocket", "") + listener("websocket", certificates), "", adminapi.PageAccessAuthNone},
	} {
		t.Run(name, func(t *testing.T) {
			files.write(tlsConfig, []byte(test.more+"listeners:\n"+test.listeners))
			b := start(t, "--config", filepath.Join(dir, tlsConfig), "--http", config.AddressOff)
			response := asked(t, adminAddress(b), settings.AdminPathPageAccess, "")
			var access adminapi.PageAccess
			err := json.NewDecoder(response.Body).Decode(&access)
			_ = response.Body.Close()
			none := test.want == adminapi.PageAccessAuthNone
			if err != nil || access.Auth != test.want || (access.Problem != "") != none {
				t.Errorf("%+v, %v", access, err)
			}
			if got := pageHandshake(t, b).StatusCode; (got == http.StatusServiceUnavailable) != none {
				t.Errorf("the handshake is answered with %d", got)
			}
		})
	}
}

// an admin listener that requires the same client certificates has sessions, also over TLS.
func TestPageWithClientCertificates(t *testing.T) {
	s := secure(t, fmt.Sprintf(", client_ca: %q, client_auth: %s", caPEM, config.ClientAuthRequired))
	certificate, err := issue(t, authority(), devcert.Leaf{Name: "operator", Client: true}).TLS()
	if err != nil {
		t.Fatal(err)
	}
	shown := trusting()
	shown.Certificates = append(shown.Certificates, certificate)
	rawclient.Upgrade(t, tls.Client(s.plain("admin"), shown), "Host: "+s.at("admin"), "Origin: https://"+s.at("admin")).Connect()
}

// A-39, W-38: pages count as the connections of clients do, and leave the admin interface its own.
func TestPagesCountAsClients(t *testing.T) {
	const most = bounds.AdminConnectionsMax + 1
	b := start(t, "--limit", fmt.Sprintf("connections_max=%d", most))
	var page *rawclient.Client
	for range most {
		page = dialPage(t, b)
		page.Connect()
	}
	if got := pageHandshake(t, b).StatusCode; got != http.StatusServiceUnavailable {
		t.Errorf("one more is answered with %d", got)
	}
	_ = page.Conn.Close()
	eventually(t, "a free place", func() bool { return metric(t, b, "fitz_connections") == most-1 })
	dialPage(t, b)
	eventually(t, "a page without a first record", func() bool { return b.Load().Preauth == 1 })
}

// A-39, W-37: a page gets GOAWAY, and no new one a session, although the admin listener stays open.
func TestPageDrains(t *testing.T) {
	b := start(t)
	page := dialPage(t, b)
	page.Connect()
	page.Negotiate()
	ctx, hurry := context.WithCancel(context.Background())
	defer hurry()
	go b.Shutdown(ctx)
	page.Expect(0, wire.TypeGoaway)
	if got := pageHandshake(t, b).StatusCode; got != http.StatusServiceUnavailable {
		t.Errorf("a new page is answered with %d", got)
	}
	hurry()
	page.ExpectClose(wire.CloseGoingAway)
}
