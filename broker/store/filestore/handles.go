package filestore

import (
	"cmp"
	"container/list"
)

// handle is how a file is open. At most attachment_open_max are, and each is in use for one call of the OS at a time.
type handle struct {
	pack     *pack // nil for the file of one payload
	open     File
	users    int
	place    *list.Element // in Store.unused
	busy     bool          // it is being opened, closed, finished or removed, without the lock
	created  bool          // an unfinished file is in the directory
	finished bool          // the directory has it as a finished file
	unsynced bool
	failure  error // of a sync or close that the writer has not made itself
}

// use calls an operation with the open file. The lock is held, and released meanwhile.
func (s *Store) use(f *file, operation func(File) error) error {
	if err := s.acquire(f); err != nil {
		return err
	}
	s.mu.Unlock()
	err := operation(f.open)
	s.mu.Lock()
	f.users--
	if f.users == 0 {
		f.place = s.unused.PushBack(f)
		s.settled.Broadcast()
	}
	return err
}

// acquire opens a file if it is not open, and counts one more user.
func (s *Store) acquire(f *file) error {
	for {
		switch room := int64(s.handles) < s.limits.AttachmentOpenMax; {
		case f.state != writing && f.state != complete:
			return ErrUnknown
		case f.busy, f.open == nil && !room && s.unused.Len() == 0:
			s.settled.Wait()
		case f.open != nil:
			s.unlist(f)
			f.users++
			return nil
		case room:
			if err := s.open(f); err != nil {
				return err
			}
			f.users++
			return nil
		default:
			s.closeThen(s.unused.Front().Value.(*file), func(error) {})
		}
	}
}

func (s *Store) unlist(f *file) {
	if f.place != nil {
		s.unused.Remove(f.place)
		f.place = nil
	}
}

func (s *Store) open(f *file) (err error) {
	var opened File
	s.handles++
	exists, write := f.created || f.finished, f.state == writing
	s.whileBusy(f, func() {
		switch {
		case f.pack != nil && exists:
			opened, err = s.packDir.Open(f.pack.number, f.finished, write)
		case f.pack != nil:
			opened, err = s.packDir.Create(f.pack.number)
		case exists:
			opened, err = s.dir.Open(f.name, f.finished)
		default:
			opened, err = s.dir.Create(f.name)
		}
	})
	if err != nil {
		s.handles--
		return err
	}
	f.open, f.created = opened, true
	return nil
}

// closeThen waits until a file has no user, closes it, and calls then before anything can open it
// again. then gets the failure of this or an earlier sync or close. The lock is held, and released
// meanwhile.
//
// A file that is being written is synced first, because the OS may forget a failed write-back with the last descriptor.
func (s *Store) closeThen(f *file, then func(failure error)) {
	for f.busy {
		s.settled.Wait()
	}
	for f.busy = true; f.users > 0; { // busy keeps new users away, of which a pack may never run out
		s.settled.Wait()
	}
	s.unlist(f)
	open, unsynced, failure := f.open, f.unsynced && f.state == writing, f.failure
	f.open, f.unsynced = nil, false
	s.whileBusy(f, func() {
		if unsynced {
			failure = cmp.Or(failure, open.SyncData())
		}
		if open != nil {
			failure = cmp.Or(failure, open.Close())
		}
		then(failure)
	})
	f.failure = failure
	if open != nil {
		s.handles--
	}
}

// whileBusy calls the OS without the lock, and keeps others from the file's handle meanwhile.
func (s *Store) whileBusy(f *file, call func()) {
	f.busy = true
	s.mu.Unlock()
	call()
	s.mu.Lock()
	f.busy = false
	s.settled.Broadcast()
}
