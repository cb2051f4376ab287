package main

import (
	"context"
	"fmt"
	"io"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/display"
)

type pubCmd struct {
	Route string   `arg:"" help:"notice://a/b/..., of any depth."`
	Body  bytesArg `arg:"" optional:"" help:"The body, or - for standard input. Without it the body is empty."`
}

// Help is the long help text.
func (*pubCmd) Help() string {
	return "The exit code is 0 only when the broker took the notice. It goes to those that are subscribed at that moment, who may be none."
}

// Run publishes one notice.
func (c *pubCmd) Run(a *app) error {
	if _, err := route.Notice.ParseRoute(c.Route); err != nil {
		return usage("route: %w", err)
	}
	body, err := a.body(c.Body, bounds.NoticeBodyMax-len(c.Route))
	if err != nil {
		return err
	}
	return a.guarded(func(ctx context.Context) error { return c.publish(ctx, a, body) })
}

func (c *pubCmd) publish(ctx context.Context, a *app, body []byte) error {
	client, err := a.connect(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }() // it holds nothing
	if err := client.Notice().Publish(ctx, c.Route, body); err != nil {
		return err
	}
	switch refusals, err := client.Notice().Flush(ctx); {
	case err != nil:
		return err
	case len(refusals) > 0:
		return fmt.Errorf("the broker refused the notice for %s: %s", c.Route, refusals[0].Code)
	case a.json:
		return a.printJSON(a.stdout, map[string]any{"route": c.Route, "bytes": len(body)})
	}
	return nil
}

type subCmd struct {
	Pattern string `arg:"" help:"notice://a/b/..., where * matches one segment and ** any number."`
	Count   uint   `placeholder:"N" help:"End after N notices. Without it, or with 0, run until interrupted."`
	Raw     bool   `help:"Print the bodies and nothing else: no route and no end of line."`
}

// Help is the long help text.
func (*subCmd) Help() string {
	return `Each notice is printed as its route, a space, its body and an end of line. Bodies pass unchanged; only a terminal gets control
characters escaped. With --json a body is "body" when it is UTF-8 and else "body_base64".
Standard error has a line when the subscription is made, and one for each gap; with --json a gap is an object "gap" among the notices.`
}

// Run prints notices.
func (c *subCmd) Run(a *app) error {
	if _, err := route.Notice.ParseSelector(c.Pattern); err != nil {
		return usage("pattern: %w", err)
	}
	if c.Raw && a.json {
		return usage("--raw and --json exclude each other")
	}
	run := a.untilInterrupted
	if c.Count > 0 {
		run = a.guarded // fewer notices than were asked for are no success
	}
	return run(func(ctx context.Context) error { return c.subscribe(ctx, a) })
}

func (c *subCmd) subscribe(ctx context.Context, a *app) error {
	client, err := a.connect(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }() // it holds nothing
	sub, err := client.Notice().Subscribe(ctx, c.Pattern, nil)
	if err != nil {
		return err
	}
	fmt.Fprintln(a.stderr, "fitz: subscribed to "+display.Text(c.Pattern))
	_, terminal := a.terminal()
	for shown := uint(0); c.Count == 0 || shown < c.Count; {
		notice, err := sub.Next(ctx)
		switch {
		case err != nil:
		case notice.Gap != nil:
			err = a.showGap(notice.Gap)
		default:
			shown++
			err = c.show(a, notice, terminal)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *subCmd) show(a *app, n fitz.Notice, terminal bool) error {
	if a.json {
		return a.printBody(map[string]any{"route": n.Route}, n.Body)
	}
	body := string(n.Body)
	if terminal {
		body = display.Text(body)
	}
	if c.Raw {
		_, err := io.WriteString(a.stdout, body)
		return err
	}
	return a.print(display.Text(n.Route) + " " + body)
}

func (a *app) showGap(gap *fitz.NoticeGap) error {
	if a.json {
		return a.printJSON(a.stdout, map[string]any{"gap": map[string]any{"reason": gap.Reason, "lost": gap.Lost}})
	}
	missing := "notices may be missing"
	if gap.Lost > 0 {
		missing = fmt.Sprintf("at least %d notices are missing", gap.Lost)
	}
	fmt.Fprintf(a.stderr, "fitz: gap (%s): %s\n", gap.Reason, missing)
	return nil
}
