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

// the first job takes the same path in every run, and each of the others renames a step.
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

		pause := wait("pause").within(week)
		for _, c := range []struct {
			skipped string
			next    []Op
		}{
			{"charge", []Op{step("pay"), pause}},
			{"charge", []Op{step("pay"), pause, wait("never")}},
			{"pause", []Op{step("charge"), wait("never")}},
		} {
			j := x.start(t, nil, step("charge"), pause)
			j.waitsFor("pause")
			j.setProgram(scope(c.next...))
			j.endWait()
			line, _, _ := strings.Cut(x.log.awaitLine(t, names.MessageFlowNotReached), names.MessageFlowNotReached)
			if !strings.Contains(line, c.skipped) {
				t.Errorf("the log does not name %q: %s", c.skipped, line)
			}
			j.await(func(r fitz.QueueJobRecord) bool { return r.AwaitedStep == "never" })
			stop()
			stop = x.startWorker(t) // a worker limits the rate of these lines
		}
	})
}
