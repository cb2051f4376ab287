package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/display"
	"github.com/fitzwire/fitz/tools/internal/job"
)

type callCmd struct {
	Route   string        `arg:"" help:"rpc://a/b/..., of any depth."`
	Body    bytesArg      `arg:"" optional:"" help:"The body, or - for standard input. Without it the body is empty."`
	Timeout time.Duration `placeholder:"D" help:"Limit for the whole call; the broker allows at most its rpc_timeout_ms. Without it the call lasts while frames keep coming."`
}

// Help is the long help text.
func (*callCmd) Help() string {
	return `The frames of the answer are printed as they come, unchanged; only a terminal gets control characters escaped. With --json each is an
object with "body" when it is UTF-8 and else "body_base64". An interrupt cancels the call.
Nothing slows the worker down: a call whose output is read too slowly, by some megabytes, fails.

Exit codes: 0 answered, 1 the worker failed or the call is not allowed, 69 no worker got the call and it may be repeated, 75 it is not known whether a worker ran it.`
}

// Run makes one call.
func (c *callCmd) Run(a *app) error {
	if _, err := route.RPC.ParseRoute(c.Route); err != nil {
		return usage("route: %w", err)
	}
	body, err := a.body(c.Body, bounds.RPCRequestBodyMax-len(c.Route))
	if err != nil {
		return err
	}
	return a.guarded(func(ctx context.Context) error { return c.call(ctx, a, body) })
}

func (c *callCmd) call(ctx context.Context, a *app, body []byte) error {
	client, err := a.connect(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }() // it holds nothing
	_, terminal := a.terminal()
	for frame, err := range client.RPC().Stream(ctx, c.Route, body, &fitz.CallOptions{Timeout: c.Timeout}) {
		if err != nil {
			return byOutcome(err)
		}
		if err := a.showFrame(frame, terminal); err != nil {
			return err
		}
	}
	return nil
}

// byOutcome gives the error of a call its exit code.
func byOutcome(err error) error {
	switch {
	case errors.Is(err, fitz.ErrRPCBackendError):
	case fitz.OutcomeOf(err) == fitz.OutcomeUnknown:
		return &failure{code: exitLost, err: err}
	case fitz.RetryOf(err) == fitz.RetryBackoff:
		return &failure{code: exitUnavailable, err: err}
	}
	return err
}

// unspaced is what stands between tabs and ends of lines, which a terminal may get.
var unspaced = regexp.MustCompile(`[^\t\n]+`)

func (a *app) showFrame(frame []byte, terminal bool) error {
	if a.json {
		return a.printBody(map[string]any{}, frame)
	}
	if terminal {
		frame = unspaced.ReplaceAllFunc(frame, func(text []byte) []byte { return []byte(display.Text(string(text))) })
	}
	_, err := a.stdout.Write(frame)
	return err
}

type serveCmd struct {
	Pattern     string   `arg:"" help:"rpc://a/b/..., where * matches one segment and ** any number."`
	Command     []string `arg:"" completes:"commands" help:"Command to run for each call, behind --."`
	Concurrency int      `placeholder:"N" default:"${concurrency}" help:"Commands that run at a time (default ${concurrency})."`
}

// Help is the long help text.
func (*serveCmd) Help() string {
	return `The command gets the body on standard input and the route in FITZ_ROUTE. Its standard output is the answer, sent as it comes; an exit
status other than 0 fails the call. When the call is cancelled the command is killed, with all that it has started. Its standard
error is that of fitz. What it has started may outlive a kill -9 of fitz.

An interrupt lets the running commands finish, and a second one kills them. The start and each call are reported with a line on standard error, or
with --json an object on standard output; reports that are not read in time are left out.`
}

// Run serves calls until it is interrupted.
func (c *serveCmd) Run(a *app) (err error) {
	if _, err := route.RPC.ParseSelector(c.Pattern); err != nil {
		return usage("pattern: %w", err)
	}
	if c.Concurrency < 1 || c.Concurrency > bounds.RPCWorkerCreditMax {
		return usage("--concurrency must be from 1 to %d", bounds.RPCWorkerCreditMax)
	}
	if !job.Supported {
		return usage("serving a command needs process groups, which this platform does not have")
	}
	if c.Command, err = resolveCommand(c.Command); err != nil {
		return err
	}
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer signal.Stop(signals)
	log := a.startLog()
	defer log.close()
	client, err := unlessSignal(a.ctx, signals, func(ctx context.Context) (*fitz.Client, error) {
		return a.connect(ctx, fitz.WithHooks(fitz.Hooks{Event: log.outage}))
	})
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }() // which kills what still runs
	worker, err := client.RPC().Serve(a.ctx, c.Pattern, func(ctx context.Context, r *fitz.RPCRequest) ([]byte, error) {
		err := c.answer(ctx, a, r)
		log.call(r.Route, err)
		return nil, err
	}, &fitz.ServeOptions{Concurrency: c.Concurrency})
	if err != nil {
		return err
	}
	log.note("serving "+c.Pattern, map[string]any{"serving": c.Pattern})
	select {
	case <-signals:
	case <-a.ctx.Done():
	}
	_, err = unlessSignal(a.ctx, signals, func(ctx context.Context) (struct{}, error) { return struct{}{}, worker.Drain(ctx) })
	return err
}

// answer runs the command for one call, until it has ended and its output is closed.
func (c *serveCmd) answer(ctx context.Context, a *app, r *fitz.RPCRequest) error {
	j, input, output, err := c.start(a, r.Route)
	if err != nil {
		return err
	}
	var feeding sync.WaitGroup
	defer feeding.Wait()
	defer input.Close()
	defer output.Close()
	feeding.Go(func() {
		_, _ = input.Write(r.Body) // a command need not read
		_ = input.Close()
	})
	kill := func() { _, _ = j.Kill(), output.Close() } // a process that has left the group may still hold the pipe
	defer context.AfterFunc(ctx, kill)()
	if err = sendAll(r, output); err != nil {
		kill()
	}
	switch code := j.Wait().ExitCode(); {
	case ctx.Err() != nil:
		return errors.New("cancelled")
	case err == nil && code != exitOK:
		return fmt.Errorf("exit status %d", code)
	}
	return err
}

// start starts the command, and returns the other ends of its standard input and output.
func (c *serveCmd) start(a *app, route string) (j *job.Job, input, output *os.File, err error) {
	o := job.Options{Argv: c.Command, Env: append(slices.Clip(a.environ), "FITZ_ROUTE="+route)}
	o.Stderr, _ = a.stderr.(*os.File)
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

// sendAll sends a frame for every read of a file, until its end.
func sendAll(r *fitz.RPCRequest, output *os.File) error {
	frame := make([]byte, bounds.RPCResponseBodyMax)
	for {
		n, err := output.Read(frame)
		if err == io.EOF {
			return nil
		}
		if err == nil {
			err = r.Send(frame[:n])
		}
		if err != nil {
			return err
		}
	}
}

// workerLog reports what a worker does. No call waits for its reader: a handler that did would cost the session (P-32).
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
			_ = l.app.printJSON(l.app.stdout, object)
		} else {
			fmt.Fprintln(l.app.stderr, "fitz: "+display.Text(text))
		}
	})
}

func (l *workerLog) outage(e fitz.Event) {
	if e.Name == fitz.EventConnectFailed || e.Name == fitz.EventRPCRestoreFailed {
		l.note("not serving, trying again: "+e.Err.Error(), map[string]any{"not_serving": e.Err.Error()})
	}
}

func (l *workerLog) call(route string, err error) {
	result := "answered"
	if err != nil {
		result = err.Error()
	}
	l.note(route+": "+result, map[string]any{"route": route, "ok": err == nil, "result": result})
}
