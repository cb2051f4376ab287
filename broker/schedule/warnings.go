package schedule

import (
	"maps"
	"slices"
)

func (f *family) logMissed(count int64, reason string) {
	if count > 0 {
		f.Log.Warn("schedule occurrences missed", "family", f.Number, "count", count, "reason", reason)
	}
}

// reportMissed logs the misses of one walk. Those of the seconds are summed up for a line a minute.
func (f *family) reportMissed(c *cadence, count int64, reason string) {
	if c.tick == minute {
		f.logMissed(count, reason)
	} else if count > 0 {
		f.unlogged[reason] += count
	}
}

// logSummedMisses logs the sums of reportMissed, unless it has done so in this minute.
func (f *family) logSummedMisses(present second) {
	if len(f.unlogged) == 0 || f.warnedMissed == present.floor(minute) {
		return
	}
	f.warnedMissed = present.floor(minute)
	for _, reason := range slices.Sorted(maps.Keys(f.unlogged)) {
		f.logMissed(f.unlogged[reason], reason)
	}
	clear(f.unlogged)
}
