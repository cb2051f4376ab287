package vault

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/internal/input"
)

// Ways to sign in: the values of vault_auth.
const (
	AuthToken      = "token"
	AuthAppRole    = "approle"
	AuthKubernetes = "kubernetes"
)

const (
	pathLookup = "auth/token/lookup-self"
	pathRenew  = "auth/token/renew-self"

	// lockoutPause is how long a rejected secret ID is not sent again. By default the store locks a
	// role, for all nodes that share it, after five rejections that are less than 15 minutes apart.
	lockoutPause = 16 * time.Minute
)

// session holds the store's token. It is safe for concurrent use.
type session struct {
	client *client
	config Config
	clock  clock.Clock
	log    *slog.Logger

	mu        sync.Mutex // held during a sign-in or renewal, so that the sources share its result
	token     string
	renewable bool
	granted   time.Duration // the token's TTL at the sign-in
	due       deadline      // of the next renewal

	rejectedID string // the last secret ID that the store has rejected
	rejection  error
	retryAt    clock.Instant
}

// call sends a request with the token. If the store has lost or revoked the token, it signs in and
// sends the request once more.
func (s *session) call(ctx context.Context, r request) (*response, error) {
	var err error
	if r.token, err = s.current(ctx); err != nil {
		return nil, err
	}
	answer, err := s.client.do(ctx, r)
	if !hasStatus(err, http.StatusForbidden) || s.config.Auth == AuthToken {
		return answer, err
	}
	// The same status reports a missing permission, for which a new token would only use up a secret ID.
	_, invalid := s.client.do(ctx, request{method: http.MethodGet, path: pathLookup, token: r.token})
	if !hasStatus(invalid, http.StatusForbidden) {
		return nil, err
	}
	s.discard(r.token)
	if r.token, err = s.current(ctx); err != nil {
		return nil, err
	}
	return s.client.do(ctx, r)
}

// current returns the token, and signs in if there is none.
func (s *session) current(ctx context.Context) (token string, err error) {
	if s.config.Auth == AuthToken {
		return s.credential()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.token == "" {
		err = s.signIn(ctx)
	}
	return s.token, err
}

// discard forgets token, unless another source has replaced it already.
func (s *session) discard(token string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.token == token {
		s.token = ""
	}
}

// round renews or replaces the token if that is due, and returns the time until it is due next.
func (s *session) round(ctx context.Context) (wait time.Duration, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.config.Auth == AuthToken:
		err = s.renewFileToken(ctx)
	case s.token == "":
		err = s.signIn(ctx)
	case s.due.left(s.clock) <= 0:
		err = s.renewOrSignIn(ctx)
	}
	return s.due.left(s.clock), err
}

// renewOrSignIn replaces a token whose renewal is rejected, or is cut short by its maximum TTL. If the
// sign-in fails, the sources continue with the old token.
func (s *session) renewOrSignIn(ctx context.Context) error {
	if s.renewable {
		ttl, err := s.renew(ctx, s.token)
		if err == nil && ttl >= s.granted {
			s.due = halfway(s.clock, ttl)
			return nil
		}
		if err != nil && !hasStatus(err, http.StatusForbidden) && !hasStatus(err, http.StatusBadRequest) {
			return err
		}
	}
	return s.signIn(ctx)
}

// renewFileToken keeps the file's token alive as long as the store allows. Only the file can replace it.
func (s *session) renewFileToken(ctx context.Context) error {
	token, err := s.credential()
	if err != nil || token == s.token && s.due.left(s.clock) > 0 {
		return err
	}
	answer, err := s.client.do(ctx, request{method: http.MethodGet, path: pathLookup, token: token})
	if err != nil {
		return err
	}
	var found struct {
		TTL       int64
		Renewable bool
		Expires   string `json:"expire_time"`
	}
	if err := answer.decode(&found); err != nil {
		return err
	}
	ttl := time.Duration(found.TTL) * time.Second
	if found.Renewable {
		if ttl, err = s.renew(ctx, token); err != nil {
			return err
		}
	}
	if found.Expires != "" { // a TTL of 0 is also what remains in the last second
		ttl = max(ttl, time.Second)
	}
	s.token, s.due = token, halfway(s.clock, ttl)
	return nil
}

func (s *session) renew(ctx context.Context, token string) (ttl time.Duration, err error) {
	answer, err := s.client.do(ctx, request{method: http.MethodPost, path: pathRenew, token: token, body: map[string]string{}})
	if err != nil {
		return 0, err
	}
	return time.Duration(answer.Auth.Seconds) * time.Second, nil
}

func (s *session) signIn(ctx context.Context) error {
	credential, err := s.credential()
	if err != nil {
		return err
	}
	if credential == s.rejectedID && s.clock.Now() < s.retryAt {
		return s.rejection
	}
	body := map[string]string{"role": s.config.Role, "jwt": credential}
	if s.config.Auth == AuthAppRole {
		body = map[string]string{"role_id": s.config.Role, "secret_id": credential}
	}
	path := "auth/" + cmp.Or(s.config.AuthMount, s.config.Auth) + "/login"
	answer, err := s.client.do(ctx, request{method: http.MethodPost, path: path, body: body, credential: credential})
	if s.config.Auth == AuthAppRole && hasStatus(err, http.StatusBadRequest) {
		err = fmt.Errorf("%w; waiting %v or for another secret ID, so that the store does not lock the role", err, lockoutPause)
		s.rejectedID, s.rejection, s.retryAt = credential, err, s.clock.Now().Add(lockoutPause)
	}
	if err != nil {
		return err
	}
	if answer.Auth.Token == "" {
		return errors.New("the response to the sign-in contains no token")
	}
	s.token, s.renewable, s.granted = answer.Auth.Token, answer.Auth.Renewable, time.Duration(answer.Auth.Seconds)*time.Second
	s.due = halfway(s.clock, s.granted)
	s.log.Info("signed in to the secret store", "auth", s.config.Auth, "ttl", s.granted.String())
	return nil
}

// credential reads the file each time, because Kubernetes and agents replace it.
func (s *session) credential() (string, error) {
	text, err := readFile(s.config.CredentialFile)
	if err != nil {
		return "", fmt.Errorf("vault_credential_file: %w", err)
	}
	credential := input.Clean(string(text))
	if credential == "" || strings.ContainsFunc(credential, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", fmt.Errorf("vault_credential_file: %s must contain one word of ASCII", s.config.CredentialFile)
	}
	return credential, nil
}
