package fitz

// ClientStats is what a client is at work on at one moment. Of a client that is closed all numbers are 0 but
// those of type uint64, which count since Connect. It is for watching and for tests that nothing is left behind; the
// numbers are read one after the other.
type ClientStats struct {
	Pending       int // requests that are sent and whose last reply has not arrived, the given-up ones included
	GivenUp       int // those of them that were given up
	Queued        int // calls that wait for a session
	Leases        int // held
	Acquiring     int // acquires that are under way or wait in the line of this client
	Registrations int // as the broker knows them: subscriptions and observers of one selector share one
	Buffered      int // changes that open subscriptions have and their readers have not

	Sessions       uint64 // opened
	UnknownRecords uint64 // records that the client does not know and has ignored (W-05)
	LateReplies    uint64 // replies of requests that were given up (W-58)

	OutboxUnknown uint64 // messages that outboxes have abandoned, and that may or may not be in their queue
	OutboxUnsent  uint64 // messages that outboxes have abandoned, and that are not in their queue
	OutboxDropped uint64 // messages that full outboxes have discarded
}

// Stats returns what the client is at work on.
func (c *Client) Stats() ClientStats {
	outboxes := c.queues.outboxes
	out := ClientStats{
		Acquiring: int(c.lease.acquiring.Load()),
		Sessions:  c.Status().Sessions, UnknownRecords: c.unknownRecords.Load(), LateReplies: c.lateReplies.Load(),
		OutboxUnknown: outboxes.unknown.Load(), OutboxUnsent: outboxes.unsent.Load(),
		OutboxDropped: outboxes.dropped.Load(),
	}
	c.mu.Lock()
	s := c.latest
	out.Queued = c.waiting
	c.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	out.Pending, out.GivenUp, out.Leases, out.Registrations = len(s.pending), s.givenUp, len(s.leases()), len(s.watched)
	out.Pending += len(s.rpc().calls)
	for _, e := range s.rpc().workers {
		if !e.closed {
			out.Registrations++
		}
	}
	for _, r := range s.registrations {
		for _, w := range r.watchers {
			if w.unread != nil {
				out.Buffered += w.unread()
			}
		}
	}
	return out
}
