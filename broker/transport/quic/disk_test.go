package quic

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/store"
)

// troubledDisk holds up every write once it hangs, until the test ends.
type troubledDisk struct {
	store.Engine
	hangs, full atomic.Bool
	writes      atomic.Int64 // since it hangs
	ended       <-chan struct{}
}

func (d *troubledDisk) Apply(batches []store.Batch, flush bool) error {
	if d.hangs.Load() && len(batches) > 0 {
		d.writes.Add(1)
		<-d.ended
	}
	return d.Engine.Apply(batches, flush)
}

func (d *troubledDisk) Exhausted() bool { return d.full.Load() }

// L-03. With a QUIC listener a grant writes the family's horizon, which must not make leases depend on the disk.
func TestLeasesKeepWorkingOnAFullOrHungDisk(t *testing.T) {
	r := newRig(t)
	disk := &troubledDisk{Engine: store.Memory(1 << 30), ended: t.Context().Done()}
	r.options = []broker.Option{broker.WithDisk(func() (store.Engine, error) { return disk, nil })}
	b := r.startBroker(newClock(), "--data-dir", t.TempDir())
	leases := r.connect(r.pinnedURL()).Lease()
	disk.full.Store(true)
	disk.hangs.Store(true)
	_, err := leases.Acquire(r.ctx, leaseRoute, time.Minute, nil)
	r.must(err)
	if err := b.Settle(r.ctx); err != nil || disk.writes.Load() > 0 {
		t.Fatalf("a write waits for space on the full disk: %v", err)
	}
	disk.full.Store(false)
	_, err = leases.Acquire(r.ctx, leaseRoute+"2", time.Minute, nil)
	r.must(err)
	r.await("the horizon is written once there is space", func() bool { return disk.writes.Load() > 0 })
}
