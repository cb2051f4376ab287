package kv

// Remembered returns the number of sessions and routes of which the domain keeps something.
func (d *Domain) Remembered() (n int) {
	for _, b := range d.All {
		n += len(b.Family.sessions) + len(b.Family.keyspaces) + len(b.Family.waiters.sessions)
		n += len(b.Family.holds.byKey) + len(b.Family.journals.byPrefix) + b.Family.journals.changes.Len()
	}
	return n
}
