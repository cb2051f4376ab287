package main

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/releases"
)

func TestOnlyALowerLimitIsAFinding(t *testing.T) {
	for _, c := range []struct {
		name, reaction string
		before, after  int64
		found          bool
	}{
		{"queue_depth_max", "refuse", 10, 9, true},
		{"kv_tx_age_ms", "refuse", 10, 9, true},
		{"frame_send_max", "none", 10, 9, true},
		{"queue_attempts_max", "evict", 0, 5, true},
		{"queue_depth_max", "refuse", 10, 10, false},
		{"queue_depth_max", "refuse", 10, 11, false},
		{"heartbeat_ms", "none", 10, 9, false},
		{"storage_reserve_bytes", "refuse", 10, 9, false},
	} {
		findings := lowered(map[string]bound{c.name: {c.before, c.reaction}}, map[string]bound{c.name: {c.after, c.reaction}},
			new(releases.Breaks))
		if (len(findings) > 0) != c.found {
			t.Errorf("%+v: %q", c, findings)
		}
	}
}

func TestSmallerCapacityOfAQueueOrAFamilyIsAFinding(t *testing.T) {
	released := capacities{"1.0.0", map[string]capacity{"group": {10, 40}}}
	for today, found := range map[capacity]bool{{10, 40}: false, {11, 80}: false, {9, 80}: true, {20, 39}: true} {
		findings := shrunk(released, capacities{"today", map[string]capacity{"group": today, "flow": {1, 1}}}, new(releases.Breaks))
		if (len(findings) > 0) != found || found && !strings.Contains(findings[0], `1.0.0: of the kind "group"`) {
			t.Errorf("%+v: %q", today, findings)
		}
	}
}
