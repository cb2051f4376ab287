package queue

import (
	"fmt"
	"strconv"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
)

// addWaits adds how long the jobs of a queue have waited, and what holds them up.
func addWaits(f *output.Facts, info fitz.QueueInfo) {
	if info.Oldest != nil {
		f.Object["oldest_ms"] = info.Oldest.Milliseconds()
		f.Line("oldest", display.Age(info.Oldest.Seconds()))
	}
	addStall(f, "ready_stall", info.ReadyStall)
	addStall(f, "blocked_stall", info.BlockedStall)
	if slot := info.HeldSlot; slot != nil && info.HeldSlots != nil {
		f.Add("held_slots", *info.HeldSlots)
		f.Object["held_slot"] = map[string]any{
			"id": strconv.FormatUint(slot.ID, 10), "cancelled": slot.Cancelled,
			"held_for_ms": slot.HeldFor.Milliseconds(), "expires_in_ms": slot.ExpiresIn.Milliseconds(),
		}
		why := "without a session"
		if slot.Cancelled {
			why = "cancelled"
		}
		f.Line("held_slot", fmt.Sprintf("job %d, %s for %s, expires in %s",
			slot.ID, why, display.Age(slot.HeldFor.Seconds()), display.Age(slot.ExpiresIn.Seconds())))
	}
}

func addStall(f *output.Facts, name string, s *fitz.QueueStall) {
	if s == nil {
		return
	}
	object := map[string]any{"cause": s.Cause, "waited_ms": s.Waited.Milliseconds()}
	text := fmt.Sprintf("%v for %s", s.Cause, display.Age(s.Waited.Seconds()))
	if s.HeldBy != 0 {
		object["held_by"] = strconv.FormatUint(s.HeldBy, 10)
		text += fmt.Sprint(", behind job ", s.HeldBy)
	}
	if s.Key != "" {
		object["key"] = s.Key
		text += " of " + s.Key
	}
	f.Object[name] = object
	f.Line(name, text)
}

// addSteering adds a queue's timed pause, its stopped groups and the state of its endings.
func addSteering(f *output.Facts, info fitz.QueueInfo) {
	addIfSet(f, "paused_until", timeText(info.PausedUntil))
	addIfSet(f, "paused_groups", orZero(info.PausedGroups))
	addIfSet(f, "dead_held_groups", orZero(info.DeadHeldGroups))
	addIfSet(f, "rate_limited_groups", orZero(info.RateLimitedGroups))
	addIfSet(f, "pending_endings", orZero(info.PendingEndings))
	addIfSet(f, "ending_gaps", orZero(info.EndingGaps))
	addIfSet(f, "ending_gap_at", timeText(info.EndingGapAt))
	addIfSet(f, "ending_gap_cause", orZero(info.EndingGapCause))
}

// orZero returns the value of an optional field.
func orZero[T any](field *T) (value T) {
	if field != nil {
		value = *field
	}
	return value
}
