package queue

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

// deadArgs name dead letters.
type deadArgs struct {
	Route string         `arg:"" help:"queue://realm/area/resource; for ls and show also a selector."`
	IDs   []uint64       `arg:"" optional:"" name:"id" help:"Message IDs (default: all)."`
	Admin cli.AdminFlags `embed:""`
}

// deadHelp is the help of the commands that read dead letters.
const deadHelp = "The exit code is 1 if an ID is not a dead letter; the other IDs are still processed. " + cli.AdminTokenHelp

// ids returns the set of ids as the admin interface writes them.
func (d *deadArgs) ids() map[string]bool {
	ids := map[string]bool{}
	for _, id := range d.IDs {
		ids[strconv.FormatUint(id, 10)] = true
	}
	return ids
}

// missing is the error when fewer dead letters were found than were named.
func (d *deadArgs) missing(found uint64) error {
	if named := uint64(len(d.ids())); found < named {
		return &fitz.Error{Code: fitz.CodeQueueMessageNotFound, Text: fmt.Sprintf("%s has %d of the %d dead letters that were named", d.Route, found, named)}
	}
	return nil
}

// namedBodiesMax is how many ids a listing names in its URL. With more, it asks for all large
// bodies.
const namedBodiesMax = 16

// each calls take for the dead letters that are named, and returns their number. Without large,
// their large bodies are empty.
func (d *deadArgs) each(
	ctx context.Context, k *cli.AdminClient, large bool, take func(m adminapi.DeadLetter, body []byte) error,
) (found uint64, err error) {
	ids, query := d.ids(), cli.QueryOf("selector", d.Route)
	switch {
	case !large:
		query.Set("large_bodies", "none")
	case len(ids) > 0 && len(ids) <= namedBodiesMax:
		query.Set("large_bodies", strings.Join(slices.Sorted(maps.Keys(ids)), ","))
	}
	err = cli.AdminListing(ctx, k, settings.AdminPathDeadLetters, query, func(m adminapi.DeadLetter) error {
		if len(ids) > 0 && !ids[m.ID] {
			return nil
		}
		body, err := base64.StdEncoding.DecodeString(m.Body)
		if err != nil {
			return fmt.Errorf("the body of message %s: %w", m.ID, err)
		}
		found++
		return take(m, body)
	})
	return found, err
}

// idsPerRequest is how many ids of 20 digits fit the default http_header_bytes_max alongside the longest admin token.
const idsPerRequest = 400

// change changes the dead letters that are named, and returns the sum of the answers. The ids are part of the URL, so many of
// them take several requests, and smaller ones if the broker's limit is lower.
func (d *deadArgs) change(ctx context.Context, k *cli.AdminClient, path string) (total adminapi.Changed, err error) {
	var ids []string
	for _, id := range slices.Compact(slices.Sorted(slices.Values(d.IDs))) {
		ids = append(ids, strconv.FormatUint(id, 10))
	}
	if len(ids) == 0 {
		ids = []string{"all"}
	}
	query := cli.QueryOf("route", d.Route)
	for size := idsPerRequest; len(ids) > 0; {
		size = min(size, len(ids))
		query.Set("ids", strings.Join(ids[:size], ","))
		changed, err := k.Change(ctx, path, query)
		switch {
		case errors.Is(err, cli.ErrRequestTooLarge) && size > 1:
			size /= 2
		case err != nil && total.Count > 0:
			return total, fmt.Errorf("%w (after %s)", err, display.Counted(total.Count, "dead letter"))
		case err != nil:
			return total, err
		default:
			addChanged(&total, changed)
			ids = ids[size:]
		}
	}
	return total, nil
}

// addChanged adds one answer to a total, which keeps the earlier ReadyAt.
func addChanged(total *adminapi.Changed, changed adminapi.Changed) {
	total.Count += changed.Count
	total.Skipped += changed.Skipped
	total.SkippedBroken += changed.SkippedBroken
	total.SkippedSuperseded += changed.SkippedSuperseded
	total.Delayed += changed.Delayed
	if changed.ReadyAt != "" && (total.ReadyAt == "" || firstDue(changed).Before(firstDue(*total))) {
		total.ReadyAt = changed.ReadyAt
	}
}

// firstDue returns ReadyAt, or the zero time if it is absent.
func firstDue(changed adminapi.Changed) time.Time {
	at, _ := time.Parse(time.RFC3339, changed.ReadyAt)
	return at
}

func deadObject(m adminapi.DeadLetter) map[string]any {
	headers := map[string]string{}
	for _, h := range m.Headers {
		headers[h.Name] = h.Value
	}
	priority, _ := strconv.ParseInt(m.Priority, 10, 32) // zero if it is absent
	object := withJobOptions(map[string]any{
		"route": m.Route, "id": m.ID, "attempts": m.Attempts, "due_at": m.DueAt,
		"reason": m.Reason, "sent_at": m.SentAt, "headers": headers,
	}, m.Group, m.Unique, int32(priority))
	if m.Superseded {
		object["superseded"] = true
	}
	if m.Causes != "" {
		object["causes"] = m.Causes
	}
	return object
}

type deadLsCmd struct {
	Args deadArgs `embed:""`
}

// Help is the long help text.
func (*deadLsCmd) Help() string {
	return `The reason is followed by its causes; "fitz queue get" shows the stack trace.` +
		"\nA last column, GROUP, appears if a dead letter has one. " + supersededHelp + "\n" + deadHelp
}

// Run lists dead letters.
func (c *deadLsCmd) Run(a *cli.App) error {
	if err := arg.CheckSelector(&route.Queue, c.Args.Route); err != nil {
		return err
	}
	return c.Args.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		t := output.NewTable(a, "ROUTE", "ID", "ATTEMPTS", "FIRST READY", "SIZE", "REASON")
		superseded := supersededIDs{}
		found, err := c.Args.each(ctx, k, false, func(m adminapi.DeadLetter, _ []byte) error {
			object := deadObject(m)
			object["bytes"] = m.Size
			if m.Superseded {
				superseded[m.Route] = append(superseded[m.Route], m.ID)
			}
			return t.AddNoted(object, "GROUP", m.Group, m.Route, m.ID, m.Attempts, m.DueAt,
				payload.SizeWithAttachment(object, m.Size, m.HasAttachment, m.AttachmentSize), withCauses(m.Reason, m.Causes))
		})
		if err := t.End(err); err != nil {
			return err
		}
		superseded.note(a)
		return c.Args.missing(found)
	})
}

type deadShowCmd struct {
	Args   deadArgs            `embed:""`
	Output payload.OutputFlags `embed:""`
}

// Help is the long help text.
func (*deadShowCmd) Help() string { return deadHelp }

// Run prints dead letters.
func (c *deadShowCmd) Run(a *cli.App) error {
	if err := arg.CheckSelector(&route.Queue, c.Args.Route); err != nil {
		return err
	}
	p := payload.NewPrinter(a, c.Output)
	return c.Args.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		var unshown error
		found, err := c.Args.each(ctx, k, true, func(m adminapi.DeadLetter, body []byte) error {
			if m.Corrupt {
				unshown = fmt.Errorf("message %s is corrupt, and its body cannot be shown", display.Text(m.ID))
				return nil
			}
			object := deadObject(m)
			if m.HasAttachment {
				object["attachment_bytes"] = m.AttachmentSize
			}
			return p.Show(object, "body", "", body)
		})
		return cmp.Or(err, unshown, c.Args.missing(found))
	})
}

type deadRetryCmd struct {
	Args deadArgs `embed:""`
}

// Help is the long help text.
func (*deadRetryCmd) Help() string {
	return `A job that became a dead letter before the time that its send or "fitz queue reschedule" chose still waits for that time.
"fitz queue run-now" with its ID ends the wait. Retrying a job in a flow also requeues the jobs that failed because of it.

A dead letter is superseded if ` + supersededMeans + `. It is requeued only through the admin interface,
and only if its ID is given. Without IDs it is skipped and counted, and the exit code is 0.

A dead letter is also skipped while an unfinished job has its unique key, while the job that has replaced it or its flow is
unfinished or dead, or while the step that it waits for is broken. The exit code is then 1 if its ID was given.
To run a corrected job instead, use "fitz queue send --unique KEY --replace".

` + deadChangeHelp
}

// Run returns dead letters to their queue.
func (c *deadRetryCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.Queue, c.Args.Route); err != nil {
		return err
	}
	if c.Args.usesSession(a) {
		return a.RunChange(func(ctx context.Context, client *fitz.Client) error {
			changed, err := c.Args.retryAsClient(ctx, a, client.Queue())
			if err != nil {
				return err
			}
			return c.report(a, changed, countSkipped)
		})
	}
	return c.Args.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		changed, err := c.Args.change(ctx, k, settings.AdminPathDeadRetry)
		if err != nil {
			return err
		}
		return c.report(a, changed, explainSkipped)
	})
}

// report prints the result of a retry. skips returns the end of its line, which counts the skipped dead letters.
func (c *deadRetryCmd) report(a *cli.App, changed adminapi.Changed, skips func(*cli.App, adminapi.Changed) string) error {
	f := output.Facts{Object: map[string]any{"count": changed.Count}}
	addIfSet(&f, "skipped", changed.Skipped)
	addIfSet(&f, "skipped_broken", changed.SkippedBroken)
	addIfSet(&f, "skipped_superseded", changed.SkippedSuperseded)
	addIfSet(&f, "delayed", changed.Delayed)
	addIfSet(&f, "ready_at", changed.ReadyAt)
	line := "returned " + display.Counted(changed.Count, "dead letter") + " to " + display.Text(c.Args.Route)
	if !a.JSON {
		line += skips(a, changed)
		c.noteDelayed(a, changed)
	}
	blocked := changed.Skipped - changed.SkippedSuperseded // a superseded one is skipped only if it was not named
	var skipped error
	if blocked > 0 && len(c.Args.IDs) > 0 {
		skipped = fmt.Errorf("skipped %d of the dead letters that were named", blocked)
	}
	return cmp.Or(a.PrintEither(f.Object, line), c.Args.missing(changed.Count+blocked), skipped)
}

// noteDelayed says which requeued jobs still wait for a chosen time.
func (c *deadRetryCmd) noteDelayed(a *cli.App, changed adminapi.Changed) {
	if changed.Delayed == 0 {
		return
	}
	at, id := timeAndDistance(firstDue(changed), time.Now()), "ID"
	if len(c.Args.IDs) == 1 && changed.Count == 1 {
		id = fmt.Sprint(c.Args.IDs[0])
	}
	if changed.Delayed == 1 {
		a.Note(`1 job still waits for the time that was chosen for it, %s; "fitz queue run-now %s %s" ends that wait`,
			at, c.Args.Route, id)
		return
	}
	a.Note(`%d jobs still wait for the times that were chosen for them, the first until %s; "fitz queue run-now %s ID" ends one's wait`,
		changed.Delayed, at, c.Args.Route)
}

// countSkipped is explainSkipped for a client, which gets the cause only as an error message.
func countSkipped(_ *cli.App, changed adminapi.Changed) string {
	if changed.Skipped == 0 {
		return ""
	}
	return fmt.Sprint(", and skipped ", changed.Skipped)
}

// explainSkipped notes how to retry skipped dead letters, and returns the end of the line that counts them by cause.
func explainSkipped(a *cli.App, changed adminapi.Changed) (counts string) {
	if taken := changed.Skipped - changed.SkippedBroken - changed.SkippedSuperseded; taken > 0 {
		counts += fmt.Sprintf(", and skipped %d whose unique key another job has", taken)
		a.Note(`a dead letter needs no retry if the other job with its unique key, or with that of its flow, does its work; ` +
			`with hold_on_dead, that job has the dead letter's place if it was sent with --replace; ` +
			`only to run the dead letter instead, remove that job with "fitz queue cancel --unique", ` +
			`or with "fitz queue dead drop" if it is a dead letter too, and retry`)
	}
	if changed.SkippedBroken > 0 {
		counts += fmt.Sprintf(", and skipped %d whose step is still broken", changed.SkippedBroken)
		a.Note("to resume a job with a broken step, retry the job that its reason names; if that was cancelled, drop this one")
	}
	if changed.SkippedSuperseded > 0 {
		counts += fmt.Sprintf(", and skipped %d superseded", changed.SkippedSuperseded)
		a.Note(`superseded means that %s; to run such a dead letter anyway, retry it by its ID, which "fitz queue dead ls" shows`,
			supersededMeans)
	}
	return counts
}

type deadDropCmd struct {
	Args    deadArgs         `embed:""`
	Confirm cli.Confirmation `embed:""`
}

// Help is the long help text.
func (*deadDropCmd) Help() string { return "With ids it needs no --yes. " + deadChangeHelp }

// Run removes dead letters.
func (c *deadDropCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.Queue, c.Args.Route); err != nil {
		return err
	}
	if c.Args.usesSession(a) {
		return a.RunChange(a.Removing(func(ctx context.Context, client *fitz.Client) error {
			changed, err := c.Args.changeEach(a, func(id uint64) error { return client.Queue().DropDead(ctx, c.Args.Route, id, nil) })
			if err != nil {
				return err
			}
			return cmp.Or(a.PrintRemoval(true, changed.Count, "dead letter", c.Args.Route), c.Args.missing(changed.Count))
		}))
	}
	remove := c.Confirm.Yes || len(c.Args.IDs) > 0
	return c.Args.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) (err error) {
		var changed adminapi.Changed
		if remove {
			changed, err = c.Args.change(ctx, k, settings.AdminPathDeadDrop)
		} else {
			changed.Count, err = c.Args.each(ctx, k, false, func(adminapi.DeadLetter, []byte) error { return nil })
		}
		if err == nil {
			err = a.PrintRemoval(remove, changed.Count, "dead letter", c.Args.Route)
		}
		return cmp.Or(err, c.Args.missing(changed.Count))
	})
}
