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
// changes nothing. The commit may be empty, and is left as it is. It works in any session of the client, and also
// stores the result of SetResult. The commit may send a successor with the job's own unique key.
//
// After a success, and after that error, the delivery has its outcome, and a handler's result settles nothing. After any
// other error the handler may try again. If the delivery already has an outcome, Commit fails with handle.stale.
//
// A cancelled or overdue handler can still commit its finished work, with context.WithoutCancel(ctx).
func (m *QueueMessage) Commit(ctx context.Context, commit *Commit) ([]uint64, error) {
	d, all := m.delivery, *cmp.Or(commit, &Commit{})
	if err := d.session.engine.checkOwnKeyOfCommit(ctx, &all, d); err != nil {
		return nil, err
	}
	if err := d.prepareCompletion(); err != nil {
		return nil, in(sdk.OpCommit, d.route, err)
	}
	completion := d.settlement(wire.QueueOutcomeComplete, "")
	if isLarge(completion.Result) {
		return d.commitLargeResult(ctx, all, completion)
	}
	return d.commit(ctx, all, completion)
}

// commitLargeResult is commit after the upload of the result, which it repeats if the broker does not know the file. A
// part cannot say that its result was dropped, so a handler waits for room, and other callers get the error.
func (d *delivery) commitLargeResult(ctx context.Context, all Commit, completion wire.QueueSettlement) ([]uint64, error) {
	result := completion.Result
	completion.Result, completion.HasResult, completion.HasResultFile = nil, false, true
	for attempt := 0; ; attempt++ {
		err := d.unlessSettled(func() {})
		if err == nil {
			completion.ResultFile, err = d.uploadResult(ctx, ctx, result, isUnstorable)
			d.failIfCancelled(err)
		}
		if err != nil {
			return nil, in(sdk.OpCommit, d.route, err)
		}
		results, err := d.commit(ctx, all, completion)
		part, blamed := meaningOf(err).Part()
		if !blamed || part != len(all.parts) || CodeOf(err) != sdk.CodeAttachmentNotFound {
			return results, err
		}
		if err := d.pauseBeforeUpload(ctx, attempt, err); err != nil {
			return nil, in(sdk.OpCommit, d.route, err)
		}
	}
}

// commit sends a commit with one more part, which completes the message.
func (d *delivery) commit(ctx context.Context, all Commit, settlement wire.QueueSettlement) ([]uint64, error) {
	own := len(all.parts)
	if err := d.beginCommit(); err != nil {
		return nil, in(sdk.OpCommit, d.route, err)
	}
	all.parts = append(slices.Clip(all.parts), d.completionPart(settlement))
	results, err := d.session.engine.commit(ctx, &all)
	part, _ := meaningOf(err).Part()
	d.endCommit(err == nil || CodeOf(err) == sdk.CodeQueueMessageNotFound && part == own)
	if err != nil {
		return nil, err
	}
	return results[:own], nil
}

// completionPart returns the part that completes the message.
func (d *delivery) completionPart(one wire.QueueSettlement) wire.CommitPart {
	part := wire.CommitPartComplete{
		Route: d.route, MessageID: d.id, SentAt: d.sentAt, Token: one.Token, HasToken: true,
		Result: one.Result, HasResult: one.HasResult,
		ResultFile: wire.CommitValueFile(one.ResultFile), HasResultFile: one.HasResultFile,
	}
	return wire.CommitPart{Kind: wire.CommitPartKindComplete, Complete: part}
}

// beginCommit notes that a commit is in flight, unless the delivery already has an outcome.
func (d *delivery) beginCommit() error {
	return d.unlessSettled(func() {
		if d.job != nil {
			d.job.committing++
		}
	})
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
