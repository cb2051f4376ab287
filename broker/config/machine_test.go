package config_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

const (
	mib = 1 << 20
	gib = 1 << 30
)

func fitted(t *testing.T, m config.Machine, args ...string) *config.Config {
	c := load(t, args, nil)
	c.Warnings = nil
	c.FitTo(m)
	return c
}

//
func TestDefaultLimitsFollowTheMachine(t *testing.T) {
	for m, want := range map[config.Machine]string{
		{}:                                   "budget 0, index 1792, depth 1000000, bytes 2048, caches 64 64 32",
		{Memory: 512 * mib, Disk: 100 * gib}: "budget 153, index 1792, depth 1000000, bytes 2048, caches 16 16 8",
		{Memory: 8 * gib, Disk: 20 * gib}:    "budget 3072, index 3072, depth 12582912, bytes 5119, caches 64 64 32",
		{Memory: 8 * gib, Disk: 1000 * gib}:  "budget 3072, index 3072, depth 12582912, bytes 25764, caches 64 64 32",
		{Memory: 8 * gib}:                    "budget 3072, index 3072, depth 12582912, bytes 2048, caches 64 64 32",
	} {
		c := fitted(t, m)
		l := c.Limits
		got := fmt.Sprintf("budget %d, index %d, depth %d, bytes %d, caches %d %d %d", l.QueueIndexTotalBytesMax/mib,
			l.QueueIndexBytesMax/mib, l.QueueDepthMax, l.QueueBytesMax/mib, l.StorageCacheBytes/mib, l.KVCacheBytes/mib,
			l.StorageMemtableBytes/mib)
		if got != want || len(c.Warnings) > 0 {
			t.Errorf("%+v: %s, want %s; warnings %q", m, got, want, c.Warnings)
		}
	}
}

//
func TestBuffersFollowTheMachine(t *testing.T) {
	for _, c := range []struct {
		memory      int64
		limit, want string
	}{
		{memory: 1, want: "uploads 2, pending 8, inbound 8"},
		{memory: 128 * mib, want: "uploads 4, pending 16, inbound 16"},
		{memory: 2 * gib, want: "uploads 64, pending 256, inbound 256"},
		{128 * mib, "attachment_buffer_bytes_max=64MiB", "uploads 64, pending 16, inbound 16"},
		{128 * mib, "frame_recv_max=16MiB", "uploads 4, pending 16, inbound 128"},
		{128 * mib, "frame_recv_max=64MiB", "uploads 4, pending 16, inbound 256"},
	} {
		var args []string
		if c.limit != "" {
			args = []string{"--limit", c.limit}
		}
		l := fitted(t, config.Machine{Memory: c.memory}, args...).Limits
		got := fmt.Sprintf("uploads %d, pending %d, inbound %d", l.AttachmentBufferBytesMax/mib,
			l.StoragePendingBytesMax/mib, l.InboundTotalBytesMax/mib)
		if got != c.want {
			t.Errorf("%d bytes of memory and the limit %q: %s, want %s", c.memory, c.limit, got, c.want)
		}
	}
}

//
func TestLimitsThatAreSetKeepTheirMeaning(t *testing.T) {
	set := fmt.Sprintf("queue_index_bytes_max=1GiB,queue_depth_max=%d,kv_cache_bytes=64MiB", bounds.QueueDepthMax)
	for memory, warnings := range map[int64]int{512 * mib: 1, 64 * gib: 0} {
		c := fitted(t, config.Machine{Memory: memory}, "--families", "3", "--limit", set)
		l := c.Limits
		if l.QueueIndexBytesMax != gib || l.QueueDepthMax != bounds.QueueDepthMax || l.KVCacheBytes != 64*mib ||
			l.QueueIndexTotalBytesMax < 3*gib || len(c.Warnings) != warnings {
			t.Errorf("%d bytes of memory: derived %v, a budget of %d, warnings %q", memory, c.Derived, l.QueueIndexTotalBytesMax, c.Warnings)
		}
	}
	if c := fitted(t, config.Machine{Memory: gib}, "--limit", "queue_index_total_bytes_max=0"); c.Limits.QueueIndexTotalBytesMax != 0 {
		t.Errorf("a budget of 0 has become %d", c.Limits.QueueIndexTotalBytesMax)
	}
}

func TestPrintedConfigurationHasTheDerivedLimits(t *testing.T) {
	m := config.Machine{Memory: 8 * gib, Disk: 100 * gib}
	c := fitted(t, m)
	var printed strings.Builder
	if err := c.Print(&printed); err != nil {
		t.Fatal(err)
	}
	again := fitted(t, m, "--config", written(t, printed.String()))
	if again.Limits != c.Limits || !strings.Contains(printed.String(), "queue_depth_max: 12582912 # derived") {
		t.Errorf("the printed configuration differs:\n%s", printed.String())
	}
}
