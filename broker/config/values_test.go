package config_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/input/inputtest"
)

// inForce returns the printed configuration without its comments, which name the sources.
func inForce(t *testing.T, c *config.Config) string {
	t.Helper()
	var out strings.Builder
	if err := c.Print(&out); err != nil {
		t.Fatal(err)
	}
	lines := slices.DeleteFunc(strings.Split(out.String(), "\n"), func(line string) bool { return strings.HasPrefix(line, "#") })
	return strings.Join(lines, "\n") + fmt.Sprint(c.StreamRetention, c.Auth.JWKS, c.Listeners[0].TLS.CertFile)
}

func TestOrdinaryFormsMeanTheSameAsCleanOnes(t *testing.T) {
	home := map[string]string{"HOME": "/home/me"}
	want := inForce(t, load(t, []string{"--insecure-anonymous", "--log-level=warn", "--families=2", "--family=1234=2",
		"--data-dir=/home/me/d", "--http=off", "--hello=delayed(1000)", "--websocket-origin=https://a.example",
		"--tls-cert=c", "--tls-key=k", "--tls-client-auth=none",
		"--limit=storage_cache_bytes=67108864,drain_grace_ms=5000,queue_idle_secs=604800,frame_recv_max=1000000,connections_max=7"}, nil))
	check := func(source string, args []string, env map[string]string) {
		if got := inForce(t, load(t, args, env)); got != want {
			t.Errorf("%s:\n%s\nwant\n%s", source, got, want)
		}
	}
	for name, saved := range inputtest.Forms(`insecure_anonymous: "Yes"
log_level: WARNING
families: "2"
family_map: {1234: '2'}
data_dir: ~/d
http: False
hello: Delayed(1s)
websocket_origins: https://a.example/
tls_cert: c
tls_key: k
tls_client_auth: None
jwks:
  # none yet
limits:
  storage_cache_bytes: 64MiB
  drain_grace_ms: 5s
  queue_idle_secs: 7 days
  frame_recv_max: 1MB
  connections_max: "7"
---
`) {
		check(name, []string{"--config", written(t, saved)}, home)
	}
	limits := "storage_cache_bytes=64Mi,drain_grace_ms=5 s,queue_idle_secs=1w,frame_recv_max=1_000_000,connections_max=7"
	check("flags", []string{"--insecure-anonymous=ON", "--log-level=Warn", "--families=2", "--family=1234=2", "--data-dir=~/d",
		"--http=OFF", "--hello=delayed(1s)", "--websocket-origin=https://a.example/", "--tls-cert=c", "--tls-key=k", "--limit", limits}, home)
	check("variables", nil, map[string]string{"HOME": "/home/me", "FITZ_INSECURE_ANONYMOUS": "True\r", "FITZ_LOG_LEVEL": `"WARN"`,
		"FITZ_FAMILIES": "'2'", "FITZ_FAMILY_MAP": `"1234=2"`, "FITZ_DATA_DIR": "\"$HOME/d\"\r", "FITZ_HTTP": "off ", "FITZ_HELLO": "delayed(1s)",
		"FITZ_WEBSOCKET_ORIGINS": `"https://a.example"`, "FITZ_TLS_CERT": "c", "FITZ_TLS_KEY": "k", "FITZ_LIMITS": `"` + limits + `"`})
}

func TestEveryPathStartsAtHome(t *testing.T) {
	c := load(t, []string{"--tls-cert=~/c", "--tls-key=~/k", "--tls-client-ca=~/ca", "--tls-client-auth=REQUIRED", "--jwks=a=~/j",
		"--family=a=1", "--admin-token-file=~/t", "--addresses-file=~/a"}, map[string]string{"HOME": "/h"})
	tls := c.Listeners[0].TLS
	got := []string{tls.CertFile, tls.KeyFile, tls.ClientCAFile, c.Auth.JWKS["a"], c.AdminTokenFile, c.AddressesFile}
	if want := []string{"/h/c", "/h/k", "/h/ca", "/h/j", "/h/t", "/h/a"}; !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}

func TestDataInADirectoryNamedTildeStaysInUse(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("~/fitz-data/store", 0o700); err != nil {
		t.Fatal(err)
	}
	c := load(t, []string{"--config", written(t, "data_dir: ~/fitz-data\n")}, map[string]string{"HOME": "/home/me"})
	if c.DataDir != "~/fitz-data" || len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], `move it to use "/home/me/fitz-data"`) {
		t.Errorf("%s, warnings %q", c.DataDir, c.Warnings)
	}
}

func TestEveryLimitOfTimeOrBytesTakesUnits(t *testing.T) {
	for _, b := range bounds.All {
		unit, _, _ := strings.Cut(b.Unit, " ")
		if strings.Contains(b.Name, "bytes") {
			unit = "bytes"
		}
		if unit = strings.TrimSuffix(unit, ","); !b.OperatorMayChange || !slices.Contains([]string{"ms", "s", "bytes"}, unit) {
			continue
		}
		want := bounds.Default()
		if b.Name == "rpc_timeout_ms" { // setting it caps deadlines too
			want.RPCDeadlineMs = b.Default
		}
		if c := load(t, []string{"--limit", fmt.Sprintf("%s=%d%s", b.Name, b.Default, unit)}, nil); c.Limits != want {
			t.Errorf("%s in %s changes the limits", b.Name, unit)
		}
	}
}

func TestAmbiguousValuesNameTheCause(t *testing.T) {
	for text, want := range map[string]string{
		"limits: {storage_cache_bytes: 64M}":    `:1: limit storage_cache_bytes: "64M" is ambiguous`,
		"limits: {connections_max: 5s}":         `:1: limit connections_max: "5s" is not a whole number`,
		"limits: {drain_grace: 5s}":             `:1: limit "drain_grace" is unknown; did you mean drain_grace_ms?`,
		"log-level: info":                       ":1: unknown key log-level; did you mean log_level?",
		"\u00a0log_level: info":                 `:1: unknown key "\u00a0log_level"`,
		"data_dir: $DATA/fitz":                  "$DATA is not expanded",
		"hmac_secret: 12345":                    ":1: hmac_secret must be text: put it in quotes",
		"tcp: off\nlimits:\n  a: 1\n b: 2\n#\n": ":4: did not find expected key",
		strings.Repeat("#", 1<<20+1):            "cannot be read: larger than 1048576 bytes",
	} {
		if got := problems(t, []string{"--config", written(t, text)}, nil); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("%.50q: %q", text, got)
		}
	}
}

func TestSecretOfAVariableKeepsItsBytes(t *testing.T) {
	c := load(t, []string{"--auth=token", "--family=a=1"}, map[string]string{"FITZ_JWT_HMAC_SECRET": "hush\r"})
	if string(c.Auth.HMACSecret) != "hush\r" || len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], "white space") {
		t.Errorf("%q, warnings %q", c.Auth.HMACSecret, c.Warnings)
	}
}

// No shell removes the quotes from the arguments in a Kubernetes manifest or a compose file.
func TestQuotesAroundFlagsAndItemsAreIgnored(t *testing.T) {
	tls := []string{"--tls-cert=c", "--tls-key=k"}
	want := inForce(t, load(t, append(tls, "--tcp=localhost:1", "--audience=a,b", "--issuer=i,j", "--role-claim=groups",
		"--family=a=1", "--limit=drain_grace_ms=5,connections_max=7"), nil))
	got := inForce(t, load(t, append(tls, `--tcp="localhost:1"`, `--audience="a,b"`, "--role-claim=groups ",
		`--family='a=1'`, `--limit="drain_grace_ms=5,connections_max=7"`), map[string]string{"FITZ_ISSUERS": `"i", "j"`}))
	if got != want {
		t.Errorf("%s\nwant\n%s", got, want)
	}
}

func TestBlankAuthRequiredDoesNotMeanAnonymous(t *testing.T) {
	for _, value := range []string{" ", `""`, "\r"} {
		if got := problems(t, nil, map[string]string{"FITZ_AUTH_REQUIRED": value}); !strings.Contains(got[0], "is not true or false") {
			t.Errorf("%q: %q", value, got)
		}
	}
}

func TestNameWithAnEqualsSignAndACommaBelongsInTheFile(t *testing.T) {
	for _, text := range []string{"CN=idp,O=acme", "fitz, api=orders"} {
		for _, got := range [][]string{
			problems(t, []string{"--issuer", text}, nil), problems(t, nil, map[string]string{"FITZ_AUDIENCES": text}),
		} {
			if len(got) != 1 || !strings.Contains(got[0], `has both "=" and a comma`) {
				t.Errorf("%q: %q", text, got)
			}
		}
	}
	unquoted := problems(t, []string{"--config", written(t, `issuers: [CN=idp,O=acme]`)}, nil)
	if len(unquoted) != 1 || !strings.Contains(unquoted[0], "put each name in quotes") {
		t.Errorf("a name without quotes: %q", unquoted)
	}
	c := load(t, []string{"--config", written(t, `issuers: ["CN=idp,O=acme"]`)}, nil)
	if len(c.Auth.Issuers) != 1 || c.Auth.Issuers[0] != "CN=idp,O=acme" {
		t.Errorf("issuers %q", c.Auth.Issuers)
	}
}
