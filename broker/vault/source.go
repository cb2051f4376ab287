package vault

import (
	"context"
	"log/slog"
	"maps"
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
	// until and lifetime are zero unless the content is a certificate that the store has signed.
	until    time.Time
	lifetime time.Duration
}

// source is one task: a secret, a certificate, a mount's issuers, or the token.
type source struct {
	name string
	// fetch does one round, and returns the longest time until the next.
	fetch   func(context.Context) (snapshot, time.Duration, error)
	clock   clock.Clock
	log     *slog.Logger
	refresh time.Duration
	loaded  chan struct{} // closed after the first success
	hurried chan struct{}

	// Only the task uses these.
	backoff time.Duration
	nextLog clock.Instant

	mu       sync.Mutex
	current  snapshot
	failure  error // of the last round
	watchers []func()
}

// run does rounds until ctx ends.
func (s *source) run(ctx context.Context) {
	for ctx.Err() == nil {
		pause := s.round(ctx)
		s.sleep(ctx, min(pause, hurryPause), nil)
		if pause > hurryPause {
			s.sleep(ctx, pause-hurryPause, s.hurried)
		}
	}
}

func (s *source) sleep(ctx context.Context, d time.Duration, wake <-chan struct{}) {
	passed := make(chan struct{})
	defer s.clock.AfterFunc(d, func() { close(passed) }).Stop()
	select {
	case <-passed:
	case <-wake:
	case <-ctx.Done():
	}
}

// round fetches once, and returns the pause until the next round. A failure changes no content.
func (s *source) round(ctx context.Context) time.Duration {
	next, wait, err := s.fetch(ctx)
	if ctx.Err() != nil {
		return 0
	}
	s.mu.Lock()
	previous, failed, watchers := s.current, s.failure != nil, s.watchers
	s.failure = err
	if err == nil {
		s.current = next
	}
	s.mu.Unlock()
	if err != nil {
		return s.fail(err, previous.lifetime)
	}
	s.backoff, s.nextLog = 0, 0
	if !maps.Equal(previous.contents, next.contents) {
		for _, changed := range watchers {
			changed()
		}
	}
	if !s.isLoaded() {
		close(s.loaded)
	} else if failed {
		s.log.Info("the secret store answers again", "source", s.name)
	}
	return max(min(wait, s.refresh), pauseMin)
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
		if s.isLoaded() {
			s.log.Warn("not renewed from the secret store, the previous content stays in service", "source", s.name, "error", err)
		} else {
			s.log.Warn("waiting for the secret store", "source", s.name, "error", err)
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
