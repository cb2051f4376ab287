package filestore

import (
	"cmp"
	"errors"
)

// syncBlocks is how many blocks lie between two syncs of a growing file. Without them the last block would wait for all the others, and
// so would the engine's next sync.
const syncBlocks = 128

// Writer writes one file. One goroutine at a time uses it, and calls Abort unless Finish has succeeded.
type Writer struct {
	store   *Store
	file    *file // nil after Finish or Abort
	blocks  int64
	ended   bool       // the last block is written
	syncing chan error // of the sync in the background, if there is one
}

// Create begins a file that is not in the directory, without touching the disk. The error is ErrExists.
func (s *Store) Create(name Name) (*Writer, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.files[name]
	for ; f != nil && f.state == removing; f = s.files[name] {
		s.settled.Wait()
	}
	switch {
	case f == nil:
		f = &file{name: name}
	case f.state != missing:
		return nil, ErrExists
	}
	f.handle = handle{}
	s.move(f, writing, 0)
	return &Writer{store: s, file: f}, nil
}

// Append writes the next block, whose checksum the caller has checked. It waits for the disk.
func (w *Writer) Append(block Block) error {
	if w.ended || w.file == nil {
		return errors.New("a block follows the end of the file")
	}
	if w.blocks > 0 && w.blocks%syncBlocks == 0 {
		if err := w.startSync(); err != nil {
			return err
		}
	}
	s, f := w.store, w.file
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.use(f, func(open File) error {
		_, err := open.WriteAt(block, w.blocks*BlockBytes)
		return err
	})
	if err != nil {
		return err
	}
	w.blocks++
	w.ended, f.unsynced = block.Last(), true
	s.move(f, writing, f.size+uint64(len(block.Data())))
	return nil
}

// startSync waits for the previous sync, so that the writer stays at most two of them ahead of the disk.
func (w *Writer) startSync() error {
	if err := w.awaitSync(); err != nil {
		return err
	}
	s, f, length, result := w.store, w.file, w.blocks*BlockBytes, make(chan error, 1)
	w.syncing = result
	go func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		result <- s.use(f, func(open File) error {
			_, err := open.SyncTo(length)
			return err
		})
	}()
	return nil
}

func (w *Writer) awaitSync() (err error) {
	if w.syncing != nil {
		err, w.syncing = <-w.syncing, nil
	}
	return err
}

// Finish follows the last block. It returns when the file is complete, and survives a loss of power.
func (w *Writer) Finish() error {
	if !w.ended || w.file == nil {
		return errors.New("the file lacks its last block")
	}
	err := w.awaitSync()
	if err != nil {
		return err
	}
	s, f := w.store, w.file
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closeThen(f, func() {
		if err = f.failure; err != nil {
			return
		}
		if err = s.dir.Finish(f.name); err != nil {
			return
		}
		f.finished = true
		err = s.dir.Sync()
	})
	if err != nil {
		return err
	}
	w.file, f.used = nil, s.clock.Now()
	s.move(f, complete, f.size)
	s.schedule()
	return nil
}

// Abort removes the file, unless it is complete. It waits for the disk.
func (w *Writer) Abort() error {
	if w.file == nil {
		return nil
	}
	_ = w.awaitSync() // the data is not needed
	s, f := w.store, w.file
	w.file = nil
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.remove(f)
}

// Copy writes a file of another store, and checks its blocks.
func (s *Store) Copy(from *Store, name Name) error {
	w, err := s.Create(name)
	if err != nil {
		return err
	}
	if err = from.Each(name, func(_ uint32, block Block) error { return w.Append(block) }); err == nil {
		err = w.Finish()
	}
	return cmp.Or(w.Abort(), err)
}
