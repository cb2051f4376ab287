package auth

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/go-jose/go-jose/v4"
	"github.com/golang-jwt/jwt/v5"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/input"
)

// Sizes of an RSA modulus in bits. Shorter ones can be broken; with longer ones the time that a signature takes to check would be in the
// hands of the author of the key set.
const (
	keyBitsMin = 2048
	keyBitsMax = 8192
)

// keyMethods are the algorithms that a key set can verify.
var keyMethods = []jwt.SigningMethod{jwt.SigningMethodRS256, jwt.SigningMethodES256, jwt.SigningMethodEdDSA}

// key is a public key, pinned to the one algorithm that its type allows.
type key struct {
	id     string
	method jwt.SigningMethod
	public crypto.PublicKey
}

// keys are the usable keys of one set.
type keys []key

// skippedKey is a member of a key set that verifies no token.
type skippedKey struct {
	position int // from 1
	reason   string
}

// parseKeys reads a key set. Unusable keys are skipped (RFC 7517 section 5). A set that exceeds a
// limit or has no usable key is rejected.
func parseKeys(text []byte, limits *bounds.Limits) (keys, []skippedKey, error) {
	members, err := setMembers(text, limits)
	if err != nil {
		return nil, nil, err
	}
	var usable keys
	var skipped []skippedKey
	for i, member := range members {
		k, err := parseKey(member)
		if err == nil && slices.ContainsFunc(usable, func(other key) bool { return other.id == k.id && other.method == k.method }) && k.id != "" {
			err = errors.New("an earlier key has the same id")
		}
		if err != nil {
			skipped = append(skipped, skippedKey{i + 1, err.Error()})
			continue
		}
		usable = append(usable, k)
	}
	if len(usable) > 0 {
		return usable, skipped, nil
	}
	problem := "the key set holds no usable key for RS256, ES256 or EdDSA"
	if len(skipped) > 0 {
		problem += "; key 1: " + skipped[0].reason
	}
	return nil, nil, errors.New(problem)
}

// setMembers returns the array `keys` of a key set that is within the limits.
func setMembers(text []byte, limits *bounds.Limits) ([]any, error) {
	if int64(len(text)) > limits.JwksResponseBytesMax {
		return nil, fmt.Errorf("the key set is larger than jwks_response_bytes_max %d", limits.JwksResponseBytesMax)
	}
	if err := input.JSONSyntax(text); err != nil {
		return nil, fmt.Errorf("the key set is not a JSON object: %w", err)
	}
	set, err := decodeObject(text, limits.TokenJSONDepthMax)
	if err != nil {
		return nil, errors.New("the key set is not a JSON object with unique names")
	}
	members, ok := set["keys"].([]any)
	switch {
	case !ok:
		return nil, errors.New("the key set has no array `keys`")
	case int64(len(members)) > limits.JwksKeysMax:
		return nil, fmt.Errorf("the key set holds more than jwks_keys_max %d keys", limits.JwksKeysMax)
	}
	return members, nil
}

// parseKey reads one member of a key set. The error is logged, so it quotes nothing of the member.
func parseKey(member any) (key, error) {
	object, ok := member.(map[string]any)
	if !ok {
		return key{}, errors.New("it is not a JSON object")
	}
	if !forVerifying(object) {
		return key{}, errors.New("its use or key_ops is not for verifying signatures")
	}
	id, ok := text(object, "kid")
	if _, present := object["kid"]; present && !ok {
		return key{}, errors.New("its id is not a string")
	}
	public, err := publicKey(object)
	if err != nil {
		return key{}, errors.New("it is not a valid public key of RSA (at most 8192 bits), P-256 or Ed25519")
	}
	method, err := methodOf(public)
	if err != nil {
		return key{}, err
	}
	if algorithm, present := object["alg"]; present && algorithm != method.Alg() {
		return key{}, fmt.Errorf("its alg is not %s", method.Alg())
	}
	return key{id, method, public}, nil
}

// forVerifying reports whether a key is marked for signatures, or not marked.
func forVerifying(object map[string]any) bool {
	if use, present := object["use"]; present && use != "sig" {
		return false
	}
	operations, present := object["key_ops"].([]any)
	return !present || slices.Contains(operations, any("verify"))
}

// publicMembers are the members that make up a public key, by key type (RFC 7638 section 3.2).
var publicMembers = map[string][]string{"RSA": {"n", "e"}, "EC": {"crv", "x", "y"}, "OKP": {"crv", "x"}}

// publicKey decodes the public key of a JWK. The library sees nothing else of it: it would reject
// the key for a malformed certificate or thumbprint, which the broker does not use.
func publicKey(object map[string]any) (crypto.PublicKey, error) {
	kind, _ := text(object, "kty")
	members := map[string]any{"kty": kind}
	for _, name := range publicMembers[kind] {
		members[name] = object[name]
	}
	encoded, err := json.Marshal(members)
	if err != nil {
		return nil, err
	}
	var decoded jose.JSONWebKey
	err = decoded.UnmarshalJSON(encoded)
	return decoded.Key, err
}

// methodOf returns the only algorithm that a key may verify.
func methodOf(public crypto.PublicKey) (jwt.SigningMethod, error) {
	switch k := public.(type) {
	case *rsa.PublicKey:
		if bits := k.N.BitLen(); bits < keyBitsMin || bits > keyBitsMax {
			return nil, fmt.Errorf("%d bits are not from %d to %d", bits, keyBitsMin, keyBitsMax)
		}
		if k.E < 3 || k.E > 1<<31-1 || k.E%2 == 0 {
			return nil, errors.New("its exponent is not accepted")
		}
		return jwt.SigningMethodRS256, nil
	case *ecdsa.PublicKey:
		if k.Curve == elliptic.P256() {
			return jwt.SigningMethodES256, nil
		}
	case ed25519.PublicKey:
		return jwt.SigningMethodEdDSA, nil
	}
	return nil, errors.New("its curve is not P-256 or Ed25519")
}

// verify checks the signature of a token with the key that its header names. A header without a
// key id means the only key for its algorithm.
func (all keys) verify(t *Token) Reason {
	_, named := t.Header["kid"]
	id, isText := text(t.Header, "kid")
	missing := ReasonKey
	var candidates keys
	for _, k := range all {
		switch {
		case named && (!isText || k.id != id):
		case k.method == t.method:
			candidates = append(candidates, k)
		case named:
			missing = ReasonAlgorithm
		}
	}
	if len(candidates) > bounds.JwksKeysTriedMax {
		return missing
	}
	if slices.ContainsFunc(candidates, func(k key) bool { return k.method.Verify(t.signed, t.signature, k.public) == nil }) {
		return ""
	}
	if len(candidates) == 1 {
		return ReasonSignature
	}
	return missing
}
