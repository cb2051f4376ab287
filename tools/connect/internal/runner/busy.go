package runner

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/remote"
)

// busyStatus is what a sink reports while it sends nothing to a busy server. It outlasts
// connections, as the pause does.
type busyStatus struct {
	mu     sync.Mutex // held while the status changes, so that the start and the end of a pause stay in order
	reason string     // empty unless the sink pauses
	logged time.Time
}

// notePause shows that nothing is sent until a busy server has recovered.
func (c *connector) notePause(id uint64, problem error) {
	c.busy.mu.Lock()
	defer c.busy.mu.Unlock()
	if wait := kind.WaitOf(problem); wait > 0 {
		problem = fmt.Errorf("%w, and asks to wait %v", problem, wait.Round(time.Second))
	}
	if errors.Is(problem, kind.ErrUnavailable) { // the message may be the cause
		problem = fmt.Errorf("message %d: %w", id, problem)
	}
	if time.Since(c.busy.logged) > backoffMax {
		c.busy.logged = time.Now()
		c.log.Warn("the server is busy", "error", c.loggable(problem))
	}
	begins := c.busy.reason == ""
	c.busy.reason = "the server is busy: " + c.File.Public(problem.Error())
	c.report.update(func(s *adminapi.Connector) { s.State, s.Reason = connectors.Retrying, c.busy.reason })
	if begins {
		remote.Signal(c.report.changed)
	}
}

// noteMoved counts a message that the server has taken.
func (c *connector) noteMoved() {
	c.report.moved.Add(1)
	c.clearBusy()
}

// clearBusy stops showing that the server is busy, unless a pause still lasts.
func (c *connector) clearBusy() {
	c.busy.mu.Lock()
	defer c.busy.mu.Unlock()
	if c.busy.reason != "" && !c.peer.pauses() {
		c.busy.reason = ""
		c.report.update(func(s *adminapi.Connector) { s.State, s.Reason = connectors.Running, "" })
	}
}

// awaitPause waits out a pause that an earlier pump has begun, and returns false if ctx ends first.
// No pump may run.
func (c *connector) awaitPause(ctx context.Context) bool {
	if c.peer.pauses() {
		c.report.enter(connectors.Retrying, c.busy.reason, nil)
		if c.peer.enter(ctx) != nil {
			return false
		}
		c.peer.leave()
	}
	c.busy.reason = ""
	return true
}
