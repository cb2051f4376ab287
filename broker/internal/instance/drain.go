package instance

import (
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/session"
)

// drainLook is the time between two looks at the sessions and leases of a draining broker.
const drainLook = 100 * time.Millisecond

// lookDuringDrain closes idle sessions that cannot be told to leave, and clears the horizons of families whose holders
// have left, until stop is called (W-37). A supervisor may kill the broker before the grace period ends, and the
// next one would then withhold leases as after a crash.
func (in *instance) lookDuringDrain() (stop func()) {
	var mu sync.Mutex
	var timer clock.Timer
	stopped := false
	mu.Lock()
	defer mu.Unlock()
	timer = in.Clock.AfterFunc(drainLook, func() {
		mu.Lock()
		defer mu.Unlock()
		if stopped {
			return
		}
		in.hub.CloseUnwarned(in.hasWorkInFlight)
		in.lease.ClearHorizons()
		timer.Reset(drainLook)
	})
	return func() {
		mu.Lock()
		defer mu.Unlock()
		stopped = true
		timer.Stop()
	}
}

// hasWorkInFlight reports whether a session has begun something that it could finish before the broker stops.
func (in *instance) hasWorkInFlight(s *session.Session) bool {
	var h domain.Holdings
	for _, d := range in.inspected() {
		d.Holdings(s, &h)
	}
	return h.Messages+h.Transactions+h.AppendSessions+h.Calls+h.Calling > 0
}
