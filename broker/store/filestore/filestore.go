// Package filestore keeps the payloads that do not fit a row: one immutable file of checked blocks for each (attachment.md).
//
// It knows neither the engine nor the domains. Rows name files, but nothing counts those references: a survey reads them all, and the
// sweep removes the files that the last survey found without an owner. A file that is about to get an owner is held meanwhile.
//
// One mutex guards the index. No code waits for the disk while holding it, so only the methods that say so may block.
//
//	directory.go  what holds the files, and their layout
//	memory.go     a directory in memory
//	writer.go     writing a file
//	read.go       reading one
//	handles.go    the limit on open files
//	sweep.go      holds, pins, the survey and the sweep
//	member.go     what only a cluster's node does
package filestore

import (
	"container/list"
	"errors"
	"sync"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// The errors of a name that is in the wrong state.
var (
	ErrUnknown = errors.New("the file is unknown or unfinished")
	ErrExists  = errors.New("the file exists")
	ErrPipe    = errors.New("the name is that of a pipe")
	ErrSize    = errors.New("the file has another size")
)

// Store is the index of a directory. It is safe for concurrent use.
type Store struct {
	limits *bounds.Limits
	clock  clock.Clock
	dir    Directory

	mu      sync.Mutex
	settled sync.Cond // a handle is unused or closed, or a removal is over
	files   map[Name]*file
	usage   map[uint32]Usage
	total   Usage
	handles int       // open, or being opened
	unused  list.List // of *file: open handles without a user, the least recently used first
	ownership
}

type state uint8

const (
	absent   state = iota // not in the index
	pipe                  // only counted
	writing               // by a Writer
	complete              // synced
	missing               // a row names it, but the directory lacks it
	removing              // from the directory
)

// file is the entry of a name.
type file struct {
	name  Name
	state state
	size  uint64 // of the data, without checksums
	claims
	handle
}

// Usage is what a family, or all of them, has.
type Usage struct {
	Names    int64 // files in any state, and pipes
	Complete int64
	Missing  int64
	Bytes    int64 // of complete and unfinished files
}

// add counts a file, or with a sign of -1 takes it out.
func (u *Usage) add(f *file, sign int64) {
	if f.state == absent {
		return
	}
	u.Names += sign
	switch f.state {
	case missing:
		u.Missing += sign
		return
	case complete:
		u.Complete += sign
	}
	u.Bytes += sign * int64(f.size)
}

// New returns a store without a directory, in which only pipes can be counted.
func New(limits *bounds.Limits, c clock.Clock) *Store {
	s := &Store{limits: limits, clock: c, files: map[Name]*file{}, usage: map[uint32]Usage{}}
	s.settled.L = &s.mu
	s.epoch, s.pins = 1, map[uint64]int{}
	return s
}

// Open lists a directory. Its files count as owned until a survey finds otherwise.
func (s *Store) Open(dir Directory) error {
	lengths, err := dir.List()
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dir = dir
	for name, length := range lengths {
		f := &file{name: name, claims: claims{owned: true}, handle: handle{finished: true}}
		s.move(f, complete, sizeOf(length))
		s.noteChange()
	}
	return nil
}

// move changes the state and size of a file, and with them the index. The lock is held.
func (s *Store) move(f *file, to state, size uint64) {
	usage := s.usage[f.name.Family]
	usage.add(f, -1)
	s.total.add(f, -1)
	f.state, f.size = to, size
	usage.add(f, 1)
	s.total.add(f, 1)
	s.usage[f.name.Family] = usage
	if to == absent {
		delete(s.files, f.name)
	} else {
		s.files[f.name] = f
	}
}

// AddPipe counts a pipe among the names of its family, until RemovePipe.
func (s *Store) AddPipe(name Name) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.move(&file{name: name}, pipe, 0)
}

// RemovePipe undoes AddPipe.
func (s *Store) RemovePipe(name Name) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.files[name]; f != nil && f.state == pipe {
		s.move(f, absent, 0)
	}
}

// Usage returns what a family has.
func (s *Store) Usage(family uint32) Usage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.usage[family]
}

// Total returns what all families have.
func (s *Store) Total() Usage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.total
}

// Size returns the size of a complete file.
func (s *Store) Size(name Name) (size uint64, found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.files[name]; f != nil && f.state == complete {
		return f.size, true
	}
	return 0, false
}

// Names returns the complete files, in no order.
func (s *Store) Names() []Name { return s.namesIn(complete) }

// Missing returns the files that a row named at the last survey, and that the directory lacks.
func (s *Store) Missing() []Name { return s.namesIn(missing) }

func (s *Store) namesIn(wanted state) (names []Name) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, f := range s.files {
		if f.state == wanted {
			names = append(names, name)
		}
	}
	return names
}

// Discard removes a complete file whatever names it, so that Create can replace it. It waits for the disk.
func (s *Store) Discard(name Name) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.files[name]; f != nil && f.state == complete {
		return s.remove(f)
	}
	return nil
}

// remove takes a file out of the directory. It releases the lock meanwhile. A complete file that cannot be removed stays complete; an
// unfinished one is left to the next start.
func (s *Store) remove(f *file) (err error) {
	before := f.state
	s.move(f, removing, f.size)
	s.closeThen(f, func() { err = s.dir.Remove(f.name, f.finished) })
	switch {
	case err != nil && before == complete:
		s.move(f, complete, f.size)
	case f.owned:
		s.move(f, missing, f.size)
	default:
		s.move(f, absent, 0)
	}
	return err
}

// Close closes the open files. Nothing reads, writes or sweeps any more.
func (s *Store) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.unused.Len() > 0 {
		s.closeThen(s.unused.Front().Value.(*file), func() {})
	}
}
