package runner

import (
	"log/slog"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// rejectionLogEvery limits the log to one line about a connector's rejections in this time, because strangers cause
// them.
const rejectionLogEvery = 10 * time.Second

// rejections counts and logs the requests that a port turns away. Any goroutine may use it.
type rejections struct {
	clock clock.Clock
	log   *slog.Logger

	mu                   sync.Mutex
	unreported, unlogged uint64
	cause, caller        string    // of the last one
	at                   time.Time // of the last one
	nextLine             clock.Instant
}

func (r *rejections) note(cause, caller string) {
	r.mu.Lock()
	r.unreported++
	r.unlogged++
	r.cause, r.caller, r.at = cause, caller, r.clock.Wall()
	r.mu.Unlock()
	r.logDue()
}

// logDue writes one line for the rejections since the last line, unless it is too early.
func (r *rejections) logDue() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now := r.clock.Now(); r.unlogged > 0 && now >= r.nextLine {
		r.log.Warn("requests rejected", "count", r.unlogged, "last_cause", display.Text(r.cause),
			"last_caller", display.Text(r.caller))
		r.unlogged, r.nextLine = 0, now.Add(rejectionLogEvery)
	}
}

// take returns the count since its last call, and the last rejection as a status reason, or "" if there was none.
func (r *rejections) take() (count uint64, reason string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	count, r.unreported = r.unreported, 0
	if r.cause != "" {
		reason = "last rejection at " + r.at.UTC().Format(time.RFC3339) + ": " + r.cause
	}
	return count, reason
}
