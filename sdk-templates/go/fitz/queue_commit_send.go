//go:build withmethods

package fitz

import (
	"cmp"
	"errors"
	"slices"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Send stores a message in a queue. Its result is the message's ID.
func (c *Commit) Send(route string, entry QueueEntry) *Commit {
	e := encoder{op: &sdk.QueueEnqueueOperation, route: route}
	m := encodeQueueEntry(&e, entry)
	return c.add(wire.CommitPart{Kind: wire.CommitPartKindSend, Send: wire.CommitPartSend{
		Route: route, Body: slices.Clone(m.Body), Delay: m.Delay, HasDelay: m.HasDelay,
		Headers: mergeHeaders[wire.CommitHeader](nil, m.Headers), HasHeaders: m.HasHeaders,
		MaxAttempts: m.MaxAttempts, HasMaxAttempts: m.HasMaxAttempts,
		ExpiresAfter: m.ExpiresAfter, HasExpiresAfter: m.HasExpiresAfter,
	}}, cmp.Or(e.op.Check(route), errors.Unwrap(e.err)))
}
