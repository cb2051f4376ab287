package notice

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

type pubCmd struct {
	Route string    `arg:"" help:"notice://a/b/..., of any depth."`
	Body  arg.Bytes `arg:"" optional:"" help:"The body, or - for standard input. Without it the body is empty."`

	Encoding payload.Encoding `embed:""`
}

// Help is the long help text.
func (*pubCmd) Help() string {
	return "The exit code is 0 only if the broker accepted the notice. It goes to the current subscribers, if there are any."
}

// Run publishes one notice.
func (c *pubCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.Notice, c.Route); err != nil {
		return err
	}
	body, err := payload.Read(a, "body", c.Body, c.Encoding, bounds.NoticeBodyMax-len(c.Route))
	if errors.Is(err, payload.ErrTooLarge) {
		return fmt.Errorf("%w: store the payload in KV and publish its key", err)
	}
	if err != nil {
		return err
	}
	a.ClientOptions = []fitz.Option{fitz.WithLogger(slog.New(slog.DiscardHandler))} // a rejection is the command's error
	return a.RunChange(func(ctx context.Context, client *fitz.Client) error {
		if err := client.Notice().Publish(ctx, c.Route, body); err != nil {
			return err
		}
		refusals, err := client.Notice().Flush(ctx)
		if err != nil {
			return err
		}
		if len(refusals) == 0 {
			return a.PrintDone(map[string]any{"route": c.Route, "bytes": len(body)})
		}
		refusal := &fitz.Error{Code: refusals[0].Code, Text: "the broker rejected the notice for " + c.Route}
		if refusal.Code == fitz.CodeNoticeBusy {
			refusal.Retry = fitz.RetryBackoff
		}
		return refusal
	})
}

type subCmd struct {
	Pattern string              `arg:"" help:"notice://a/b/..., where * matches one segment and ** any number."`
	Count   uint                `placeholder:"N" help:"Exit after N notices. Without it, or with 0, run until interrupted."`
	Output  payload.OutputFlags `embed:""`
}

// Help is the long help text.
func (*subCmd) Help() string {
	return `Each notice is printed as its route, a space, its body and a newline. Control characters are escaped only on a
terminal. With --json a body is "body" if it is UTF-8, and otherwise "body_base64".
A line on standard error confirms the subscription and reports each gap. With --json a gap is a "gap" object among the notices.`
}

// Run prints notices.
func (c *subCmd) Run(a *cli.App) error {
	if err := arg.CheckSelector(&route.Notice, c.Pattern); err != nil {
		return err
	}
	p := payload.NewPrinter(a, c.Output)
	return a.RunFollow(c.Count, func(ctx context.Context, client *fitz.Client) error {
		return a.Subscribe(ctx, client.Notice().Subscribe, c.Pattern, c.Count, func(n fitz.Notice) error {
			return p.Show(map[string]any{"route": n.Route}, "body", n.Route, n.Body)
		})
	})
}
