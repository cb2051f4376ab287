package state

import (
	"fmt"

	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
)

// This file words why jobs wait for room: the limit, the flow that holds most, and the way out.

// The names of the limits that the disk's free space sets, for all families and for one of several.
const (
	DiskLimit  = "storage_reserve_bytes"
	ShareLimit = "share_of_the_disk"
)

// ExplainToSession describes a shortage of a queue's jobs. It has no route, because a session that may read this queue
// may have no permission for another.
func (f *Family) ExplainToSession(q *backlog.Queue, s *backlog.Shortage) string {
	return f.explain(s, func(holder *backlog.Queue) string {
		if holder == q {
			return "this queue"
		}
		return `another queue, which "fitz status" names,`
	})
}

// ExplainToOperator describes a shortage with the route of the flow that holds most.
func (f *Family) ExplainToOperator(s *backlog.Shortage) string {
	return f.explain(s, func(holder *backlog.Queue) string { return fmt.Sprintf("%q", holder.Route.Text()) })
}

// explain begins with the text of the rejection, because clients rely on the limit's name coming first.
func (f *Family) explain(s *backlog.Shortage, name func(*backlog.Queue) string) string {
	text, finish := s.Cause+". ", "let other jobs end or cancel them"
	if s.Send {
		text += "A handler has failed because of that, and runs again when there is room. "
	} else if root, bytes := f.Flows.Largest(); root != nil {
		text += fmt.Sprintf("The flow of job %d in %s holds most in this tenant (%d bytes). ", root.ID, name(root.Queue), bytes)
		finish = "let that flow end or cancel it"
	}
	booked := f.Jobs.Totals().Booked.In(admission.Stored)
	if s.Stores && !s.Send && 2*booked > f.Flows.Held().In(admission.Stored) {
		text += fmt.Sprintf("Running jobs have booked %d bytes for their values, and free what those do not need. ", booked)
		finish = "wait for those jobs, " + finish
	}
	if s.Limit == DiskLimit || s.Limit == TotalIndexLimit {
		text += "All tenants share this limit. "
	}
	widen := "raise the limit"
	if s.Limit == DiskLimit || s.Limit == ShareLimit || s.Limit == "" {
		widen = "give the disk more space"
	}
	return text + "To make room, " + finish + ", drop dead letters, purge a queue, or " + widen
}
