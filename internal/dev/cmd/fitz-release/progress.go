package main

import (
	"fmt"
	"time"
)

// progressInterval is the longest time for which a running step prints nothing.
const progressInterval = 20 * time.Second

// step is one stage of a release.
type step struct {
	name string
	run  func() error
}

// runSteps runs the steps in order, and stops at the first failure.
func (s *session) runSteps(steps []step) error {
	for i, next := range steps {
		if err := s.ctx.Err(); err != nil {
			return err
		}
		if err := s.withProgress(fmt.Sprintf("[%d/%d] %s", i+1, len(steps), next.name), next.run); err != nil {
			return fmt.Errorf("%s: %w", next.name, err)
		}
	}
	return nil
}

// withProgress calls run, and prints a line when it starts, every progressInterval, and when it succeeds.
func (s *session) withProgress(title string, run func() error) error {
	s.say("%s", title)
	began, ticks := time.Now(), time.Tick(progressInterval)
	done := make(chan error)
	go func() { done <- run() }()
	for {
		select {
		case <-ticks:
			s.say("%s: running for %.0f s", title, time.Since(began).Seconds())
		case err := <-done:
			if err == nil {
				s.say("%s: done in %.0f s", title, time.Since(began).Seconds())
			}
			return err
		}
	}
}
