package driver

import (
	"context"
	"encoding/hex"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/cmd/fitz-driver/methods"
)

func publish(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	return nil, x.Notice().Publish(ctx, c.Args.Route, c.Args.Bytes)
}

func flush(ctx context.Context, _ *call, x *fitz.Client) (result, error) {
	refusals, err := x.Notice().Flush(ctx)
	out := []result{}
	for _, r := range refusals {
		out = append(out, fields(r))
	}
	return result{"refusals": out}, err
}

// subscribe opens a subscription to notices, hints or occurrences.
func subscribe(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	open := map[string]func(context.Context, string, *fitz.SubscribeOptions) (*fitz.NoticeSubscription, error){
		"notice.subscribe": x.Notice().Subscribe, "kv.watch": x.KV().Watch,
		"queue.subscribe": x.Queue().Subscribe, "schedule.subscribe": x.Schedule().Subscribe,
	}[c.Cmd]
	sub, err := open(ctx, c.Args.Selector, c.options.(*fitz.SubscribeOptions))
	if err != nil {
		return nil, err
	}
	readSubscription(c, sub.All, func(n fitz.Notice) result {
		if n.Gap != nil {
			return result{"gap": fields(*n.Gap)}
		}
		out := result{"route": n.Route, "bytes": hex.EncodeToString(n.Body)}
		if n.Backlog != nil {
			out["backlog"] = fields(*n.Backlog)
		}
		if !n.Due.IsZero() {
			out["due_ms"] = n.Due.UnixMilli()
		}
		return out
	})
	return nil, nil
}

// subscribeGenerated opens the subscription of a generated client.
func subscribeGenerated(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	items, err := methods.Subscriptions[c.Cmd](ctx, x, c.Args.Selector, c.options.(*fitz.SubscribeOptions))
	if err != nil {
		return nil, err
	}
	readSubscription(c, items, func(item methods.Item) result {
		if item.Gap != nil {
			return result{"gap": fields(*item.Gap)}
		}
		return result{"values": item.Values}
	})
	return nil, nil
}
