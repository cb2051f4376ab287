package config

import (
	"slices"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// removedLimits are accepted and ignored, so that a configuration of an earlier version still starts the broker.
var removedLimits = []string{
	"sdk_settle_ms", "obs_dirty_max", "obs_repair_limit", "obs_consumers_max", "obs_coalesce_ms",
	"obs_close_timeout_ms", "rpc_routes_cached_max", "schedule_rotation_max",
}

// narrowedLimits accepted every positive value in an earlier version.
var narrowedLimits = []string{
	"frame_recv_max", "connect_wait_ms", "session_answer_bytes_max", "session_notify_bytes_max",
	"outbound_total_bytes_max", "session_read_timeout_ms", "session_write_timeout_ms", "session_idle_ms",
	"token_bytes_max", "jwks_response_bytes_max", "lease_session_bytes_max", "lease_family_bytes_max",
}

// setLimit changes a limit. It warns about a removed limit and ignores it, and it warns about a value below a narrowed
// range and uses the minimum.
func (b *builder) setLimit(name string, value int64, from string) error {
	if slices.Contains(removedLimits, name) {
		b.warn(from, "limit %s is deprecated and has no effect", name)
		return nil
	}
	for _, limit := range bounds.All {
		if limit.Name == name && value > 0 && value < limit.Least && slices.Contains(narrowedLimits, name) {
			b.warn(from, "limit %s %d is below the minimum; using %d", name, value, limit.Least)
			value = limit.Least
		}
	}
	return b.config.Limits.Set(name, value)
}
