package schedule

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
	"github.com/fitzwire/fitz/tools/internal/cli/supervise"
)

type watchCmd struct {
	Selector string              `arg:"" help:"schedule://realm/area/resource/operation, where * matches one segment and ** any number."`
	Command  []string            `arg:"" optional:"" completes:"commands" help:"Command to run for each occurrence, after --."`
	Count    uint                `placeholder:"N" help:"Exit after N occurrences. Without it, or with 0, run until interrupted."`
	Output   payload.OutputFlags `embed:""`
}

// Help is the long help text.
func (*watchCmd) Help() string {
	return `Each occurrence is printed as its route, a space and its payload. A line on standard error confirms the subscription, and gaps
are reported as for notices. The watch survives broker restarts, but occurrences during a gap are lost. A schedule with a queue sends
nothing here: use queue work.

A command gets the payload on standard input, the route in FITZ_ROUTE and the due time in FITZ_DUE (RFC 3339, UTC). The commands of one
schedule run one at a time, and those of up to 64 schedules side by side. A failed one is not retried. The exit code is 1 if
an occurrence was received and its command never ran, because too many waited or the watch was interrupted.
` + supervise.ConnectionHelp + "\n\n" + supervise.WorkerHelp
}

// Run prints occurrences, or runs a command for them.
func (c *watchCmd) Run(a *cli.App) error {
	a.StdoutTaken = len(c.Command) > 0
	if err := arg.CheckSelector(&route.Schedule, c.Selector); err != nil {
		return err
	}
	if len(c.Command) > 0 {
		if c.Output != (payload.OutputFlags{}) {
			return cli.Usage("a command gets the payload as it is: --raw, --hex and --base64 are for printing")
		}
		return supervise.Work(a, c.Command, c.runEach)
	}
	p := payload.NewPrinter(a, c.Output)
	return a.RunFollow(c.Count, func(ctx context.Context, client *fitz.Client) error {
		return a.Subscribe(ctx, client.Schedule().Subscribe, c.Selector, c.Count, func(n fitz.Notice) error {
			return p.Show(occurrenceObject(n), "payload", n.Route, n.Body)
		})
	})
}

// dueOf returns the due time of an occurrence, or the empty string if the broker is too old to send it.
func dueOf(n fitz.Notice) string {
	if n.Due.IsZero() {
		return ""
	}
	return n.Due.UTC().Format(time.RFC3339)
}

func occurrenceObject(n fitz.Notice) map[string]any {
	object := map[string]any{"route": n.Route}
	if due := dueOf(n); due != "" {
		object["due"] = due
	}
	return object
}

func (c *watchCmd) runEach(w *supervise.Worker) error {
	lanes := newLanes(w.Accepting, func(n fitz.Notice) {
		err := w.Run(w.Life, n.Body, w.PrintLines, "FITZ_ROUTE="+n.Route, "FITZ_DUE="+dueOf(n))
		w.Log.Result(n.Route, "handled", err, occurrenceObject(n))
	})
	err := w.Subscribe(w.Accepting, w.Client.Schedule().Subscribe, c.Selector, c.Count, func(n fitz.Notice) error {
		if err := lanes.add(n); err != nil {
			w.Log.Result(n.Route, "", err, occurrenceObject(n))
		}
		return nil
	})
	lanes.running.Wait()
	if errors.Is(err, context.Canceled) {
		err = nil
	}
	return cmp.Or(err, lanes.loss())
}

// Limits of a watch that runs commands.
const (
	watchRunningMax    = 64       // commands at once
	watchWaitingMax    = 1024     // occurrences of one schedule that wait for its command
	watchBytesMax      = 64 << 20 // of all occurrences that wait or run
	occurrenceOverhead = 4096     // bytes, for its share of a lane's goroutine
)

var errBehind = errors.New("dropped, because too many occurrences wait for their command")

// lanes runs the occurrences of each schedule in order, and those of different schedules concurrently.
type lanes struct {
	taking  context.Context // once it is cancelled, waiting occurrences are discarded
	run     func(fitz.Notice)
	slots   chan struct{}
	running sync.WaitGroup
	dropped atomic.Uint64 // occurrences whose command never ran

	mu      sync.Mutex
	byRoute map[string][]fitz.Notice // the first of each runs or waits for a slot
	bytes   int
}

func newLanes(taking context.Context, run func(fitz.Notice)) *lanes {
	return &lanes{taking: taking, run: run, slots: make(chan struct{}, watchRunningMax), byRoute: map[string][]fitz.Notice{}}
}

func occurrenceSize(n fitz.Notice) int { return len(n.Route) + len(n.Body) + occurrenceOverhead }

// add queues an occurrence. It never waits, because a slow schedule would then delay the others.
func (l *lanes) add(n fitz.Notice) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	lane := l.byRoute[n.Route]
	if len(lane) > watchWaitingMax || l.bytes+occurrenceSize(n) > watchBytesMax {
		l.dropped.Add(1)
		return errBehind
	}
	l.byRoute[n.Route] = append(lane, n)
	l.bytes += occurrenceSize(n)
	if len(lane) == 0 {
		l.running.Go(func() { l.serve(n) })
	}
	return nil
}

// loss returns an error if any occurrence was dropped or discarded.
func (l *lanes) loss() error {
	if count := l.dropped.Load(); count > 0 {
		return fmt.Errorf("the command has not run for %s; a schedule with --queue keeps them", display.Counted(count, "occurrence"))
	}
	return nil
}

// serve runs the occurrences of one schedule until none is left.
func (l *lanes) serve(n fitz.Notice) {
	for more := true; more; n, more = l.finish(n) {
		l.slots <- struct{}{}
		if l.taking.Err() == nil {
			l.run(n)
		} else {
			l.dropped.Add(1)
		}
		<-l.slots
	}
}

// finish removes an occurrence from its lane and returns the next one.
func (l *lanes) finish(n fitz.Notice) (next fitz.Notice, more bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.bytes -= occurrenceSize(n)
	lane := slices.Delete(l.byRoute[n.Route], 0, 1)
	if len(lane) == 0 {
		delete(l.byRoute, n.Route)
		return next, false
	}
	l.byRoute[n.Route] = lane
	return lane[0], true
}
