package store_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// writeOrderLayouts stores a job of a group, and a replacement that joins it after the clock was set back.
func writeOrderLayouts(t *testing.T, w *storetest.World, s *storetest.Session) {
	job := wire.QueueEnqueueRequest{Route: "queue://r/a/ordered", Group: "g", HasGroup: true}
	send := func() {
		if code := s.Call(wire.TypeQueueEnqueue, &job, nil); code != 0 {
			t.Fatal(code)
		}
	}
	send()
	job.Unique, job.HasUnique, job.Replace, job.HasReplace = "k", true, true, true
	send()
	wall := w.Clock.Wall()
	w.Clock.SetWall(wall.Add(-77 * time.Millisecond))
	send()
	w.Clock.SetWall(wall)
}
