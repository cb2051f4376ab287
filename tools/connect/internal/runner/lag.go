package runner

import (
	"context"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// A client can count a queue only by reading it, so one count ends at these limits.
const (
	backlogMessagesMax = 10_000
	backlogBytesMax    = 4 << 20
)

// Backlog counts the messages of a queue, without its dead letters.
func Backlog(ctx context.Context, client *fitz.Client, queue string) (count uint64, precision string) {
	ctx, cancel := context.WithTimeout(ctx, connectors.StaleAfter)
	defer cancel()
	bytes := 0
	for _, state := range []fitz.QueueMessageState{fitz.QueueMessageStateReserved, fitz.QueueMessageStateReady, fitz.QueueMessageStateDelayed} {
		for m, err := range client.Queue().Peek(ctx, queue, &fitz.PeekOptions{State: state}) {
			if err != nil && count == 0 {
				return 0, connectors.LagUnknown
			}
			if err != nil || count == backlogMessagesMax || bytes > backlogBytesMax {
				return count, connectors.LagAtLeast
			}
			count++
			bytes += len(m.Body)
		}
	}
	return count, connectors.LagExact
}

// measureQueue keeps a sink's lag current until ctx ends, also while the foreign server is away.
func (c *connector) measureQueue(ctx context.Context) {
	for ctx.Err() == nil {
		c.report.setLag(Backlog(ctx, c.client, c.def.Queue))
		pause(ctx, connectors.ReportEvery)
	}
}

// measureSource keeps a source's lag current until ctx ends. Without a connection the lag is unknown.
func (c *connector) measureSource(ctx context.Context, source kind.Source) {
	defer c.report.setLag(0, connectors.LagUnknown)
	for ctx.Err() == nil {
		asking, cancel := context.WithTimeout(ctx, connectors.StaleAfter)
		lag, err := source.Lag(asking)
		cancel()
		if err != nil || lag < 0 {
			c.report.setLag(0, connectors.LagUnknown)
		} else {
			c.report.setLag(uint64(lag), connectors.LagExact)
		}
		pause(ctx, connectors.ReportEvery)
	}
}
