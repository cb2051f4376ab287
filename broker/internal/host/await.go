package host

import (
	"context"
	"errors"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
)

// Pacing of the retries at the start.
const (
	retryFirst = 100 * time.Millisecond
	retryMax   = 5 * time.Second
	// retryLogEvery is the shortest time between two log lines about the wait.
	retryLogEvery = time.Minute
)

// AwaitDependencies returns once every listen address is bound and every key set is fetched. After
// a boot the network, DNS or the issuer may come up later than the broker, so these are retried
// with exponential backoff until ctx ends. bound is called with each door that it binds. From then
// on the key sets are kept current.
func (h *Host) AwaitDependencies(ctx context.Context, bound func(*Door)) error {
	nextLog := h.Clock.Now()
	for pause := retryFirst; ; pause = min(2*pause, retryMax) {
		missing := h.bindLate(ctx, bound)
		if missing != nil && !isNotUp(missing) {
			return missing
		}
		if h.keys.authority != nil {
			missing = errors.Join(missing, Placed(h.Config.AuthFrom, h.keys.authority.Fetch(ctx)))
		}
		if missing == nil {
			h.refreshKeys()
			return nil
		}
		if now := h.Clock.Now(); now >= nextLog && ctx.Err() == nil {
			nextLog = now.Add(retryLogEvery)
			h.Log.Warn("not ready, retrying", "error", missing)
		}
		if !clock.Sleep(ctx, h.Clock, pause, nil) {
			return errors.Join(ctx.Err(), missing)
		}
	}
}

// bindLate tries once to bind the addresses that were not up. A permanent error takes precedence.
func (h *Host) bindLate(ctx context.Context, bound func(*Door)) error {
	var missing error
	for _, d := range h.Doors {
		if !d.Waits() {
			continue
		}
		sockets, err := h.openSockets(ctx, d.Config, d.late.config)
		if isNotUp(err) {
			missing = errors.Join(missing, err)
			continue
		}
		if err != nil {
			return err
		}
		d.late.socket.Store(&sockets[0])
		h.Addresses[d.Config.Name] = sockets[0].Addr().String()
		bound(d)
	}
	return missing
}
