package auth_test

import (
	"path/filepath"
	"testing"

	"github.com/golang-jwt/jwt/v5"

	"github.com/fitzwire/fitz/broker/auth"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

func signedBy(t *testing.T, secret string) string {
	t.Helper()
	text := encode(t, object{"alg": "HS256"}) + "." + encode(t, claims(nil))
	signature, err := jwt.SigningMethodHS256.Sign(text, []byte(secret))
	if err != nil {
		t.Fatal(err)
	}
	return text + "." + base64URL(signature)
}

func TestSecondSecretIsAcceptedAlongsideTheFirst(t *testing.T) {
	c := config()
	c.HMACSecondSecretFile = file(t, []byte("second\nsecret\r\n"))
	a := open(t, c)
	want(t, a, hs256(t, claims(nil)), "")
	want(t, a, signedBy(t, "second\nsecret"), "")
	want(t, a, signedBy(t, "second"), auth.ReasonSignature) // a file is one secret, whatever its lines
}

func TestEmptiedSecondFileIsNoSecret(t *testing.T) {
	for _, content := range []string{"", "\n", " ", `""`, "\xef\xbb\xbf", "\xff\xfe", "\xff\xfe\r\x00\n\x00", "\x00", "\x1a"} {
		c := config()
		c.HMACSecondSecretFile = file(t, []byte(content))
		a := open(t, c)
		want(t, a, hs256(t, claims(nil)), "")
		want(t, a, signedBy(t, content), auth.ReasonSignature)
		want(t, a, signedBy(t, ""), auth.ReasonSignature)
	}
	c := config()
	c.HMACSecondSecretFile = filepath.Join(t.TempDir(), "missing")
	want(t, open(t, c), signedBy(t, ""), auth.ReasonSignature)
}

func TestKeysTriedForAJWTWithoutAKeyIDAreLimited(t *testing.T) {
	var members []object
	for range bounds.JwksKeysTriedMax {
		members = append(members, jwk(&firstKey().PublicKey, "", nil))
	}
	c := claims(object{"iss": "issuer"})
	a := open(t, withKeys("issuer", file(t, keySet(t, members...))))
	want(t, a, rs256(t, firstKey(), "", c), "")
	want(t, a, rs256(t, secondKey(), "", c), auth.ReasonKey)
	a = open(t, withKeys("issuer", file(t, keySet(t, append(members, members[0])...))))
	want(t, a, rs256(t, firstKey(), "", c), auth.ReasonKey)
}

func TestRequiredTypeIsAMediaType(t *testing.T) {
	c := config()
	c.TokenTypes = []string{"at+jwt", "application/Other"}
	a := open(t, c)
	for typ, reason := range map[any]auth.Reason{
		"at+jwt": "", "application/AT+JWT": "", "other": "", "JWT": auth.ReasonType, "": auth.ReasonType, 1: auth.ReasonType,
	} {
		want(t, a, token(t, object{"alg": "HS256", "typ": typ}, claims(nil)), reason)
	}
	want(t, a, token(t, object{"alg": "HS256"}, claims(nil)), auth.ReasonType)
}

func TestConfiguredClaimIdentifiesAJWTBeforeJTI(t *testing.T) {
	c := config()
	c.TokenIDClaim = "uti"
	a := open(t, c)
	for id, changes := range map[string]object{"u": {"uti": "u", "jti": "j"}, "j": {"jti": "j"}, "": {"uti": 1}} {
		if admission, _ := a.Check(auth.Identity{}, []byte(hs256(t, claims(changes)))); admission.TokenID != id {
			t.Errorf("%v has the id %q, want %q", changes, admission.TokenID, id)
		}
	}
}
