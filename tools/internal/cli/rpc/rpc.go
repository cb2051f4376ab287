package rpc

import (
	"context"
	"io"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
	"github.com/fitzwire/fitz/tools/internal/cli/supervise"
)

type callCmd struct {
	Route   string        `arg:"" help:"rpc://a/b/..., of any depth."`
	Body    arg.Bytes     `arg:"" optional:"" help:"The body, or - for standard input. Without it the body is empty."`
	Timeout time.Duration `placeholder:"DURATION" help:"Timeout for the whole call; the broker allows at most its rpc_deadline_ms. Without it the call lasts while frames keep coming."`
	Header  []arg.Bytes   `sep:"none" placeholder:"NAME=VALUE" help:"A header of the call. Repeat the flag for several."`

	Attach   payload.AttachFlag       `embed:""`
	Target   payload.AttachmentTarget `embed:""`
	Encoding payload.Encoding         `embed:""`
}

// Help is the long help text.
func (*callCmd) Help() string {
	return `Response frames are printed unchanged as they arrive; control characters are escaped only on a terminal. With --json each frame is an
object with "body" (UTF-8) or "body_base64". With --hex or --base64 each frame is a line. An interrupt cancels the call.
There is no backpressure: the call fails if the reader of the output falls several megabytes behind.

Attachments have backpressure, and the worker reads one while it is being sent. The file of --attachment-to appears only if the call
succeeds, and is empty if the worker sent no attachment.

Exit codes: 0 success, 1 the worker failed or the call is not permitted, 69 no worker got the call (safe to retry), 75 a worker may or may not have run it.`
}

// Run makes one call.
func (c *callCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.RPC, c.Route); err != nil {
		return err
	}
	headers, err := arg.ParseHeaders(c.Header)
	if err != nil {
		return err
	}
	p, err := c.Target.Prepare(a, payload.OutputFlags{Encoding: c.Encoding, Raw: !c.Encoding.Used()})
	if err != nil {
		return err
	}
	source, err := c.Attach.Open(a, c.Body)
	if err != nil {
		return err
	}
	defer source.Close()
	body, err := payload.Read(a, "body", c.Body, c.Encoding, payload.BodyMax)
	if err != nil {
		return err
	}
	return a.RunChange(func(ctx context.Context, client *fitz.Client) error {
		call := func(sink io.Writer) error { return cli.MustBeRead(c.call(ctx, p, client, body, headers, source, sink)) }
		if c.Target.Given() {
			return c.Target.Write(a, call)
		}
		return call(nil)
	})
}

// call prints the frames of the response. The source and the sink of attachments may be nil.
func (c *callCmd) call(
	ctx context.Context, p *payload.Printer, client *fitz.Client, body []byte, headers fitz.Headers, source *payload.Upload, sink io.Writer,
) error {
	o := &fitz.CallOptions{Timeout: c.Timeout, Headers: &headers, Download: sink}
	bar := &output.Progress{Stop: func() {}}
	switch {
	case source != nil:
		bar = output.StartProgress(p.App, "sending", source.Size)
		o.Upload = io.TeeReader(source, bar)
	case sink != nil:
		bar = output.StartProgress(p.App, "receiving", 0)
		o.Download = io.MultiWriter(sink, bar)
	}
	defer bar.Stop()
	for frame, err := range client.RPC().Stream(ctx, c.Route, body, o) {
		if p.Escaped { // the response shares the terminal with the bar
			bar.Stop()
		}
		if err == nil {
			err = p.Show(map[string]any{}, "body", "", frame)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

type serveCmd struct {
	Pattern     string   `arg:"" help:"rpc://a/b/..., where * matches one segment and ** any number."`
	Command     []string `arg:"" completes:"commands" help:"Command to run for each call, after --."`
	Concurrency int      `placeholder:"N" default:"${concurrency}" help:"Maximum number of concurrent commands (default ${concurrency})."`

	Attachments  supervise.AttachmentsFlag `embed:""`
	AttachOutput bool                      `name:"attach-output" help:"Send the command's output as an attachment, at the caller's pace. Callers then need --attachment-to."`
}

// Help is the long help text.
func (*serveCmd) Help() string {
	return `The command gets the body on standard input and the route in FITZ_ROUTE. Its standard output is streamed as the response, and a nonzero
exit status fails the call. If the call is cancelled, the command and its children are killed. It shares fitz's standard
error.
` + supervise.ConnectionHelp + `

` + supervise.WorkerGroupHelp + "\n\n" + supervise.AttachmentsHelp + `

An interrupt lets running commands finish, and a second one kills them. Startup and each call are reported on standard error, or
with --json on standard output. Reports that are not read in time are dropped.`
}

// Run serves calls until it is interrupted.
func (c *serveCmd) Run(a *cli.App) error {
	if err := arg.CheckSelector(&route.RPC, c.Pattern); err != nil {
		return err
	}
	if c.Concurrency < 1 || c.Concurrency > bounds.RPCWorkerCreditMax {
		return cli.Usage("--concurrency must be from 1 to %d", bounds.RPCWorkerCreditMax)
	}
	return supervise.Work(a, c.Command, c.serve)
}

func (c *serveCmd) serve(w *supervise.Worker) error {
	server, err := w.Client.RPC().Serve(w.Accepting, c.Pattern, func(ctx context.Context, r *fitz.RPCRequest) ([]byte, error) {
		pass := func(output io.Reader) error { return sendAll(r, output) }
		if c.AttachOutput {
			pass = r.Upload
		}
		err := w.RunAttached(ctx, r.Body, r.Attachment, pass, "FITZ_ROUTE="+r.Route)
		w.Log.Result(r.Route, "answered", err, map[string]any{"route": r.Route})
		return nil, err
	}, &fitz.ServeOptions{Concurrency: c.Concurrency, Attachments: c.Attachments.Taken})
	if err != nil {
		return err
	}
	w.Log.Serving(c.Pattern)
	for status := range w.Client.StatusChanges(w.Accepting) {
		if status.State == fitz.ConnClosed { // its fixed JWT has expired
			return status.Reason
		}
	}
	return server.Drain(w.Life)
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
