package fitz

import (
	"context"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// runningJobKey is the key under which a handler's context has its *job, if that has a unique key.
type runningJobKey struct{}

// ownKeyHolder returns the job of the calling handler if a send would be its duplicate, and otherwise nil.
// Another client may belong to another broker or tenant, where the key is free.
func (c *engine) ownKeyHolder(ctx context.Context, route, unique string, replace bool) *job {
	if unique == "" || replace {
		return nil
	}
	j, _ := ctx.Value(runningJobKey{}).(*job)
	if j == nil || j.unique != unique || j.route != route || j.consumer.engine != c || j.unlessSettled(func() {}) != nil {
		return nil
	}
	return j
}

func ownKeyError(j *job) *Error {
	text := fmt.Sprintf("the running job %d holds this unique key, so the send would store nothing; "+
		"leave it out, or send the successor in the commit that completes the job (QueueMessage.Commit)", j.id)
	return local(sdk.CodeJobOwnKey, text, nil)
}

// checkOwnKey rejects entries if one of them has the unique key of the calling handler's job.
func (c *engine) checkOwnKey(ctx context.Context, route string, entries ...wire.QueueEntry) error {
	for i := range entries {
		if j := c.ownKeyHolder(ctx, route, entries[i].Unique, entries[i].Replace); j != nil {
			return ownKeyError(j)
		}
	}
	return nil
}

// checkOwnKeyOfSend is checkOwnKey for an ENQUEUE or ENQUEUE_BATCH.
func (c *engine) checkOwnKeyOfSend(ctx context.Context, message sdk.Message) error {
	if one, ok := message.(*wire.QueueEnqueueRequest); ok {
		if j := c.ownKeyHolder(ctx, one.Route, one.Unique, one.Replace); j != nil {
			return ownKeyError(j)
		}
		return nil
	}
	batch := message.(*wire.QueueEnqueueBatchRequest)
	return c.checkOwnKey(ctx, batch.Route, batch.Entries...)
}

// checkOwnKeyOfCommit is checkOwnKey for the sends of a commit. completed is the message that the commit completes, or
// nil. The key of that message is free by the time of the sends.
func (c *engine) checkOwnKeyOfCommit(ctx context.Context, commit *Commit, completed *delivery) error {
	for i := range commit.parts {
		part := &commit.parts[i]
		j := c.ownKeyHolder(ctx, part.Send.Route, part.Send.Unique, part.Send.Replace)
		if j != nil && j.delivery != completed {
			return in(sdk.OpCommit, j.route, blame(ownKeyError(j), i, part))
		}
	}
	return nil
}
