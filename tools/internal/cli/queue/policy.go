package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/jobflags"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
)

const (
	policyHelp = "The queue need not exist. The change holds for all consumers and outlasts restarts. It needs the permission #* on the queue."

	backoffMax    = bounds.QueueRetryDelayMsMax * time.Millisecond
	ratePeriodMax = bounds.QueueRatePeriodMsMax * time.Millisecond
)

// configure changes the policy of a queue.
func configure(a *cli.App, queue string, change fitz.QueueConfigureOptions) error {
	if err := arg.CheckRoute(&route.Queue, queue); err != nil {
		return err
	}
	return changeQueue(a, groupObject(queue, ""), func(ctx context.Context, client *fitz.QueueClient) error {
		err := client.Configure(ctx, queue, &change)
		if stream := orZero(change.Endings); stream != "" && errors.Is(err, fitz.ErrQueueUnauthorized) {
			// The broker's message is fixed, and the SDK adds only the queue.
			return fmt.Errorf("%w; --endings needs #* on the queue and #write on %s", err, stream)
		}
		return err
	})
}

type configureCmd struct {
	Route            string        `arg:"" help:"queue://realm/area/resource"`
	Paused           bool          `help:"Deliver nothing. --paused=false resumes."`
	Concurrency      int           `placeholder:"N" help:"At most N jobs run at once across all consumers (0: no limit)."`
	Rate             *string       `placeholder:"N/DURATION" help:"At most N deliveries in that time across all consumers, such as 50/s or 100/5m (0: no limit)."`
	Burst            int           `placeholder:"N" help:"With a rate, at most N deliveries at once after an idle time (0: those of 100 ms)."`
	GroupConcurrency int           `name:"group-concurrency" placeholder:"N" help:"At most N jobs of one group run at once (0: one, which keeps their order)."`
	GroupRate        *string       `name:"group-rate" placeholder:"N/DURATION" help:"At most N deliveries of each group in that time, such as 2/s or 1000/1d (0: no limit)."`
	GroupBurst       int           `name:"group-burst" placeholder:"N" help:"With a group rate, at most N deliveries of each group at once after an idle time (0: those of 100 ms)."`
	GroupMaxWaiting  int           `name:"group-max-waiting" placeholder:"N" help:"Reject a send that would leave one group with more than N waiting jobs (0: no limit)."`
	HoldOnDead       bool          `name:"hold-on-dead" help:"A dead letter holds up its group until it is retried or dropped. --hold-on-dead=false ends that."`
	Endings          *string       `placeholder:"STREAM" help:"Append a record to this stream for each job that is completed, is cancelled or becomes a dead letter (0: none). It needs write permission on the stream."`
	MaxAttempts      uint32        `name:"max-attempts" placeholder:"N" help:"A job without a limit of its own becomes a dead letter after N failed attempts (0: queue_attempts_max)."`
	FirstBackoff     time.Duration `name:"first-backoff" placeholder:"DURATION" help:"The backoff after a job's first failed attempt (0: queue_backoff_first_ms)."`
	LongestBackoff   time.Duration `name:"longest-backoff" placeholder:"DURATION" help:"The backoff at which the doubling ends (0: queue_backoff_max_ms)."`
	KeepFinished     time.Duration `name:"keep-finished" placeholder:"DURATION" help:"Keep the record of a completed or cancelled job this long (0: only that of a job with a result, for a day)."`
	KeepHistory      bool          `name:"keep-history" help:"The record of a finished job keeps its body, failures and steps, for \"queue steps\" and \"queue rerun\". Without any --keep-finished, it stays for a day. --keep-history=false ends that."`
	KeepDead         time.Duration `name:"keep-dead" placeholder:"DURATION" help:"Delete dead letters after this time, including those that exist (0: never)."`
}

// Help is the long help text.
func (*configureCmd) Help() string {
	return `Only the given settings change. 0 resets a setting, and a rate of 0 also resets its burst. "fitz queue info" shows them.

` + policyHelp
}

// Run changes settings.
func (c *configureCmd) Run(a *cli.App) error {
	o := fitz.QueueConfigureOptions{
		Paused: arg.IfGiven(a.Given, "paused", c.Paused), MaxAttempts: arg.IfGiven(a.Given, "max-attempts", c.MaxAttempts),
		HoldOnDead: arg.IfGiven(a.Given, "hold-on-dead", c.HoldOnDead), KeepHistory: arg.IfGiven(a.Given, "keep-history", c.KeepHistory),
	}
	var errs [12]error
	o.Concurrency, errs[0] = givenCount(a, "concurrency", c.Concurrency, math.MaxUint32)
	o.Rate, o.RatePeriod, errs[1] = parseRate("--rate", c.Rate)
	o.Burst, errs[2] = givenCount(a, "burst", c.Burst, bounds.QueueRateMax)
	o.GroupConcurrency, errs[3] = givenCount(a, "group-concurrency", c.GroupConcurrency, math.MaxUint32)
	o.FirstBackoff, errs[4] = arg.GivenDuration(a.Given, "first-backoff", c.FirstBackoff, backoffMax)
	o.LongestBackoff, errs[5] = arg.GivenDuration(a.Given, "longest-backoff", c.LongestBackoff, backoffMax)
	o.KeepFinished, errs[6] = arg.GivenDuration(a.Given, "keep-finished", c.KeepFinished, jobflags.KeepMax)
	o.KeepDead, errs[7] = arg.GivenDuration(a.Given, "keep-dead", c.KeepDead, jobflags.KeepMax)
	o.GroupRate, o.GroupRatePeriod, errs[8] = parseRate("--group-rate", c.GroupRate)
	o.Endings, errs[9] = parseEndings(c.Endings)
	o.GroupBurst, errs[10] = givenCount(a, "group-burst", c.GroupBurst, bounds.QueueRateMax)
	o.GroupMaxWaiting, errs[11] = givenCount(a, "group-max-waiting", c.GroupMaxWaiting, math.MaxUint32)
	if err := cmp.Or(errs[:]...); err != nil {
		return err
	}
	if o == (fitz.QueueConfigureOptions{}) {
		return cli.Usage(`give at least one setting; "fitz queue info" shows them`)
	}
	return configure(a, c.Route, o)
}

// givenCount checks the range of a number. It returns nil if the flag is absent.
func givenCount(a *cli.App, name string, n int, most uint32) (*uint32, error) {
	if n < 0 || int64(n) > int64(most) {
		return nil, cli.Usage("--%s must be from 0 to %d, not %d", name, most, n)
	}
	return arg.IfGiven(a.Given, name, uint32(n)), nil
}

// parseEndings reads a stream's route, or 0 for none. An empty one is rejected, because an unset
// shell variable must not turn the endings off.
func parseEndings(flag *string) (*string, error) {
	if flag == nil {
		return nil, nil
	}
	if *flag == "0" {
		return new(""), nil
	}
	if _, err := route.Stream.ParseRoute(*flag); err != nil {
		return nil, cli.Usage("--endings must be stream://realm/area/resource, or 0 for none: %w", err)
	}
	return flag, nil
}

// parseRate reads N/DURATION, where the duration may be a bare unit. N alone is per second.
func parseRate(name string, flag *string) (*uint32, *time.Duration, error) {
	if flag == nil {
		return nil, nil, nil
	}
	count, per, divided := strings.Cut(*flag, "/")
	if !divided {
		per = "s"
	}
	if strings.IndexFunc(per, unicode.IsLetter) == 0 {
		per = "1" + per
	}
	n, countErr := input.Number(count)
	period, periodErr := input.Duration(per)
	if countErr != nil || periodErr != nil || n < 0 || n > bounds.QueueRateMax || period < time.Millisecond ||
		period > ratePeriodMax {
		return nil, nil, cli.Usage("%s must be N/DURATION such as 50/s, with N from 0 to %d and DURATION from 1ms to %s, not %.40q",
			name, bounds.QueueRateMax, arg.FormatDuration(ratePeriodMax), *flag)
	}
	rate := uint32(n)
	if rate == 0 {
		return &rate, nil, nil
	}
	period, err := arg.Milliseconds(name, period, ratePeriodMax)
	return &rate, &period, err
}

type infoCmd struct {
	Route string `arg:"" help:"queue://realm/area/resource"`
}

// Help is the long help text.
func (*infoCmd) Help() string {
	return `A blocked job waits for another with its group or unique key, or is suspended: it waits for one of its steps.
The gate is open, or names what stops deliveries: paused,
concurrency, rate or failover. Settings that have their default are left out. An unknown queue is empty. The command needs read
permission on the queue.

A stall says why ready or blocked jobs have waited for queue_stall_ms. A held slot belongs to a cancelled job, or to one whose
worker has lost its session; "fitz queue cancel --free-slot" frees it. "fitz queue groups" lists the groups that are paused or
held by a dead letter. An ending gap is a job whose record could not be appended to the stream of --endings.
A diverged job is a flow whose last run has not repeated the calls of its earlier runs. "divergence" has the error of the oldest.`
}

// Run prints the counts and the policy of a queue.
func (c *infoCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.Queue, c.Route); err != nil {
		return err
	}
	return a.RunRead(func(ctx context.Context, client *fitz.Client) error {
		info, err := client.Queue().Info(ctx, c.Route, nil)
		if err != nil {
			return err
		}
		f := output.Facts{Object: map[string]any{"route": c.Route, "policy": policyObject(info)}}
		f.Add("ready", info.Ready)
		f.Add("delayed", info.Delayed)
		addIfSet(&f, "waiting_for_room", orZero(info.WaitingForRoom))
		addIfSet(&f, "room_cause", orZero(info.RoomCause))
		addIfSet(&f, "diverged", orZero(info.Diverged))
		addIfSet(&f, "divergence", orZero(info.Divergence))
		f.Add("blocked", info.Blocked)
		addIfSet(&f, "suspended", orZero(info.Suspended))
		f.Add("running", info.Running)
		f.Add("dead", info.Dead)
		f.Add("finished", info.Finished)
		f.Add("groups", info.Groups)
		f.Add("gate", info.Gate)
		if info.HeldGroup != nil && info.HeldBy != nil && info.HeldFor != nil {
			f.Add("held_group", *info.HeldGroup)
			f.Add("held_by", strconv.FormatUint(*info.HeldBy, 10))
			f.Object["held_for_ms"] = info.HeldFor.Milliseconds()
			f.Line("held_for", display.Age(info.HeldFor.Seconds()))
		}
		addWaits(&f, info)
		addSteering(&f, info)
		if flags := policyFlags(info); flags != "" {
			f.Line("policy", flags)
		}
		return f.Print(a)
	})
}

// policyObject returns a policy with the members that the admin API gives it.
func policyObject(info fitz.QueueInfo) adminapi.QueuePolicy {
	p := info.Policy
	ms := func(d time.Duration) uint64 { return uint64(d.Milliseconds()) }
	return adminapi.QueuePolicy{
		Paused: p.Paused, Concurrency: p.Concurrency, Rate: p.Rate, RatePeriodMs: ms(p.RatePeriod), Burst: p.Burst,
		GroupConcurrency: p.GroupConcurrency, MaxAttempts: p.MaxAttempts, FirstBackoffMs: ms(p.FirstBackoff),
		LongestBackoffMs: ms(p.LongestBackoff), KeepFinishedMs: ms(p.KeepFinished), KeepDeadMs: ms(p.KeepDead),
		GroupRate: orZero(info.GroupRate), GroupRatePeriodMs: ms(orZero(info.GroupRatePeriod)),
		HoldOnDead: orZero(info.HoldOnDead), Endings: orZero(info.Endings),
		GroupBurst: orZero(info.GroupBurst), GroupMaxWaiting: orZero(info.GroupMaxWaiting),
		KeepHistory: orZero(info.KeepHistory),
	}
}

// policyFlags returns the flags of "queue configure" that set a policy.
func policyFlags(info fitz.QueueInfo) string {
	p := info.Policy
	var flags []string
	add := func(set bool, flag string, value any) {
		if set {
			flags = append(flags, fmt.Sprint(flag, value))
		}
	}
	add(p.Paused, "--paused", "")
	add(p.Concurrency > 0, "--concurrency=", p.Concurrency)
	add(p.Rate > 0, "--rate=", fmt.Sprint(p.Rate, "/", arg.FormatDuration(cmp.Or(p.RatePeriod, time.Second))))
	add(p.Burst > 0, "--burst=", p.Burst)
	add(p.GroupConcurrency > 0, "--group-concurrency=", p.GroupConcurrency)
	add(p.MaxAttempts > 0, "--max-attempts=", p.MaxAttempts)
	add(p.FirstBackoff > 0, "--first-backoff=", arg.FormatDuration(p.FirstBackoff))
	add(p.LongestBackoff > 0, "--longest-backoff=", arg.FormatDuration(p.LongestBackoff))
	add(p.KeepFinished > 0, "--keep-finished=", arg.FormatDuration(p.KeepFinished))
	add(orZero(info.KeepHistory), "--keep-history", "")
	add(p.KeepDead > 0, "--keep-dead=", arg.FormatDuration(p.KeepDead))
	groupRate, groupPeriod := orZero(info.GroupRate), cmp.Or(orZero(info.GroupRatePeriod), time.Second)
	add(groupRate > 0, "--group-rate=", fmt.Sprint(groupRate, "/", arg.FormatDuration(groupPeriod)))
	add(orZero(info.GroupBurst) > 0, "--group-burst=", orZero(info.GroupBurst))
	add(orZero(info.GroupMaxWaiting) > 0, "--group-max-waiting=", orZero(info.GroupMaxWaiting))
	add(orZero(info.HoldOnDead), "--hold-on-dead", "")
	add(orZero(info.Endings) != "", "--endings=", orZero(info.Endings))
	return strings.Join(flags, " ")
}

// heldBy returns what holds up the jobs of a listed queue, or the empty string.
func heldBy(q adminapi.Queue) string {
	var reasons []string
	if q.Gate != "" {
		reasons = append(reasons, q.Gate)
	}
	suspended := q.Suspended.Jobs + q.Suspended.Time + q.Suspended.Signal
	if q.Blocked > suspended {
		reasons = append(reasons, fmt.Sprint(q.Blocked-suspended, " blocked"))
	}
	if suspended > 0 {
		reasons = append(reasons, fmt.Sprint(suspended, " suspended"))
	}
	if q.PausedGroups > 0 {
		reasons = append(reasons, display.Counted(q.PausedGroups, "paused group"))
	}
	if q.DeadHeldGroups > 0 {
		reasons = append(reasons, display.Counted(q.DeadHeldGroups, "group")+" behind a dead letter")
	}
	if q.HeldSlots > 0 {
		reasons = append(reasons, display.Counted(q.HeldSlots, "held slot"))
	}
	if n := q.WithoutProgress.Jobs; n > 0 {
		reasons = append(reasons, fmt.Sprint(n, " without progress"))
	}
	if n := q.Diverged.Jobs; n > 0 {
		reasons = append(reasons, fmt.Sprint(n, " diverged"))
	}
	if q.Stall != "" && q.Stall != q.Gate {
		reasons = append(reasons, "stalled: "+q.Stall)
	}
	return strings.Join(reasons, ", ")
}
