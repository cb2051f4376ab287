package main

import (
	"context"
	"io"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
)

type callCmd struct {
	Route   string        `arg:"" help:"rpc://a/b/..., of any depth."`
	Body    bytesArg      `arg:"" optional:"" help:"The body, or - for standard input. Without it the body is empty."`
	Timeout time.Duration `placeholder:"DURATION" help:"Limit for the whole call; the broker allows at most its rpc_timeout_ms. Without it the call lasts while frames keep coming."`

	Encoding encoding `embed:""`
}

// Help is the long help text.
func (*callCmd) Help() string {
	return `The frames of the answer are printed as they come, unchanged; only a terminal gets control characters escaped. With --json each is an
object with "body" when it is UTF-8 and else "body_base64"; with --hex or --base64 each is a line. An interrupt cancels the call.
Nothing slows the worker down: a call whose output is read too slowly, by some megabytes, fails.

Exit codes: 0 answered, 1 the worker failed or the call is not allowed, 69 no worker got the call and it may be repeated, 75 it is not known whether a worker ran it.`
}

// Run makes one call.
func (c *callCmd) Run(a *app) error {
	if err := checkRoute(&route.RPC, c.Route); err != nil {
		return err
	}
	body, err := a.body("body", c.Body, c.Encoding, bounds.RPCRequestBodyMax-len(c.Route))
	if err != nil {
		return err
	}
	p := a.printer(output{Encoding: c.Encoding, Raw: !c.Encoding.used()})
	return a.change(func(ctx context.Context, client *fitz.Client) error {
		for frame, err := range client.RPC().Stream(ctx, c.Route, body, &fitz.CallOptions{Timeout: c.Timeout}) {
			if err == nil {
				err = p.show(map[string]any{}, "body", "", frame)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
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
func (c *serveCmd) Run(a *app) error {
	if err := checkSelector(&route.RPC, c.Pattern); err != nil {
		return err
	}
	if c.Concurrency < 1 || c.Concurrency > bounds.RPCWorkerCreditMax {
		return usage("--concurrency must be from 1 to %d", bounds.RPCWorkerCreditMax)
	}
	return a.work(c.Command, c.serve)
}

func (c *serveCmd) serve(w *worker) error {
	server, err := w.client.RPC().Serve(w.taking, c.Pattern, func(ctx context.Context, r *fitz.RPCRequest) ([]byte, error) {
		err := w.run(ctx, r.Body, func(output io.Reader) error { return sendAll(r, output) }, "FITZ_ROUTE="+r.Route)
		w.log.result(r.Route, "answered", err, map[string]any{"route": r.Route})
		return nil, err
	}, &fitz.ServeOptions{Concurrency: c.Concurrency})
	if err != nil {
		return err
	}
	w.log.serving(c.Pattern)
	<-w.taking.Done()
	return server.Drain(w.life)
}

// sendAll sends a frame for every read of an output, until its end.
func sendAll(r *fitz.RPCRequest, output io.Reader) error {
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
