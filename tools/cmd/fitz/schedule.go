package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/internal/cron"
)

// cronHelp describes a cron text (H-06, H-14).
const cronHelp = `The five fields are minute, hour, day, month and weekday, as in a crontab: '*/15 8-17 * * MON-FRI' is every quarter of an hour during
office hours. @hourly, @daily, @weekly, @monthly and @yearly stand for all five. Times are in UTC, unless you pass --tz or start the
expression with a prefix such as CRON_TZ=Europe/Berlin.

'@every 5s' is an interval, in whole seconds from 1s to 366d. It is due at the multiples of that duration since 1970 in UTC, so its
first time may come sooner, and creating it again does not move it.`

// zoneFlag is the time zone of a cron expression.
type zoneFlag struct {
	TZ string `name:"tz" placeholder:"ZONE" help:"Read the expression in this IANA time zone, such as Europe/Berlin (default UTC)."`
}

// parseCron returns the expression with its zone prefix, and its schedule. It prints any warning.
func (a *app) parseCron(text string, zone zoneFlag) (expression string, s cron.Schedule, err error) {
	if expression, err = cron.WithZone(text, zone.TZ); err == nil {
		s, err = cron.Parse(expression)
	}
	if err != nil {
		return "", s, usage("cron: %w", err)
	}
	if len(expression) > bounds.ScheduleCronBytesMax {
		return "", s, usage("cron: the expression has %d bytes with its time zone, and the limit is %d (schedule_cron_bytes_max)",
			len(expression), bounds.ScheduleCronBytesMax)
	}
	if warning := cron.Warning(expression); warning != "" {
		a.note("warning: %s", warning)
	}
	return expression, s, nil
}

type createCmd struct {
	Route    string   `arg:"" help:"schedule://realm/area/resource/operation"`
	Cron     string   `arg:"" help:"Cron expression, in quotes."`
	Payload  bytesArg `arg:"" optional:"" help:"The payload of each occurrence, or - for standard input. Without it the payload is empty."`
	Queue    string   `placeholder:"ROUTE" help:"Make each occurrence a job in this queue, instead of sending it to live subscribers."`
	Missed   string   `placeholder:"once|all|skip" help:"After downtime or a full queue, make a job for the latest missed time (once, the default), for all of them, or for none."`
	Job      jobFlags `embed:""`
	Zone     zoneFlag `embed:""`
	Single   bool     `help:"Each occurrence goes to one of the subscribers, in turn, instead of to all."`
	Encoding encoding `embed:""`
}

// Help is the long help text.
func (*createCmd) Help() string {
	return cronHelp + `

With --queue, each occurrence becomes one job or counts as missed, even if the broker crashes. Without it, an occurrence is lost if no
subscriber takes it at that moment. The command replaces any schedule on the route, including its queue.

The options of a job need --queue. With --unique, runs do not pile up: an occurrence counts as missed while the job of an earlier one is
unfinished, or with --replace takes the place of one that still waits.`
}

func (c *createCmd) checkQueue(a *app) error {
	switch {
	case !slices.Contains([]string{"", "once", "all", "skip"}, c.Missed):
		return usage("--missed must be once, all or skip, not %q", c.Missed)
	case c.Queue == "" && c.Missed != "":
		return usage("--missed requires --queue")
	case c.Queue == "" && (c.Job != jobFlags{} || a.security.given["keep-finished"]):
		return usage("--priority, --group, --unique, --replace, --max-attempts, --expires and --keep-finished require --queue")
	case c.Queue == "":
		return nil
	case c.Single:
		return usage("--single is for live subscribers; with --queue each occurrence is one job anyway")
	}
	return checkRoute(&route.Queue, c.Queue)
}

// Run stores a definition.
func (c *createCmd) Run(a *app) error {
	if err := cmp.Or(checkRoute(&route.Schedule, c.Route), c.checkQueue(a)); err != nil {
		return err
	}
	job, err := c.Job.entry(a, keepMax)
	if err != nil {
		return err
	}
	expression, _, err := a.parseCron(c.Cron, c.Zone)
	if err != nil {
		return err
	}
	room := bounds.ScheduleEntryBytesMax - len(c.Route) - len(expression) - len(c.Queue) - len(job.Group) - len(job.Unique)
	payload, err := a.body("payload", c.Payload, c.Encoding, room)
	if err != nil {
		return err
	}
	return a.change(func(ctx context.Context, client *fitz.Client) error {
		options := &fitz.DefineOptions{
			Queue: c.Queue, Missed: fitz.ScheduleMissedPolicy(c.Missed), Single: c.Single,
			MaxAttempts: job.MaxAttempts, ExpiresAfter: job.ExpiresAfter, Priority: job.Priority, Group: job.Group,
			Unique: job.Unique, Replace: job.Replace, KeepFinished: job.KeepFinished,
			DefaultKeepFinished: job.DefaultKeepFinished,
		}
		receipt, err := client.Schedule().Define(ctx, c.Route, expression, payload, options)
		if err != nil {
			return err
		}
		return a.done(map[string]any{"route": c.Route, "next_at": receipt.NextAt.UTC().Format(time.RFC3339)})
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
	return a.change(a.removing(func(ctx context.Context, client *fitz.Client) error {
		if err := client.Schedule().Cancel(ctx, c.Route); err != nil {
			return err
		}
		return a.removed("cancelled "+c.Route, map[string]any{"route": c.Route})
	}))
}

type scheduleLsCmd struct {
	Selector string   `arg:"" optional:"" default:"schedule://**" help:"schedule://realm/area/resource/operation, where * matches one segment and ** any number."`
	Encoding encoding `embed:""`
}

// Help is the long help text.
func (*scheduleLsCmd) Help() string {
	return `It needs read access to schedule://**, whatever the selector. MISSES counts the occurrences that got no job in the queue. For a
schedule without a queue, it counts those that no subscriber took since the broker started. A last column, OPTIONS,
appears if a schedule gives its jobs any.`
}

// Run lists definitions.
func (c *scheduleLsCmd) Run(a *app) error {
	selector, err := route.Schedule.ParseSelector(c.Selector)
	if err != nil {
		return usage("selector: %w", err)
	}
	return a.read(func(ctx context.Context, client *fitz.Client) error {
		t := a.table("ROUTE", "CRON", "MODE", "NEXT", "ZONE", "QUEUE", "MISSES", "PAYLOAD")
		return t.end(upTo(0, client.Schedule().Describe(ctx, nil), func(s fitz.ScheduleInfo) error {
			r, err := route.Schedule.ParseRoute(s.Route)
			if err != nil || !selector.Matches(r) {
				return err
			}
			return c.addRow(t, s)
		}))
	})
}

// addRow prints one definition.
func (c *scheduleLsCmd) addRow(t *table, s fitz.ScheduleInfo) error {
	mode, next, queue := "broadcast", s.NextAt.UTC().Format(time.RFC3339), "-"
	object := map[string]any{"route": s.Route, "cron": s.Cron, "next_at": next, "time_zone": s.TimeZone, "misses": s.Misses}
	switch {
	case s.Queue != "":
		mode, queue = "queue", fmt.Sprintf("%s (%s)", s.Queue, s.Missed)
		object["queue"], object["missed"] = s.Queue, s.Missed
	case s.Single:
		mode = "single"
	}
	object["mode"] = mode
	return t.addNoted(withBytes(object, "payload", s.Payload), "OPTIONS", describeOptions(object, s),
		s.Route, s.Cron, mode, next, s.TimeZone, queue, s.Misses, c.Encoding.word(string(s.Payload)))
}

type nextCmd struct {
	Cron  string   `arg:"" help:"Cron expression, in quotes."`
	Zone  zoneFlag `embed:""`
	Count uint     `default:"5" placeholder:"N" help:"Print N times (default 5). With 0 there is no end."`
}

// Help is the long help text.
func (*nextCmd) Help() string { return cronHelp }

// Run explains a cron text.
func (c *nextCmd) Run(a *app) error {
	_, due, err := a.parseCron(c.Cron, c.Zone)
	if err != nil {
		return err
	}
	fields := due.Explain()
	if !a.json {
		err = a.print(strings.Join(fields, "\n") + "\n")
	}
	at := time.Now()
	for shown := uint(0); err == nil && (c.Count == 0 || shown < c.Count); shown++ {
		at = due.Next(at).In(due.Zone())
		err = a.printEither(map[string]any{"at": at.Format(time.RFC3339), "fields": fields}, at.Format(time.RFC3339+" Monday"))
	}
	return err
}
