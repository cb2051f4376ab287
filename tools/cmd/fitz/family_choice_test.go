package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/devtoken"
)

// tenants is a site with two families. The claims of their JWTs do not hint at their numbers.
type tenants struct {
	*site
	jwt [3]string // by family

	mu    sync.Mutex
	asked []string // the families in admin requests
}

// Admin tokens of newTenants, besides siteToken.
const tokenOfOne, tokenOfTwo = "the-admin-token-of-family-1", "the-admin-token-of-family-2"

func newTenants(t *testing.T, args ...string) *tenants {
	s := &tenants{site: newSite(t, append(args, "--auth", "token", "--families", "2", "--family", "2=1,1=2",
		"--hmac-secret-file", fileWith(t, settings.DevelopmentHMACSecret),
		"--admin-tokens-file", fileWith(t, "one operator 1 "+tokenOfOne+"\ntwo operator 2 "+tokenOfTwo+"\n"))...)}
	for family, claim := range map[int]string{1: "2", 2: "1"} {
		var err error
		s.jwt[family], err = devtoken.Mint([]byte(settings.DevelopmentHMACSecret), devtoken.Claims{
			Subject: "app", Audience: []string{settings.DevelopmentAudience}, Expires: time.Now().Add(time.Hour), Family: claim,
			Permissions: []string{"kv://**#*", "queue://**#*", "stream://**#*", "schedule://**#*"},
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	target, _ := url.Parse(s.admin)
	spy := httptest.NewServer(&httputil.ReverseProxy{Transport: &http.Transport{DisableKeepAlives: true}, Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.asked = slices.Concat(s.asked, r.In.URL.Query()["family"], r.In.URL.Query()["number"])
	}})
	t.Cleanup(spy.Close)
	s.admin = spy.URL
	return s
}

// shell returns the site as a shell with an admin token and a JWT sees it. Either may be empty.
func (s *tenants) shell(adminToken, jwt string) *site {
	return &site{s.t, s.proxy, s.admin, []string{
		settings.SettingAdminToken.Env + "=" + adminToken, fitz.EnvToken + "=" + jwt, fitz.EnvAdminURL + "=" + s.admin,
	}}
}

// families returns the families that admin requests have named since the last call.
func (s *tenants) families() (asked []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	asked, s.asked = slices.Compact(s.asked), nil
	return asked
}

// familyUses has a use of every command with the flag --family. It fails for a command that it does not know.
func familyUses(t *testing.T) (all []use) {
	contract := "--file " + fileWith(t, "{contract: r, format: 1}")
	known := append(slices.Clone(uses),
		use{command: "contract plan", args: contract},
		use{command: "contract apply", args: contract},
		use{command: "connector ls", args: "@"},
		use{command: "request", args: `queue.info {"route":"queue://r/a/k"}`},
		use{command: "token revoke", args: "@ --subject other"},
		use{command: "token revocations", args: "@"},
		use{command: "token unrevoke", args: "@ --subject other"},
		use{command: "family export", args: "- @"},
		use{command: "family import", args: "- @"},
		use{command: "family drop", args: "@ --yes"},
		use{command: "family thaw", args: "@"},
		use{command: "family freeze", args: "@"}, // last, because its JWT then gets no session
	)
	parser, err := newParser(new(grammar))
	if err != nil {
		t.Fatal(err)
	}
	has := map[string]bool{}
	for _, n := range parser.Model.Leaves(false) {
		has[n.Path()] = slices.ContainsFunc(n.Flags, func(f *kong.Flag) bool { // "sessions" and "token mint" have other ones
			return f.Name == "family" && strings.HasPrefix(f.Help, "Tenant number. By default that of the admin token")
		})
		if has[n.Path()] && !slices.ContainsFunc(known, func(u use) bool { return u.command == n.Path() }) {
			t.Errorf("%s has no use in this test", n.Path())
		}
	}
	return slices.DeleteFunc(known, func(u use) bool { return !has[u.command] })
}

func TestEveryCommandStopsIfItsTokensDisagree(t *testing.T) {
	t.Parallel()
	s := newTenants(t)
	all := familyUses(t)
	for _, u := range all {
		code, _, errs := s.shell(tokenOfOne, s.jwt[2]).run(u.line(), u.input)
		if asked := s.families(); code != exitUsage || !strings.Contains(errs, "the admin token is for tenant 1, but the JWT") || len(asked) > 0 {
			// Fatal, because a later command that does not stop may wait forever.
			t.Fatalf("%s: exit code %d after requests in the families %v: %s", u.line(), code, asked, errs)
		}
	}
	if len(all) < 60 {
		t.Errorf("only %d commands have a family", len(all))
	}
}

func TestEveryAdminCommandTakesTheFamilyOfItsFlagOrTokens(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		adminToken string
		jwt        int
		flag       string
	}{
		"JWT": {siteToken, 2, ""}, "admin token": {tokenOfTwo, 0, ""}, "both": {tokenOfTwo, 2, ""},
		"flag": {siteToken, 1, " --family 2"}, "flag over both": {tokenOfTwo, 1, " --family 2"},
	} {
		s := newTenants(t)
		for _, u := range familyUses(t) {
			if !strings.Contains(u.args, "@") {
				continue
			}
			_, _, errs := s.shell(c.adminToken, s.jwt[c.jwt]).run(u.line()+c.flag, u.input)
			if asked := s.families(); !slices.Equal(asked, []string{"2"}) {
				t.Errorf("%s, by %s: requests in the families %v: %s", u.line(), name, asked, errs)
			}
		}
	}
}

func TestEveryRemovalNamesItsFamily(t *testing.T) {
	t.Parallel()
	s := newTenants(t)
	shell, nodes, asking := s.shell(siteToken, s.jwt[2]), commands(t), 0
	shell.ok("stream append stream://r/a/k b", "")
	for _, u := range append(familyUses(t), use{command: "queue purge", args: "queue://r/a/k @ --finished"}) {
		n := nodes[u.command]
		if n == nil || !slices.ContainsFunc(n.Flags, func(f *kong.Flag) bool { return f.Name == "yes" }) {
			continue
		}
		asking++
		if u.command == "queue run-now" { // which otherwise removes nothing
			u.args += " --forget-journal"
		}
		question := strings.Replace(u.line(), " --yes", "", 1)
		for line, want := range map[string]string{question + " --json": `"family":2`, question: "in tenant 2"} {
			if out := shell.ok(line, "") + shell.ok(line+" --yes", ""); strings.Count(out, want) != 2 {
				t.Errorf("%s: %s", line, out)
			}
			shell.ok("stream append stream://r/a/k b", "")
		}
	}
	if asking < 6 {
		t.Errorf("only %d commands ask", asking)
	}
	for _, line := range quietRemovals(shell) {
		if out := shell.ok(line+" --json", ""); !strings.Contains(out, `"family":2`) {
			t.Errorf("%s: %s", line, out)
		}
	}
	for _, line := range quietRemovals(shell) {
		shell.steps(step{line: line, message: " in tenant 2\n"})
	}
}

// quietRemovals returns the commands that remove data without a question or standard output, and gives them data.
func quietRemovals(s *site) []string {
	s.ok("kv put kv://r/a/k a b", "")
	s.ok("stream consumer create queue://r/a/fed --from stream://r/a/k", "")
	var sent struct{ ID any }
	s.object("queue send queue://r/a/k b", &sent)
	return []string{
		"kv del kv://r/a/k a", "schedule cancel schedule://r/a/k/o", "stream consumer rm queue://r/a/fed",
		fmt.Sprint("queue cancel queue://r/a/k ", sent.ID),
	}
}

func TestRemovalActsInTheJWTsFamilyIfItsTokensCannotBeCompared(t *testing.T) {
	t.Parallel()
	s := newTenants(t)
	two := s.shell("", s.jwt[2])
	two.ok("stream append stream://r/a/k b", "")
	failing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	t.Cleanup(failing.Close)
	s.admin = failing.URL
	mixed := s.shell(tokenOfOne, s.jwt[2])
	removals := quietRemovals(two)
	mixed.steps(
		step{line: "kv del kv://r/a/k a --family 2", code: exitUsage, message: "only the admin interface can tell"},
		step{line: "kv get kv://r/a/k a", out: "b\n", message: "not compared"},
	)
	for _, line := range removals {
		mixed.steps(step{line: line, message: "not compared"})
	}
	two.steps(step{line: "kv get kv://r/a/k a", code: exitFailure, message: "kv.key_not_found"})
	for _, line := range []string{
		"stream retention stream://r/a/k --max-age 1s --yes", "stream delete stream://r/a/k --yes",
		"queue purge queue://r/a/k @ --finished --yes",
	} {
		if out := mixed.ok(line, ""); !strings.Contains(out, "in the tenant of the JWT") {
			t.Errorf("%s printed %q", line, out)
		}
	}
	two.ok("kv put kv://r/a/k a b", "")
	mixed.environ = mixed.environ[:2] // without the admin address
	mixed.steps(step{line: "kv del kv://r/a/k a", message: "not compared with the admin token's: set " + fitz.EnvAdminURL})
}

// Each request to an admin interface that does not answer costs the lookup's timeout.
func TestRemovalAsksAFailedAdminInterfaceOnlyOnce(t *testing.T) {
	t.Parallel()
	s := newTenants(t)
	s.shell("", s.jwt[2]).ok("kv put kv://r/a/k a b", "")
	var requests atomic.Int32
	failing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	t.Cleanup(failing.Close)
	s.admin = failing.URL
	s.shell(tokenOfOne, s.jwt[2]).steps(step{line: "kv del kv://r/a/k a", message: "not compared"})
	if got := requests.Load(); got != 1 {
		t.Errorf("%d requests", got)
	}
}

func TestPurgeSparesTheOtherFamily(t *testing.T) {
	t.Parallel()
	s := newTenants(t)
	one, two, stale := s.shell(siteToken, s.jwt[1]), s.shell(siteToken, s.jwt[2]), s.shell(siteToken, "stale")
	one.ok("queue send queue://r/a/k --lines", "a\nb\n")
	two.ok("queue send queue://r/a/k c", "")
	const purge = "queue purge queue://r/a/k @"
	stale.steps(step{line: purge + " --yes", code: exitUnavailable, message: "give --family"})
	two.steps(
		step{line: "queue purge queue://r/a/k --yes --admin " + newTenants(t).admin, code: exitUsage, message: "different brokers"},
		step{line: purge + " --yes --finished --family 1", code: exitUsage, message: "is in tenant 2"},
		step{line: "kv del kv://r/a/k a --family 1", code: exitUsage, message: "is in tenant 2"},
		step{line: "kv put kv://r/a/k a b --family 2"},
	)
	stale.steps(
		step{line: purge + " --yes --token-file " + fileWith(t, s.jwt[2]), out: "removed 1 message of queue://r/a/k in tenant 2\n"},
		step{line: purge + " --family 1", out: "would remove 2 messages of queue://r/a/k in tenant 1; add --yes to confirm\n"},
	)
	s.shell(siteToken, "").steps(step{line: "token revoke @ --subject app", code: exitUsage, message: "give --family"})
	client := &site{t, s.proxy, "", []string{fitz.EnvToken + "=" + s.jwt[2]}}
	client.steps(
		step{line: "stream delete stream://r/a/k --yes", out: "deleted stream://r/a/k in the tenant of the JWT\n"},
		step{line: "stream delete stream://r/a/k --yes --family 2", code: exitUsage, message: "only the admin interface"},
		step{line: "kv get kv://r/a/k a --family 2", code: exitUsage, message: ": set " + fitz.EnvAdminURL},
	)
	s.shell("wrong", s.jwt[2]).steps(step{line: "kv put kv://r/a/k a c", message: "not compared"})
}

func TestStaleJWTIsNoObstacleWithOneFamily(t *testing.T) {
	t.Parallel()
	b, _ := startTokenBroker(t, "queue://**", "--admin-open-reads")
	s := siteOf(t, b)
	s.environ = []string{fitz.EnvToken + "=stale"}
	s.ok("queue ls @", "")
}

func TestBrokerWithoutAdminTokenSaysWhyItListsNothing(t *testing.T) {
	t.Parallel()
	b, token := startTokenBroker(t, "queue://**")
	s := siteOf(t, b)
	s.environ = []string{fitz.EnvToken + "=" + token}
	const cause = "requires an admin token, and the broker has none; start it with FITZ_ADMIN_TOKEN"
	s.steps(
		step{line: "status @", code: exitUnavailable, message: cause},
		step{line: "queue ls @", code: exitUnavailable, message: cause},
	)
}

func TestAdminCommandTakesTheFamilyOfAPrincipal(t *testing.T) {
	needsUnix(t, "Unix sockets")
	t.Parallel()
	dir, err := os.MkdirTemp("", "fitz") // the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	socket := filepath.Join(dir, "s")
	s := newSite(t, "--families", "2", "--unix", socket, "--auth", "peer", "--http", "off", "--tcp", "off",
		"--principals-file", fileWith(t, fmt.Sprintf("principals: [{uid: %d, family: 2, permissions: ['queue://**']}]", os.Getuid())))
	s.steps(step{line: "queue purge queue://r/a/k @ --yes --url unix://" + socket, out: "removed 0 messages of queue://r/a/k in tenant 2\n"})
}
