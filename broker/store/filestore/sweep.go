package filestore

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
)

// A file is removed when all of this is true (T-12):
//
//   - A survey found no row that names it, and it was not held at any time from the start of that survey on.
//   - No pin is older than the end of that survey.
//   - attachment_idle_ms have passed since it lost its owner, and since it was last used. For a brief file,
//     hurryTime is enough while the sweep hurries.
//   - Its writer does not keep it.

// claims are the reasons to keep a file.
type claims struct {
	owned       bool // a row may name it
	confirmed   bool // it may get an owner
	released    bool // it has lost its last owner, by the count
	lingers     bool // reads have kept it for long since then
	brief       bool // see MarkBrief
	owners      uint32
	spareOwners uint32 // those of them that are spare data
	holds       int
	claimed     uint64 // the last epoch in which a row named it, or a hold ended
	disowned    uint64 // the epoch in which it lost its owner
	used        clock.Instant
	lost        clock.Instant // when it was released
}

// ownership is the state of surveys and the sweep.
type ownership struct {
	epoch     uint64         // grows at the start and the end of a survey
	pins      map[uint64]int // by epoch
	kept      map[Name]bool
	holds     int
	changed   bool // since the start of the last survey
	changedAt clock.Instant
	sweeper   *sweeper
	rounds    uint64
	hurryEnd  clock.Instant

	allConfirmed bool // also the packed files that have neither an entry nor an owner
}

// Confirm lets Hold accept a complete file that no row names.
func (s *Store) Confirm(name Name) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.files[name]; f != nil {
		f.confirmed = true
	}
}

// SetConfirmed confirms all complete files, or withdraws that until a survey or Confirm.
func (s *Store) SetConfirmed(confirmed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.allConfirmed = confirmed
	for _, f := range s.files {
		f.confirmed = confirmed && f.state == complete
	}
}

// Confirmed returns the size of a file that Hold would accept, and restarts its idle time.
func (s *Store) Confirmed(name Name) (size uint64, found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.find(name); f != nil && f.state == complete && f.confirmed {
		f.used = s.clock.Now()
		return f.size, true
	}
	return 0, false
}

// Hold keeps files from the sweep. A nil Hold keeps none.
type Hold struct {
	store *Store
	files []*file
	// Revived means that one of the files had lost its last owner. It counts for its family again.
	Revived bool
}

// NewHold returns a hold without files.
func (s *Store) NewHold() *Hold { return &Hold{store: s} }

// Add holds a complete and confirmed file of that size. The error is ErrUnknown, ErrPipe or ErrSize.
func (h *Hold) Add(name Name, size uint64) error {
	s := h.store
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.find(name)
	switch {
	case f != nil && f.state == pipe:
		return ErrPipe
	case f == nil || f.state != complete || !f.confirmed:
		return ErrUnknown
	case f.size != size:
		return ErrSize
	}
	h.Revived = h.Revived || f.released || f.spare()
	s.update(f, func() { f.owned, f.holds = true, f.holds+1 })
	s.holds++
	h.files = append(h.files, f)
	return nil
}

// Release ends the hold. A row that names one of its files must be visible to every survey that starts from now on. It may be called
// again, and by any goroutine.
func (h *Hold) Release() {
	if h == nil {
		return
	}
	s := h.store
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range h.files {
		s.update(f, func() { f.holds, f.claimed = f.holds-1, s.epoch })
		s.holds--
		s.noteChange()
	}
	h.files = nil
}

// Keep keeps a file from the sweep until end is called. A Hold accepts only a complete file, so a writer keeps its file
// from before the last block until it has the hold.
func (s *Store) Keep(name Name) (end func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kept[name] = true
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.kept, name)
	}
}

// Holds returns how many times files are held.
func (s *Store) Holds() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.holds
}

// Touch restarts the idle time of a file. One without an entry has an owner, and its time starts
// when it loses that.
func (s *Store) Touch(name Name) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.files[name]; f != nil {
		f.used = s.clock.Now()
	}
}

// Used returns when a file was last read or touched, or 0.
func (s *Store) Used(name Name) clock.Instant {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.files[name]; f != nil {
		return f.used
	}
	return 0
}

// Pin keeps every file that rows name while it lasts. It is taken before a snapshot of the rows.
type Pin struct {
	store *Store
	epoch uint64
}

// Pin returns a new pin.
func (s *Store) Pin() Pin {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pins[s.epoch]++
	return Pin{s, s.epoch}
}

// Release ends the pin. It is called once.
func (p Pin) Release() {
	s := p.store
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pins[p.epoch]--
	if s.pins[p.epoch] == 0 {
		delete(s.pins, p.epoch)
	}
}

// Changed notes that a row which names files was set or deleted.
func (s *Store) Changed() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.noteChange()
}

func (s *Store) noteChange() {
	s.changed, s.changedAt = true, s.clock.Now()
	s.schedule()
}

// Scan calls own for every file that a row names. It returns when the rows as it saw them survive a loss of power.
type Scan func(own func(name Name, size uint64)) error

// Survey finds out which files have an owner, and which are missing. One runs at a time. After an error no file has lost its owner.
func (s *Store) Survey(scan Scan) error {
	s.mu.Lock()
	s.epoch++
	epoch := s.epoch
	s.changed = false
	s.mu.Unlock()
	err := scan(s.own)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.epoch++
	if err != nil {
		s.changed = true
		return err
	}
	for _, f := range s.files {
		if !f.owned || f.holds > 0 || f.claimed >= epoch {
			continue
		}
		f.owned, f.disowned, f.used = false, epoch, max(f.used, s.changedAt)
		if f.owners > 0 { // a row could not be read when it was deleted
			s.setOwners(f, 0, 0)
		}
		if f.state == missing {
			s.move(f, absent, 0)
		}
	}
	// The next survey decides on the records that came without a sweep, or were found at the start.
	for r := range s.records.each {
		if r.owners == 0 && s.files[r.name] == nil {
			f := s.find(r.name)
			s.files[r.name], f.lost, s.changed = f, s.clock.Now(), true
			s.schedule()
		}
	}
	return nil
}

// own notes a row that names a file. The row's size counts, so that a file that was cut or extended is never taken for whole.
func (s *Store) own(name Name, size uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.files[name]
	switch {
	case f == nil && s.records.find(name) != nil:
		return
	case f == nil:
		f = &file{name: name}
		if s.move(f, missing, size); isMedium(size) {
			s.spareLostPacks()
		}
	case f.state == complete && f.size != size && !f.packed:
		s.move(f, complete, size)
	}
	f.owned, f.confirmed, f.claimed = true, true, s.epoch
}

// Sweep describes the removal of files without an owner.
type Sweep struct {
	Scan Scan
	// Freed, if not nil, learns that space may have become free. A removal or compaction that has
	// failed is repeated.
	Freed func(error)
}

// roundsPerIdleTime is how often the sweep runs within attachment_idle_ms, while there is something to do.
const roundsPerIdleTime = 4

// sweeper is a Sweep that was started. Its fields are guarded by the store's lock.
type sweeper struct {
	Sweep
	timer   clock.Timer // nil unless a round is scheduled
	running bool
	again   bool // something has happened during the round
	stopped bool
}

// Sweep removes files until stop is called, which waits for a round that runs. At most one sweep is started at a time.
func (s *Store) Sweep(sweep Sweep) (stop func()) {
	w := &sweeper{Sweep: sweep}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sweeper = w
	if len(s.files) > 0 || len(s.packs) > 0 || s.changed {
		s.schedule()
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		w.stopped = true
		if w.timer != nil {
			w.timer.Stop()
		}
		for w.running {
			s.settled.Wait()
		}
	}
}

// Idle reports whether no round of the sweep runs, and how many have begun.
func (s *Store) Idle() (rounds uint64, idle bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rounds, s.sweeper == nil || !s.sweeper.running
}

func (s *Store) idleTime() time.Duration {
	return time.Duration(s.limits.AttachmentIdleMs) * time.Millisecond
}

// schedule makes sure that a round follows. The lock is held.
func (s *Store) schedule() {
	switch w := s.sweeper; {
	case w == nil || w.stopped || w.timer != nil:
	case w.running:
		w.again = true
	default:
		w.timer = s.clock.AfterFunc(s.hurried(s.idleTime()/roundsPerIdleTime), func() { s.startRound(w) })
	}
}

func (s *Store) startRound(w *sweeper) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w.stopped {
		return
	}
	w.timer, w.running, w.again = nil, true, false
	s.rounds++
	go s.round(w, s.changed)
}

func (s *Store) round(w *sweeper, survey bool) {
	var err error
	if survey {
		err = s.Survey(w.Scan)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	left := err != nil || s.removeUnowned(w)
	if len(s.packs) > 0 {
		err = s.compact(func() bool { return w.stopped })
		left = left || err != nil
		s.noteFreed(w, err)
	}
	w.running = false
	s.settled.Broadcast()
	if left || w.again {
		s.schedule()
	}
}

// removeUnowned removes the files whose time has come, and reports whether others are left without an owner. It releases the lock
// during each removal.
func (s *Store) removeUnowned(w *sweeper) (left bool) {
	for _, f := range s.files {
		if f.state != complete || f.owned {
			continue
		}
		idle := s.idleTime()
		if f.brief {
			idle = s.hurried(idle)
		}
		if w.stopped || s.clock.Now() < f.used.Add(idle) || s.pinned(f) || s.kept[f.name] {
			left = true
			continue
		}
		alone := !f.packed
		err := s.remove(f)
		left = left || err != nil
		if alone {
			s.noteFreed(w, err)
		}
	}
	return left
}

// noteFreed calls Sweep.Freed without the lock.
func (s *Store) noteFreed(w *sweeper, err error) {
	if w.Freed != nil {
		s.mu.Unlock()
		defer s.mu.Lock()
		w.Freed(err)
	}
}

func (s *Store) pinned(f *file) bool {
	for epoch := range s.pins {
		if epoch <= f.disowned {
			return true
		}
	}
	return false
}
