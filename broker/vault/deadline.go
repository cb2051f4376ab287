package vault

import (
	"cmp"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
)

// forever stands for the lifetime of a token that does not expire.
const forever = 100 * 365 * 24 * time.Hour

// deadline passes when either clock reaches it: monotonic time may stand still while a machine is
// suspended, and the wall clock may be set back. The zero value has passed.
type deadline struct {
	instant clock.Instant
	wall    time.Time
}

// halfway returns when to renew something that has ttl left, or that never expires if ttl is 0. The
// other half is the longest outage of the store that no client notices.
func halfway(c clock.Clock, ttl time.Duration) deadline {
	half := cmp.Or(ttl, forever) / 2
	return deadline{c.Now().Add(half), c.Wall().Round(0).Add(half)}
}

func (d deadline) left(c clock.Clock) time.Duration {
	return min(d.instant.Sub(c.Now()), d.wall.Sub(c.Wall()))
}
