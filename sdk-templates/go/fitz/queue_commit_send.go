//go:build withmethods

package fitz

import (
	"cmp"
	"errors"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Send stores a message in a queue. Its result is the message's ID.
func (c *Commit) Send(route string, entry QueueEntry) *Commit {
	e := encoder{op: &sdk.QueueEnqueueOperation, route: route}
	encoded := entry.encode(&e)
	part := wire.CommitPart{Kind: wire.CommitPartKindSend, Send: sdk.SendPart(&encoded)}
	part.Send.Route = route
	return c.add(part, cmp.Or(e.op.Check(route), errors.Unwrap(e.err), checkLaterFields(encoded)))
}
