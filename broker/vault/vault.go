// Package vault gets certificates, trust anchors and secrets from OpenBao or Vault, and keeps them current.
//
// A setting names a [Reference] in place of a file. A [Store] holds the content of each in memory, where
// package reload reads it as it reads a file. So every consumer validates both alike, and no handshake
// or request waits for the store. Each source is one goroutine that sleeps between rounds, and one more
// renews the token. A round that fails leaves the previous content in service.
package vault

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// SignIn is the name of the source that renews the token.
const SignIn = "sign-in"

// Config has the settings whose names begin with vault_, and the references in the other settings.
type Config struct {
	Address, CAFile, Namespace            string
	Auth, AuthMount, Role, CredentialFile string
	References                            []Reference
}

// Options are what a Store needs. All are required.
type Options struct {
	Config Config
	Limits bounds.Limits
	Clock  clock.Clock
	Log    *slog.Logger
}

// Store holds the current content of references. It is a reload.Remote, and safe for concurrent use.
type Store struct {
	sources     []*source // the sign-in first
	byReference map[string]*source
	stop        context.CancelFunc
	running     sync.WaitGroup
}

// Open returns once every reference has content. Until then it retries and logs why, or returns the
// error of ctx, which bounds only the start. Close must follow a success.
func Open(ctx context.Context, o Options) (*Store, error) {
	s, err := newStore(o)
	if err != nil {
		return nil, err
	}
	o.Log.Info("reading from the secret store", "address", o.Config.Address)
	var running context.Context
	running, s.stop = context.WithCancel(context.Background())
	for _, source := range s.sources {
		s.running.Go(func() { source.run(running) })
	}
	for _, source := range s.sources[1:] { // a token that cannot be renewed may still be able to read
		select {
		case <-source.loaded:
		case <-ctx.Done():
			s.Close()
			return nil, ctx.Err()
		}
	}
	return s, nil
}

// ReadOnce fetches every reference once, for a check of the configuration. It starts nothing, and
// returns the first failure.
func ReadOnce(ctx context.Context, o Options) (*Store, error) {
	s, err := newStore(o)
	if err != nil {
		return nil, err
	}
	for _, source := range s.sources {
		source.current, _, err = source.fetch(ctx, false)
		if err = cmp.Or(err, source.current.lack); err != nil {
			return nil, fmt.Errorf("secret store: %s: %w", source.name, err)
		}
	}
	return s, nil
}

func newStore(o Options) (*Store, error) {
	address, err := ParseAddress(o.Config.Address)
	if err != nil {
		return nil, fmt.Errorf("vault_address: %w", err)
	}
	api := &client{address: address, caFile: o.Config.CAFile, namespace: o.Config.Namespace, limits: &o.Limits}
	if _, err := api.roots(); err != nil {
		return nil, err
	}
	login := &session{client: api, config: o.Config, clock: o.Clock, log: o.Log}
	s := &Store{byReference: map[string]*source{}, stop: func() {}}
	s.add(o, SignIn, func(ctx context.Context, _ bool) (snapshot, time.Duration, error) {
		wait, err := login.round(ctx)
		return snapshot{}, wait, err
	})
	for _, r := range o.Config.References {
		if s.byReference[r.Text] != nil {
			continue
		}
		shared := slices.DeleteFunc(slices.Clone(o.Config.References), func(other Reference) bool { return other.source() != r.source() })
		added := s.add(o, r.source(), fetcher(login, o.Clock, shared))
		for _, r := range shared {
			s.byReference[r.Text] = added
		}
	}
	return s, nil
}

// fetcher returns the round of the source that serves references.
func fetcher(login *session, c clock.Clock, references []Reference) fetchFunc {
	first := references[0]
	if first.Kind == Certificate {
		return (&signer{reference: first, session: login, clock: c}).fetch
	}
	return func(ctx context.Context, _ bool) (found snapshot, wait time.Duration, err error) {
		if first.Kind == Issuers {
			found, err = readIssuers(ctx, login, first)
		} else {
			found, err = readSecret(ctx, login, references)
		}
		return found, forever, err
	}
}

func (s *Store) add(o Options, name string, fetch fetchFunc) *source {
	added := &source{
		name: name, fetch: fetch, clock: o.Clock, log: o.Log, refresh: time.Duration(o.Limits.VaultRefreshMs) * time.Millisecond,
		loaded: make(chan struct{}), hurried: make(chan struct{}, 1),
	}
	s.sources = append(s.sources, added)
	return added
}

// Close cancels the requests in flight and waits for the tasks. The contents stay readable. It may be
// called repeatedly, and on a nil Store.
func (s *Store) Close() {
	if s != nil {
		s.stop()
		s.running.Wait()
	}
}

// Content is part of reload.Remote.
func (s *Store) Content(reference string) (content string, found bool) {
	content, found = s.snapshot(reference).contents[reference]
	return content, found
}

// Watch is part of reload.Remote.
func (s *Store) Watch(reference string, take func() error) {
	if source := s.byReference[reference]; source != nil {
		source.mu.Lock()
		defer source.mu.Unlock()
		source.watchers = append(source.watchers, take)
	}
}

// Hurry is part of reload.Remote.
func (s *Store) Hurry(reference string) {
	if source := s.byReference[reference]; source != nil {
		select {
		case source.hurried <- struct{}{}:
		default:
		}
	}
}

// Lifetime returns the lifetime of the last certificate that the store signed for reference, or 0.
func (s *Store) Lifetime(reference string) time.Duration { return s.snapshot(reference).lifetime }

func (s *Store) snapshot(reference string) (current snapshot) {
	if s != nil && s.byReference[reference] != nil {
		current, _ = s.byReference[reference].state()
	}
	return current
}

// Status is the state of one source.
type Status struct {
	// Source is SignIn, or a reference without its field.
	Source string
	// Failure is why the last round failed, or nil. It contains no secret.
	Failure error
	// Until is when the source's certificate expires, if the store has signed it.
	Until time.Time
}

// Statuses returns the state of every source. A nil Store has none.
func (s *Store) Statuses() (all []Status) {
	if s == nil {
		return nil
	}
	for _, source := range s.sources {
		current, failure := source.state()
		all = append(all, Status{source.name, failure, current.until})
	}
	return all
}
