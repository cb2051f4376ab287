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

// GroupHead returns the first job of a blocked job's group, or nil if it is not blocked or has no group.
func (j *Job) GroupHead() *Job {
	if j.state != Blocked || j.Extras().Group == "" {
		return nil
	}
	return j.Queue.chains.groups[j.Extras().Group].head()
}
