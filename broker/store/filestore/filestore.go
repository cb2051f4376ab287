// Package filestore keeps the payloads that do not fit a row, each as an immutable file of checked
// blocks (attachment.md). On a disk, the files of medium size are records in packs, so that they
// share inodes and syncs.
//
// It knows neither the engine nor the domains. Rows name files: a survey reads them all, and the
// sweep removes the files that the last survey found without an owner. A file that is about to get
// an owner is held meanwhile.
//
// One mutex guards the index. No code waits for the disk while holding it, so only the methods that say so may block.
//
//	directory.go   what holds the files, and their layout
//	memory.go      a directory in memory
//	writer.go      writing a file
//	hurry.go       the early removal of files while work waits for space
//	booking.go     the space that writers have yet to use
//	read.go        reading one
//	handles.go     the limit on open files
//	usage.go       what counts for a family
//	sweep.go       holds, pins, the survey and the sweep
//	packformat.go  the layout of a pack
//	packs.go       opening, writing and reading packs
//	records.go     the index of the packs
//	compact.go     freeing the space in packs
//	member.go      what only a cluster's node does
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

	mu          sync.Mutex
	settled     sync.Cond       // a handle is unused or closed, or a removal is over
	files       map[Name]*file  // without the packed files that only wait to be read (see update)
	spareOwners map[Name]uint32 // of the files that have any, because a record has no room for that
	usage       map[uint32]Usage
	total       Usage
	handles     int       // open, or being opened
	unused      list.List // of *file: open handles without a user, the least recently used first
	bookings    bookings
	ownership
	packing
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
	name   Name
	state  state
	size   uint64  // of the data, without checksums
	packed bool    // Store.records has it
	blocks []Block // of an unfinished file that is not on the disk
	claims
	handle
}

// New returns a store without a directory, in which only pipes can be counted.
func New(limits *bounds.Limits, c clock.Clock) *Store {
	s := &Store{limits: limits, clock: c, files: map[Name]*file{}, usage: map[uint32]Usage{}}
	s.settled.L, s.added.L, s.packs = &s.mu, &s.mu, map[uint32]*pack{}
	s.spareOwners = map[Name]uint32{}
	s.epoch, s.pins, s.kept = 1, map[uint64]int{}, map[Name]bool{}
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
	if s.packDir = dir.Packs(); s.packDir == nil {
		return nil
	}
	return s.openPacks()
}

// find returns the entry of a name, or nil. One that it makes of a record joins the index only with
// update. The lock is held.
func (s *Store) find(name Name) *file {
	if f := s.files[name]; f != nil {
		return f
	}
	r := s.records.find(name)
	if r == nil {
		return nil
	}
	return &file{name: name, state: complete, size: uint64(r.size), packed: true, claims: claims{
		owned: true, claimed: s.epoch, // a survey that runs has not noted its rows
		confirmed: r.owners > 0 || s.allConfirmed, owners: r.owners, released: r.owners == 0,
		spareOwners: s.spareOwners[name],
	}}
}

// move changes the state and size of a file. The lock is held.
func (s *Store) move(f *file, to state, size uint64) {
	s.update(f, func() { f.state, f.size = to, size })
}

// update makes a change to a file, and with it to the index and the usage. The lock is held.
//
// A packed file keeps only its record, which is a fifth of an entry, unless it is held or the sweep
// must watch it.
func (s *Store) update(f *file, change func()) {
	usage := s.usage[f.name.Family]
	usage.add(f, -1)
	s.total.add(f, -1)
	change()
	rests := f.packed && f.holds == 0 && (f.owners > 0 || s.sweeper == nil || s.sweeper.stopped)
	if rests {
		s.records.find(f.name).owners, f.released = f.owners, f.owners == 0
	}
	usage.add(f, 1)
	s.total.add(f, 1)
	s.usage[f.name.Family] = usage
	switch {
	case !rests && f.state != absent:
		s.files[f.name] = f
	case s.files[f.name] == f:
		delete(s.files, f.name)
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

// Size returns the size of a complete file.
func (s *Store) Size(name Name) (size uint64, found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.find(name); f != nil && f.state == complete {
		return f.size, true
	}
	return 0, false
}

// Names returns the complete files, in no order.
func (s *Store) Names() []Name {
	s.mu.Lock()
	defer s.mu.Unlock()
	names := make([]Name, 0, s.total.Complete)
	for r := range s.records.each {
		names = append(names, r.name)
	}
	for name, f := range s.files {
		if f.state == complete && !f.packed {
			names = append(names, name)
		}
	}
	return names
}

// Missing returns the files that a row named at the last survey, and that the directory lacks.
func (s *Store) Missing() (names []Name) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, f := range s.files {
		if f.state == missing {
			names = append(names, name)
		}
	}
	return names
}

// Discard removes a complete file whatever names it, so that Create can replace it. It waits for the disk.
func (s *Store) Discard(name Name) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.find(name); f != nil && f.state == complete {
		return s.remove(f)
	}
	return nil
}

// remove takes a file out of the directory. It releases the lock meanwhile. A complete file that cannot be removed stays complete; an
// unfinished one is left to the next start.
func (s *Store) remove(f *file) (err error) {
	before := f.state
	if f.packed {
		f.packed = false
		s.unindex(f.name)
		s.schedule()
	} else {
		s.move(f, removing, f.size)
		s.releaseBlocks(f)
		s.closeThen(f, func(error) { err = s.dir.Remove(f.name, f.finished) })
	}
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
	s.sealCurrent()
	for s.unused.Len() > 0 {
		s.closeThen(s.unused.Front().Value.(*file), func(error) {})
	}
}
