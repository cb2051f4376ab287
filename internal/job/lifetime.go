package job

import (
	"cmp"
	"time"
)

// Patience is how long a command's other processes may outlast its first before Options.Waiting is called. Many
// scripts leave a helper that exits a moment later.
const Patience = time.Second

// The shortest and the longest pause between two checks of a group. Unix has no event for a group's end.
const (
	pollMin = time.Millisecond
	pollMax = 50 * time.Millisecond
)

// lifetime is the part of a Job that all platforms share.
type lifetime struct {
	exited chan struct{}
	done   chan struct{}
	status Status // set before exited is closed
}

func newLifetime() lifetime { return lifetime{exited: make(chan struct{}), done: make(chan struct{})} }

// Exited returns a channel that is closed when the command's first process has exited. Its work may continue in others.
func (l *lifetime) Exited() <-chan struct{} { return l.exited }

// Done returns a channel that is closed when every process of the group has exited.
func (l *lifetime) Done() <-chan struct{} { return l.done }

// Status waits for the first process only, and returns how it ended.
func (l *lifetime) Status() Status {
	<-l.exited
	return l.status
}

// Wait waits for the whole group, and returns how the first process ended.
func (l *lifetime) Wait() Status {
	<-l.done
	return l.status
}

// awaitGroup returns when running reports false, and calls pause between the checks. If that takes longer than
// Patience, it calls waiting, which may be nil or block, once with the group's name.
func awaitGroup(name func() string, running func() bool, pause func(time.Duration), waiting func(group string)) {
	began := time.Now()
	for interval := time.Duration(0); running(); pause(interval) {
		interval = min(cmp.Or(2*interval, pollMin), pollMax)
		if waiting != nil && time.Since(began) >= Patience {
			go waiting(name())
			waiting = nil
		}
	}
}
