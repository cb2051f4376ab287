package supervise

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/job"
	"github.com/fitzwire/fitz/tools/internal/cli"
)

// Worker runs a program once for each call, queue message or occurrence of a schedule. Its methods
// may be called concurrently.
type Worker struct {
	*cli.App
	// Client is connected until serve returns.
	Client *fitz.Client
	// Log reports events and results.
	Log *Log
	// TailBytes is how much of a failed program's standard error is recorded for CommandError. With
	// 0, programs write directly to the standard error of fitz.
	TailBytes int
	// Accepting is cancelled by the first signal. No further program should start then.
	Accepting context.Context
	// Life is cancelled by the second signal, which kills the running programs.
	Life context.Context

	command []string
	// env is the environment that every program gets.
	env []string
	// abort cancels Life.
	abort context.CancelCauseFunc
	// printing keeps the lines of different programs apart.
	printing sync.Mutex
}

// WorkerHelp ends the help of a command whose worker prints the output of what it runs.
const WorkerHelp = `The command's standard output is forwarded line by line, with a final newline, and it shares fitz's standard error. Failures
are reported on standard error; with --json, every result is. An interrupt lets running commands finish, and a second one kills them.

` + WorkerGroupHelp

// WorkerGroupHelp is the part of a worker's help that says when a command has finished.
const WorkerGroupHelp = `A command has finished when every process of its process group has exited and its standard output is closed. Its exit status
is that of its first process. Start a daemon that should outlive it with setsid, and redirect the daemon's output.
` + otherGroupsHelp

// Work connects, and calls serve with a Worker that runs the program command. It handles the
// signals, and closes the client when serve returns.
func Work(a *cli.App, command []string, serve func(*Worker) error) (err error) {
	if !job.Supported {
		return cli.Usage("running a command needs process groups, which this platform does not have")
	}
	w := &Worker{App: a}
	if w.command, err = resolveCommand(command); err != nil {
		return err
	}
	if w.env, err = a.CommandEnviron(); err != nil {
		return err
	}
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer signal.Stop(signals)
	unread := make(chan os.Signal, 1) // a closed pipe must not end the program while commands run
	signal.Notify(unread, syscall.SIGPIPE)
	defer signal.Stop(unread)
	w.Log = startLog(a)
	defer w.Log.close()
	w.Client, err = cli.UnlessSignal(a.Ctx, signals, func(ctx context.Context) (*fitz.Client, error) {
		return a.Connect(ctx, fitz.WithHooks(fitz.Hooks{Event: w.Log.outage}))
	})
	if err != nil {
		return err
	}
	defer func() { _ = w.Client.Close() }() // which kills what still runs
	return w.supervise(signals, serve)
}

// supervise runs serve, and ends the contexts of the worker with the signals.
func (w *Worker) supervise(signals <-chan os.Signal, serve func(*Worker) error) (err error) {
	w.Life, w.abort = context.WithCancelCause(w.Ctx)
	defer w.abort(nil)
	taking, stop := context.WithCancel(w.Life)
	defer stop()
	w.Accepting = taking
	done := make(chan error, 1)
	go func() { done <- serve(w) }()
	select {
	case err = <-done:
	case <-signals:
		stop()
		w.Log.Note("finishing; a second interrupt kills the running commands", map[string]any{"finishing": true})
		_, err = cli.UnlessSignal(w.Ctx, signals, func(ctx context.Context) (struct{}, error) {
			defer context.AfterFunc(ctx, func() { w.abort(nil) })()
			return struct{}{}, <-done
		})
	}
	if cause := context.Cause(w.Life); cause != nil && cause != context.Canceled {
		return cause
	}
	if errors.Is(err, context.Canceled) { // the first signal came while it waited
		return nil
	}
	return err
}

// Run runs the program with body as its standard input and with further environment variables. It
// returns when the whole process group has exited and pass has read the output to its end.
// Cancelling ctx kills the program. One that succeeded before it could be killed is a success, as
// when fitz was stopped meanwhile.
func (w *Worker) Run(ctx context.Context, body []byte, pass func(output io.Reader) error, variables ...string) error {
	return w.runWith(ctx, body, nil, pass, variables)
}

// runWith is like Run for a command that inherits further files.
func (w *Worker) runWith(ctx context.Context, body []byte, files []*os.File, pass func(output io.Reader) error, variables []string) error {
	stderr, _ := w.Stderr.(*os.File)
	var tail *stderrTail
	if w.TailBytes > 0 {
		var err error
		if tail, stderr, err = tailStderr(stderr, w.TailBytes); err != nil {
			return err
		}
	}
	j, input, output, err := w.start(variables, stderr, files)
	if tail != nil {
		_ = stderr.Close() // the command has its own copy
	}
	if err != nil {
		return err
	}
	var feeding sync.WaitGroup
	defer feeding.Wait()
	defer input.Close()
	defer output.Close()
	feeding.Go(func() {
		_, _ = input.Write(body) // a command need not read
		_ = input.Close()
	})
	kill := func() { _, _ = j.Kill(), output.Close() } // a process that has left the group may still hold the pipe
	var cutShort atomic.Bool
	defer context.AfterFunc(ctx, func() {
		if j.OutputEnded(output) { // the command may have succeeded already, and its output is still to be read
			return
		}
		cutShort.Store(true)
		kill()
	})()
	passed := make(chan struct{})
	feeding.Go(func() { w.reportOpenOutput(j, output, passed) })
	if err = pass(output); err != nil {
		kill()
	}
	close(passed)
	code := j.Wait().ExitCode()
	cancelled := ctx.Err() != nil
	last, trace := tail.texts()
	switch {
	case err == nil && code == cli.ExitOK && !cutShort.Load():
		return nil
	case cancelled:
		return &CommandError{Text: "cancelled", Cancelled: true, stderr: last, Trace: trace}
	case err == nil:
		return &CommandError{Text: fmt.Sprint("exit status ", code), Status: code, stderr: last, Trace: trace}
	}
	return err
}

// reportOpenOutput says so if a process that has left the command's group keeps the output open, unless passed is
// closed first. The worker waits for that process, because what it writes is part of the result.
func (w *Worker) reportOpenOutput(j *job.Job, output *os.File, passed <-chan struct{}) {
	select {
	case <-j.Done():
	case <-passed:
		return
	}
	select {
	case <-time.After(job.Patience):
		if !j.OutputEnded(output) {
			w.Log.waiting("a process outside its group to close its standard output")
		}
	case <-passed:
	}
}

// start starts the command, and returns the other ends of its standard input and output.
func (w *Worker) start(variables []string, stderr *os.File, files []*os.File) (j *job.Job, input, output *os.File, err error) {
	o := job.Options{Argv: w.command, Env: slices.Concat(w.env, variables), Stderr: stderr, ExtraFiles: files}
	o.Waiting = func(group string) { w.Log.waiting("the rest of " + group) }
	if o.Stdin, input, err = os.Pipe(); err == nil {
		output, o.Stdout, err = os.Pipe()
	}
	if err == nil {
		j, err = job.Start(o)
	}
	_, _ = o.Stdin.Close(), o.Stdout.Close() // a nil file may be closed
	if err != nil {
		_, _ = input.Close(), output.Close()
	}
	return j, input, output, err
}

// wholeLineMax is the longest line of a command that no output of another one can get into.
const wholeLineMax = 64 << 10

// PrintLines copies a program's output to standard output line by line, and adds a missing final
// newline. If a write fails, it stops the worker, because every further program would run in vain.
func (w *Worker) PrintLines(output io.Reader) error {
	lines := bufio.NewReaderSize(output, wholeLineMax)
	for open := false; ; {
		line, end := lines.ReadSlice('\n')
		last := end != nil && end != bufio.ErrBufferFull
		if last && (open || len(line) > 0) {
			line = append(line, '\n')
		}
		if len(line) == 0 {
			return nil
		}
		w.printing.Lock()
		_, err := w.Stdout.Write(line)
		w.printing.Unlock()
		if err != nil {
			w.abort(err)
		}
		if err != nil || last {
			return err
		}
		open = end != nil
	}
}

// Log reports what a Worker does. It drops reports rather than wait for a slow reader, because a
// handler that blocked would cost the session (P-32).
type Log struct {
	app     *cli.App
	reports chan func() // nil ends them
	done    chan struct{}
}

// A Log keeps that many reports, and at its end waits that long for them to be read.
const (
	logBacklog  = 2 * bounds.RPCWorkerCreditMax
	logPatience = time.Second
)

func startLog(a *cli.App) *Log {
	l := &Log{a, make(chan func(), logBacklog), make(chan struct{})}
	go func() {
		defer close(l.done)
		for write := <-l.reports; write != nil; write = <-l.reports {
			write()
		}
	}()
	return l
}

func (l *Log) add(write func()) {
	select {
	case l.reports <- write:
	default:
	}
}

func (l *Log) close() {
	l.add(nil)
	select {
	case <-l.done:
	case <-time.After(logPatience):
	}
}

// Note reports an event: the text, or with --json the object.
func (l *Log) Note(text string, object map[string]any) {
	l.add(func() {
		if l.app.JSON {
			_ = l.app.PrintJSON(l.app.Events(), object)
		} else {
			l.app.Note("%s", text)
		}
	})
}

// Serving reports that the worker has begun to take work for a selector.
func (l *Log) Serving(selector string) {
	l.Note("serving "+selector, map[string]any{"serving": selector})
}

// waiting reports why the work of a command whose first process has exited is not finished.
func (l *Log) waiting(what string) {
	l.Note("a command has exited; waiting for "+what, map[string]any{"waiting_for": what})
}

func (l *Log) outage(e fitz.Event) {
	switch e.Name {
	case fitz.EventConnectFailed, fitz.EventRPCRestoreFailed:
		if !l.app.IsLockout(e.Err) {
			l.Note("not serving, trying again: "+e.Err.Error(), map[string]any{"not_serving": e.Err.Error()})
		}
	case fitz.EventTokenRefreshFailed:
		l.Note(cli.RenewalWarning(e), map[string]any{"jwt_not_renewed": e.Err.Error()})
	case fitz.EventQueueStalled:
		l.Note(e.Err.Error(), map[string]any{"stalled": e.Err.Error()})
	case fitz.EventQueueRequestFailed:
		l.Note(e.Err.Error(), map[string]any{"request_failed": e.Err.Error()})
	}
}

// Result reports how a program has ended. If the programs' own output is shown, it reports only
// failures, unless --json is given.
func (l *Log) Result(what, success string, err error, object map[string]any) {
	result := success
	if err != nil {
		result = err.Error()
	} else if !l.app.JSON && l.app.StdoutTaken {
		return
	}
	object["ok"], object["result"] = err == nil, result
	l.Note(what+": "+result, object)
}
