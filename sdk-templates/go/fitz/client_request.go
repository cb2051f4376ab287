package fitz

import (
	"context"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// Request sends op.Request as it is, and fills op.Reply. It is for tools that call operations by name; programs use
// the domains' methods, which also move large bodies. route is the request's route or selector, if it has one, and
// wait is how long the request lets the broker hold it.
func (c *Client) Request(ctx context.Context, op sdk.PlainOperation, route string, wait time.Duration) error {
	return c.poll(ctx, op.Operation, route, op.Request, op.Reply, wait)
}
