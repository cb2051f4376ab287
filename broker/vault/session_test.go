package vault

import (
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/vault/vaulttest"
)

func TestTokenIsRenewedAndReplacedBeforeItsMaximumTTL(t *testing.T) {
	for name, test := range map[string]struct {
		most             time.Duration
		renewals, logins int
	}{"periodic": {time.Hour, 4, 1}, "limited": {3 * time.Minute, 4, 3}, "not renewable": {2 * time.Minute, 0, 5}} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t, AuthAppRole, secretReference)
			h.server.With(func(s *state) { s.TokenTTL, s.TokenMaxTTL = 2*time.Minute, test.most })
			h.pass(4 * time.Minute)
			h.expectFailure("")
			h.expectRequests("renew-self", test.renewals)
			h.expectRequests("auth/approle/login", test.logins)
			h.expectRequests("lookup-self", 0) // which would follow a read with an expired token
		})
	}
}

func TestRevokedTokenIsReplacedWithTheCurrentJWT(t *testing.T) {
	h := newHarness(t, AuthKubernetes, secretReference)
	h.options.Config.AuthMount, h.options.Config.Namespace = "k8s/east", "shop"
	h.pass(0)
	h.write(h.server.CredentialFile, "next-jwt-that-is-secret")
	h.server.With(func(s *state) { s.Credential, s.Tokens = "next-jwt-that-is-secret", map[string]*vaulttest.Token{} })
	h.put(vaulttest.Object{"hmac": "next"})
	h.pass(time.Minute)
	h.expectFailure("")
	h.expectContent(secretReference, "next")
	h.expectRequests(`auth/k8s/east/login namespace=shop {"jwt"`, 2)
}

func TestMissingPermissionCausesNoSignIn(t *testing.T) {
	h := newHarness(t, AuthAppRole, "vault://secret/data/forbidden#hmac")
	h.pass(20 * time.Second)
	h.expectFailure("403 for secret/data/forbidden: permission denied")
	h.expectRequests("login", 1)
}

func TestRejectedSecretIDDoesNotLockTheRole(t *testing.T) {
	h := newHarness(t, AuthAppRole, secretReference)
	h.write(h.server.CredentialFile, "stale-id-that-is-secret")
	h.pass(15 * time.Minute)
	h.expectFailure("invalid credential (redacted)")
	h.expectRequests("login", 1)
	h.pass(2 * time.Minute)
	h.expectRequests("login", 2)
	h.write(h.server.CredentialFile, vaulttest.Credential)
	h.pass(startPauseMax)
	h.expectFailure("")
}

func TestTokenOfAFileIsRenewedAndFollowed(t *testing.T) {
	h := newHarness(t, AuthToken, secretReference)
	h.server.With(func(s *state) {
		s.TokenTTL = 2 * time.Minute
		s.Tokens[vaulttest.Credential].Last = h.clock.Wall().Add(5 * time.Minute)
	})
	h.pass(4 * time.Minute)
	h.expectFailure("")
	h.pass(2 * time.Minute)
	h.expectFailure("permission denied")
	if h.store.Statuses()[0].Failure == nil {
		t.Error("the sign-in reports no failure")
	}
	h.server.With(func(s *state) {
		s.Tokens["next"] = &vaulttest.Token{Expires: h.clock.Wall().Add(time.Hour), Last: h.clock.Wall().Add(time.Hour)}
	})
	h.write(h.server.CredentialFile, "next\r\n")
	h.pass(time.Minute)
	h.expectFailure("")
	h.write(h.server.CredentialFile, "Key Value\ntoken one-that-is-secret")
	h.pass(time.Minute)
	h.expectFailure("must contain one word")
}

// The steps are those of the manual: the file gets the new credential, and the store then destroys the old one with its tokens.
func TestCredentialRotatesWithoutAFailedRound(t *testing.T) {
	const next = "next-credential-that-is-secret"
	for _, auth := range []string{AuthToken, AuthAppRole} {
		t.Run(auth, func(t *testing.T) {
			h := newHarness(t, auth, secretReference, certReference)
			h.pass(time.Minute)
			token := &vaulttest.Token{Expires: h.clock.Wall().Add(time.Hour), Last: h.clock.Wall().Add(24 * time.Hour)}
			h.server.With(func(s *state) { s.Tokens[next] = token })
			h.write(h.server.CredentialFile, next)
			h.pass(time.Minute)
			h.server.With(func(s *state) { s.Credential, s.Tokens = next, map[string]*vaulttest.Token{next: token} })
			h.put(vaulttest.Object{"hmac": "next"})
			h.pass(2 * time.Minute)
			h.expectContent(secretReference, "next")
			if log := h.log.String(); strings.Contains(log, "WARN") {
				t.Error(log)
			}
		})
	}
}
