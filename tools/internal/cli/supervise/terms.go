package supervise

import (
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/internal/cli"
)

// Terms say which lease or KV key to hold, and for how long.
type Terms struct {
	// Route names the lease or the keyspace.
	Route string
	// Owner is the owner ID of a lease.
	Owner string
	// Key is the KV key as the user typed it, or nil for a lease.
	Key *string
	// TTL is how long the grant lasts without renewal, and Wait is how long to wait for another
	// holder. For a lease both are whole seconds (L-102).
	TTL, Wait time.Duration
	// lead is how long before its deadline a grant that was not renewed counts as lost, so that
	// there is time to stop the program.
	lead time.Duration
}

// grace is how long a command may take to end when so much time is left until the deadline of a lease that is being lost.
func (t *Terms) grace(left time.Duration) time.Duration { return max(min(t.lead, left), 0) }

// SetLead sets how long before the deadline the program is asked to stop, if renewal has failed.
// killAfter is the flag --kill-after, or nil for the default. TTL must be set first.
func (t *Terms) SetLead(killAfter *time.Duration) error {
	longest := longestLead(t.TTL)
	t.lead = min(fitz.DefaultKillAfter, longest)
	if killAfter == nil {
		return nil
	}
	if *killAfter < 0 || *killAfter > longest {
		return cli.Usage("--kill-after must be 0 to %v with this ttl, so that there is time to renew", longest.Truncate(time.Millisecond))
	}
	t.lead = *killAfter
	return nil
}

// longestLead is the largest lead that leaves time to renew: half of what lies between the latest regular renewal (L-96) and the deadline
// (L-95).
func longestLead(ttl time.Duration) time.Duration {
	margin := min(max(ttl/fitz.DefaultLostMarginFraction, fitz.DefaultLostMarginMin), fitz.DefaultLostMarginMax)
	renewal := time.Duration(float64(ttl) / fitz.DefaultRenewFraction * (1 + fitz.DefaultRenewJitter))
	return (ttl - margin - renewal) / 2
}
