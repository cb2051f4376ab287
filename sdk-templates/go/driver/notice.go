package driver

import (
	"context"
	"encoding/hex"

	"github.com/fitzwire/fitz/generated/go/fitz"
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

func subscribeToNotices(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	sub, err := x.Notice().Subscribe(ctx, c.Args.Selector, &fitz.SubscribeOptions{Buffer: c.Args.Buffer})
	if err != nil {
		return nil, err
	}
	readSubscription(c, sub.All, func(n fitz.Notice) result {
		if n.Gap != nil {
			return result{"gap": fields(*n.Gap)}
		}
		return result{"route": n.Route, "bytes": hex.EncodeToString(n.Body)}
	})
	return nil, nil
}
