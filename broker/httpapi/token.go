package httpapi

import (
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/httpapi/endpoint"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// This file finds a request's JWT (RFC 6750).

// tokenParameter holds the JWT of an EventSource, which cannot set a header. Only the routes with events accept it.
const tokenParameter = "access_token"

// bearerToken returns the request's JWT, or "". An anonymous listener ignores it, because it may be meant for a
// proxy.
func (x *exchange) bearerToken() (token string, inURL bool, _ error) {
	headers := x.request.Header.Values("Authorization")
	token, inURL = x.query[tokenParameter]
	switch {
	case x.server.Anonymous, len(headers) == 0 && !inURL:
		return "", false, nil
	case inURL && len(headers) > 0:
		return "", false, endpoint.Invalid(tokenParameter, "cannot be combined with the header Authorization")
	case inURL:
		x.hasToken = true
		if token == "" || !mayBeJWT(token) {
			return "", false, denial(http.StatusUnauthorized, tokenParameter+" must be a JWT")
		}
		return token, true, nil
	}
	scheme, token, _ := strings.Cut(headers[0], " ")
	x.hasToken = strings.EqualFold(scheme, "Bearer")
	if len(headers) > 1 || !x.hasToken || !mayBeJWT(token) {
		return "", false, denial(http.StatusUnauthorized, "the header Authorization must be Bearer and a JWT")
	}
	return strings.TrimSpace(token), false, nil
}

// mayBeJWT reports whether CONNECT can carry a token. A ticket has a colon, and is no credential here (T-50).
func mayBeJWT(token string) bool {
	for i := range len(token) {
		if token[i] == ':' || token[i] >= utf8.RuneSelf {
			return false
		}
	}
	return len(token) <= bounds.RecordValueMax
}

// challenge returns the header WWW-Authenticate of a 401. At invalid_token, OAuth clients fetch a new JWT.
func (x *exchange) challenge() string {
	if x.hasToken {
		return `Bearer error="invalid_token"`
	}
	return "Bearer"
}
