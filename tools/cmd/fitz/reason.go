package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// commandError is the failure of a worker's command.
type commandError struct {
	text      string // how it ended
	status    int
	cancelled bool
	stderr    string // the end of its standard error, if the worker records that
	trace     string // the start and the end of it, likewise
}

func (e *commandError) Error() string { return e.text }

// reason returns how the command ended, followed by the end of its standard error.
func (e *commandError) reason() string {
	if e.stderr == "" {
		return e.text
	}
	return e.text + ": " + e.stderr
}

// jobError is a command's failure as a consumer reports it: the message is the reason, and %+v is the trace.
type jobError struct{ failed *commandError }

func (e jobError) Error() string { return e.failed.reason() }

// Format implements fmt.Formatter.
func (e jobError) Format(s fmt.State, _ rune) {
	if s.Flag('+') {
		fmt.Fprint(s, e.failed.trace)
	} else {
		fmt.Fprint(s, e.Error())
	}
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
