package flows

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	names "github.com/fitzwire/fitz/generated/go/sdk"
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

// the first job takes the same path in every run. The second renames a step, and then waits or returns.
func TestAStoredStepThatIsNotReachedIsLogged(t *testing.T) {
	eachSDK(t, func(t *testing.T, s sdk) {
		x := startSite(t, s)
		stop := x.startWorker(t)
		same := x.start(t, behaviours{"ship": failForGood},
			try(step("ship")), send("pack", x.child(succeed)), wait("pack"), first("yes", "no"), nap("nap"), wait("go"))
		same.waitsFor("first:no")
		for _, name := range []string{"yes", "no", "go"} {
			same.signal(name, "ada")
		}
		equal(t, same.end().State, fitz.QueueJobStateCompleted)

		changed := x.start(t, nil, step("charge-17"), wait("approval"))
		changed.waitsFor("approval")
		changed.setProgram(scope(step("charge-42"), wait("approval"), wait("never")))
		changed.signal("approval", "yes")
		if line := x.log.awaitLine(t, names.MessageFlowNotReached); !strings.Contains(line, "charge-17") {
			t.Errorf("the log names another step: %s", line)
		}

		changed.waitsFor("never")
		stop()
		x.startWorker(t) // whose log is not limited by that line
		changed.setProgram(scope(step("charge-17"), wait("approval"), wait("never")))
		changed.signal("never", "yes")
		if line := x.log.awaitLine(t, names.MessageFlowNotReached); !strings.Contains(line, "charge-42") {
			t.Errorf("the log names another step: %s", line)
		}
	})
}
