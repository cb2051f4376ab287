package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
)

type pubCmd struct {
	Route string   `arg:"" help:"notice://a/b/..., of any depth."`
	Body  bytesArg `arg:"" optional:"" help:"The body, or - for standard input. Without it the body is empty."`

	Encoding encoding `embed:""`
}

// Help is the long help text.
func (*pubCmd) Help() string {
	return "The exit code is 0 only if the broker accepted the notice. It goes to the current subscribers, if there are any."
}

// Run publishes one notice.
func (c *pubCmd) Run(a *app) error {
	if err := checkRoute(&route.Notice, c.Route); err != nil {
		return err
	}
	body, err := a.body("body", c.Body, c.Encoding, bounds.NoticeBodyMax-len(c.Route))
	if errors.Is(err, errTooLarge) {
		return fmt.Errorf("%w: store the payload in KV and publish its key", err)
	}
	if err != nil {
		return err
	}
	a.more = []fitz.Option{fitz.WithLogger(slog.New(slog.DiscardHandler))} // a rejection is the command's error
	return a.change(func(ctx context.Context, client *fitz.Client) error {
		if err := client.Notice().Publish(ctx, c.Route, body); err != nil {
			return err
		}
		refusals, err := client.Notice().Flush(ctx)
		if err != nil {
			return err
		}
		if len(refusals) == 0 {
			return a.done(map[string]any{"route": c.Route, "bytes": len(body)})
		}
		refusal := &fitz.Error{Code: refusals[0].Code, Text: "the broker rejected the notice for " + c.Route}
		if refusal.Code == fitz.CodeNoticeBusy {
			refusal.Retry = fitz.RetryBackoff
		}
		return refusal
	})
}

type subCmd struct {
	Pattern string `arg:"" help:"notice://a/b/..., where * matches one segment and ** any number."`
	Count   uint   `placeholder:"N" help:"Exit after N notices. Without it, or with 0, run until interrupted."`
	Output  output `embed:""`
}

// Help is the long help text.
func (*subCmd) Help() string {
	return `Each notice is printed as its route, a space, its body and a newline. Control characters are escaped only on a
terminal. With --json a body is "body" if it is UTF-8, and otherwise "body_base64".
A line on standard error confirms the subscription and reports each gap. With --json a gap is a "gap" object among the notices.`
}

// Run prints notices.
func (c *subCmd) Run(a *app) error {
	if err := checkSelector(&route.Notice, c.Pattern); err != nil {
		return err
	}
	p := a.printer(c.Output)
	return a.follow(c.Count, func(ctx context.Context, client *fitz.Client) error {
		return a.subscribe(ctx, client.Notice().Subscribe, c.Pattern, c.Count, func(n fitz.Notice) error {
			return p.show(map[string]any{"route": n.Route}, "body", n.Route, n.Body)
		})
	})
}

// A feed begins a subscription of one domain.
type feed func(context.Context, string, *fitz.SubscribeOptions) (*fitz.NoticeSubscription, error)

// subscribe hands so many items of a feed to take, with 0 all, and reports the gaps between them.
func (a *app) subscribe(ctx context.Context, f feed, selector string, count uint, take func(fitz.Notice) error) error {
	sub, err := f(ctx, selector, nil)
	if err != nil {
		return err
	}
	defer sub.Close()
	a.note("subscribed to %s", selector)
	for taken := uint(0); count == 0 || taken < count; {
		notice, err := sub.Next(ctx)
		switch {
		case err != nil:
		case notice.Gap != nil:
			err = a.showGap(notice.Gap)
		default:
			taken++
			err = take(notice)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (a *app) showGap(gap *fitz.NoticeGap) error {
	if a.json {
		return a.printJSON(a.events(), map[string]any{"gap": map[string]any{"reason": gap.Reason, "lost": gap.Lost}})
	}
	missing := "something may be missing"
	if gap.Lost > 0 {
		missing = fmt.Sprintf("at least %d are missing", gap.Lost)
	}
	a.note("gap (%s): %s", gap.Reason, missing)
	return nil
}
