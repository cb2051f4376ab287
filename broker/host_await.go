package broker

import (
	"context"
	"errors"
	"time"
)

// Pacing of the retries at the start.
const (
	retryFirst = 100 * time.Millisecond
	retryMax   = 5 * time.Second
	// retryLogEvery is the shortest time between two log lines about the wait.
	retryLogEvery = time.Minute
)

// awaitDependencies returns once every listen address is bound and every key set is fetched. After
// a boot the network, DNS or the issuer may come up later than the broker, so these are retried
// with exponential backoff until ctx ends. bound is called with the index of each door that it binds.
func (b *Broker) awaitDependencies(ctx context.Context, bound func(door int)) error {
	nextLog := b.clock.Now()
	for pause := retryFirst; ; pause = min(2*pause, retryMax) {
		missing := b.bindLate(ctx, bound)
		if missing != nil && !isNotUp(missing) {
			return missing
		}
		if b.keys.authority != nil {
			missing = errors.Join(missing, placed(b.config.AuthFrom, b.keys.authority.Fetch(ctx)))
		}
		if missing == nil {
			return nil
		}
		if now := b.clock.Now(); now >= nextLog && ctx.Err() == nil {
			nextLog = now.Add(retryLogEvery)
			b.log.Warn("not ready, retrying", "error", missing)
		}
		passed := make(chan struct{})
		timer := b.clock.AfterFunc(pause, func() { close(passed) })
		select {
		case <-passed:
		case <-ctx.Done():
			timer.Stop()
			return errors.Join(ctx.Err(), missing)
		}
	}
}

// bindLate tries once to bind the addresses that were not up. A permanent error takes precedence.
func (b *Broker) bindLate(ctx context.Context, bound func(door int)) error {
	var missing error
	for i, d := range b.doors {
		if !d.waits() {
			continue
		}
		sockets, err := b.listen(ctx, d.late.config)
		if isNotUp(err) {
			missing = errors.Join(missing, err)
			continue
		}
		if err != nil {
			return err
		}
		d.late.socket.Store(&sockets[0])
		b.addresses[d.config.Name] = sockets[0].Addr().String()
		bound(i)
	}
	return missing
}
