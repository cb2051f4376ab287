package reload

import "sync"

// Rejection says why the files of a source are not in service.
type Rejection struct {
	Kind string
	Err  error
}

// Set is the sources of a process. The zero value is empty, and it is safe for concurrent use.
type Set struct {
	mu      sync.Mutex
	sources []func() *Rejection
}

// add does nothing to a nil Set.
func (s *Set) add(source func() *Rejection) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sources = append(s.sources, source)
}

// Rejections returns the sources that serve their previous content. It looks at the files as Get
// does, so a file that nothing uses is also reported, and only until it is fixed.
func (s *Set) Rejections() (all []Rejection) {
	s.mu.Lock()
	sources := s.sources
	s.mu.Unlock()
	for _, source := range sources {
		if r := source(); r != nil {
			all = append(all, *r)
		}
	}
	return all
}

func (s *Source[T]) rejection() *Rejection {
	s.Get()
	return s.rejected.Load()
}
