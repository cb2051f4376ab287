package config

import (
	"cmp"
	"fmt"
	"math"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Machine is what a broker may use, in bytes. Zero is unknown.
type Machine struct{ Memory, Disk int64 }

const (
	// memtables is how many the storage engine can hold at once.
	memtables = 4
	// The caches take at most this part of the memory, and one queue this part of the disk.
	cacheShare, diskShare = 8, 4
	// leastMemory is assumed on a smaller machine, so that no derived limit becomes useless.
	leastMemory = 64 << 20
	// inboundFrames is how many of the largest frames still fit into the receive buffers of a small machine.
	inboundFrames = 8
)

// FitTo derives the limits that are not set from the machine's memory and disk. It adds them to Derived, and to
// Warnings what does not fit.
func (c *Config) FitTo(m Machine) {
	if m.Memory == 0 {
		return
	}
	l, memory := &c.Limits, max(m.Memory, leastMemory)
	divisor := divisorFor(memory / cacheShare)
	c.shrinkCaches(divisor)
	c.shrinkBuffers(divisor)

	// The other half is for the garbage collector and for sessions. Started flows may exceed the budget by a quarter.
	fitting := max(memory/2-cacheBytes(l), memory/cacheShare) / 5 * 4
	budget := fitting
	if c.setLimits["queue_index_bytes_max"] != "" {
		families := int64(max(c.Auth.Families, 1))
		budget = max(budget, min(l.QueueIndexBytesMax, math.MaxInt64/4/families)*families)
	}
	c.derive("queue_index_total_bytes_max", &l.QueueIndexTotalBytesMax, budget)
	if l.QueueIndexTotalBytesMax > fitting {
		c.Warnings = append(c.Warnings, fmt.Sprintf("the limits allow %d bytes for the index of the queues, but only %d "+
			"fit safely into %d bytes of memory; lower queue_index_total_bytes_max or queue_index_bytes_max, or add memory",
			l.QueueIndexTotalBytesMax, fitting, m.Memory))
	}

	index := cmp.Or(l.QueueIndexTotalBytesMax, fitting) // a budget of 0 is no limit
	c.derive("queue_index_bytes_max", &l.QueueIndexBytesMax, max(bounds.QueueIndexBytesMax, index))
	jobs := min(index, l.QueueIndexBytesMax) / bounds.QueueMessageOverhead
	c.derive("queue_depth_max", &l.QueueDepthMax, max(bounds.QueueDepthMax, jobs))
	const bytesPerJob = bounds.QueueBytesMax / bounds.QueueDepthMax
	bytes := min(jobs, m.Disk/diskShare/bytesPerJob) * bytesPerJob
	c.derive("queue_bytes_max", &l.QueueBytesMax, max(bounds.QueueBytesMax, bytes))
}

func cacheBytes(l *bounds.Limits) int64 {
	return l.StorageCacheBytes + l.KVCacheBytes + memtables*l.StorageMemtableBytes
}

// divisorFor returns the least power of two that makes the default caches fit into so many bytes.
func divisorFor(room int64) int64 {
	defaults, divisor := bounds.Default(), int64(1)
	for cacheBytes(&defaults)/divisor > room {
		divisor *= 2
	}
	return divisor
}

func (c *Config) shrinkCaches(divisor int64) {
	l := &c.Limits
	c.derive("storage_cache_bytes", &l.StorageCacheBytes, bounds.StorageCacheBytes/divisor)
	c.derive("kv_cache_bytes", &l.KVCacheBytes, bounds.KVCacheBytes/divisor)
	c.derive("storage_memtable_bytes", &l.StorageMemtableBytes, bounds.StorageMemtableBytes/divisor)
}

// shrinkBuffers divides the buffers between the network and the disk. Any burst of writes fills them, and a full one
// only makes clients wait or retry.
func (c *Config) shrinkBuffers(divisor int64) {
	l := &c.Limits
	c.derive("attachment_buffer_bytes_max", &l.AttachmentBufferBytesMax, bounds.AttachmentBufferBytesMax/divisor)
	c.derive("storage_pending_bytes_max", &l.StoragePendingBytesMax, bounds.StoragePendingBytesMax/divisor)
	inbound := max(bounds.InboundTotalBytesMax/divisor, min(inboundFrames*l.FrameRecvMax, bounds.InboundTotalBytesMax))
	c.derive("inbound_total_bytes_max", &l.InboundTotalBytesMax, inbound)
}

// derive changes a limit, unless the operator has set it.
func (c *Config) derive(name string, limit *int64, value int64) {
	if c.setLimits[name] == "" && *limit != value {
		*limit = value
		c.Derived = append(c.Derived, name)
	}
}
