package stream

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
)

const retentionAgeMax = bounds.StreamRetentionAgeSecsMax * time.Second

type retentionCmd struct {
	Route    string           `arg:"" help:"stream://realm/area/resource"`
	MaxAge   time.Duration    `name:"max-age" placeholder:"DURATION" help:"Remove records at this age, in whole seconds (0: only by the operator's rules)."`
	MaxBytes *string          `name:"max-bytes" placeholder:"SIZE" help:"Remove the oldest records above this size, such as 500MB (0: only by the operator's rules)."`
	Confirm  cli.Confirmation `embed:""`
}

// Help is the long help text.
func (*retentionCmd) Help() string {
	return `Only the given limits change, and without any the command shows those that apply. Records beyond a limit are deleted for good, at
once and from then on. A limit cannot be above the operator's stream_retention. The stream need not exist, and deleting it
removes its limits. It needs a grant that ends in #*.`
}

func (c *retentionCmd) options(a *cli.App) (o fitz.StreamSetRetentionOptions, err error) {
	if c.MaxAge < 0 || c.MaxAge > retentionAgeMax || c.MaxAge%time.Second != 0 {
		return o, cli.Usage("--max-age must be whole seconds from 0 to %s, not %s", arg.FormatDuration(retentionAgeMax), c.MaxAge)
	}
	o.MaxAge = arg.IfGiven(a.Given, "max-age", c.MaxAge)
	if c.MaxBytes != nil {
		size, err := input.Size(*c.MaxBytes)
		if err != nil {
			return o, cli.Usage("--max-bytes: %v", err)
		}
		if size < 0 {
			return o, cli.Usage("--max-bytes must not be negative")
		}
		o.MaxBytes = new(uint64(size))
	}
	return o, arg.CheckRoute(&route.Stream, c.Route)
}

// Run shows or changes the limits of one stream.
func (c *retentionCmd) Run(a *cli.App) error {
	o, err := c.options(a)
	if err != nil {
		return err
	}
	set := func(ctx context.Context, client *fitz.Client) error {
		limits, err := client.Stream().SetRetention(ctx, c.Route, &o)
		if err != nil {
			return err
		}
		object := map[string]any{"route": c.Route, "max_age_seconds": limits.MaxAge.Seconds(), "max_bytes": limits.MaxBytes}
		line := fmt.Sprintf("%s  max age %s, max size %s", display.Text(c.Route), ageLimit(limits.MaxAge), sizeLimit(limits.MaxBytes))
		if o == (fitz.StreamSetRetentionOptions{}) {
			return a.PrintEither(object, line)
		}
		return a.PrintEither(a.WithFamily(object), line+", "+a.InFamily())
	}
	switch {
	case o == fitz.StreamSetRetentionOptions{}:
		return a.RunRead(set)
	case c.Confirm.Yes:
		return a.RunChange(a.Removing(set))
	}
	return a.RunRead(a.Removing(func(ctx context.Context, client *fitz.Client) error { return c.preview(ctx, a, client.Stream(), o) }))
}

// preview prints what the limits would remove at once. Only the admin interface knows a stream's
// size, so the count is that of the age limit.
func (c *retentionCmd) preview(ctx context.Context, a *cli.App, streams *fitz.StreamClient, o fitz.StreamSetRetentionOptions) error {
	info, err := streams.Info(ctx, c.Route)
	if err != nil {
		return err
	}
	var effects []string
	object := map[string]any{"removed": false, "records": info.Next - info.First}
	if c.MaxAge > 0 {
		young, err := streams.Locate(ctx, c.Route, &fitz.LocateOptions{Since: time.UnixMilli(max(time.Now().Add(-c.MaxAge).UnixMilli(), 1))})
		if err != nil {
			return err
		}
		count := max(min(young.Position, info.Next), info.First) - info.First
		object["count"] = count
		effects = append(effects, fmt.Sprintf("remove records older than %s (%d at once)", arg.FormatDuration(c.MaxAge), count))
	} else if o.MaxAge != nil {
		effects = append(effects, "lift its own age limit")
	}
	if o.MaxBytes != nil && *o.MaxBytes > 0 {
		effects = append(effects, "remove the oldest records above "+sizeLimit(*o.MaxBytes))
	} else if o.MaxBytes != nil {
		effects = append(effects, "lift its own size limit")
	}
	return a.PrintEither(a.WithFamily(object), fmt.Sprintf("%s %s has %s: would %s; add --yes to confirm",
		display.Text(c.Route), a.InFamily(), display.Counted(info.Next-info.First, "record"), strings.Join(effects, ", and ")))
}

// listRetention prints the limits that clients have set.
func (c *lsCmd) listRetention(ctx context.Context, a *cli.App, k *cli.AdminClient) error {
	t := output.NewTable(a, "ROUTE", "MAX AGE", "MAX SIZE")
	query := cli.QueryOf("selector", c.Selector)
	return t.End(cli.AdminListing(ctx, k, settings.AdminPathStreamRetention, query, func(s adminapi.RetentionSetting) error {
		return t.Add(s, s.Route, ageLimit(time.Duration(s.MaxAgeSeconds)*time.Second), sizeLimit(s.MaxBytes))
	}))
}

func ageLimit(age time.Duration) string {
	if age == 0 {
		return "none"
	}
	return arg.FormatDuration(age)
}

func sizeLimit(bytes uint64) string {
	if bytes == 0 {
		return "none"
	}
	return display.Size(bytes)
}
