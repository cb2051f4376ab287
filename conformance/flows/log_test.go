package flows

import (
	"strings"
	"sync"
	"testing"
	"time"
)

// workerLog is the standard error of a worker.
type workerLog struct {
	mu    sync.Mutex
	text  strings.Builder
	grown chan struct{}
}

func (l *workerLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case l.grown <- struct{}{}:
	default:
	}
	return l.text.Write(p)
}

func (l *workerLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// awaitLine returns the first line that has a text.
func (l *workerLog) awaitLine(t *testing.T, text string) string {
	t.Helper()
	for late := time.After(patience); ; {
		for line := range strings.Lines(l.String()) {
			if strings.Contains(line, text) {
				return line
			}
		}
		select {
		case <-l.grown:
		case <-late:
			t.Fatalf("the worker has not logged %q", text)
		}
	}
}
