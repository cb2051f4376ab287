package fitztest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/typed"
)

// FlowOptions are the options of RunFlow. Nil and zero fields mean the defaults.
type FlowOptions struct {
	// Signals has the values of each name's signals, in order. The next one is sent when the job or one of its children
	// waits for that name. A value is sent as JSON, and a []byte as it is.
	Signals map[string][]any
	// Until makes RunFlow return once the job waits for this step, such as "approval" or "paid#2", also among others.
	Until string
	// Advance is how much of the job's waits and delays RunFlow may skip in all, also across restarts. It returns at the
	// wait or delay that would exceed this time, and when the job waits without a timeout for a signal that was not
	// given. Zero means no limit.
	Advance time.Duration
	// Timeout is how long the flow may take. The default is 30 seconds (flow_test_timeout).
	Timeout time.Duration
}

// RunFlow drives a job until it has finished or is a dead letter, and returns its record. The test starts the workers.
//
// It skips the delays, backoffs and sleeps of the job and of the children that it waits for. A wait gets the next of
// the given signals. Without one it times out at once, unless it has no timeout or waits for unfinished children. The
// pauses between a step's tries are skipped only by the virtual time of a testing/synctest bubble. What RunFlow skips
// moves the job's clock, which fitz.Flow.Now and the waits until a time use.
//
// RunFlow fails the test if the job is unknown, or after its timeout. It then names each job's state and last error.
// It also fails if the job has ended without waiting for one of the given names, while a wait or sleep got no signal:
// that name is probably misspelled.
//
// RunFlow fails with the job's last error if a job diverges from its journal. To test a deploy, begin a job with the
// old handler and Until, and continue it with the new one. A job that has already diverged is tried once more.
func RunFlow(tb testing.TB, client *fitz.Client, route string, id uint64, o *FlowOptions) fitz.QueueJobRecord {
	tb.Helper()
	options := *cmp.Or(o, &FlowOptions{})
	d := &flowDriver{
		queue: client.Queue(), signals: maps.Clone(options.Signals), awaited: map[string]bool{}, met: map[jobID]bool{},
		root: jobID{route, id}, limited: options.Advance != 0, skippable: options.Advance,
	}
	record, err := d.run(tb.Context(), route, id, options.Until, cmp.Or(options.Timeout, fitz.DefaultFlowTestTimeout))
	if err != nil {
		tb.Fatalf("flow of job %d in %s: %v", id, route, err)
	}
	return record
}

// flowDriver moves the jobs of one flow forward.
type flowDriver struct {
	queue   *fitz.QueueClient
	signals map[string][]any // that are not sent yet
	seen    []string         // describes the jobs of the last round
	met     map[jobID]bool   // the jobs that it has looked at

	awaited    map[string]bool // the names for which a job has waited
	unanswered bool            // whether a wait has got no signal

	root      jobID         // the job that the test has named
	limited   bool          // the option Advance is set
	skippable time.Duration // what is left of that option
}

type jobID struct {
	route string
	id    uint64
}

func (d *flowDriver) run(
	ctx context.Context, route string, id uint64, until string, timeout time.Duration,
) (record fitz.QueueJobRecord, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var waitErr error
	var end fitz.QueueJobRecord
	ended := make(chan struct{})
	go func() { // a job without keep_finished gives its result only to a wait
		defer close(ended)
		end, waitErr = d.queue.Wait(ctx, route, id, timeout.Truncate(time.Millisecond), nil)
	}()
	for {
		select {
		case <-ended:
			return end, cmp.Or(waitErr, d.checkEnd(end, timeout))
		case <-time.After(fitz.DefaultFlowTestPoll):
		}
		d.seen = nil
		if record, reached, err := d.advance(ctx, route, id, until); reached || err != nil {
			return record, err
		}
	}
}

// checkEnd fails unless the record that a wait has returned is that of a job which has ended, or if a signal
// seems to be misspelled.
func (d *flowDriver) checkEnd(record fitz.QueueJobRecord, timeout time.Duration) error {
	unused := d.describeUnused()
	switch {
	case record.State == fitz.QueueJobStateUnknown:
		return errors.New("the job is unknown")
	case !hasEnded(record.State):
		return fmt.Errorf("it has not ended after %v:\n%s%s", timeout, strings.Join(d.seen, "\n"), unused)
	case unused != "" && d.unanswered:
		return fmt.Errorf("it is %s, with the last error %q%s", record.State, record.LastError, unused)
	}
	return nil
}

// describeUnused returns a line about the given signals for which no job has waited, or "" if there are none.
func (d *flowDriver) describeUnused() string {
	unused := slices.DeleteFunc(slices.Sorted(maps.Keys(d.signals)), func(name string) bool {
		return len(d.signals[name]) == 0 || d.awaited[name]
	})
	if len(unused) == 0 {
		return ""
	}
	awaited := slices.Sorted(maps.Keys(d.awaited))
	return fmt.Sprintf("\nthe signals %q were not used: the flow waited for %q", unused, awaited)
}

func hasEnded(state fitz.QueueJobState) bool {
	return state == fitz.QueueJobStateCompleted || state == fitz.QueueJobStateCancelled ||
		state == fitz.QueueJobStateDead
}

// advance looks at a job once and moves it forward, unless it has reached the step until or the end of Advance.
func (d *flowDriver) advance(
	ctx context.Context, route string, id uint64, until string,
) (record fitz.QueueJobRecord, reached bool, err error) {
	record, err = d.queue.Get(ctx, route, id, nil)
	if err != nil {
		return record, false, err
	}
	d.seen = append(d.seen, fmt.Sprintf("job %d in %s is %s, with the awaited step %q and the last error %q",
		id, route, record.State, record.AwaitedStep, record.LastError))
	met := d.met[jobID{route, id}]
	d.met[jobID{route, id}] = true
	switch {
	case hasDiverged(record) && met:
		err = fmt.Errorf("job %d in %s has diverged: %s", id, route, record.LastError)
	case hasDiverged(record), record.State == fitz.QueueJobStateDelayed && worthSkipping(record.ReadyAt):
		reached, err = d.skip(ctx, jobID{route, id}, record.ReadyAt, false)
	case record.State == fitz.QueueJobStateBlocked && record.AwaitedStep != "":
		reached, err = d.advanceWait(ctx, route, record, until)
	}
	if errors.Is(err, fitz.ErrQueueMessageNotFound) || errors.Is(err, fitz.ErrQueueMessageNotWaiting) {
		err = nil // the job has continued meanwhile
	}
	return record, reached, err
}

// skip ends a job's wait or delay that lasts until due, and moves its clock, unless that exceeds the option Advance.
func (d *flowDriver) skip(ctx context.Context, job jobID, due time.Time, isWait bool) (exceeds bool, _ error) {
	counted, skipped := d.isLimited(job), max(time.Until(due), 0)
	if counted && skipped > d.skippable {
		return true, nil
	}
	err := d.queue.Reschedule(ctx, job.route, job.id, &fitz.QueueRescheduleOptions{EndWait: isWait, AdvanceClock: true})
	if errors.Is(err, fitz.ErrConnUnsupported) { // the jobs of this broker have no clock
		err = d.queue.Reschedule(ctx, job.route, job.id, &fitz.QueueRescheduleOptions{EndWait: isWait})
	}
	if counted && err == nil {
		d.skippable -= skipped
	}
	return false, err
}

// isLimited reports whether the option Advance applies to a job.
func (d *flowDriver) isLimited(job jobID) bool { return d.limited && job == d.root }

func hasDiverged(record fitz.QueueJobRecord) bool {
	return record.State == fitz.QueueJobStateDelayed &&
		slices.ContainsFunc(record.Waits, func(wait fitz.QueueJobWait) bool { return wait.Cause == "diverged" })
}

// worthSkipping is false for a time that may pass before it is skipped, because the skip would then end the next wait.
func worthSkipping(due time.Time) bool { return time.Until(due) >= fitz.DefaultFlowTestSkipMin }

// stepCount is what a repeated name adds to its step.
var stepCount = regexp.MustCompile(`#[0-9]+$`)

// advanceWait signals a suspended job, moves its children forward or ends its wait, unless RunFlow is to return.
func (d *flowDriver) advanceWait(
	ctx context.Context, route string, job fitz.QueueJobRecord, until string,
) (reached bool, _ error) {
	steps := map[string]fitz.QueueStep{}
	for step, err := range d.queue.Steps(ctx, route, job.ID, nil) {
		if err != nil {
			return false, err
		}
		steps[step.Name] = step
	}
	awaited := steps[job.AwaitedStep]
	if awaited.State != fitz.QueueStepStateOpen || !awaited.Awaited { // the job has continued, and may have restarted
		return false, nil
	}
	names := awaited.Any
	if len(names) == 0 {
		names = []string{awaited.Name}
	}
	if until == awaited.Name || slices.Contains(names, until) {
		return true, nil
	}
	var withChildren, signals []string
	for _, step := range names {
		if steps[step].Jobs > 0 {
			withChildren = append(withChildren, step)
			continue
		}
		name := stepCount.ReplaceAllString(step, "")
		signals = append(signals, name)
		d.awaited[name] = true
	}
	for _, name := range signals {
		if len(d.signals[name]) > 0 {
			return false, d.signal(ctx, route, job.ID, name)
		}
	}
	d.unanswered = d.unanswered || len(signals) > 0
	switch id := (jobID{route, job.ID}); {
	case len(withChildren) > 0:
		return false, d.advanceChildren(ctx, route, job.ID, withChildren)
	case worthSkipping(awaited.Deadline):
		return d.skip(ctx, id, awaited.Deadline, true)
	default:
		return d.isLimited(id) && awaited.Deadline.IsZero(), nil
	}
}

// signal sends the next signal of a name.
func (d *flowDriver) signal(ctx context.Context, route string, id uint64, name string) (err error) {
	value := d.signals[name][0]
	d.signals[name] = d.signals[name][1:]
	body, isBytes := value.([]byte)
	if !isBytes {
		if body, err = (typed.JSON[any]{}).Encode(value); err != nil {
			return fmt.Errorf("signal %q: %w", name, err)
		}
	}
	_, err = d.queue.Signal(ctx, route, id, name, body, nil)
	return err
}

// advanceChildren moves the unfinished jobs of some steps forward.
func (d *flowDriver) advanceChildren(ctx context.Context, route string, id uint64, steps []string) error {
	for _, step := range steps {
		for child, err := range d.queue.StepJobs(ctx, route, id, step, nil) {
			if err == nil && !hasEnded(child.State) {
				_, _, err = d.advance(ctx, child.Route, child.ID, "")
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
