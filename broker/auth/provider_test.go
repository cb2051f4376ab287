package auth_test

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/auth"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

var base64URL = base64.RawURLEncoding.EncodeToString

// signer signs a header and claims.
type signer func(header, claims object) string

// ecKey returns a new JWK on a curve, and a signer that uses SHA-256.
func ecKey(t *testing.T, curve elliptic.Curve, id string) (object, signer) {
	t.Helper()
	key, err := ecdsa.GenerateKey(curve, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	point, err := key.PublicKey.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	size := len(point) / 2
	public := object{"kty": "EC", "kid": id, "crv": curve.Params().Name, "x": base64URL(point[1 : 1+size]), "y": base64URL(point[1+size:])}
	return public, func(header, claims object) string {
		text := encode(t, header) + "." + encode(t, claims)
		sum := sha256.Sum256([]byte(text))
		r, s, err := ecdsa.Sign(rand.Reader, key, sum[:])
		if err != nil {
			t.Fatal(err)
		}
		return text + "." + base64URL(slices.Concat(r.FillBytes(make([]byte, size)), s.FillBytes(make([]byte, size))))
	}
}

func edKey(t *testing.T, id string) (object, signer) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return object{"kty": "OKP", "kid": id, "crv": "Ed25519", "x": base64URL(public)}, func(header, claims object) string {
		text := encode(t, header) + "." + encode(t, claims)
		return text + "." + base64URL(ed25519.Sign(private, []byte(text)))
	}
}

func TestEachKeyVerifiesOneAlgorithm(t *testing.T) {
	ec, signEC := ecKey(t, elliptic.P256(), "ES256")
	ed, signEd := edKey(t, "EdDSA")
	signRSA := func(header, claims object) string { return rs256WithHeader(t, header, claims) }
	signers := map[string]signer{"RS256": signRSA, "ES256": signEC, "EdDSA": signEd}
	a := open(t, withKeys("i", file(t, keySet(t, jwk(&firstKey().PublicKey, "RS256", nil), ec, ed))))
	c := claims(object{"iss": "i"})
	for id, sign := range signers {
		for _, algorithm := range []string{"RS256", "ES256", "EdDSA", "ES384", "PS256", "HS256", "none"} {
			reason := auth.ReasonAlgorithm
			if algorithm == id {
				reason = ""
			}
			want(t, a, sign(object{"alg": algorithm, "kid": id}, c), reason)
		}
		good := sign(object{"alg": id}, c) // without an id: the only key of its type
		want(t, a, good, "")
		want(t, a, replacePart(good, 1, encode(t, claims(object{"iss": "i", "tid": "ops"}))), auth.ReasonSignature)
		want(t, a, replacePart(good, 2, base64URL(make([]byte, 64))), auth.ReasonSignature)
		want(t, a, sign(object{"alg": id, "kid": "unknown"}, c), auth.ReasonKey)
		want(t, open(t, config()), sign(object{"alg": id}, claims(nil)), auth.ReasonAlgorithm)
	}

	// Keys of different types may share an id (RFC 7517 section 4.5).
	ec["kid"], ed["kid"] = "k", "k"
	a = open(t, withKeys("i", file(t, keySet(t, ec, ed))))
	want(t, a, signEC(object{"alg": "ES256", "kid": "k"}, c), "")
	want(t, a, signEd(object{"alg": "EdDSA", "kid": "k"}, c), "")
}

func TestUnusableKeysAreSkipped(t *testing.T) {
	second := &secondKey().PublicKey
	p384, _ := ecKey(t, elliptic.P384(), "x")
	offCurve, _ := ecKey(t, elliptic.P256(), "x")
	offCurve["y"] = offCurve["x"]
	for name, test := range map[string]struct {
		member any
		reason string
	}{
		"for encryption":         {jwk(second, "x", object{"use": "enc"}), "not for verifying"},
		"for other operations":   {jwk(second, "x", object{"key_ops": []string{"encrypt"}}), "not for verifying"},
		"for another algorithm":  {jwk(second, "x", object{"alg": "RS512"}), "alg is not RS256"},
		"an id twice":            {jwk(second, "first", nil), "the same id"},
		"a numeric id":           {jwk(second, "", object{"kid": 1}), "id is not a string"},
		"no object":              {"x", "not a JSON object"},
		"a secret":               {object{"kty": "oct", "kid": "x", "k": "AAAA"}, "not a valid"},
		"another curve":          {p384, "its curve"},
		"a point off the curve":  {offCurve, "not a valid"},
		"a short Ed25519 key":    {object{"kty": "OKP", "kid": "x", "crv": "Ed25519", "x": "AAAA"}, "not a valid"},
		"a short modulus":        {jwk(second, "x", object{"n": modulus(2047)}), "2047 bits"},
		"a long modulus":         {jwk(second, "x", object{"n": modulus(8193)}), "not a valid"},
		"a far too long modulus": {jwk(second, "x", object{"n": modulus(100_000)}), "not a valid"},
		"no modulus":             {jwk(second, "x", object{"n": nil}), "not a valid"},
		"a padded modulus":       {jwk(second, "x", object{"n": "AAA="}), "not a valid"},
		"an exponent of 1":       {jwk(second, "x", object{"e": "AQ"}), "not a valid"},
		"no exponent":            {jwk(second, "x", object{"e": ""}), "not a valid"},
		"an even exponent":       {jwk(second, "x", object{"e": "AQAA"}), "exponent"},
		"a large exponent":       {jwk(second, "x", object{"e": modulus(33)}), "exponent"},
	} {
		t.Run(name, func(t *testing.T) {
			text := []byte(decodedPart(t, encode(t, object{"keys": []any{jwk(&firstKey().PublicKey, "first", nil), test.member}})))
			var log bytes.Buffer
			path, manual := file(t, text), clock.NewManual(now)
			a, err := auth.New(auth.Options{
				Config: withKeys("i", path), Limits: bounds.Default(), Clock: manual, Log: slog.New(slog.NewTextHandler(&log, nil))})
			if err != nil {
				t.Fatal(err)
			}
			replace(t, path, append(text, '\n')) // loading the same keys again does not warn again
			manual.Advance(10 * time.Second)
			c := claims(object{"iss": "i"})
			want(t, a, rs256(t, firstKey(), "first", c), "")
			want(t, a, rs256(t, secondKey(), "x", c), auth.ReasonKey)
			want(t, a, rs256(t, secondKey(), "first", c), auth.ReasonSignature)
			if got := log.String(); strings.Count(got, `msg="key skipped" issuer=i key=2`) != 1 || !strings.Contains(got, test.reason) {
				t.Errorf("log: %s", got)
			}
		})
	}
}

func TestKeySetMediaTypes(t *testing.T) {
	set := keySet(t, jwk(&firstKey().PublicKey, "k", nil))
	for _, only := range []string{"application/jwk-set+json", "application/json"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !strings.Contains(r.Header.Get("Accept"), only) {
				w.WriteHeader(http.StatusNotAcceptable)
			}
			_, _ = w.Write(set) // the client may be gone
		}))
		t.Cleanup(server.Close)
		want(t, open(t, withKeys("i", server.URL)), rs256(t, firstKey(), "k", claims(object{"iss": "i"})), "")
	}
}

// grantsOf lists the grants of claims as "pattern:levels", or returns the reason for rejecting them.
func grantsOf(c auth.Config, claims object) string {
	grants, err := c.Grants(claims, bounds.Default())
	if err != nil {
		return err.Error()
	}
	var all []string
	for _, g := range grants {
		text := g.Pattern() + ":"
		for _, level := range g.Levels() {
			text += level.String()[:1]
		}
		all = append(all, text)
	}
	return strings.Join(all, " ")
}

func TestEntriesOfOtherServicesGrantNothing(t *testing.T) {
	c := auth.Config{CustomClaim: "ext", PermissionsClaim: "perms"}
	foreign := []any{
		"read:users", "User.Read", "", "#read", "https://api.example.com/read", "https://api.example.com/lease.write", "api://id/kv.read",
		"jobs://**#*", "LEASE://**", "*://**", "x/lease://**", "arn:aws:iam::1:role/admin", strings.Repeat("x", bounds.PermissionBytesMax+1),
	}
	for _, source := range []string{"ext", "permissions", "perms", "roles", "scp"} {
		holding := func(entries ...any) object {
			if source != "scp" {
				entries = append(entries, "kv.write") // coarse only in scopes
			}
			if source == "ext" {
				return object{source: object{"permissions": entries}, "scope": "queue.write"}
			}
			return object{source: entries, "scope": "queue.write"}
		}
		if got := grantsOf(c, holding(append(foreign, "lease://a/**#read")...)); got != "lease://a/**:r" {
			t.Errorf("%s: %s", source, got)
		}
		// The first source still decides: the scope is not consulted.
		if got := grantsOf(c, holding(foreign...)); got != string(auth.ReasonPermissionsMissing) {
			t.Errorf("%s with foreign entries only: %s", source, got)
		}
	}
}

func TestScopePrefixes(t *testing.T) {
	c := auth.Config{ScopePrefixes: []string{"https://fitz.example.com", "api://id/v1/"}}
	missing := string(auth.ReasonPermissionsMissing)
	for scope, granted := range map[string]string{
		"https://fitz.example.com/lease.read":              "lease://**:r",
		"api://id/v1/kv.write":                             "kv://**:w",
		"api/kv.write":                                     "kv://**:w",
		"lease.read https://other.example.com/lease.write": "lease://**:r",
		"https://fitz.example.com.other.example/kv.read":   missing,
		"https://fitz.example.com/other/kv.read":           missing,
		"https://fitz.example.com//kv.read":                missing,
		"https://fitz.example.com/lease://**":              missing,
		"http://fitz.example.com/kv.read":                  missing,
		"api://id/kv.read":                                 missing,
	} {
		if got := grantsOf(c, object{"scope": scope}); got != granted {
			t.Errorf("%s: %s, want %s", scope, got, granted)
		}
	}
	const scope = "https://fitz.example.com/lease.read"
	if got := grantsOf(auth.Config{}, object{"scope": scope}); got != missing {
		t.Errorf("without a configured prefix: %s", got)
	}
	if got := grantsOf(c, object{"roles": []any{scope}}); got != missing {
		t.Errorf("as a role: %s", got)
	}
}

func TestNestedClaims(t *testing.T) {
	read, write := []any{"kv://**#read"}, []any{"kv://**#write"}
	for name, test := range map[string]struct {
		config auth.Config
		claims object
		want   string
	}{
		"roles":         {auth.Config{RoleClaim: "a.roles"}, object{"a": object{"roles": read}}, "kv://**:r"},
		"permissions":   {auth.Config{PermissionsClaim: "a.b.c"}, object{"a": object{"b": object{"c": read}}}, "kv://**:r"},
		"custom":        {auth.Config{CustomClaim: "a.b"}, object{"a": object{"b": object{"permissions": read}}}, "kv://**:r"},
		"literal first": {auth.Config{RoleClaim: "a.b"}, object{"a.b": read, "a": object{"b": write}}, "kv://**:r"},
		"literal null":  {auth.Config{RoleClaim: "a.b"}, object{"a.b": nil, "a": object{"b": write}}, "permissions malformed"},
		"longest first": {auth.Config{RoleClaim: "a.b.c"}, object{"a.b": object{"c": read}, "a": object{"b.c": write}}, "kv://**:r"},
		"a URL":         {auth.Config{RoleClaim: "https://a.example/roles"}, object{"https://a.example/roles": read}, "kv://**:r"},
		"absent":        {auth.Config{RoleClaim: "a.b"}, object{"a": object{}, "b": write, "scope": "kv.read"}, "kv://**:r"},
		"not an object": {auth.Config{RoleClaim: "a.b"}, object{"a": write, "scope": "kv.read"}, "kv://**:r"},
	} {
		if got := grantsOf(test.config, test.claims); got != test.want {
			t.Errorf("%s: %s, want %s", name, got, test.want)
		}
	}

	c := config()
	c.FamilyClaim, c.OrganisationClaim = "kubernetes.io.namespace", "org.id"
	a := open(t, c)
	pod := object{"namespace": "ops"}
	if family := connect(t, a, hs256(t, claims(object{"kubernetes.io": pod}))).Family(); family != 2 {
		t.Errorf("family %d of a nested family claim", family)
	}
	if family := connect(t, a, hs256(t, claims(object{"kubernetes.io": pod, "org": object{"id": "dev"}}))).Family(); family != 1 {
		t.Errorf("family %d of a nested organisation claim", family)
	}
}
