package admin

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"net/http"
	"strings"

	"github.com/fitzwire/fitz/generated/go/settings"
)

// tokenHash is the SHA-256 of a token. Comparing hashes takes as long for a wrong token as for a
// nearly right one.
type tokenHash [sha256.Size]byte

// NamedTokens are the holders of named admin tokens.
type NamedTokens map[tokenHash]Holder

// Add adds a token, and reports false if it has a holder already.
func (n NamedTokens) Add(token string, holder Holder) bool {
	hash := sha256.Sum256([]byte(token))
	_, taken := n[hash]
	if !taken {
		n[hash] = holder
	}
	return !taken
}

func (o Options) hasTokens() bool { return o.Token != nil || o.Named != nil }

// checkToken returns the holder of a request's token, or why it lacks the token that its path asks
// for.
func (o Options) checkToken(r *http.Request, path settings.AdminPath) (_ Holder, problem string) {
	switch {
	case o.Unlocked != nil:
		return developer, ""
	case !o.hasTokens() && path.Guarded:
		return Holder{}, "this path requires the admin token, and the broker has none; start it with " +
			settings.SettingAdminToken.Env + " or --" + settings.SettingAdminTokenFile.Flag
	case !o.hasTokens(), path.Open, o.OpenReads && !o.AnyHost && !path.Guarded && !showsToken(r):
		return Holder{}, ""
	}
	if holder := o.holderOfToken(shownToken(r)); holder != (Holder{}) {
		return holder, ""
	}
	return Holder{}, "the admin token is missing or wrong"
}

// tenantsHidden is the message for a path that hides rejects.
var tenantsHidden = "clients of this broker must authenticate, so this path requires an admin token, and the broker has none; " +
	"start it with " + settings.SettingAdminToken.Env + " or --" + settings.SettingAdminTokenFile.Flag +
	", or with --" + settings.SettingAdminOpenReads.Flag + " to show listings to every local program"

// hides reports whether a path is closed to everyone. The paths that a node answers itself describe only the process
// and its cluster.
func (o Options) hides(path string) bool {
	return o.HideTenants && !settings.AdminPaths[path].Open && !ownPaths[path]
}

// holderOfToken returns the zero Holder for a wrong token. One that is both named and the admin's
// has only its named role.
func (o Options) holderOfToken(token tokenHash) Holder {
	if o.Named != nil {
		if holder, known := o.Named()[token]; known {
			return holder
		}
	}
	if o.Token != nil {
		if root := sha256.Sum256([]byte(o.Token())); subtle.ConstantTimeCompare(token[:], root[:]) == 1 {
			return Root
		}
	}
	return Holder{}
}

// showsToken reports whether a request claims to have the token. A wrong one is rejected even where none is needed, so that its
// sender learns of it.
func showsToken(r *http.Request) bool {
	_, offered := offeredToken(r)
	return offered || r.Header.Get("Authorization") != ""
}

// shownToken returns the hash of a request's token. Without one it is zero, which is the hash of no
// token.
func shownToken(r *http.Request) tokenHash {
	given, ok := bearerToken(r)
	if !ok && r.URL.Path == settings.AdminPathPageSession {
		given, ok = offeredToken(r)
	}
	if !ok {
		return tokenHash{}
	}
	return sha256.Sum256([]byte(given))
}

// bearerToken returns the token of the Authorization header.
func bearerToken(r *http.Request) (string, bool) {
	const scheme = "Bearer "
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
