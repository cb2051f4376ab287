package main

import (
	"io"
	"os"
	"strings"
	"sync"
	"time"
)

// commandError is the failure of a worker's command.
type commandError struct {
	text      string // how it ended
	status    int
	cancelled bool
	stderr    string // the end of its standard error, if the worker records that
}

func (e *commandError) Error() string { return e.text }

// reason returns how the command ended, followed by the end of its standard error.
func (e *commandError) reason() string {
	if e.stderr == "" {
		return e.text
	}
	return e.text + ": " + e.stderr
}

// stderrTail forwards a command's standard error and remembers its last bytes. A nil one records nothing.
type stderrTail struct {
	to    io.Writer
	limit int
	ended chan struct{}

	mu   sync.Mutex
	last []byte
}

// tailStderr returns a tail of at most limit bytes, and the pipe for the command. The caller closes the pipe.
func tailStderr(to io.Writer, limit int) (*stderrTail, *os.File, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	t := &stderrTail{to: to, limit: limit, ended: make(chan struct{})}
	go func() {
		defer close(t.ended)
		defer r.Close()
		_, _ = io.Copy(t, r) // Write does not fail
	}()
	return t, w, nil
}

// Write implements io.Writer.
func (t *stderrTail) Write(data []byte) (int, error) {
	t.mu.Lock()
	t.last = append(t.last, data...)
	t.last = t.last[max(len(t.last)-t.limit, 0):]
	t.mu.Unlock()
	_, _ = t.to.Write(data) // a command must not fail because nobody reads its messages
	return len(data), nil
}

// text returns the tail after the command has ended. A background process may hold the pipe open, so it waits for the
// end of the output only briefly.
func (t *stderrTail) text() string {
	if t == nil {
		return ""
	}
	select {
	case <-t.ended:
	case <-time.After(logPatience):
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.TrimSpace(strings.ToValidUTF8(string(t.last), "?"))
}
