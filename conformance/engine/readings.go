package engine

import (
	"context"
	"slices"

	"github.com/fitzwire/fitz/conformance/scenario"
)

// readingActions look at the present state and wait for nothing.
var readingActions = []string{"broker_stats", "broker_holds", "count", "order", "items", "events", "pending", "mark"}

// readingCommands are the driver commands that do the same.
var readingCommands = []string{"stats", "client.status", "lease.status", "kv.held", "obs.status", "obs.snapshot", "stream.position"}

func isReading(s *scenario.Step) bool {
	return slices.Contains(readingActions, s.Action) || s.Action == "do" && slices.Contains(readingCommands, s.Name)
}

// settleBefore lets earlier steps take full effect before a reading. A reply does not imply that: the records after it
// may be unread, and its events unreported. Only in virtual time can the programs tell that they are idle, and
// background steps would keep them busy.
func (x *exec) settleBefore(ctx context.Context, s *scenario.Step) error {
	reading := isReading(s)
	leavesIdle := reading || s.Action == "advance" || s.Action == "settle" && s.Name == "all"
	canSettle := x.virtual() && !x.inBackground()
	idle := x.idle.Swap(leavesIdle && canSettle)
	if !reading || idle || !canSettle {
		return nil
	}
	x.besides(1) // on a loaded machine the watcher's own settling can overtake this one, and would find the step missing
	defer x.besides(-1)
	return x.settle(ctx, "all")
}
