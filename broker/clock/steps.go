package clock

import (
	"sync"
	"time"
)

// Steps detects large steps of the wall clock by comparing it with the monotonic clock. It has no timer: a step is
// noticed by the next Look. It is safe for concurrent use.
type Steps struct {
	clock        Clock
	large, pause time.Duration
	log          func(step time.Duration)

	mu       sync.Mutex
	origin   time.Time // wall time at the instant 0, by the last look
	former   time.Time // origin before the present pause
	count    uint64
	resumeAt Instant
}

// Reading is the wall time, and how far it can be trusted.
type Reading struct {
	Wall time.Time
	// Steps counts the large steps so far.
	Steps uint64
	// Paused is true for a while after a large step, which may be undone soon.
	Paused bool
	// Former is the wall time without the steps that caused the pause. Outside a pause it equals Wall.
	Former time.Time
}

// NewSteps returns a detector of steps that exceed large. It calls log for each, and starts a pause.
func NewSteps(c Clock, large, pause time.Duration, log func(step time.Duration)) *Steps {
	s := &Steps{clock: c, large: large, pause: pause, log: log}
	_, s.origin = s.read()
	return s
}

// read returns the monotonic time, and the wall time at its instant 0.
func (s *Steps) read() (now Instant, origin time.Time) {
	for {
		now = s.clock.Now()
		wall := s.clock.Wall().Round(0)           // Sub would compare the monotonic readings of time.Now
		if s.clock.Now().Sub(now) < time.Second { // a long delay between the readings would look like a step
			return now, wall.Add(-time.Duration(now))
		}
	}
}

// Look reads the wall clock.
func (s *Steps) Look() Reading {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, origin := s.read()
	if step := origin.Sub(s.origin); step.Abs() > s.large {
		s.stepped(now, step)
	}
	s.origin = origin
	wall := origin.Add(time.Duration(now))
	r := Reading{Wall: wall, Steps: s.count, Paused: now < s.resumeAt, Former: wall}
	if r.Paused {
		r.Former = s.former.Add(time.Duration(now))
	}
	return r
}

// Report records a large step that Look cannot see: one between two processes, or the sum of small ones.
func (s *Steps) Report(step time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stepped(s.clock.Now(), step)
}

func (s *Steps) stepped(now Instant, step time.Duration) {
	if now >= s.resumeAt {
		s.former = s.origin
	}
	s.count++
	s.resumeAt = now.Add(s.pause)
	s.log(step)
}
