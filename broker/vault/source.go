package vault

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/settings"
)

const (
	// pauseMin is the shortest time between two rounds, and the first pause after a failure.
	pauseMin = time.Second
	// startPauseMax limits the backoff of a source that the start waits for.
	startPauseMax = 5 * time.Second
	// hurryPause is the shortest time after a round until a peer can cause the next.
	hurryPause = settings.KeySetUnknownKeyPauseMs * time.Millisecond
	// logEvery is the shortest time between two log lines about the same failure.
	logEvery = time.Minute
)

// snapshot is the result of a round.
type snapshot struct {
	contents map[string]string // by reference
	// lack is why the contents are incomplete, or nil. They are offered all the same, and the round fails.
	lack error
	// until and lifetime are zero unless the content is a certificate that the store has signed.
	until    time.Time
	lifetime time.Duration
}

// fetchFunc does one round, and returns the longest time until the next. rejected says that the last content is not in
// service.
type fetchFunc func(ctx context.Context, rejected bool) (snapshot, time.Duration, error)

// source is one task: a secret, a certificate, a mount's issuers, or the token.
type source struct {
	name    string
	fetch   fetchFunc
	clock   clock.Clock
	log     *slog.Logger
	refresh time.Duration
	loaded  chan struct{} // closed after the first success
	hurried chan struct{}

	// Only the task uses these.
	backoff  time.Duration
	nextLog  clock.Instant
	rejected bool // a watcher has rejected the current content

	mu       sync.Mutex
	current  snapshot
	failure  error // of the last round
	watchers []func() error
}

// run does rounds until ctx ends.
func (s *source) run(ctx context.Context) {
	for ctx.Err() == nil {
		pause := s.round(ctx)
		clock.Sleep(ctx, s.clock, min(pause, hurryPause), nil)
		if pause > hurryPause {
			clock.Sleep(ctx, s.clock, pause-hurryPause, s.hurried)
		}
	}
}

// round fetches once, and returns the pause until the next round.
func (s *source) round(ctx context.Context) time.Duration {
	next, wait, err := s.fetch(ctx, s.rejected)
	if ctx.Err() != nil {
		return 0
	}
	if err == nil {
		err = s.offer(next)
		s.rejected = err != nil
		err = cmp.Or(next.lack, err)
	}
	s.mu.Lock()
	failed := s.failure != nil
	s.failure = err
	lifetime := s.current.lifetime
	s.mu.Unlock()
	if err != nil {
		return s.fail(err, lifetime)
	}
	s.backoff, s.nextLog = 0, 0
	if !s.isLoaded() {
		close(s.loaded)
	} else if failed {
		s.log.Info("the secret store answers again", "source", s.name)
	}
	return max(min(wait, s.refresh), pauseMin)
}

// offer makes a snapshot current, and returns why a watcher rejects it. Unchanged contents are offered too, because
// they may stop fitting those of another source, as a certificate does when its CA is revoked.
func (s *source) offer(next snapshot) (rejection error) {
	s.mu.Lock()
	previous, watchers := s.current, s.watchers
	s.current = next
	s.mu.Unlock()
	for _, take := range watchers {
		if err := take(); err != nil {
			rejection = fmt.Errorf("the store's content is rejected: %w", err)
		}
	}
	if rejection != nil { // alerts are about the certificate that stays in service
		s.mu.Lock()
		s.current.until, s.current.lifetime = previous.until, previous.lifetime
		s.mu.Unlock()
	}
	return rejection
}

// fail logs err and returns the next pause of an exponential backoff. A short-lived certificate is
// retried more often, so that it is renewed in time if the store returns.
func (s *source) fail(err error, lifetime time.Duration) time.Duration {
	longest := s.refresh
	if !s.isLoaded() {
		longest = min(longest, startPauseMax)
	} else if lifetime > 0 {
		longest = min(longest, lifetime/20)
	}
	s.backoff = max(min(2*s.backoff, longest), pauseMin)
	if now := s.clock.Now(); now >= s.nextLog {
		s.nextLog = now.Add(logEvery)
		switch {
		case !s.isLoaded():
			s.log.Warn("waiting for the secret store", "source", s.name, "error", err)
		case errors.Is(err, errAllRevoked):
			s.log.Warn("the CAs from the secret store are withdrawn", "source", s.name, "error", err)
		default:
			s.log.Warn("not renewed from the secret store, the previous content stays in service", "source", s.name, "error", err)
		}
	}
	return s.backoff
}

func (s *source) isLoaded() bool {
	select {
	case <-s.loaded:
		return true
	default:
		return false
	}
}

func (s *source) state() (snapshot, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current, s.failure
}
