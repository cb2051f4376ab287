package store_test

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
)

// usageCounter is an engine that counts the calls of Usage, which may read the disk.
type usageCounter struct {
	store.Engine
	calls atomic.Int64
}

func (e *usageCounter) Usage(family uint32) int64 {
	e.calls.Add(1)
	return e.Engine.Usage(family)
}

// ST-20: a parked write is checked again under the family lock, where a read of the disk would delay the whole family.
func TestRecheckFollowsTheQuotaWithoutTheDisk(t *testing.T) {
	const quota, size = 100_000, 30_000
	limits, engine := bounds.Default(), &usageCounter{Engine: store.Memory(1 << 30)}
	s := store.New(&limits, clock.NewManual(storetest.Start), metrics.NewStorage(prometheus.NewRegistry()), func(err error) { panic(err) })
	s.Divide(2, store.Quotas{1: quota})
	defer s.Close()
	if err := s.Open(engine); err != nil {
		t.Fatal(err)
	}
	if reason := s.For(1).Refusal(store.Adding); reason != "" {
		t.Fatal(reason)
	}
	before := engine.calls.Load()
	for n := range uint64(quota/size + 1) {
		if reason := s.For(1).Recheck(store.Adding); reason != "" {
			t.Fatalf("write %d: %s", n, reason)
		}
		s.Submit(store.Change{Batch: store.Batch{{Key: keyOf(n), Value: noise(n, size)}}})
		s.Flush()
	}
	if reason := s.For(1).Recheck(store.Adding); !strings.Contains(reason, "storage_quota") {
		t.Errorf("beyond the quota the reason is %q", reason)
	}
	if reason := s.For(1).Recheck(store.Removing) + s.For(2).Recheck(store.Adding); reason != "" {
		t.Errorf("a delete or the other family is rejected: %s", reason)
	}
	if calls := engine.calls.Load() - before; calls > 0 {
		t.Errorf("the engine was asked for the usage %d times", calls)
	}
}
