package queue

import (
	"fmt"
	"maps"
	"math"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
)

// verifyWaiting counts the waiting jobs of each group anew, and compares them with the list of the largest.
func verifyWaiting(q *backlog.Queue) error {
	want, got, previous := map[string]int64{}, map[string]int64{}, int64(math.MaxInt64)
	for _, j := range q.Jobs().Scan {
		if group := j.Extras().Group; group != "" && (j.State().Waits() || j.State() == backlog.Storing) {
			want[group]++
		}
	}
	for group, waiting := range q.LargestGroups {
		if waiting > previous || waiting != q.GroupWaiting(group) {
			return fmt.Errorf("the group %q is listed with %d jobs after %d, and has %d", group, waiting, previous, q.GroupWaiting(group))
		}
		got[group], previous = waiting, waiting
	}
	if !maps.Equal(got, want) {
		return fmt.Errorf("the waiting jobs are counted as %v, and are %v", got, want)
	}
	return nil
}
