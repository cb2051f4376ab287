package fitz

import (
	"cmp"
	"context"
	"slices"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Commit is Client.Commit, and completes the message in the same commit. A job whose effects are all in the commit so
// takes effect once: if another delivery has completed the message, Commit fails with queue.message_not_found and
// changes nothing. The commit may be empty, and is left as it is. It works in any session of the client.
//
// After a success, and after that error, the delivery has its outcome, and a handler's result settles nothing. After any
// other error the handler may try again. If the delivery already has an outcome, Commit fails with handle.stale.
//
// A cancelled or overdue handler can still commit its finished work, with context.WithoutCancel(ctx).
func (m *QueueMessage) Commit(ctx context.Context, commit *Commit) ([]uint64, error) {
	d, all := m.delivery, *cmp.Or(commit, &Commit{})
	own := len(all.parts)
	all.parts = append(slices.Clip(all.parts), wire.CommitPart{
		Kind: wire.CommitPartKindComplete, Complete: wire.CommitPartComplete{Route: d.route, MessageID: d.id, SentAt: d.sentAt},
	})
	if !d.beginCommit() {
		return nil, in(sdk.OpCommit, d.route, errSettled)
	}
	results, err := d.session.engine.commit(ctx, &all)
	part, _ := meaningOf(err).Part()
	d.endCommit(err == nil || CodeOf(err) == sdk.CodeQueueMessageNotFound && part == own)
	if err != nil {
		return nil, err
	}
	return results[:own], nil
}

// beginCommit notes that a commit is in flight, unless the delivery already has an outcome.
func (d *delivery) beginCommit() bool {
	j := d.job
	if j == nil {
		return !d.settled.Load() && !d.completed.Load()
	}
	j.consumer.mu.Lock()
	defer j.consumer.mu.Unlock()
	open := !j.decided || j.imposed
	if open {
		j.committing++
	}
	return open
}

// endCommit notes that a commit has ended, and whether the message is gone.
func (d *delivery) endCommit(gone bool) {
	j := d.job
	if j == nil {
		if gone {
			d.settled.Store(true)
		}
		return
	}
	k := j.consumer
	k.mu.Lock()
	defer k.mu.Unlock()
	j.committing--
	if gone {
		j.decided, j.imposed = true, false
	}
	k.reviewRejection(j)
	notify(k.wake)
}
