package filesync

import (
	"time"

	"github.com/fitzwire/fitz/broker/cluster/replica"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
)

// want is a file that an applied row names, or has named, and that this node lacks.
type want struct {
	survey   uint64 // wanted.surveys when a row last named it
	fetching bool
	failures int
	absent   bool // the last attempt reached all nodes that it tried, and none had the file
	due      time.Time
}

// attempts is how often a fetch may fail before the node leads without the file.
const attempts = 2

// wanted is the set of wants, with the counts that reports need.
type wanted struct {
	byName              map[filestore.Name]want
	surveys             uint64 // that have begun
	obtainable, hopeful int    // wants that are not absent; of those, the ones with attempts left
	doubtful            bool   // a fetch has failed since the last survey began
}

func (all *wanted) count(w want, delta int) {
	if !w.absent {
		all.obtainable += delta
	}
	if !w.absent && w.failures < attempts {
		all.hopeful += delta
	}
}

func (all *wanted) set(name filestore.Name, w want) {
	all.remove(name)
	all.byName[name] = w
	all.count(w, 1)
}

func (all *wanted) remove(name filestore.Name) {
	if w, present := all.byName[name]; present {
		delete(all.byName, name)
		all.count(w, -1)
	}
}

// State is replica.Options.Files.
func (s *Sync) State() replica.Files {
	s.mu.Lock()
	defer s.mu.Unlock()
	unknown := s.surveyedLoads != s.loads
	return replica.Files{
		Missing: uint64(len(s.wanted.byName)), Behind: unknown || s.wanted.obtainable > 0, Fetching: unknown || s.wanted.hopeful > 0,
	}
}

// Mirror returns a mirror that also tells s which files the data names.
func (s *Sync) Mirror(next replica.Mirror) replica.Mirror { return mirror{next, s} }

type mirror struct {
	replica.Mirror
	sync *Sync
}

func (m mirror) Load(from store.Source) {
	s := m.sync
	s.mu.Lock()
	s.loads++
	s.untidy = true
	s.mu.Unlock()
	wake(s.wakeSurveyor)
	m.Mirror.Load(from)
}

func (m mirror) Apply(batches []store.Batch) {
	for _, batch := range batches {
		for _, op := range batch {
			if store.Table(op.Key[0]) == store.FileReferences {
				m.sync.noteReference(op)
			}
		}
	}
	m.Mirror.Apply(batches)
}

func (s *Sync) noteReference(op store.Op) {
	s.mu.Lock()
	s.untidy = true
	s.mu.Unlock()
	if op.Verb != store.Set {
		return
	}
	files, _ := store.DecodeFiles(op.Value) // a survey reports a malformed row
	for _, f := range []store.File{files.Body, files.Attachment} {
		if f.Present() {
			s.noteNamed(filestore.Name{Family: store.Split(store.OwnerKey(op.Key)).Family, ID: f.ID})
		}
	}
}

// noteNamed notes that a row names a file.
func (s *Sync) noteNamed(name filestore.Name) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.has(name) {
		return
	}
	w := s.wanted.byName[name]
	w.survey = s.wanted.surveys
	s.wanted.set(name, w)
	wake(s.wakeFetcher)
}

// surveyPause is the least time between two surveys for files that could not be fetched.
const surveyPause = time.Second

// runSurveyor reads all references when the data was replaced, and after a failed fetch, whose row
// may be gone.
func (s *Sync) runSurveyor() {
	for s.pause(surveyPause, s.wakeSurveyor) {
		s.mu.Lock()
		due := s.surveyedLoads != s.loads || s.wanted.doubtful
		s.mu.Unlock()
		if due {
			s.survey()
		}
	}
}

func (s *Sync) survey() {
	s.mu.Lock()
	s.wanted.surveys++
	s.wanted.doubtful = false
	number, loads := s.wanted.surveys, s.loads
	s.mu.Unlock()
	s.eachNamed(s.noteNamed)
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, w := range s.wanted.byName {
		if w.survey < number {
			s.wanted.remove(name)
		}
	}
	s.surveyedLoads = loads
}

// eachNamed yields the files that the applied rows name.
func (s *Sync) eachNamed(yield func(filestore.Name)) {
	if err := store.NamedFiles(s.Engine, func(name filestore.Name, _ uint64) { yield(name) }); err != nil {
		s.replica.Fail(err)
	}
}
