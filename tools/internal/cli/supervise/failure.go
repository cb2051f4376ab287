package supervise

import (
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// CommandError is the failure of a program that a Worker has run.
type CommandError struct {
	// Text says how the program ended, as in "exit status 1".
	Text string
	// Status is its exit status, unless it was cancelled.
	Status int
	// Cancelled reports whether it was killed because its context was cancelled.
	Cancelled bool
	// Trace has the start and the end of its standard error, if Worker.TailBytes is above 0.
	Trace string
	// stderr has the last Worker.TailBytes of its standard error.
	stderr string
}

func (e *CommandError) Error() string { return e.Text }

// Reason returns how the command ended, followed by the end of its standard error.
func (e *CommandError) Reason() string {
	if e.stderr == "" {
		return e.Text
	}
	return e.Text + ": " + e.stderr
}

// stderrTail forwards a command's standard error and remembers its first and last bytes. A nil one records nothing.
type stderrTail struct {
	to    io.Writer
	limit int
	ended chan struct{}

	mu    sync.Mutex
	first []byte // as much as a trace holds
	last  []byte // likewise
	total int64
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
	t.first = append(t.first, data[:min(len(data), bounds.QueueTraceBytesMax-len(t.first))]...)
	t.last = lastBytes(append(t.last, data...), bounds.QueueTraceBytesMax)
	t.total += int64(len(data))
	t.mu.Unlock()
	_, _ = t.to.Write(data) // a command must not fail because nobody reads its messages
	return len(data), nil
}

// texts returns the tail and the trace after the command has ended. A process outside its group may hold the pipe open, so it
// waits for the end of the output only briefly.
func (t *stderrTail) texts() (tail, trace string) {
	if t == nil {
		return "", ""
	}
	select {
	case <-t.ended:
	case <-time.After(logPatience):
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	trace = string(t.first)
	if rest := t.total - int64(len(t.first)); rest > int64(len(t.last)) {
		trace += "\n...\n" + string(t.last) // the SDK cuts more of the middle
	} else {
		trace += string(lastBytes(t.last, int(rest)))
	}
	tail = string(lastBytes(t.last, t.limit))
	return strings.TrimSpace(strings.ToValidUTF8(tail, "?")), strings.TrimSpace(trace)
}

func lastBytes(data []byte, n int) []byte { return data[max(len(data)-n, 0):] }
