package backlog

// GroupSize returns how many due jobs a group has, with those whose write or end is not durable yet.
// q may be nil.
func (q *Queue) GroupSize(name string) int {
	if q == nil || q.chains == nil {
		return 0
	}
	if c := q.chains.groups[name]; c != nil {
		return c.running.Len() + c.others.Len()
	}
	return 0
}
