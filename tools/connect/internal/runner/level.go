package runner

import (
	"context"
	"errors"
	"runtime"
	"sync"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/connect/internal/config"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// syncLevels are the SDK's names of the levels that need a sync.
var syncLevels = map[kind.Level]fitz.Level{kind.Stored: fitz.LevelStored, kind.Replicated: fitz.LevelReplicated}

// ProveQueue returns what the queue of a definition proves. If only the question about its keys fails, the level is
// returned with the error.
func ProveQueue(ctx context.Context, client *fitz.Client, d *config.Definition) (config.Queue, error) {
	level, err := ProbeQueue(ctx, client)
	queue := config.QueueProof(level)
	if err != nil || d.Role != config.Source || !d.Suppress {
		return queue, err
	}
	limits, err := client.Queue().KeyLimits(ctx, d.Queue, nil)
	if err != nil {
		return queue, err
	}
	queue.Window, queue.LongestWindow = limits.Window, limits.LongestLifetime
	queue.WhyWindow = "the broker's queue_key_lifetime_secs_max is " + config.WindowText(limits.LongestLifetime)
	return queue, nil
}

// ProbeQueue returns the highest level that the broker reaches.
func ProbeQueue(ctx context.Context, client *fitz.Client) (kind.Level, error) {
	for _, level := range []kind.Level{kind.Replicated, kind.Stored} {
		err := client.Sync(ctx, syncLevels[level])
		if errors.Is(err, fitz.ErrConnLost) { // it reports once that a restart has cut off an earlier connection's writes
			err = client.Sync(ctx, syncLevels[level])
		}
		if !errors.Is(err, fitz.ErrCommitLevelUnreachable) {
			return level, err
		}
	}
	return kind.Accepted, nil
}

// sync waits until everything that the connector has written is at the queue's level.
func (c *connector) sync(ctx context.Context) error {
	if c.level == kind.Accepted {
		return nil
	}
	return c.client.Sync(ctx, syncLevels[c.level])
}

// sharedSync lets handlers that are ready together share one sync. The zero value is ready for use.
type sharedSync struct {
	mu   sync.Mutex
	next *syncRound // which has not started, or nil
}

type syncRound struct {
	done chan struct{}
	err  error
}

// join returns the result of a sync that starts after this call: of run, or of another caller's.
func (s *sharedSync) join(run func() error) error {
	s.mu.Lock()
	if round := s.next; round != nil {
		s.mu.Unlock()
		<-round.done
		return round.err
	}
	round := &syncRound{done: make(chan struct{})}
	s.next = round
	s.mu.Unlock()
	runtime.Gosched() // the broker answers commits in batches, whose other handlers can now join
	s.mu.Lock()
	s.next = nil
	s.mu.Unlock()
	defer close(round.done)
	round.err = run()
	return round.err
}
