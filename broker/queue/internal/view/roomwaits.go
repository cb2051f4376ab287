package view

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
)

// This file reports to the status and the metrics why the jobs of each family wait for room.

// RoomWait describes the longest wait for room in one family.
type RoomWait struct {
	Family uint32
	Limit  string
	Flow   string // the ID of the first job of the flow that holds most, or empty
	Cause  string // names the waiting queue, the limit, that flow and the way out
}

// RoomWaits returns an entry for each family whose jobs wait for room, in ascending order.
func (v *View[F]) RoomWaits() (all []RoomWait) {
	for _, f := range v.familiesWhere(func(t *backlog.Totals) bool { return t.WaitingForRoom > 0 }) {
		var longest backlog.RoomWait
		var route string
		v.eachQueue(f.Number, func(q *backlog.Queue) {
			if w := q.RoomWait(); w.Jobs > 0 && (longest.Jobs == 0 || w.SinceMs < longest.SinceMs) {
				longest, route = w, q.Route.Text()
			}
		})
		if longest.Jobs > 0 {
			v.look(f.Number, func(f *state.Family) { all = append(all, describeRoomWait(f, route, longest.Shortage)) })
		}
	}
	return all
}

func describeRoomWait(f *state.Family, route string, s *backlog.Shortage) RoomWait {
	w := RoomWait{Family: f.Number, Limit: cmp.Or(s.Limit, state.DiskLimit)}
	w.Cause = fmt.Sprintf("jobs in %q wait for room: %s", route, f.ExplainToOperator(s))
	if root, _ := f.Flows.Largest(); root != nil {
		w.Flow = strconv.FormatUint(root.ID, 10)
	}
	return w
}

// sampleRoomWaits exports no route, because the metrics can be read without the admin token.
func (v *View[F]) sampleRoomWaits() {
	waits := v.RoomWaits()
	v.metrics.RoomWaitInfo.Reset()
	for _, w := range waits {
		v.metrics.RoomWaitInfo.WithLabelValues(strconv.FormatUint(uint64(w.Family), 10), w.Limit, w.Flow).Set(1)
	}
}
