package overlay

import (
	"cmp"
	"sync"
	"sync/atomic"

	"github.com/fitzwire/fitz/broker/store"
)

// snapshot implements store.Source. It begins as a view above a snapshot of the tables. The drain of its generation
// replaces both with a later snapshot of the tables, so that open snapshots keep no old generations in memory.
type snapshot struct {
	overlay *Overlay

	mu     sync.Mutex
	moment *moment // nil after Close
}

// moment is what a snapshot reads. A read that has begun keeps its moment when the snapshot gets another.
type moment struct {
	view
	tables store.Source
	users  atomic.Int64
}

func newMoment(above view, tables store.Source) *moment {
	m := &moment{view: above, tables: tables}
	m.users.Store(1)
	return m
}

func (m *moment) release() error {
	if m.users.Add(-1) > 0 {
		return nil
	}
	return m.tables.Close()
}

// Snapshot returns the present moment.
func (o *Overlay) Snapshot() store.Source {
	for {
		v := o.view()
		s := &snapshot{overlay: o, moment: newMoment(v, o.options.Tables.Snapshot())}
		if v.active.generation.register(s, v.active) {
			return s
		}
		o.check(s.moment.release()) // the tables may be newer than the view
	}
}

func (s *snapshot) use() *moment {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.moment.users.Add(1)
	return s.moment
}

// replace releases the snapshot's moment and gives it the next, unless it is closed.
func (s *snapshot) replace(next func() *moment) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	previous := s.moment
	if previous == nil {
		return nil
	}
	s.moment = next()
	return previous.release()
}

func (s *snapshot) Get(key []byte) (value []byte, found bool, err error) {
	m := s.use()
	defer func() { err = cmp.Or(err, m.release()) }()
	if op, changed := m.lookup(key); changed {
		return result(op)
	}
	return m.tables.Get(key)
}

func (s *snapshot) Scan(low, high []byte, reverse bool, yield func(key, value []byte) bool) (err error) {
	m := s.use()
	defer func() { err = cmp.Or(err, m.release()) }()
	return m.scan(m.tables, span{low, high}, reverse, yield)
}

func (s *snapshot) Close() error {
	s.overlay.active().unregister(s)
	return s.replace(func() *moment { return nil })
}
