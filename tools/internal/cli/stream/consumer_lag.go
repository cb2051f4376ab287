package stream

import (
	"cmp"
	"context"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
)

// lagHelp explains the counts of a consumer (S-94).
const lagHelp = `The lag is the unread offsets plus the unfinished jobs of the queue. Unread offsets include records that will not
match. Removed counts those that retention or deletion took before they were read, so up to that many jobs are
missing. The state is reading, or names why the consumer has stopped: window_full, queue_full or corrupt. A passed stream has
its share of the window, so its further records count as unread until its jobs have finished.`

type consumerLsCmd struct {
	Selector string         `arg:"" optional:"" default:"queue://**" help:"The queues: queue://realm/area/resource, where * matches one segment and ** any number."`
	Admin    cli.AdminFlags `embed:""`
}

// Help is the long help text.
func (*consumerLsCmd) Help() string {
	return lagHelp + `

RETENTION is the largest part of a stream's age or size limit that unread records take. At 100% they are removed. The
command uses the admin interface.`
}

// Run lists consumers.
func (c *consumerLsCmd) Run(a *cli.App) error {
	if err := arg.CheckSelector(&route.Queue, c.Selector); err != nil {
		return err
	}
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		t := output.NewTable(a, "QUEUE", "FROM", "ORDER", "STATE", "POSITION", "LAG", "UNREAD", "UNFINISHED", "REMOVED", "RETENTION")
		query := cli.QueryOf("selector", c.Selector)
		return t.End(cli.AdminListing(ctx, k, settings.AdminPathStreamConsumers, query, func(x adminapi.StreamConsumer) error {
			return t.AddNoted(x, "REASON", cmp.Or(x.Reason, passedNote(x)), x.Queue, x.Selector, x.Order, x.State, x.Position, x.Lag, x.Unread,
				x.Unfinished, x.Removed, fmt.Sprint(x.RetentionPercent, "%"))
		}))
	})
}

// passedNote describes the passed streams of a consumer, or returns the empty string.
func passedNote(x adminapi.StreamConsumer) string {
	if x.PassedStreams == 0 {
		return ""
	}
	return fmt.Sprintf("passed streams: %d, of which %s is furthest behind", x.PassedStreams, x.FurthestPassed)
}

type consumerInfoCmd struct {
	Name consumerQueue `embed:""`
}

// Help is the long help text.
func (*consumerInfoCmd) Help() string {
	return lagHelp + " The command needs read permission on the queue."
}

// Run describes one consumer.
func (c *consumerInfoCmd) Run(a *cli.App) error {
	if err := c.Name.check(); err != nil {
		return err
	}
	return a.RunRead(func(ctx context.Context, client *fitz.Client) error {
		info, err := client.Stream().ConsumerInfo(ctx, c.Name.Queue, nil)
		if err != nil {
			return err
		}
		f := output.Facts{Object: map[string]any{"queue": c.Name.Queue}}
		f.Add("selector", info.Selector)
		f.Add("order", info.Order)
		addList := func(name string, values []string) {
			if len(values) > 0 {
				f.Object[name] = values
				f.Line(name, fmt.Sprintf("%q", values))
			}
		}
		addList("types", info.Types)
		addList("except_types", info.ExceptTypes)
		if info.TypePrefix != "" {
			f.Add("type_prefix", info.TypePrefix)
		}
		f.Add("window", info.Window)
		f.Add("state", info.State)
		f.Add("position", info.Position)
		f.Add("unread", info.Unread)
		f.Add("unfinished", info.Unfinished)
		f.Add("lag", info.Lag)
		f.Add("removed", info.Removed)
		if info.PassedStreams != nil && info.PassedOffsets != nil && info.FurthestPassed != nil {
			f.Add("passed_streams", *info.PassedStreams)
			f.Add("passed_offsets", *info.PassedOffsets)
			f.Add("furthest_passed", *info.FurthestPassed)
		}
		return f.Print(a)
	})
}
