package backlog

// HasSuccessor reports whether a newer job has replaced this one while it was reserved.
func (j *Job) HasSuccessor() bool {
	if j.Extras().Unique == "" || j.erased {
		return false
	}
	owners := j.Queue.Owners(j.Extras().Unique)
	return len(owners) > 0 && owners[len(owners)-1].ID > j.ID
}

// Superseded returns at most limit jobs that wait although they have a successor. Only a start or a
// takeover leaves such jobs, because a reservation that was not kept ends there without a write.
func (b *Backlog) Superseded(limit int) (jobs []*Job) {
	b.replaced.Scan(func(_ uint64, j *Job) bool {
		if j.state.Waits() && j.HasSuccessor() {
			jobs = append(jobs, j)
		}
		return len(jobs) < limit
	})
	return jobs
}
