package lease

import (
	"cmp"
	"fmt"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
)

// failover is what the domain needs in a cluster, where holders of an earlier lifetime may still
// trust their leases. A single broker has none.
type failover struct {
	domain  *Domain
	store   *store.Store
	opensAt clock.Instant // earlier leaders have stopped answering
	blocks  tokenBlocks
}

// Failover makes the domain keep horizons and token blocks in a store (CL-08 to CL-10). Earlier
// leaders have stopped answering at opensAt. The result must load before the first request.
func (d *Domain) Failover(s *store.Store, opensAt clock.Instant) store.Loader {
	d.failover = &failover{domain: d, store: s, opensAt: opensAt}
	d.horizons = s
	return d.failover
}

// Load continues the fencing tokens, and withholds grants in each family that has a horizon. It
// writes nothing.
func (x *failover) Load() error {
	rows, err := readRows(x.store)
	if err != nil {
		return err
	}
	d := x.domain
	// A single broker's tokens are not stored, and a backup lacks the later blocks. Both are below
	// the time in microseconds.
	last := max(rows.tokenLimit, uint64(max(d.clock.Wall().UnixMicro(), 0)))
	d.tokens.Store(last)
	x.blocks.committed.Store(last)
	d.inherit(rows.horizons, x.opensAt)
	return nil
}

// inherit withholds grants in each family until its horizon has passed, counted from opensAt.
func (d *Domain) inherit(horizons map[uint32]time.Duration, opensAt clock.Instant) {
	for number, length := range horizons {
		d.With(number, func(f *family) { f.horizon.inherit(length, opensAt.Add(peer.WithDrift(length))) })
	}
}

// crash loads the horizons that a single broker has left by crashing.
type crash struct{ domain *Domain }

// WithholdAfterCrash makes a single broker keep horizons in a store, for clients that nothing tells of its crash
// (L-03). No grant waits for that store, so leases keep working on a full or hung disk. The result must load before
// the first request.
func (d *Domain) WithholdAfterCrash(s *store.Store) store.Loader {
	d.horizons = s
	return crash{d}
}

func (c crash) Load() error {
	rows, err := readRows(c.domain.horizons)
	if err == nil {
		c.domain.inherit(rows.horizons, c.domain.clock.Now())
	}
	return err
}

// trust returns how long a session may trust a lease with that ttl without any answer (W-66, L-80).
func (d *Domain) trust(s peer.Session, ttl uint64) time.Duration {
	silenceMs := d.limits.SessionIdleMs
	if s.Negotiated() && d.limits.HeartbeatMs > 0 {
		silenceMs = peer.TimeoutMs(d.limits.HeartbeatMs)
	}
	return min(seconds(ttl), milliseconds(uint64(silenceMs)))
}

// beginGrant is begin for a request that may grant or renew a lease. In a cluster it first waits,
// without the lock, until the family's horizon covers the lease and a fencing token is reserved.
// The session's later requests wait too, so they keep their order.
func (d *Domain) beginGrant(s peer.Session, call peer.Call, bytes int, ttl uint64) (command, bool) {
	c, ok := d.begin(s, call, bytes)
	if ok && d.failover == nil && d.horizons != nil {
		c.family.horizon.cover(d.trust(s, ttl))
	}
	for ok && d.failover != nil {
		horizon := c.family.horizon.cover(d.trust(s, ttl))
		pending := cmp.Or(d.failover.reserveTokens(), horizon)
		if pending == nil {
			break
		}
		c.mailbox.Leave()
		if ok = d.failover.store.Await(pending) == nil; ok {
			_, c.at.now, ok = c.mailbox.Enter(bytes)
		}
		if !ok {
			d.refuseUnaccepted(s, call)
		}
	}
	return c, ok
}

// ClearHorizons removes the horizon of each family without holders, so that the next leader grants
// at once. A draining broker calls it while it still keeps the leases of clients that have not left.
func (d *Domain) ClearHorizons() {
	if d.horizons == nil {
		return
	}
	for _, b := range d.All {
		if f := b.Family; f.held == 0 && f.waiting == 0 {
			f.horizon.clear(d.clock.Now())
		}
	}
}

// WithheldUntil returns until when a holder of an earlier lifetime may trust a lease in a family, or 0.
func (d *Domain) WithheldUntil(number uint32) (until clock.Instant) {
	d.Look(number, func(f *family) {
		if f.horizon.withholds(d.clock.Now()) {
			until = f.horizon.until
		}
	})
	return until
}

// textWithheld is the message for an ACQUIRE without a wait while grants are withheld.
func textWithheld(left time.Duration) string {
	return fmt.Sprintf("no lease is granted for another %d ms after a failover or crash; retry, or acquire with a wait", left.Milliseconds())
}
