package deploy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// lockTTL is how long the lock can outlast a process that was killed.
const lockTTL = 10 * time.Second

// lock keeps other applies out. If one is running, it waits for a limited time. The lock is a lease,
// because a family at its storage quota could not write a key, and an Apply may be its way to free space.
func (o Options) lock(ctx context.Context, client *fitz.Client, route string) (*fitz.Lease, error) {
	lease, granted, err := client.Lease().TryAcquire(ctx, route, lockTTL, nil)
	withheld := errors.Is(err, fitz.ErrLeaseQueueFull) // for some seconds after a failover
	if (withheld || err == nil && !granted) && o.Wait > 0 {
		o.Waiting()
		wait := (o.Wait + time.Second - 1).Truncate(time.Second) // the broker takes whole seconds
		lease, err = client.Lease().Acquire(ctx, route, lockTTL, &fitz.AcquireOptions{Wait: wait})
	}
	if err == nil && lease == nil || errors.Is(err, fitz.ErrLeaseTimeout) {
		return nil, fmt.Errorf("%w: it holds %s", ErrBusy, route)
	}
	return lease, explain(err, route+"#write")
}
