package main

import (
	"context"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/internal/cron"
)

// cronHelp describes a cron text (H-06).
const cronHelp = `The five fields are minute, hour, day, month and weekday (0 is Sunday), as numbers and in UTC. Each is *, a number, a range or a list of
them, and * and ranges may have a step: '*/15 8-17 * * 1-5' is every quarter of an hour during office hours.`

func parseCron(text string) (cron.Schedule, error) {
	s, err := cron.Parse(text)
	if err != nil {
		return s, usage("cron: %w", err)
	}
	return s, nil
}

type createCmd struct {
	Route    string   `arg:"" help:"schedule://realm/area/resource/operation"`
	Cron     string   `arg:"" help:"Cron expression: five fields, in quotes."`
	Payload  bytesArg `arg:"" optional:"" help:"The payload of each occurrence, or - for standard input. Without it the payload is empty."`
	Single   bool     `help:"Each occurrence goes to one of the subscribers, in turn, instead of to all."`
	Encoding encoding `embed:""`
}

// Help is the long help text.
func (*createCmd) Help() string { return cronHelp }

// Run stores a definition.
func (c *createCmd) Run(a *app) error {
	if err := checkRoute(&route.Schedule, c.Route); err != nil {
		return err
	}
	due, err := parseCron(c.Cron)
	if err != nil {
		return err
	}
	payload, err := a.body("payload", c.Payload, c.Encoding, bounds.ScheduleEntryBytesMax-len(c.Route)-len(c.Cron))
	if err != nil {
		return err
	}
	return a.change(func(ctx context.Context, client *fitz.Client) error {
		if err := client.Schedule().Create(ctx, fitz.ScheduleEntry{Route: c.Route, Cron: c.Cron, Payload: payload, Single: c.Single}); err != nil {
			return err
		}
		return a.done(map[string]any{"route": c.Route, "next_at": due.Next(time.Now()).Format(time.RFC3339)})
	})
}

type cancelCmd struct {
	Route string `arg:"" help:"schedule://realm/area/resource/operation"`
}

// Run removes a definition.
func (c *cancelCmd) Run(a *app) error {
	if err := checkRoute(&route.Schedule, c.Route); err != nil {
		return err
	}
	return a.change(func(ctx context.Context, client *fitz.Client) error {
		if err := client.Schedule().Cancel(ctx, c.Route); err != nil {
			return err
		}
		return a.done(map[string]any{"route": c.Route})
	})
}

type scheduleLsCmd struct {
	Selector string   `arg:"" optional:"" default:"schedule://**" help:"schedule://realm/area/resource/operation, where * matches one segment and ** any number."`
	Encoding encoding `embed:""`
}

// Help is the long help text.
func (*scheduleLsCmd) Help() string {
	return "It needs read access to schedule://**, whatever the selector. The next run time is computed from this machine's clock."
}

// Run lists definitions.
func (c *scheduleLsCmd) Run(a *app) error {
	selector, err := route.Schedule.ParseSelector(c.Selector)
	if err != nil {
		return usage("selector: %w", err)
	}
	return a.read(func(ctx context.Context, client *fitz.Client) error {
		t := a.table("ROUTE", "CRON", "MODE", "NEXT", "PAYLOAD")
		return t.end(upTo(0, client.Schedule().List(ctx), func(e fitz.ScheduleEntry) error {
			r, err := route.Schedule.ParseRoute(e.Route)
			if err != nil || !selector.Matches(r) {
				return err
			}
			due, err := cron.Parse(e.Cron)
			if err != nil {
				return err
			}
			mode, next := "broadcast", due.Next(time.Now()).Format(time.RFC3339)
			if e.Single {
				mode = "single"
			}
			object := withBytes(map[string]any{"route": e.Route, "cron": e.Cron, "mode": mode, "next_at": next}, "payload", e.Payload)
			return t.add(object, e.Route, e.Cron, mode, next, c.Encoding.word(string(e.Payload)))
		}))
	})
}

type nextCmd struct {
	Cron  string `arg:"" help:"Cron expression: five fields, in quotes."`
	Count uint   `default:"5" placeholder:"N" help:"Print N times (default 5). With 0 there is no end."`
}

// Help is the long help text.
func (*nextCmd) Help() string { return cronHelp }

// Run explains a cron text.
func (c *nextCmd) Run(a *app) error {
	due, err := parseCron(c.Cron)
	if err != nil {
		return err
	}
	fields := due.Explain()
	if !a.json {
		err = a.print(strings.Join(fields, "\n") + "\n")
	}
	at := time.Now()
	for shown := uint(0); err == nil && (c.Count == 0 || shown < c.Count); shown++ {
		at = due.Next(at)
		err = a.printEither(map[string]any{"at": at.Format(time.RFC3339), "fields": fields}, at.Format(time.RFC3339+" Monday"))
	}
	return err
}

type scheduleWatchCmd struct {
	Selector string   `arg:"" help:"schedule://realm/area/resource/operation, where * matches one segment and ** any number."`
	Command  []string `arg:"" optional:"" completes:"commands" help:"Command to run for each occurrence, after --."`
	Count    uint     `placeholder:"N" help:"Exit after N occurrences. Without it, or with 0, run until interrupted."`
	Output   output   `embed:""`
}

// Help is the long help text.
func (*scheduleWatchCmd) Help() string {
	return `Each occurrence is printed as its route, a space and its payload. A line on standard error confirms the subscription, and gaps
are reported as for notices. The watch survives broker restarts, but occurrences during a gap are skipped.

A command gets the payload on standard input and the route in FITZ_ROUTE. Commands run one at a time, and a failed one is not
retried. ` + workerHelp
}

// Run prints occurrences, or runs a command for them.
func (c *scheduleWatchCmd) Run(a *app) error {
	a.yielded = len(c.Command) > 0
	if err := checkSelector(&route.Schedule, c.Selector); err != nil {
		return err
	}
	if len(c.Command) > 0 {
		if c.Output != (output{}) {
			return usage("a command gets the payload as it is: --raw, --hex and --base64 are for printing")
		}
		return a.work(c.Command, c.runEach)
	}
	p := a.printer(c.Output)
	return a.follow(c.Count, func(ctx context.Context, client *fitz.Client) error {
		return a.subscribe(ctx, client.Schedule().Subscribe, c.Selector, c.Count, func(n fitz.Notice) error {
			return p.show(map[string]any{"route": n.Route}, "payload", n.Route, n.Body)
		})
	})
}

func (c *scheduleWatchCmd) runEach(w *worker) error {
	return w.subscribe(w.taking, w.client.Schedule().Subscribe, c.Selector, c.Count, func(n fitz.Notice) error {
		err := w.run(w.life, n.Body, w.printLines, "FITZ_ROUTE="+n.Route)
		w.log.result(n.Route, "handled", err, map[string]any{"route": n.Route})
		return nil
	})
}
