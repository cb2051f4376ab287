package schedule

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
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/jobflags"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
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
func parseCron(a *cli.App, text string, zone zoneFlag) (expression string, s cron.Schedule, err error) {
	if expression, err = cron.WithZone(text, zone.TZ); err == nil {
		s, err = cron.Parse(expression)
	}
	if err != nil {
		return "", s, cli.Usage("cron: %w", err)
	}
	if len(expression) > bounds.ScheduleCronBytesMax {
		return "", s, cli.Usage("cron: the expression has %d bytes with its time zone, and the limit is %d (schedule_cron_bytes_max)",
			len(expression), bounds.ScheduleCronBytesMax)
	}
	if warning := cron.Warning(expression); warning != "" {
		a.Note("warning: %s", warning)
	}
	return expression, s, nil
}

type createCmd struct {
	Route    string           `arg:"" help:"schedule://realm/area/resource/operation"`
	Cron     string           `arg:"" help:"Cron expression, in quotes."`
	Payload  arg.Bytes        `arg:"" optional:"" help:"The payload of each occurrence, or - for standard input. Without it the payload is empty."`
	Queue    string           `placeholder:"ROUTE" help:"Make each occurrence a job in this queue, instead of sending it to live subscribers."`
	Missed   string           `placeholder:"once|all|skip" help:"After downtime or a full queue, make a job for the latest missed time (once, the default), for all of them, or for none."`
	Job      jobflags.Options `embed:""`
	Zone     zoneFlag         `embed:""`
	Single   bool             `help:"Each occurrence goes to one of the subscribers, in turn, instead of to all."`
	Encoding payload.Encoding `embed:""`
}

// Help is the long help text.
func (*createCmd) Help() string {
	return cronHelp + `

With --queue, each occurrence becomes one job or counts as missed, even if the broker crashes. Without it, an occurrence is lost if no
subscriber takes it at that moment. The command replaces any schedule on the route, including its queue.

The options of a job need --queue. With --unique, runs do not pile up: an occurrence counts as missed while the job of an earlier one is
unfinished, or with --replace takes the place of one that still waits.`
}

func (c *createCmd) checkQueue(a *cli.App) error {
	switch {
	case !slices.Contains([]string{"", "once", "all", "skip"}, c.Missed):
		return cli.Usage("--missed must be once, all or skip, not %q", c.Missed)
	case c.Queue == "" && c.Missed != "":
		return cli.Usage("--missed requires --queue")
	case c.Queue == "" && (c.Job != jobflags.Options{} || a.Given["keep-finished"]):
		return cli.Usage("--priority, --group, --unique, --replace, --max-attempts, --expires and --keep-finished require --queue")
	case c.Queue == "":
		return nil
	case c.Single:
		return cli.Usage("--single is for live subscribers; with --queue each occurrence is one job anyway")
	}
	return arg.CheckRoute(&route.Queue, c.Queue)
}

// Run stores a definition.
func (c *createCmd) Run(a *cli.App) error {
	if err := cmp.Or(arg.CheckRoute(&route.Schedule, c.Route), c.checkQueue(a)); err != nil {
		return err
	}
	job, err := c.Job.QueueEntry(a.Given, jobflags.KeepMax)
	if err != nil {
		return err
	}
	expression, _, err := parseCron(a, c.Cron, c.Zone)
	if err != nil {
		return err
	}
	room := bounds.ScheduleEntryBytesMax - len(c.Route) - len(expression) - len(c.Queue) - len(job.Group) - len(job.Unique)
	payload, err := payload.Read(a, "payload", c.Payload, c.Encoding, room)
	if err != nil {
		return err
	}
	return a.RunChange(func(ctx context.Context, client *fitz.Client) error {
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
		return a.PrintDone(map[string]any{"route": c.Route, "next_at": receipt.NextAt.UTC().Format(time.RFC3339)})
	})
}

type cancelCmd struct {
	Route string `arg:"" help:"schedule://realm/area/resource/operation"`
}

// Run removes a definition.
func (c *cancelCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.Schedule, c.Route); err != nil {
		return err
	}
	return a.RunChange(a.Removing(func(ctx context.Context, client *fitz.Client) error {
		if err := client.Schedule().Cancel(ctx, c.Route); err != nil {
			return err
		}
		return a.PrintRemoved("cancelled "+c.Route, map[string]any{"route": c.Route})
	}))
}

type lsCmd struct {
	Selector string           `arg:"" optional:"" default:"schedule://**" help:"schedule://realm/area/resource/operation, where * matches one segment and ** any number."`
	Encoding payload.Encoding `embed:""`
}

// Help is the long help text.
func (*lsCmd) Help() string {
	return `It needs read access to schedule://**, whatever the selector. MISSES counts the occurrences that got no job in the queue. For a
schedule without a queue, it counts those that no subscriber took since the broker started. A last column, OPTIONS,
appears if a schedule gives its jobs any.`
}

// Run lists definitions.
func (c *lsCmd) Run(a *cli.App) error {
	selector, err := route.Schedule.ParseSelector(c.Selector)
	if err != nil {
		return cli.Usage("selector: %w", err)
	}
	return a.RunRead(func(ctx context.Context, client *fitz.Client) error {
		t := output.NewTable(a, "ROUTE", "CRON", "MODE", "NEXT", "ZONE", "QUEUE", "MISSES", "PAYLOAD")
		return t.End(output.UpTo(0, client.Schedule().Describe(ctx, nil), func(s fitz.ScheduleInfo) error {
			r, err := route.Schedule.ParseRoute(s.Route)
			if err != nil || !selector.Matches(r) {
				return err
			}
			return c.addRow(t, s)
		}))
	})
}

// addRow prints one definition.
func (c *lsCmd) addRow(t *output.Table, s fitz.ScheduleInfo) error {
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
	return t.AddNoted(payload.WithBytes(object, "payload", s.Payload), "OPTIONS", describeOptions(object, s),
		s.Route, s.Cron, mode, next, s.TimeZone, queue, s.Misses, c.Encoding.Word(string(s.Payload)))
}

type nextCmd struct {
	Cron  string   `arg:"" help:"Cron expression, in quotes."`
	Zone  zoneFlag `embed:""`
	Count uint     `default:"5" placeholder:"N" help:"Print N times (default 5). With 0 there is no end."`
}

// Help is the long help text.
func (*nextCmd) Help() string { return cronHelp }

// Run explains a cron text.
func (c *nextCmd) Run(a *cli.App) error {
	_, due, err := parseCron(a, c.Cron, c.Zone)
	if err != nil {
		return err
	}
	fields := due.Explain()
	if !a.JSON {
		err = a.Print(strings.Join(fields, "\n") + "\n")
	}
	at := time.Now()
	for shown := uint(0); err == nil && (c.Count == 0 || shown < c.Count); shown++ {
		at = due.Next(at).In(due.Zone())
		err = a.PrintEither(map[string]any{"at": at.Format(time.RFC3339), "fields": fields}, at.Format(time.RFC3339+" Monday"))
	}
	return err
}

// describeOptions adds the options of a schedule's jobs to its object, and returns them as flags.
func describeOptions(object map[string]any, s fitz.ScheduleInfo) string {
	var flags []string
	add := func(set bool, member string, value any, flag string) {
		if set {
			object[member] = value
			flags = append(flags, flag)
		}
	}
	add(s.Priority != 0, "priority", s.Priority, fmt.Sprint("--priority=", s.Priority))
	add(s.Group != "", "group", s.Group, fmt.Sprintf("--group=%q", s.Group))
	add(s.Unique != "", "unique", s.Unique, fmt.Sprintf("--unique=%q", s.Unique))
	add(s.Replace, "replace", true, "--replace")
	add(s.MaxAttempts > 0, "max_attempts", s.MaxAttempts, fmt.Sprint("--max-attempts=", s.MaxAttempts))
	add(s.ExpiresAfter > 0, "expires_after_ms", s.ExpiresAfter.Milliseconds(), "--expires="+arg.FormatDuration(s.ExpiresAfter))
	if keep := s.KeepFinished; keep != nil {
		add(true, "keep_finished_ms", keep.Milliseconds(), "--keep-finished="+arg.FormatDuration(*keep))
	}
	keep := s.DefaultKeepFinished
	add(keep > 0, "default_keep_finished_ms", keep.Milliseconds(), "--default-keep-finished="+arg.FormatDuration(keep))
	return strings.Join(flags, " ")
}
