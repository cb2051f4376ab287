package queue

import (
	"context"
	"fmt"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
)

// queueRates is a queue with the messages that came and went per second.
type queueRates struct {
	adminapi.Queue
	InPerSecond  float64 `json:"in_per_second"`
	OutPerSecond float64 `json:"out_per_second"`
}

// listRates lists the queues twice, and prints the second listing with the rates between the two.
func (c *lsCmd) listRates(ctx context.Context, a *cli.App, k *cli.AdminClient) error {
	query, before, began := cli.QueryOf("selector", c.Selector), map[string]adminapi.Queue{}, time.Now()
	err := cli.AdminListing(ctx, k, settings.AdminPathQueues, query, func(q adminapi.Queue) error {
		before[q.Route] = q
		return nil
	})
	if err != nil {
		return err
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(c.Rates):
	}
	seconds := time.Since(began).Seconds()
	t := output.NewTable(a, "ROUTE", "READY", "DELAYED", "RESERVED", "DEAD", "OLDEST", "CONSUMERS", "IN/S", "OUT/S")
	return t.End(cli.AdminListing(ctx, k, settings.AdminPathQueues, query, func(q adminapi.Queue) error {
		r := queueRates{q, growth(before[q.Route].Sent, q.Sent) / seconds, growth(before[q.Route].Removed, q.Removed) / seconds}
		return t.AddNoted(r, "HELD", heldBy(q), q.Route, q.Ready, q.Delayed, q.Reserved, q.Dead,
			display.Age(q.OldestSeconds), q.Consumers,
			fmt.Sprintf("%.1f", r.InPerSecond), fmt.Sprintf("%.1f", r.OutPerSecond))
	}))
}

// growth returns the increase of a counter that may have restarted from 0.
func growth(before, after uint64) float64 {
	if after < before {
		return float64(after)
	}
	return float64(after - before)
}
