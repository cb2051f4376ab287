package auth_test

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/auth"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/connectors"
)

var someKey = "sha256:" + strings.Repeat("9f", 32)

func tableOptions(c clock.Clock) auth.Options {
	return auth.Options{Config: auth.Config{Families: 9}, Limits: bounds.Default(), Clock: c}
}

func openTable(t *testing.T, authority *auth.Authority, text string) *auth.Principals {
	t.Helper()
	p, err := auth.OpenPrincipals(file(t, []byte(text)), authority, tableOptions(clock.NewManual(now)))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// outcome returns the family that an identity gets, or why it is rejected.
func outcome(p *auth.Principals, id auth.Identity, token string) string {
	access, _, err := p.Connect(id, []byte(token))
	if refusal := new(auth.Refusal); errors.As(err, &refusal) && access == nil {
		return string(refusal.Reason)
	}
	return fmt.Sprint(access.Family())
}

func TestFirstMatchingPrincipalDecides(t *testing.T) {
	c := config()
	c.Issuers = []string{"a", "b"}
	p := openTable(t, open(t, c), `
principals:
  - {uid: 0, family: 1, permissions: []}
  - {uid: 7, gid: 50, family: 2, permissions: []}
  - {gid: 50, family: 3, permissions: []}
  - {uid: 8, family: 4, permissions: []}
  - {key: `+someKey+`, issuer: b, subject: web, family: 5, permissions: []}
  - {key: `+strings.ToUpper(someKey)+`, family: 6, permissions: []}
  - {issuer: a, subject: web, family: 7, permissions: []}
`)
	jwt := func(issuer, subject string) string { return hs256(t, claims(object{"iss": issuer, "sub": subject})) }
	none := string(auth.ReasonNoPrincipal)
	for _, test := range []struct {
		id          auth.Identity
		token, want string
	}{
		{auth.Identity{UID: "0", GID: "50"}, "", "1"},
		{auth.Identity{UID: "7", GID: "50"}, "", "2"},
		{auth.Identity{UID: "7", GID: "7"}, "", none},
		{auth.Identity{UID: "8", GID: "50"}, "", "3"},
		{auth.Identity{UID: "8", GID: "8"}, "", "4"},
		{auth.Identity{UID: "50", GID: "0"}, "", none},
		{auth.Identity{Key: someKey}, jwt("b", "web"), "5"},
		{auth.Identity{Key: someKey}, "", "6"},
		{auth.Identity{Key: someKey[:70] + "e"}, "", none},
		{auth.Identity{}, jwt("a", "web"), "7"},
		{auth.Identity{}, jwt("b", "web"), none}, // whatever family and permissions its claims name
		{auth.Identity{}, jwt("a", "web2"), none},
		{auth.Identity{}, jwt("c", "web"), string(auth.ReasonIssuer)},
		{auth.Identity{UID: "0", GID: "0"}, "placeholder", string(auth.ReasonTokenMalformed)},
		{auth.Identity{}, "", string(auth.ReasonNoIdentity)},
	} {
		if got := outcome(p, test.id, test.token); got != test.want {
			t.Errorf("%v with %.20q: %s, want %s", test.id, test.token, got, test.want)
		}
	}
}

func TestPrincipalGetsOnlyTheRowsPermissions(t *testing.T) {
	p := openTable(t, open(t, config()), `principals: [{issuer: "", subject: someone, family: 2, permissions: "kv://a/**#read"}]`)
	access, id, err := p.Connect(auth.Identity{}, []byte(hs256(t, claims(nil))))
	if err != nil || id.String() != "subject:someone" || access.Family() != 2 {
		t.Fatal(id, err)
	}
	if r := concrete(t, "kv://a/b/c"); !access.AllowsRoute(wire.AccessRead, r) || access.AllowsRoute(wire.AccessWrite, r) ||
		access.AllowsRoute(wire.AccessRead, concrete(t, "lease://a/b/c")) {
		t.Error("the permissions are not the row's")
	}
}

func TestWithoutKeysAJWTProvesNothing(t *testing.T) {
	p := openTable(t, nil, "principals: [{uid: 1, family: 1, permissions: []}]")
	token := hs256(t, claims(nil))
	if got := outcome(p, auth.Identity{}, token); got != string(auth.ReasonNoIdentity) {
		t.Error(got)
	}
	if got := outcome(p, auth.Identity{UID: "1"}, token); got != "1" {
		t.Error(got)
	}
}

func TestPrincipalsAreReloaded(t *testing.T) {
	manual, path := clock.NewManual(now), file(t, []byte("principals: []"))
	p, err := auth.OpenPrincipals(path, nil, tableOptions(manual))
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		text    string
		afterMs int64
		want    string
	}{
		{"principals: [{uid: 1, family: 2, permissions: []}]", 0, "2"},
		{"principals: [{uid: 1, family: 3", settings.FileCheckMs, "2"},
		{"", settings.FileCheckMs, "2"},
		{"principals:\n# - {uid: 1, family: 2, permissions: []}", settings.FileCheckMs, string(auth.ReasonNoPrincipal)},
	} {
		if err := os.WriteFile(path, []byte(step.text), 0o600); err != nil {
			t.Fatal(err)
		}
		manual.Advance(time.Duration(step.afterMs) * time.Millisecond)
		if got := outcome(p, auth.Identity{UID: "1"}, ""); got != step.want {
			t.Errorf("after %q: %s, want %s", step.text, got, step.want)
		}
	}
}

func TestInvalidPrincipalsAreNamedWithTheirLine(t *testing.T) {
	row := func(fields string) string { return "principals:\n  - {" + fields + "}\n" }
	who := func(fields string) string { return row(fields + ", family: 1, permissions: []") }
	may := func(permissions string) string { return row("uid: 1, family: 1, permissions: " + permissions) }
	tooMany := "[" + strings.Repeat("x,", int(bounds.Default().PermissionsMax)+1) + "]"
	for _, test := range [][2]string{
		{"# nothing\n", " is empty"},
		{"principals:\n\t- uid: 1\n", ":2: "},
		{"- {uid: 1}", ":1: the file must be a mapping"},
		{"{}", ":1: principals must be a list"},
		{"principals: {uid: 1}", ":1: principals must be a list"},
		{"principals: []\n---\nprincipals: []", ":2: a second document"},
		{"principals: [1]", ":1: a row must be a mapping"},
		{"principals: [" + strings.Repeat("x,", bounds.PrincipalsMax+1) + "]", "rows (principals_max)"},
		{strings.Repeat(" ", bounds.PrincipalsFileBytesMax+1), "larger than"},
		{who("pid: 1"), ":2: a process id cannot authorize"},
		{who("uid: 1, gidd: 1"), `:2: unknown key "gidd"`},
		{who("uid: 1, uid: 2"), ":2: uid is repeated"},
		{who("uid: &a 1, gid: *a"), ":2: anchors and aliases"},
		{who("uid: www-data"), ":2: uid must be one decimal number"},
		{who("uid: 1, gid: "), ":2: gid must be one decimal number"},
		{who("uid: 0750"), ":2: uid must be one decimal number"},
		{who("uid: -1"), ":2: uid must be one decimal number"},
		{who("uid: 4294967296"), ":2: uid must be one decimal number"},
		{who("uid: [1, 2]"), ":2: uid must be one decimal number"},
		{who("uid: 1, key: ''"), ":2: key must be sha256:"},
		{who("key: " + someKey[:70]), ":2: key must be sha256:"},
		{who("subject: web"), ":2: a row for a JWT needs both"},
		{who("uid: 1, issuer: '', subject: ''"), ":2: a row for a JWT needs both"},
		{who("issuer: other, subject: web"), `:2: the broker accepts no JWT of the issuer "other"`},
		{row("family: 1, permissions: []"), ":2: a row needs uid, gid, sid, key"},
		{row("uid: 1, permissions: []"), ":2: a row needs family and permissions"},
		{row("uid: 1, family: 1"), ":2: a row needs family and permissions"},
		{row("uid: 1, family: 0, permissions: []"), ":2: family must be a number from 1 to families 9"},
		{row("uid: 1, family: 10, permissions: []"), ":2: family must be a number from 1 to families 9"},
		{may(""), ":2: permissions must be a list"},
		{may(tooMany), "(permissions_max)"},
		{may("['kv://a/**#rw']"), `:2: "kv://a/**#rw" is not a permission`},
		{may("['kv://a#read']"), `:2: "kv://a#read" matches no route`},
		{"principals:\n- uid: 1\n  family: 1\n  permissions:\n  - kv://a/** #read\n", ":5: the space before #"},
		{"principals:\n- uid: 1\n  family: 1\n  permissions:\n  - queue://a/** #await\n", ":5: the space before #"},
	} {
		path := file(t, []byte(test[0]))
		_, err := auth.OpenPrincipals(path, open(t, config()), tableOptions(clock.NewManual(now)))
		if err == nil || !strings.Contains(err.Error(), test[1]) || !strings.Contains(err.Error(), path) {
			t.Errorf("%.80q: %v, want %q", test[0], err, test[1])
		}
	}
}

// A-53 holds for the rows of the table too.
func TestPrincipalsWildcardDoesNotWriteConnectors(t *testing.T) {
	o := auth.Options{Limits: bounds.Default(), Clock: clock.System()}
	p, err := auth.OpenPrincipals(file(t, []byte(`principals: [{uid: 1, family: 1, permissions: "kv://**"}]`)), nil, o)
	if err != nil {
		t.Fatal(err)
	}
	access, _, err := p.Connect(auth.Identity{UID: "1"}, nil)
	if err != nil || access.AllowsRoute(wire.AccessWrite, concrete(t, connectors.Definitions)) ||
		!access.AllowsRoute(wire.AccessWrite, concrete(t, "kv://a/b/c")) {
		t.Error("the wildcard reaches the definitions, or nothing else", err)
	}
}

func TestNarrowGrantOfAnotherDomainIsMalformed(t *testing.T) {
	for _, entry := range []string{"kv://**#send", "rpc://**#consume", "rpc://**#await", "queue://**#call", "rpc://**#exchange", "stream://**#all"} {
		if _, ok := auth.ParseGrant(entry); ok {
			t.Error(entry)
		}
	}
}
