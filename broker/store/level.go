package store

// Volatile reports whether the data is only in memory, so that a flush saves nothing. The store must be open.
func (s *Store) Volatile() bool { return s.volatile }

// Replicated reports whether a flush returns only when a majority of a cluster has the change (CL-01).
func (s *Store) Replicated() bool { return s.flushAlways }
