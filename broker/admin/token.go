package admin

import (
	"crypto/sha256"
	"crypto/subtle"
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
		return "this path asks for the admin token, and the broker has none; start it with " + settings.SettingAdminToken.Env +
			" or --" + settings.SettingAdminTokenFile.Flag
	case o.Token != nil && !path.Open && !authorized(r, o.Token()):
		return "the admin token is missing or wrong"
	}
	return ""
}

// authorized reports whether a request carries the token. It takes as long for a wrong token as for the right one, however much of it
// is right.
func authorized(r *http.Request, token string) bool {
	given := r.Header.Values("Authorization")
	if len(given) != 1 || len(given[0]) < len(scheme) || !strings.EqualFold(given[0][:len(scheme)], scheme) {
		return false
	}
	a, b := sha256.Sum256([]byte(given[0][len(scheme):])), sha256.Sum256([]byte(token))
	return subtle.ConstantTimeCompare(a[:], b[:]) == 1
}

// unauthorized refuses a request without the token.
func unauthorized(w http.ResponseWriter, text string) {
	w.Header().Set("WWW-Authenticate", challenge)
	refuse(w, http.StatusUnauthorized, tokenInvalid, "", text)
}
