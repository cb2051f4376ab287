package filestore

import (
	"cmp"
	"errors"
	"math"
	"sync"
)

// syncBlocks is how many blocks lie between two syncs of a growing file. Without them the last block would wait for all the others, and
// so would the engine's next sync.
const syncBlocks = 128

// Writer writes one file. One goroutine at a time uses it, and calls Abort unless Finish has succeeded.
type Writer struct {
	store   *Store
	file    *file // nil after Finish or Abort
	blocks  int64
	booked  int64      // bytes that it has yet to write
	ended   bool       // the last block is written
	syncing chan error // of the sync in the background, if there is one
}

// Create begins a file that is not in the directory, without touching the disk. The error is ErrExists.
func (s *Store) Create(name Name) (*Writer, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.find(name)
	for ; f != nil && f.state == removing; f = s.find(name) {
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
func (w *Writer) Append(block Block) error { return w.AppendWithin(block, math.MaxInt64) }

// AppendWithin is Append that fails with ErrReserve if the block would raise Store.Taken above the ceiling.
func (w *Writer) AppendWithin(block Block, ceiling int64) error {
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
	size := f.size + uint64(len(block.Data()))
	mayPack := s.takesRecord(size)
	inMemory := mayPack && !f.created && s.buffered+BlockBytes <= s.limits.AttachmentBufferBytesMax
	var toFile, toPack int64 // a payload that waits in its own file needs both
	if !inMemory {
		toFile = int64(len(f.blocks)*BlockBytes + len(block))
	}
	if mayPack {
		toPack = w.blocks*BlockBytes + int64(len(block))
	}
	if err := w.book(toFile+toPack, ceiling); err != nil {
		return err
	}
	if inMemory {
		w.buffer(block)
	} else if err := w.write(block); err != nil {
		return err
	}
	w.noteWritten(toFile)
	w.blocks++
	w.ended = block.Last()
	s.move(f, writing, size)
	return nil
}

var blockBuffers = sync.Pool{New: func() any { return new([BlockBytes]byte) }}

// buffer keeps a block in memory, because the file may still end as a record of a pack. The lock is
// held, and released meanwhile.
func (w *Writer) buffer(block Block) {
	s := w.store
	s.buffered += BlockBytes
	s.mu.Unlock()
	kept := append(blockBuffers.Get().(*[BlockBytes]byte)[:0], block...)
	s.mu.Lock()
	w.file.blocks = append(w.file.blocks, kept)
}

// releaseBlocks frees the blocks that a file has in memory. The lock is held.
func (s *Store) releaseBlocks(f *file) {
	for _, block := range f.blocks {
		blockBuffers.Put((*[BlockBytes]byte)(block[:BlockBytes]))
		s.buffered -= BlockBytes
	}
	f.blocks = nil
}

// write puts the blocks in memory, and then another, into the payload's own file. The lock is held,
// and released meanwhile.
func (w *Writer) write(block Block) error {
	s, f := w.store, w.file
	err := s.use(f, func(open File) error {
		for number, earlier := range f.blocks {
			if _, err := open.WriteAt(earlier, int64(number)*BlockBytes); err != nil {
				return err
			}
		}
		_, err := open.WriteAt(block, w.blocks*BlockBytes)
		return err
	})
	if err == nil {
		f.unsynced = true
		s.releaseBlocks(f)
	}
	return err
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
	if s.takesRecord(f.size) {
		err = w.finishInPack()
	} else {
		err = w.finishAlone()
	}
	if err != nil {
		return err
	}
	w.file = nil
	w.noteWritten(w.booked)
	s.schedule()
	return nil
}

// finishAlone syncs and renames the payload's own file. The lock is held, and released meanwhile.
func (w *Writer) finishAlone() (err error) {
	s, f := w.store, w.file
	s.closeThen(f, func(failure error) {
		if err = failure; err != nil {
			return
		}
		if err = s.dir.Finish(f.name); err != nil {
			return
		}
		f.finished = true
		err = s.dir.Sync()
	})
	if err == nil {
		f.used = s.clock.Now()
		s.move(f, complete, f.size)
	}
	return err
}

// finishInPack copies the blocks to a pack. They are in memory, or in the payload's own file if
// attachment_buffer_bytes_max had no room. The lock is held, and released meanwhile.
func (w *Writer) finishInPack() error {
	s, f := w.store, w.file
	a := &addition{record: record{name: f.name, size: uint32(f.size)}}
	a.fill = func(blocks []byte) error {
		if f.created {
			return cmp.Or(s.use(f, func(open File) error { return readFull(open, blocks, 0) }), f.failure)
		}
		s.mu.Unlock()
		defer s.mu.Lock()
		for _, block := range f.blocks {
			blocks = blocks[copy(blocks, block):]
		}
		return nil
	}
	a.publish = func(r record) {
		s.index(r)
		s.releaseBlocks(f)
		f.packed, f.used = true, s.clock.Now()
		s.move(f, complete, f.size)
	}
	if s.add(a); a.err == nil && f.created {
		s.closeThen(f, func(error) { _ = s.dir.Remove(f.name, false) }) // the next start removes it otherwise
	}
	return a.err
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
	w.cancelBooking()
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
