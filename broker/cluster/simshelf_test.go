package cluster_test

import (
	"io"
	"maps"
	"slices"

	"github.com/fitzwire/fitz/broker/store/filestore"
)

// shelf is the attachment files of a disk. A power cut keeps only those whose directory was synced.
type shelf struct {
	filestore.Memory
	disk *disk

	// Guarded by the disk's lock.
	durable map[filestore.Name]int64
	broken  bool // no file can be created
}

func (d *disk) Directory() filestore.Directory { return &d.shelf }

func (s *shelf) Create(name filestore.Name) (filestore.File, error) {
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	if s.broken {
		return nil, io.ErrShortWrite
	}
	return s.Memory.Create(name)
}

func (s *shelf) Sync() error {
	finished, _ := s.List()
	pass(s.disk.awaitWorking())
	s.disk.set(func(*disk) {
		for name, length := range finished {
			s.durable[name] = length
		}
	})
	return nil
}

// names returns the finished files.
func (s *shelf) names() []filestore.Name {
	finished, _ := s.List()
	return slices.Collect(maps.Keys(finished))
}

// copyTo gives another shelf the files that survive a crash. The disk's lock is held.
func (s *shelf) copyTo(survivor *shelf, unsyncedToo bool) {
	finished, _ := s.List()
	for name, length := range finished {
		from, err := s.Open(name, true)
		if _, synced := s.durable[name]; err != nil || !synced && !unsyncedToo {
			continue
		}
		to, _ := survivor.Create(name)
		for offset := int64(0); offset < length; offset += filestore.BlockBytes {
			block := make([]byte, min(length-offset, filestore.BlockBytes))
			_, _ = from.ReadAt(block, offset) // memory never fails
			_, _ = to.WriteAt(block, offset)
		}
		_ = survivor.Finish(name)
		survivor.durable[name] = length
	}
}
