package filestore

// This file is what only a cluster's node does to its files.

// Knows reports whether a name is in use, in any state. A row can name no other.
func (s *Store) Knows(name Name) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.find(name) != nil
}

// Forget is Discard of a file that no row names or will name, whatever the last survey has found.
func (s *Store) Forget(name Name) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.find(name); f != nil && f.state == complete {
		f.owned = false
		return s.remove(f)
	}
	return nil
}

// Repair replaces a block of a complete file with an intact copy. It waits for the disk. The error is fs.ErrNotExist if the file has
// vanished from the directory.
func (s *Store) Repair(name Name, number uint32, block Block) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.find(name)
	switch {
	case f == nil || f.state != complete:
		return ErrUnknown
	case uint64(number) >= Blocks(f.size) || len(block.Data()) != DataLength(f.size, number):
		return ErrSize
	case f.packed:
		return s.repairRecord(*s.records.find(name), number, block)
	}
	s.closeThen(f, func(error) { err = s.dir.Overwrite(name, number, block) })
	return err
}
