package lease

import (
	"cmp"
	"fmt"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// failover is what the domain needs because holders of an earlier lifetime may still trust their
// leases, and resources remember their fencing tokens. A broker without a data directory has none.
type failover struct {
	domain  *Domain
	store   *store.Store
	opensAt clock.Instant // earlier lifetimes have stopped answering
	// restoredUntil is when the holders of the broker whose data was restored have stopped, or 0. A backup cannot know
	// them, so every family waits.
	restoredUntil clock.Instant
	withheldUntil clock.Instant // the last family's wait ends, or 0
	blocks        tokenBlocks
	disk          *localDisk // nil in a cluster
}

// Failover makes the domain keep horizons and token blocks in a cluster's store (CL-08 to CL-10). Earlier
// leaders have stopped answering at opensAt. The result must load before the first request.
func (d *Domain) Failover(s *store.Store, opensAt clock.Instant) store.Loader {
	d.failover = &failover{domain: d, store: s, opensAt: opensAt}
	return d.failover
}

// Restart is Failover for a single broker, whose predecessor has stopped by now (L-03).
func (d *Domain) Restart(s *store.Store) store.Loader {
	d.failover = &failover{domain: d, store: s, opensAt: d.clock.Now(), disk: &localDisk{domain: d, store: s}}
	return d.failover
}

// Load continues the fencing tokens, and withholds grants in each family that has a horizon, and in all
// of them after a recent restore. It writes nothing.
func (x *failover) Load() error {
	rows, err := readRows(x.store)
	if err != nil {
		return err
	}
	d := x.domain
	d.raiseCounter(max(rows.tokenLimit, x.store.CounterFloor(), d.clockFloor()))
	x.blocks.committed.Store(d.tokens.Load())
	if left := x.leftSinceRestore(); left > 0 {
		x.restoredUntil = x.opensAt.Add(left)
	}
	x.withheldUntil = x.restoredUntil
	for number, length := range rows.horizons {
		until := max(x.opensAt.Add(peer.WithDrift(length)), x.restoredUntil)
		d.With(number, func(f *family) { f.horizon.inherit(length, until) })
		x.withheldUntil = max(x.withheldUntil, until)
	}
	if left := d.withheldFor(); left > 0 {
		d.log.Info("leases wait until earlier holders have stopped",
			"families", len(rows.horizons), "restored", x.restoredUntil > 0, "seconds", left.Seconds())
	}
	return nil
}

// leftSinceRestore returns how much longer a client may trust a lease that it got before the data was restored (ST-31).
func (x *failover) leftSinceRestore() time.Duration {
	restored, limits := x.store.CounterFloor(), &x.domain.limits
	if restored == 0 {
		return 0
	}
	longest := peer.WithDrift(domain.Ms(max(limits.SessionIdleMs, peer.TimeoutMs(limits.HeartbeatMs))))
	passed := x.domain.clock.Wall().Sub(time.UnixMicro(int64(restored)))
	return longest - max(passed, 0)
}

// newHorizon returns the horizon of a family that has not been used in this lifetime.
func (x *failover) newHorizon(family uint32, b *mailbox) *horizon {
	h := &horizon{store: x.store, disk: x.disk, mailbox: b, family: family}
	if x.restoredUntil > x.domain.clock.Now() {
		h.inherit(0, x.restoredUntil)
	}
	return h
}

// await waits for the commit of a write that a grant relies on. Its only error is store.ErrEnded.
func (x *failover) await(pending <-chan struct{}) error {
	if x.disk == nil {
		return x.store.Await(pending)
	}
	x.disk.await(pending)
	return nil
}

// trust returns how long a session may trust a lease with that ttl without any answer (W-66, L-80).
func (d *Domain) trust(s peer.Session, ttl uint64) time.Duration {
	silenceMs := d.limits.SessionIdleMs
	if s.Negotiated() && d.limits.HeartbeatMs > 0 {
		silenceMs = peer.TimeoutMs(d.limits.HeartbeatMs)
	}
	return min(seconds(ttl), milliseconds(uint64(silenceMs)))
}

// beginGrant is begin for a request that may grant or renew a lease. It first waits, without the
// lock, until the family's horizon covers the lease and a fencing token is reserved. The session's
// later requests wait too, so they keep their order. It rejects the request if a single broker's
// disk cannot store that.
func (d *Domain) beginGrant(s peer.Session, call peer.Call, bytes int, ttl uint64) (command, bool) {
	c, ok := d.begin(s, call, bytes)
	for ok && d.failover != nil {
		trust := d.trust(s, ttl)
		if !c.family.horizon.covers(trust) || d.failover.exhausted(d.tokens.Load()) {
			if reason := d.failover.disk.trouble(); reason != "" {
				c.family.replyError(s, call, wire.CodeLeaseQueueFull, textUnrecorded+reason)
				c.end()
				return c, false
			}
		}
		horizon := c.family.horizon.cover(trust)
		pending := cmp.Or(d.failover.reserveTokens(), horizon)
		if pending == nil {
			break
		}
		c.mailbox.Leave()
		if ok = d.failover.await(pending) == nil; ok {
			_, c.at.now, ok = c.mailbox.Enter(bytes)
		}
		if !ok {
			d.refuseUnaccepted(s, call)
		}
	}
	return c, ok
}

// ClearHorizons removes the horizon of each family without holders, so that the next lifetime grants
// at once. A draining broker calls it while it still keeps the leases of clients that have not left.
func (d *Domain) ClearHorizons() {
	if d.failover == nil {
		return
	}
	for _, b := range d.All {
		if f := b.Family; f.held == 0 && f.waiting == 0 {
			f.horizon.clear(d.clock.Now())
		}
	}
}

// KeepHorizons keeps ClearHorizons from each family in which a negotiated session still holds a lease. A draining broker
// calls it when the grace period ends: such a client has stayed for a holder that may outlast its connection (L-109).
func (d *Domain) KeepHorizons() {
	if d.failover == nil {
		return
	}
	for _, b := range d.All {
		for _, s := range b.Family.sessions {
			if s.held > 0 && s.peer.Negotiated() {
				b.Family.horizon.kept = true
			}
		}
	}
}

// WithheldUntil returns until when a holder of an earlier lifetime may trust a lease in a family, or 0.
func (d *Domain) WithheldUntil(number uint32) (until clock.Instant) {
	if d.failover != nil && d.failover.restoredUntil > d.clock.Now() {
		until = d.failover.restoredUntil // also for a family that has not been used
	}
	d.Look(number, func(f *family) {
		if f.horizon.withholds(d.clock.Now()) {
			until = f.horizon.until
		}
	})
	return until
}

// withheldFor returns how long it takes until every family grants leases, or 0.
func (d *Domain) withheldFor() time.Duration {
	if d.failover == nil || d.failover.withheldUntil == 0 {
		return 0
	}
	return max(d.failover.withheldUntil.Sub(d.clock.Now()), 0)
}

// textUnrecorded begins the message for a request that needs a write which the disk cannot take.
const textUnrecorded = "the lease cannot be recorded, so a crash could give it two holders: "

// textWithheld is the message for an ACQUIRE without a wait while grants are withheld.
func textWithheld(left time.Duration) string {
	return fmt.Sprintf("no lease is granted for another %d ms after a failover, crash or restore; retry, or acquire with a wait", left.Milliseconds())
}
