package auth

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Token is a compact token taken apart. Nothing of it is verified.
type Token struct {
	// Header and Claims are its JSON objects. Numbers are json.Number.
	Header, Claims map[string]any
	claims         []byte            // the text of Claims
	method         jwt.SigningMethod // that the header names; nil when it names no known one
	signed         string            // what the signature is of
	signature      []byte
}

// parser accepts base64url without padding, in which unused bits are zero.
var parser = jwt.NewParser(jwt.WithStrictDecoding())

// rawClaims makes the parser keep the claims as text, for decodeClaims.
type rawClaims struct {
	jwt.MapClaims // stays empty; it supplies the methods of jwt.Claims
	text          []byte
}

func (c *rawClaims) UnmarshalJSON(text []byte) error {
	c.text = bytes.Clone(text)
	return nil
}

// Decode takes a compact token apart. The error names a reason and nothing of the token. most bounds the token in bytes, depth its JSON
// in levels.
func Decode(token []byte, most, depth int64) (*Token, error) {
	t, reason := open(token, most, depth)
	if reason == "" {
		reason = t.decodeClaims(depth)
	}
	if reason != "" {
		return nil, &Refusal{reason}
	}
	return t, nil
}

// open takes a token apart and decodes its header. The claims are only decoded when they are needed: with a secret that is after the
// signature was checked, so that a forged token costs next to nothing.
func open(token []byte, most, depth int64) (*Token, Reason) {
	switch {
	case len(token) == 0:
		return nil, ReasonTokenMissing
	case int64(len(token)) > most:
		return nil, ReasonTokenTooLong
	}
	header, ok := checkedHeader(token, depth)
	if !ok || bytes.ContainsAny(token, "\r\n") { // base64 decoders skip line breaks
		return nil, ReasonTokenMalformed
	}
	var claims rawClaims
	parsed, parts, err := parser.ParseUnverified(string(token), &claims)
	if err != nil && !errors.Is(err, jwt.ErrTokenUnverifiable) { // an unknown algorithm has its own reason
		return nil, ReasonTokenMalformed
	}
	signed := parts[0] + "." + parts[1]
	return &Token{Header: header, claims: claims.text, method: parsed.Method, signed: signed, signature: parsed.Signature}, ""
}

// checkedHeader decodes the header before the parser does, which limits neither depth nor duplicate names.
func checkedHeader(token []byte, depth int64) (map[string]any, bool) {
	segment, _, _ := bytes.Cut(token, []byte("."))
	raw, err := parser.DecodeSegment(string(segment))
	if err != nil {
		return nil, false
	}
	header, err := decodeObject(raw, depth)
	_, critical := header["crit"] // the broker understands no extension (RFC 7515 section 4.1.11)
	return header, err == nil && !critical
}

func (t *Token) decodeClaims(depth int64) Reason {
	var err error
	if t.Claims, err = decodeObject(t.claims, depth); err != nil {
		return ReasonTokenMalformed
	}
	return ""
}

// text returns a claim or header that is a string.
func text(object map[string]any, name string) (string, bool) {
	value, ok := object[name].(string)
	return value, ok
}

// checkTime checks exp, without leeway, and nbf.
func checkTime(claims map[string]any, now time.Time) Reason {
	if _, present := claims["exp"]; !present {
		return ReasonExpiryMissing
	}
	expires, ok := NumericDate(claims["exp"])
	if !ok {
		return ReasonTokenMalformed
	}
	if !now.Before(expires) {
		return ReasonExpired
	}
	if _, present := claims["nbf"]; !present {
		return ""
	}
	begins, ok := NumericDate(claims["nbf"])
	switch {
	case !ok:
		return ReasonTokenMalformed
	case now.Add(bounds.TokenNbfLeewayMs * time.Millisecond).Before(begins):
		return ReasonNotYetValid
	default:
		return ""
	}
}

// farSeconds is later than any clock and still within the range of time.Time.
const farSeconds = 1 << 50

// NumericDate reads a claim such as exp: seconds since the epoch, with an optional fraction (RFC 7519
// section 2). It returns false unless the claim is a number whose whole part fits 64 bits.
func NumericDate(claim any) (time.Time, bool) {
	number, _ := claim.(json.Number)
	seconds, err := number.Float64()
	if err != nil || math.Abs(seconds) > math.MaxInt64 {
		return time.Time{}, false
	}
	whole, fraction := math.Modf(max(-farSeconds, min(seconds, farSeconds)))
	return time.Unix(int64(whole), int64(fraction*float64(time.Second))), true
}

// hasType reports whether the header typ is one of accepted, if there are any. Media types
// ignore case, and may omit "application/" (RFC 7515 section 4.1.9).
func hasType(header map[string]any, accepted []string) bool {
	short := func(typ string) string { return strings.TrimPrefix(strings.ToLower(typ), "application/") }
	typ, present := text(header, "typ")
	return len(accepted) == 0 || present && slices.ContainsFunc(accepted, func(a string) bool { return short(a) == short(typ) })
}

// hasAudience reports whether aud, a string or an array of strings, names one of them.
func hasAudience(value any, accepted map[string]bool) bool {
	switch aud := value.(type) {
	case string:
		return accepted[aud]
	case []any:
		found := false
		for _, member := range aud {
			name, ok := member.(string)
			if !ok {
				return false
			}
			found = found || accepted[name]
		}
		return found
	default:
		return false
	}
}
