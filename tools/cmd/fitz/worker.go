package main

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
)

// worker runs a command for each call, message or occurrence.
type worker struct {
	*app
	client  *fitz.Client
	command []string
	env     []string // that every command gets
	log     *workerLog
	// tailBytes is how much of a failed command's standard error is recorded. With 0, commands get the file itself.
	tailBytes int

	taking context.Context // ends with the first signal: no further command is started
	life   context.Context // ends with the second: the commands are killed
	abort  context.CancelCauseFunc

	printing sync.Mutex
}

// workerHelp ends the help of a command whose worker prints the output of what it runs.
const workerHelp = `The command's standard output is forwarded line by line, with a final newline, and it shares fitz's standard error. Failures
are reported on standard error; with --json, every result is. An interrupt lets running commands finish, and a second one kills them.

` + workerGroupHelp

// workerGroupHelp is the part of a worker's help that says when a command has finished.
const workerGroupHelp = `A command has finished when every process of its process group has exited and its standard output is closed. Its exit status
is that of its first process. Start a daemon that should outlive it with setsid, and redirect the daemon's output.
` + otherGroupsHelp

// work runs serve with a worker of a command.
func (a *app) work(command []string, serve func(*worker) error) (err error) {
	if !job.Supported {
		return usage("running a command needs process groups, which this platform does not have")
	}
	w := &worker{app: a}
	if w.command, err = resolveCommand(command); err != nil {
		return err
	}
	if w.env, err = a.commandEnviron(); err != nil {
		return err
	}
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer signal.Stop(signals)
	unread := make(chan os.Signal, 1) // a closed pipe must not end the program while commands run
	signal.Notify(unread, syscall.SIGPIPE)
	defer signal.Stop(unread)
	w.log = a.startLog()
	defer w.log.close()
	w.client, err = unlessSignal(a.ctx, signals, func(ctx context.Context) (*fitz.Client, error) {
		return a.connect(ctx, fitz.WithHooks(fitz.Hooks{Event: w.log.outage}))
	})
	if err != nil {
		return err
	}
	defer func() { _ = w.client.Close() }() // which kills what still runs
	return w.supervise(signals, serve)
}

// supervise runs serve, and ends the contexts of the worker with the signals.
func (w *worker) supervise(signals <-chan os.Signal, serve func(*worker) error) (err error) {
	w.life, w.abort = context.WithCancelCause(w.ctx)
	defer w.abort(nil)
	taking, stop := context.WithCancel(w.life)
	defer stop()
	w.taking = taking
	done := make(chan error, 1)
	go func() { done <- serve(w) }()
	select {
	case err = <-done:
	case <-signals:
		stop()
		w.log.note("finishing; a second interrupt kills the running commands", map[string]any{"finishing": true})
		_, err = unlessSignal(w.ctx, signals, func(ctx context.Context) (struct{}, error) {
			defer context.AfterFunc(ctx, func() { w.abort(nil) })()
			return struct{}{}, <-done
		})
	}
	if cause := context.Cause(w.life); cause != nil && cause != context.Canceled {
		return cause
	}
	if errors.Is(err, context.Canceled) { // the first signal came while it waited
		return nil
	}
	return err
}

// run runs the command with an input, until its whole group has exited and pass has read its output to the end. A command that
// succeeded before it could be killed is a success even if ctx has ended, for example while this process was stopped.
func (w *worker) run(ctx context.Context, body []byte, pass func(output io.Reader) error, variables ...string) error {
	return w.runWith(ctx, body, nil, pass, variables)
}

// runWith is run for a command that inherits further files.
func (w *worker) runWith(ctx context.Context, body []byte, files []*os.File, pass func(output io.Reader) error, variables []string) error {
	stderr, _ := w.stderr.(*os.File)
	var tail *stderrTail
	if w.tailBytes > 0 {
		var err error
		if tail, stderr, err = tailStderr(stderr, w.tailBytes); err != nil {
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
	case err == nil && code == exitOK && !cutShort.Load():
		return nil
	case cancelled:
		return &commandError{text: "cancelled", cancelled: true, stderr: last, trace: trace}
	case err == nil:
		return &commandError{text: fmt.Sprint("exit status ", code), status: code, stderr: last, trace: trace}
	}
	return err
}

// reportOpenOutput says so if a process that has left the command's group keeps the output open, unless passed is
// closed first. The worker waits for that process, because what it writes is part of the result.
func (w *worker) reportOpenOutput(j *job.Job, output *os.File, passed <-chan struct{}) {
	select {
	case <-j.Done():
	case <-passed:
		return
	}
	select {
	case <-time.After(job.Patience):
		if !j.OutputEnded(output) {
			w.log.waiting("a process outside its group to close its standard output")
		}
	case <-passed:
	}
}

// start starts the command, and returns the other ends of its standard input and output.
func (w *worker) start(variables []string, stderr *os.File, files []*os.File) (j *job.Job, input, output *os.File, err error) {
	o := job.Options{Argv: w.command, Env: slices.Concat(w.env, variables), Stderr: stderr, ExtraFiles: files}
	o.Waiting = func(group string) { w.log.waiting("the rest of " + group) }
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

// printLines passes the output of a command on line by line, and ends its last line. When that fails the worker ends: every further
// command would run in vain.
func (w *worker) printLines(output io.Reader) error {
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
		_, err := w.stdout.Write(line)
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

// workerLog reports what a worker does. No handler waits for its reader: one that did would cost the session (P-32).
type workerLog struct {
	app     *app
	reports chan func() // nil ends them
	done    chan struct{}
}

// A workerLog keeps that many reports, and at its end waits that long for them to be read.
const (
	logBacklog  = 2 * bounds.RPCWorkerCreditMax
	logPatience = time.Second
)

func (a *app) startLog() *workerLog {
	l := &workerLog{a, make(chan func(), logBacklog), make(chan struct{})}
	go func() {
		defer close(l.done)
		for write := <-l.reports; write != nil; write = <-l.reports {
			write()
		}
	}()
	return l
}

func (l *workerLog) add(write func()) {
	select {
	case l.reports <- write:
	default:
	}
}

func (l *workerLog) close() {
	l.add(nil)
	select {
	case <-l.done:
	case <-time.After(logPatience):
	}
}

func (l *workerLog) note(text string, object map[string]any) {
	l.add(func() {
		if l.app.json {
			_ = l.app.printJSON(l.app.events(), object)
		} else {
			l.app.note("%s", text)
		}
	})
}

func (l *workerLog) serving(selector string) {
	l.note("serving "+selector, map[string]any{"serving": selector})
}

// waiting reports why the work of a command whose first process has exited is not finished.
func (l *workerLog) waiting(what string) {
	l.note("a command has exited; waiting for "+what, map[string]any{"waiting_for": what})
}

func (l *workerLog) outage(e fitz.Event) {
	switch e.Name {
	case fitz.EventConnectFailed, fitz.EventRPCRestoreFailed:
		if !l.app.isLockout(e.Err) {
			l.note("not serving, trying again: "+e.Err.Error(), map[string]any{"not_serving": e.Err.Error()})
		}
	case fitz.EventTokenRefreshFailed:
		l.note(renewalWarning(e), map[string]any{"jwt_not_renewed": e.Err.Error()})
	case fitz.EventQueueStalled:
		l.note(e.Err.Error(), map[string]any{"stalled": e.Err.Error()})
	case fitz.EventQueueRequestFailed:
		l.note(e.Err.Error(), map[string]any{"request_failed": e.Err.Error()})
	}
}

// result reports how a command has ended. Where the output of the commands is shown, people are told only of failures.
func (l *workerLog) result(what, success string, err error, object map[string]any) {
	result := success
	if err != nil {
		result = err.Error()
	} else if !l.app.json && l.app.yielded {
		return
	}
	object["ok"], object["result"] = err == nil, result
	l.note(what+": "+result, object)
}
