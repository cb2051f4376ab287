package admin

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"net/http"
	"strings"

	"github.com/fitzwire/fitz/generated/go/settings"
)

// Codes and headers of a request without the admin token.
const (
	tokenInvalid = "token.invalid"
	challenge    = `Bearer realm="fitz admin"`
	scheme       = "Bearer "
)

// checkToken returns why a request lacks the token that its path asks for, or the empty text.
func (o Options) checkToken(r *http.Request, path settings.AdminPath) string {
	switch {
	case o.Token == nil && path.Guarded:
		return "this path requires the admin token, and the broker has none; start it with " + settings.SettingAdminToken.Env +
			" or --" + settings.SettingAdminTokenFile.Flag
	case o.OpenReads && !o.AnyHost && !path.Guarded && !showsToken(r):
	case o.Token != nil && !path.Open && !authorized(r, o.Token()):
		return "the admin token is missing or wrong"
	}
	return ""
}

// showsToken reports whether a request claims to have the token. A wrong one is rejected even where none is needed, so that its
// sender learns of it.
func showsToken(r *http.Request) bool {
	_, offered := offeredToken(r)
	return offered || r.Header.Get("Authorization") != ""
}

// authorized reports whether a request carries the token. It takes as long for a wrong token as for the right one, however much of it
// is right.
func authorized(r *http.Request, token string) bool {
	given, ok := bearerToken(r)
	if !ok && r.URL.Path == settings.AdminPathPageSession {
		given, ok = offeredToken(r)
	}
	a, b := sha256.Sum256([]byte(given)), sha256.Sum256([]byte(token))
	return ok && subtle.ConstantTimeCompare(a[:], b[:]) == 1
}

// bearerToken returns the token of the Authorization header.
func bearerToken(r *http.Request) (string, bool) {
	given := r.Header.Values("Authorization")
	if len(given) != 1 || len(given[0]) < len(scheme) || !strings.EqualFold(given[0][:len(scheme)], scheme) {
		return "", false
	}
	return given[0][len(scheme):], true
}

// Subprotocols are the only header of a WebSocket that a page can choose. The token follows tokenProtocol.
const (
	protocolHeader = "Sec-WebSocket-Protocol"
	tokenProtocol  = "bearer"
)

// offeredToken returns the token among the subprotocols of a handshake.
func offeredToken(r *http.Request) (string, bool) {
	name, encoded, _ := strings.Cut(r.Header.Get(protocolHeader), ",")
	token, err := base64.RawURLEncoding.DecodeString(strings.TrimSpace(encoded))
	return string(token), name == tokenProtocol && err == nil
}

// unauthorized refuses a request without the token.
func unauthorized(w http.ResponseWriter, text string) {
	w.Header().Set("WWW-Authenticate", challenge)
	refuse(w, http.StatusUnauthorized, tokenInvalid, "", text)
}
