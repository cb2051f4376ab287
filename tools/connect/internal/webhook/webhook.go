// Package webhook receives and sends messages as HTTP POST requests.
package webhook

import (
	"cmp"
	"encoding/base64"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// Kind is the kind webhook.
var Kind = kind.Kind{Name: "webhook", Endpoint: readEndpoint, Source: readSource, Sink: readSink}

// secretBytesMin makes a source's secret too long to guess.
const secretBytesMin = 16

// settings are those of an endpoint. It either listens, for a source, or has a URL, for a sink. So no definition can
// make the runner call its own source with that source's secret.
type settings struct {
	listen, path               string
	token, hmacSecret          string
	signatureHeader, keyHeader string
	scheme                     *scheme
	hmacKeys                   [][]byte // of hmacSecret, and then of second.hmacSecret
	second                     secondSecrets
	allowResult                bool
	bodyKey                    func(http.Header, []byte) string // the scheme's, unless key_header is given
}

func readEndpoint(f *fields.Map, e *kind.Endpoint) {
	s := &settings{
		listen: f.String("listen", ""), path: f.String("path", "/"),
		token: f.Secret("token"), hmacSecret: f.Secret("hmac_secret"), allowResult: f.Bool("allow_result", false),
	}
	s.readSecond(f, e)
	s.readScheme(f)
	e.Extra = s
	if !httpguts.ValidHeaderFieldValue(s.token) || strings.TrimSpace(s.token) != s.token {
		f.Fail("token", "it has a control character, or white space at an end")
	}
	if s.token != "" && e.Password != "" {
		f.Fail("token", "give either a token or a password")
	}
	switch {
	case (s.listen == "") == (e.URL == ""):
		f.Fail("url", "give either url, for a sink, or listen, for a source")
	case s.listen != "":
		s.checkListener(f, e)
	default:
		u, err := url.Parse(e.URL)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" {
			f.Fail("url", "expected a URL such as https://example.org/hook")
		} else if e.TLS != nil && u.Scheme == "http" {
			f.Fail("url", "certificates need an https URL")
		}
		if s.scheme != plain && s.scheme != standard {
			f.Fail("scheme", "a sink can sign only as standard")
		}
		if s.second.hmacSecret != "" && s.scheme != standard {
			f.Fail("second_hmac_secret", "a sink can send two signatures only with the scheme standard")
		}
		if f.Has("path") {
			f.Fail("path", "a sink's path is part of its url")
		}
	}
}

func (s *settings) readScheme(f *fields.Map) {
	s.scheme = cmp.Or(schemes[f.Enum("scheme", "", slices.Sorted(maps.Keys(schemes))...)], plain)
	s.signatureHeader = readHeaderName(f, "signature_header", s.scheme.signatureHeader)
	s.keyHeader = readHeaderName(f, "key_header", cmp.Or(s.scheme.keyHeader, "Idempotency-Key"))
	if !f.Has("key_header") {
		s.bodyKey = s.scheme.bodyKey
	}
	if s.scheme != plain && s.hmacSecret == "" {
		f.Fail("hmac_secret", "missing: a scheme needs the signing secret")
	}
	s.hmacKeys = [][]byte{s.readKey(f, "hmac_secret", s.hmacSecret)}
	if s.second.hmacSecret != "" {
		s.hmacKeys = append(s.hmacKeys, s.readKey(f, "second_hmac_secret", s.second.hmacSecret))
	}
}

// readKey returns the HMAC key that the secret of a setting stands for in the scheme.
func (s *settings) readKey(f *fields.Map, setting, secret string) []byte {
	if s.scheme != standard {
		return []byte(secret)
	}
	key, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.TrimPrefix(secret, "whsec_"), "="))
	if err != nil || len(key) < secretBytesMin {
		f.Fail(setting, "expected whsec_ and at least %d bytes in base64", secretBytesMin)
	}
	return key
}

func (s *settings) checkListener(f *fields.Map, e *kind.Endpoint) {
	if _, _, err := net.SplitHostPort(s.listen); err != nil {
		f.Fail("listen", "expected an address such as 127.0.0.1:8080")
	}
	if !strings.HasPrefix(s.path, "/") {
		f.Fail("path", "must start with /")
	}
	if s.allowResult {
		f.Fail("allow_result", "only a sink gets answers")
	}
	if e.TLS != nil && len(e.TLS.Certificates) == 0 {
		f.Fail("ca_file", "a listener with TLS needs cert_file and key_file")
	}
	if s.token+s.hmacSecret+e.Password == "" {
		f.Fail("listen", "callers must authenticate: give token, hmac_secret, or username and password")
	}
	for key, secret := range map[string]string{"token": s.token, "hmac_secret": s.hmacSecret, "password": e.Password} {
		if secret != "" && len(secret) < secretBytesMin {
			f.Fail(key, "must have at least %d bytes", secretBytesMin)
		}
	}
}

func readHeaderName(f *fields.Map, key, otherwise string) string {
	name := f.String(key, otherwise)
	if !httpguts.ValidHeaderFieldName(name) {
		f.Fail(key, "not a header name")
	}
	return http.CanonicalHeaderKey(name)
}

// Headers that authenticate, route or frame a request, by name and by prefix.
var (
	reservedNames = []string{
		"Authorization", "Cookie", "Host", "Connection", "Keep-Alive", "Content-Length", "Transfer-Encoding", "Te",
		"Trailer", "Upgrade", "Expect", "Accept-Encoding", "Forwarded", "X-Real-Ip", "X-Rewrite-Url", "X-Method-Override",
	}
	reservedPrefixes = []string{"Proxy-", "X-Forwarded-", "X-Original-", "X-Http-Method", "X-Hub-Signature"}
)

// reserved reports whether a header belongs to one hop, and so never enters or leaves an envelope.
func (s *settings) reserved(name string) bool {
	name = http.CanonicalHeaderKey(strings.ReplaceAll(name, "_", "-")) // some servers treat the two alike
	return name == s.signatureHeader || slices.Contains(reservedNames, name) ||
		slices.ContainsFunc(reservedPrefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}
