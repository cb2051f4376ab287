package kv

// cell is the latest state of a key in the commit order, which is ahead of the store while a write is in flight.
//
// A request with a condition pins the cell, reads the store without the family lock, and loads the result unless a write has
// loaded the cell meanwhile. Every write updates a pinned cell, so the condition can be decided under the lock at any later
// time. That lets one keyspace take many writes per fsync.
type cell struct {
	keyspace *keyspace
	key      []byte // in store.KVRows
	row      row    // has a long value only while writes > 0
	loaded   bool
	pins     int
	writes   int     // that are submitted and not done; each is a pin too
	claims   *claims // nil if no HOLD waits for the key
}

// pin returns the cell of a key, which it may keep. unpin must follow.
func (f *family) pin(path string, key []byte) *cell {
	k := f.keyspace(path)
	c := k.cells.get(key)
	if c == nil {
		c = &cell{keyspace: k, key: key}
		if k.committing != nil {
			c.follow(k.committing)
		}
		k.cells.add(c)
	}
	c.pins++
	return c
}

func (f *family) unpin(c *cell) {
	if c.pins--; c.pins == 0 {
		c.keyspace.cells.remove(c)
		f.tidy(c.keyspace)
	}
}

// load takes what was read from the store after the cell was pinned.
func (c *cell) load(stored row) {
	if !c.loaded {
		c.row, c.loaded = stored, true
		c.dropValue()
	}
}

// dropValue lets go of a value that no read waits for, unless an increment could use it.
func (c *cell) dropValue() {
	if c.writes == 0 && len(c.row.value) > numberBytesMax {
		c.row.value = nil
	}
}

// follow takes over what a transaction that commits does to the key.
func (c *cell) follow(t *transaction) {
	if r, changed := t.outcome(c.key); changed {
		c.row, c.loaded = r, true
		c.dropValue()
		c.noteVacancy(r)
	}
}

// written records a write that is about to be submitted. finish must follow when that is done.
func (f *family) written(c *cell, r row) {
	f.barrier = nil
	c.row, c.loaded = r, true
	c.writes++
	c.pins++
	c.keyspace.unfinished++
	c.noteVacancy(r)
}

func (f *family) finish(c *cell) {
	c.keyspace.unfinished--
	c.writes--
	c.dropValue()
	f.unpin(c)
}

// inFlight returns the state that a key gets from a write which is submitted and not done.
func (f *family) inFlight(path string, key []byte) (r row, found bool) {
	k := f.keyspaces[path]
	if k == nil {
		return row{}, false
	}
	if c := k.cells.get(key); c != nil && c.writes > 0 {
		return c.row, true
	}
	if k.committing != nil {
		return k.committing.outcome(key)
	}
	return row{}, false
}
