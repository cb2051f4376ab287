package fitz

// ClientStats is a snapshot of a client's work, for monitoring and for tests that look for leaks. The fields of type
// uint64 count since Connect, and all others are 0 once the client is closed. The numbers are not read atomically.
type ClientStats struct {
	Pending       int // requests that are sent and whose last reply has not arrived, including cancelled ones
	GivenUp       int // requests in flight that their callers have abandoned
	Queued        int // calls that wait for a session
	Leases        int // held
	Acquiring     int // acquires that are in flight or queued in this client
	Registrations int // as the broker knows them: subscriptions and observers of one selector share one
	Buffered      int // changes that open subscriptions have and their readers have not

	Sessions       uint64 // opened
	UnknownRecords uint64 // records that the client does not know and has ignored
	LateReplies    uint64 // replies to requests that were abandoned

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
