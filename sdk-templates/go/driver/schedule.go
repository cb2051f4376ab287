package driver

import (
	"context"
	"encoding/hex"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func (a *args) definition() fitz.ScheduleEntry {
	return fitz.ScheduleEntry{Route: a.Route, Cron: a.Cron, Payload: a.Bytes, Single: a.Single}
}

func createSchedule(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	return nil, x.Schedule().Create(ctx, c.Args.definition())
}

func createSchedules(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	var entries []fitz.ScheduleEntry
	for _, e := range c.Args.Entries {
		entries = append(entries, e.definition())
	}
	return nil, x.Schedule().CreateMany(ctx, entries)
}

func cancelSchedule(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	return nil, x.Schedule().Cancel(ctx, c.Args.Route)
}

func listSchedules(ctx context.Context, _ *call, x *fitz.Client) (result, error) {
	return gather(x.Schedule().List(ctx), nil, func(e fitz.ScheduleEntry) result {
		return result{"route": e.Route, "cron": e.Cron, "bytes": hex.EncodeToString(e.Payload), "single": e.Single}
	})
}
