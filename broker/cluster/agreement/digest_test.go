package agreement

import (
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

const secret = "a-secret-of-more-than-thirty-two-bytes"

// load returns the configuration of a command line, in which NAME=VALUE words at the start are variables.
func load(t *testing.T, words ...string) *config.Config {
	t.Helper()
	env := map[string]string{"FITZ_AUTH": "anonymous"} // so that a secret needs no other setting
	for len(words) > 0 && strings.HasPrefix(words[0], "FITZ_") {
		name, value, _ := strings.Cut(words[0], "=")
		env[name], words = value, words[1:]
	}
	c, _, err := config.Load(words, func(name string) string { return env[name] }, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func writeFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// contents is a secret store whose contents never change.
type contents map[string]string

func (c contents) Content(reference string) (string, bool) { return c[reference], true }
func (contents) Watch(string, func() error)                {}
func (contents) Hurry(string)                              {}

func TestReferenceIsComparedByItsContent(t *testing.T) {
	const reference = "vault://kv/fitz#admin"
	remote, direct := load(t), load(t)
	remote.AdminTokenFile, direct.AdminToken = reference, "token"
	for content, same := range map[string]bool{"token\n": true, "other": false} {
		if maps.Equal(Digest(remote, true, contents{reference: content}), Digest(direct, true, nil)) != same {
			t.Errorf("%q: want the same digests: %t", content, same)
		}
	}
}

func TestDigestsCompareMeanings(t *testing.T) {
	const retention, hmac = "--stream-retention", "FITZ_JWT_HMAC_SECRET="
	for _, test := range []struct {
		a, b    []string
		differs string
	}{
		{[]string{retention, "stream://a/**=age=1h"}, []string{retention, "stream://a/**=age=60m"}, ""},
		{[]string{retention, "stream://a/**=age=1h"}, []string{retention, "stream://a/**=age=2h"}, "retention/stream_retention"},
		{[]string{retention, "stream://a/**=age=1h"}, nil, "retention/stream_retention"},
		{[]string{"--storage-quota", "1=1GiB"}, []string{"--storage-quota", "1=1024MiB"}, ""},
		{[]string{"--storage-quota", "1=1GiB"}, nil, "quotas/storage_quota"},
		{[]string{"--families", "2"}, nil, "families/families"},
		{[]string{"--limit", "queue_key_ms=120000", "--limit", "kv_cache_bytes=1000000"}, nil, ""},
		{[]string{"--limit", "queue_key_ms=60000"}, nil, "limits/queue_key_ms"},
		{[]string{"--audience", "x", "--audience", "y"}, []string{"--audience", "y", "--audience", "x"}, ""},
		{[]string{"--http-api"}, nil, "listeners/http_api"},
		{[]string{"--http-api", "--http", "127.0.0.2:81"}, []string{"--http-api"}, ""},
		{[]string{"--http-api", "--http-api-host", "a"}, []string{"--http-api"}, "listeners/http_api_hosts"},
		{[]string{"--http-api-host", "a"}, nil, ""},
		{[]string{"--audience", "x"}, nil, "authentication/audiences"},
		{[]string{hmac + secret}, []string{"--hmac-secret-file", writeFile(t, secret+"\n")}, ""},
		{[]string{hmac + secret}, []string{hmac + secret + "!"}, "authentication/hmac_secret"},
		{[]string{"FITZ_ADMIN_TOKEN=" + secret}, nil, "authentication/admin_token"},
		{[]string{"--admin-tokens-file", writeFile(t, "ann admin all "+secret)}, nil, "authentication/admin_tokens_file"},
	} {
		a, b := Digest(load(t, test.a...), true, nil), Digest(load(t, test.b...), true, nil)
		var keys []string
		for _, d := range mostCommon(map[string]Digests{"a": a, "b": b}).differences("b", b) {
			keys = append(keys, d.Group+"/"+d.Setting)
		}
		if got := strings.Join(keys, " "); got != test.differs {
			t.Errorf("%q and %q differ in %q, want %q", test.a, test.b, got, test.differs)
		}
	}
}

func TestDigestsConfirmNoSecret(t *testing.T) {
	c := load(t, "FITZ_JWT_HMAC_SECRET="+secret, "FITZ_ADMIN_TOKEN="+secret)
	if open, without := Digest(c, false, nil), Digest(load(t), false, nil); !maps.Equal(open, without) {
		t.Errorf("without TLS a secret changes the digests: %v", open)
	}
	for _, key := range []string{"authentication/hmac_secret", "authentication/admin_token"} {
		if digest := Digest(c, true, nil)[key]; len(digest) != 4 {
			t.Errorf("%s has the digest %q, want 16 bits", key, digest)
		}
	}
}

// Another digest for the same rules would pause retention during an upgrade.
func TestRetentionDigestIsPinned(t *testing.T) {
	if got := Digest(load(t, "--stream-retention", "stream://a/**=age=1h bytes=5"), false, nil)[retentionKey]; got != "cfddfaf84ae69eec" {
		t.Errorf("the digest is %s", got)
	}
}

func TestMachineLimitsExist(t *testing.T) {
	for _, name := range machineLimits {
		if !slices.ContainsFunc(bounds.All, func(b bounds.Bound) bool { return b.Name == name && b.OperatorMayChange }) {
			t.Errorf("%s is no configurable limit", name)
		}
	}
}

func TestZoneRulesNoticeOneZoneWithoutSummerTime(t *testing.T) {
	changed := hashZones(func(name string) (*time.Location, error) {
		if name == "Europe/Berlin" {
			return time.FixedZone("CET", 3600), nil
		}
		return time.LoadLocation(name)
	})
	if changed == zoneRules() || hashZones(time.LoadLocation) != zoneRules() {
		t.Error("the hash does not follow the rules")
	}
}
