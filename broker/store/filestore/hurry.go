package filestore

import "time"

// This file frees the space of some removed files early, while work waits for that space (T-12).

// hurryTime replaces the idle time of a brief file, and the time between two rounds, while the sweep hurries.
const hurryTime = 2 * time.Second

// MarkBrief notes that the owner which a file has just lost leaves no reader behind that needs it. The mark ends with the
// next change of its owners.
func (s *Store) MarkBrief(name Name) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.find(name); f != nil && f.released {
		f.brief = true
	}
}

// Hurry makes the sweep remove brief files early. It lasts for a few rounds, so the caller repeats it while it waits.
func (s *Store) Hurry() {
	const rounds = 3
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.clock.Now()
	begins := now >= s.hurryEnd
	s.hurryEnd = now.Add(rounds * hurryTime)
	if w := s.sweeper; begins && w != nil && w.timer != nil && w.timer.Stop() {
		w.timer = nil
		s.schedule()
	}
}

// hurried returns a wait, which is shorter while the sweep hurries. The lock is held.
func (s *Store) hurried(wait time.Duration) time.Duration {
	if s.clock.Now() < s.hurryEnd {
		return min(wait, hurryTime)
	}
	return wait
}
