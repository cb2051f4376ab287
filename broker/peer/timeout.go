package peer

import (
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// TimeoutMs returns how long a client waits for a silent broker before it gives up the session and
// what it holds there. Clients scale that time with the heartbeat that the broker announces (W-66).
func TimeoutMs(heartbeatMs int64) int64 {
	return heartbeatMs * bounds.SDKPeerTimeoutMs / bounds.HeartbeatMs
}

// driftDivisor allows another machine's clock to run 2 % slower.
const driftDivisor = 50

// WithDrift returns how long to wait until a duration has passed on a client's clock too.
func WithDrift(d time.Duration) time.Duration { return d + d/driftDivisor }
