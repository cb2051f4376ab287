package e2e_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// tokenOf returns the admin token of a role for a family, or for "all".
func tokenOf(role, family string) string { return "secret-of-the-" + role + "-for-" + family }

// withRoles starts a broker that has a token of each role for all families, and another for family
// 2.
func withRoles(t *testing.T, args ...string) (w *controlled, file string) {
	var lines bytes.Buffer
	for _, role := range settings.AdminRoles {
		for _, family := range []string{"all", "2"} {
			fmt.Fprintln(&lines, role+"."+family, role, family, tokenOf(role, family))
		}
	}
	file = filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(file, lines.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	return newControlled(t, append(args, "--admin-tokens-file", file)...), file
}

// denies reports whether a request is rejected for the role or family of its token.
func (w *controlled) denies(token, target string) bool {
	response := w.request(token, target)
	body, _ := io.ReadAll(response.Body) // only that of a rejection matters
	_ = response.Body.Close()
	if response.StatusCode == http.StatusUnauthorized {
		w.t.Fatalf("%s: %s", target, body)
	}
	return response.StatusCode == http.StatusForbidden && strings.Contains(string(body), "token.forbidden")
}

//
func TestEveryPathHasItsLeastRole(t *testing.T) {
	w, _ := withRoles(t)
	for path, role := range map[string]string{
		settings.AdminPathMetrics: "metrics", settings.AdminPathStatus: "viewer", settings.AdminPathQueues: "viewer",
		settings.AdminPathKVKeys: "operator", settings.AdminPathQueuePurge: "operator", settings.AdminPathRevocationAdd: "operator",
		settings.AdminPathBackup: "admin", settings.AdminPathClusterHandover: "admin", settings.AdminPathRevocationRemove: "admin",
	} {
		if got := settings.AdminPaths[path].Role; got != role {
			t.Errorf("%s needs %q, want %s", path, got, role)
		}
	}
	for name, path := range settings.AdminPaths {
		for rank, role := range settings.AdminRoles {
			want := rank < slices.Index(settings.AdminRoles, path.Role)
			if got := w.denies(tokenOf(role, "all"), name); got != want || path.Guarded && rank < 2 && !got {
				t.Errorf("%s, %s: denied %t", name, role, got)
			}
		}
		if w.denies(rootToken, name) {
			t.Errorf("%s is denied to admin_token", name)
		}
	}
	w.expect(http.StatusNotFound, tokenOf("metrics", "2"), "/nothing")
}

//
func TestTokenForOneFamilyNeitherSeesNorChangesAnother(t *testing.T) {
	w, _ := withRoles(t)
	token := tokenOf("admin", "2")
	for name, path := range settings.AdminPaths {
		if path.Open || path.Scoped {
			continue
		}
		if denied := w.denies(token, name+"?family=2"); denied == slices.Contains(path.Parameters, "family") {
			t.Errorf("%s in its own family: denied %t", name, denied)
		}
		for _, query := range []string{"family=1", "family=2&family=1", "family=1&family=2", "f%61mily=1", "family="} {
			if !w.denies(token, name+"?"+query) {
				t.Errorf("%s?%s is served", name, query)
			}
		}
	}
	w.signIn(w.jwt("dev", "theirs", "", time.Hour))
	w.signIn(w.jwt("ops", "ours", "", time.Hour))
	for _, query := range []string{"", "?family=1;", "?family=%zz"} {
		if body := w.expect(http.StatusOK, token, settings.AdminPathSessions+query); strings.Contains(body, "theirs") || !strings.Contains(body, "ours") {
			t.Error(body)
		}
	}
	var all adminapi.SessionList
	if err := json.Unmarshal([]byte(w.expect(http.StatusOK, rootToken, settings.AdminPathSessions)), &all); err != nil || len(all.Sessions) != 2 {
		t.Fatal(all, err)
	}
	for _, s := range all.Sessions {
		w.expect(map[uint32]int{1: http.StatusNotFound, 2: http.StatusOK}[s.Family], token, settings.AdminPathSessionHoldings+"?id="+s.ID)
	}
	scraped := w.expect(http.StatusOK, token, settings.AdminPathMetrics)
	for line := range strings.Lines(scraped) {
		if !strings.HasPrefix(line, "#") && !strings.Contains(line, `family="2"`) {
			t.Errorf("the metrics have %s", line)
		}
	}
	if !strings.Contains(scraped, `fitz_family_connections{family="2"} 1`) {
		t.Error(scraped)
	}
}

// openPage sends CONNECT over the console's WebSocket.
func (w *controlled) openPage(token string, jwt []byte) *rawclient.Client {
	nc, err := net.Dial("tcp", adminAddress(w.Broker))
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = nc.Close() })
	c := rawclient.Upgrade(w.t, nc, "Host: "+adminAddress(w.Broker), "Authorization: Bearer "+token)
	c.Send(rawclient.Record(wire.TypeConnect, jwt))
	return c
}

//
func TestConsoleSessionStaysWithinItsAdminToken(t *testing.T) {
	w, file := withRoles(t)
	jwt := func(family string) []byte { return w.jwt(family, "ann", "", time.Hour, "lease://**", "notice://**") }
	viewer, operator := w.openPage(tokenOf("viewer", "all"), jwt("dev")), w.openPage(tokenOf("operator", "2"), jwt("ops"))
	for _, c := range []*rawclient.Client{viewer, operator} {
		c.Expect(0, wire.TypeServerHello)
		c.Negotiate()
		list(t, c, wire.LeaseListRequest{Selector: "lease://**"})
		c.Request(1, wire.TypeNoticeSubscribe, &wire.NoticeSubscribeRequest{Pattern: "notice://**"})
	}
	viewer.ExpectRefusal(1, wire.TypeNoticeSubscribe, wire.CodeNoticeUnauthorized)
	if reply := operator.Expect(1, wire.TypeNoticeSubscribe); reply[0] != 0 {
		t.Errorf("%q", reply)
	}

	var reply wire.AttachmentTicketReply
	main := w.signIn(jwt("dev"))
	main.Request(1, wire.TypeAttachmentTicket, &wire.AttachmentTicketRequest{})
	if err := reply.DecodeValue(main.Expect(1, wire.TypeAttachmentTicket)); err != nil {
		t.Fatal(err)
	}
	for _, foreign := range [][]byte{jwt("dev"), []byte(reply.Ticket)} {
		if _, err := w.openPage(tokenOf("admin", "2"), foreign).Read(); err == nil || !strings.Contains(err.Error(), wire.TextTokenFamilyUnknown) {
			t.Errorf("a session in another family: %v", err)
		}
	}

	if err := os.WriteFile(file, []byte("viewer.all viewer all "+tokenOf("viewer", "all")), 0o600); err != nil {
		t.Fatal(err)
	}
	for range withdrawalLimit / time.Second {
		w.clock.Advance(time.Second)
	}
	operator.ExpectClose(wire.CloseAccessWithdrawn)
	viewer.Sync(2)
	w.expect(http.StatusUnauthorized, tokenOf("operator", "2"), settings.AdminPathSessions)
}

//
func TestAnonymousConsoleSessionIsOnlyForItsFamily(t *testing.T) {
	w, _ := withRoles(t, "--auth", "anonymous")
	token := tokenOf("operator", "2")
	var access adminapi.PageAccess
	if err := json.Unmarshal([]byte(w.expect(http.StatusOK, token, settings.AdminPathPageAccess)), &access); err != nil ||
		access.Auth != adminapi.PageAccessAuthNone || access.Name != "operator.2" || access.Role != "operator" || access.Family != 2 {
		t.Errorf("%+v, %v", access, err)
	}
	w.expect(http.StatusServiceUnavailable, token, settings.AdminPathPageSession)
}

// each node applies its own file, so the narrower of the two decides.
func TestFollowerAndLeaderBothApplyRoles(t *testing.T) {
	w, _ := withRoles(t)
	w.signIn(w.jwt("dev", "theirs", "", time.Hour))
	tokens := admin.NamedTokens{}
	tokens.Add(rootToken, admin.Holder{Name: "narrower", Role: "viewer", Family: 2})
	tokens.Add(tokenOf("viewer", "all"), admin.Holder{Name: "wider", Role: "admin"})
	options := admin.Options{Log: slog.New(slog.DiscardHandler), AnyHost: true, Named: func() admin.NamedTokens { return tokens }}
	follower := admin.Forwarding(options, nil, func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", adminAddress(w.Broker))
	})
	for _, c := range []struct {
		token, target string
		status        int
	}{
		{rootToken, settings.AdminPathSessions, http.StatusOK},
		{rootToken, settings.AdminPathSessions + "?family=1", http.StatusForbidden},
		{rootToken, settings.AdminPathBackup, http.StatusForbidden},
		{rootToken, settings.AdminPathCluster, http.StatusForbidden},
		{rootToken, "/v1/of-a-later-release", http.StatusNotFound},
		{tokenOf("viewer", "all"), settings.AdminPathBackup, http.StatusForbidden},
		{tokenOf("admin", "all"), settings.AdminPathBackup, http.StatusUnauthorized},
	} {
		request, answer := httptest.NewRequest(http.MethodGet, "http://"+adminAddress(w.Broker)+c.target, nil), httptest.NewRecorder()
		request.Header.Set("Authorization", "Bearer "+c.token)
		follower.ServeHTTP(answer, request)
		if answer.Code != c.status || strings.Contains(answer.Body.String(), "theirs") {
			t.Errorf("%+v: %d %s", c, answer.Code, answer.Body)
		}
	}
}
