package queue

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

type searchCmd struct {
	Route string         `arg:"" help:"queue://realm/area/resource"`
	Text  string         `arg:"" optional:"" help:"What a job must contain, in any case, or its ID (default: every job matches)."`
	State *string        `enum:"all,unfinished,ready,delayed,blocked,suspended,running,dead,finished,completed,cancelled" placeholder:"STATE" help:"Only jobs that are unfinished, ready, delayed, blocked, suspended, running, dead, finished, completed or cancelled (default all)."`
	Count uint           `placeholder:"N" help:"At most N jobs. Without it, or with 0, all that match."`
	Admin cli.AdminFlags `embed:""`
}

// Help is the long help text.
func (*searchCmd) Help() string {
	return `It searches a job's body, headers, group, unique key, awaited step, and last error with its causes. Large bodies are not
searched. Unfinished jobs and dead letters come first, oldest first, and then
finished jobs that have a record, newest first. A job that finishes meanwhile may be listed twice.
A finished job has a body, headers and causes only if its queue has the setting keep_history.

A job is shown as failing while it waits for its next attempt after a failure, and as diverged if its flow has not repeated
its earlier calls. --state and --json call both delayed.
--json adds times, headers and the first 200 bytes of the body. The exit code is 1 if no job matches, or if a large
body may hide a match and --count was not reached.
` + cli.AdminTokenHelp
}

// errEnough ends a search that has found --count jobs.
var errEnough = errors.New("enough jobs were found")

// Run lists the jobs that match.
func (c *searchCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.Queue, c.Route); err != nil {
		return err
	}
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		t, found := output.NewTable(a, "ID", "STATE", "ATTEMPTS", "GROUP", "UNIQUE", "STEP", "LAST ERROR"), uint(0)
		examined, unsearched, err := c.each(ctx, k, func(m match) error {
			found++
			err := t.Add(m.object, m.id, m.state, m.attempts,
				cmp.Or(m.group, "-"), cmp.Or(m.unique, "-"), cmp.Or(m.step, "-"), cmp.Or(m.lastError, "-"))
			if err == nil && found == c.Count {
				return errEnough
			}
			return err
		})
		if errors.Is(err, errEnough) {
			err, unsearched = nil, 0
		}
		if err := t.End(err); err != nil {
			return err
		}
		if unsearched > 0 {
			return fmt.Errorf("matches may be missing: the bodies of %s were too large to search", display.Counted(unsearched, "job"))
		}
		if found == 0 {
			a.Note("no match among %s", display.Counted(examined, "job"))
			return cli.Exit(cli.ExitFailure)
		}
		return nil
	})
}

// each follows the cursor to the end, and calls take for each match.
func (c *searchCmd) each(ctx context.Context, k *cli.AdminClient, take func(match) error) (examined, unsearched uint64, _ error) {
	query := cli.QueryOf("route", c.Route)
	if c.State != nil {
		query.Set("state", *c.State)
	}
	if c.Text != "" {
		query.Set("text", c.Text)
	}
	for {
		page, err := cli.AdminObject[adminapi.QueueSearch](ctx, k, settings.AdminPathQueueSearch, query)
		if err != nil {
			return examined, unsearched, err
		}
		examined, unsearched = examined+page.Examined, unsearched+page.UnsearchedBodies
		for _, m := range c.matches(page) {
			if err := take(m); err != nil {
				return examined, unsearched, err
			}
		}
		if page.Next == "" {
			return examined, unsearched, nil
		}
		query.Set("cursor", page.Next)
	}
}

// match is a job or a record that a search has found.
type match struct {
	id, state, group, unique, step, lastError string
	attempts                                  uint32
	object                                    map[string]any
}

func (c *searchCmd) matches(page adminapi.QueueSearch) (all []match) {
	for _, m := range page.Messages {
		all = append(all, c.unfinishedMatch(m))
	}
	for _, r := range page.Finished {
		f := c.describe(r)
		f.Object["finished_at"] = r.FinishedAt
		all = append(all, match{r.ID, r.State, r.Group, r.Unique, "", r.LastError, r.Attempts, f.Object})
	}
	return all
}

// describe returns what jobs and records have in common.
func (c *searchCmd) describe(r adminapi.QueueJob) output.Facts {
	priority, _ := strconv.ParseInt(r.Priority, 10, 32) // zero if it is absent
	object := map[string]any{"route": c.Route, "id": r.ID, "state": r.State, "attempts": r.Attempts, "sent_at": r.SentAt}
	f := output.Facts{Object: withJobOptions(object, r.Group, r.Unique, int32(priority))}
	addIfSet(&f, "last_error", r.LastError)
	return f
}

func (c *searchCmd) unfinishedMatch(m adminapi.QueueMessage) match {
	state := m.State
	if state == adminapi.QueueMessageStateReserved {
		state = adminapi.QueueJobStateRunning
	}
	f := c.describe(adminapi.QueueJob{
		ID: m.ID, State: state, Attempts: m.Attempts, SentAt: m.SentAt, Group: m.Group, Unique: m.Unique,
		Priority: m.Priority, LastError: m.LastError,
	})
	addIfSet(&f, "causes", m.Causes)
	addIfSet(&f, "ready_at", m.ReadyAt)
	addIfSet(&f, "awaited_step", m.AwaitedStep)
	addIfSet(&f, "superseded", m.Superseded)
	addIfSet(&f, "cancel_requested", m.CancelRequested)
	addIfSet(&f, "restarts", m.Restarts)
	headers := map[string]string{}
	for _, h := range m.Headers {
		headers[h.Name] = h.Value
	}
	f.Object["headers"], f.Object["bytes"] = headers, m.Size
	body, _ := base64.StdEncoding.DecodeString(m.Body) // the broker has encoded it
	payload.WithBytes(f.Object, "body_start", body)
	switch {
	case slices.ContainsFunc(m.Waits, func(w adminapi.JobWait) bool { return w.Cause == "backoff" }):
		state, f.Object["failing"] = "failing", true
	case slices.ContainsFunc(m.Waits, func(w adminapi.JobWait) bool { return w.Cause == "diverged" }):
		state, f.Object["diverged"] = "diverged", true
	case state == adminapi.QueueMessageStateBlocked && m.AwaitedStep != "":
		state = "suspended"
	}
	return match{m.ID, state, m.Group, m.Unique, m.AwaitedStep, withCauses(m.LastError, m.Causes), m.Attempts, f.Object}
}
