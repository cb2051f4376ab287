package fitz

import (
	"context"
	"slices"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// draftTraced calls build for a request with the headers of Hooks.Inject. If they make the request invalid or too large,
// it calls build again without them.
func (c *engine) draftTraced(
	ctx context.Context, op *sdk.Operation, request sdk.Message, build func(sdk.Message) (*draft, error),
) (*draft, error) {
	if traced := c.traced(ctx, request); traced != nil {
		d, err := build(traced)
		if err == nil && c.latestSession().fits(op.Type, d.value) || err != nil && CodeOf(err) != sdk.CodeConfigInvalid {
			return d, err
		}
	}
	return build(request)
}

// traced returns a copy of an ENQUEUE, ENQUEUE_BATCH or COMMIT with the headers of Hooks.Inject, or nil if there are none.
func (c *engine) traced(ctx context.Context, request sdk.Message) sdk.Message {
	if !c.injects() {
		return nil
	}
	var added []header
	switch plain := request.(type) {
	case *wire.QueueEnqueueRequest:
		added = c.injected(ctx)
		one := *plain
		one.Headers, one.HasHeaders = mergeHeaders(one.Headers, added), true
		request = &one
	case *wire.QueueEnqueueBatchRequest:
		added = c.injected(ctx)
		many := *plain
		many.Entries = slices.Clone(many.Entries)
		for i := range many.Entries {
			entry := &many.Entries[i]
			entry.Headers, entry.HasHeaders = mergeHeaders(entry.Headers, added), true
		}
		request = &many
	case *wire.CommitApplyRequest:
		return c.tracedCommit(ctx, plain)
	}
	if len(added) == 0 {
		return nil
	}
	return request
}

// tracedCommit is traced for a COMMIT, whose messages and records get the headers.
func (c *engine) tracedCommit(ctx context.Context, plain *wire.CommitApplyRequest) sdk.Message {
	takesHeaders := func(p wire.CommitPart) bool {
		return p.Kind == wire.CommitPartKindSend || p.Kind == wire.CommitPartKindAppend
	}
	if !slices.ContainsFunc(plain.Parts, takesHeaders) {
		return nil
	}
	added := c.injected(ctx)
	if len(added) == 0 {
		return nil
	}
	commit := *plain
	commit.Parts = slices.Clone(commit.Parts)
	for i := range commit.Parts {
		switch p := &commit.Parts[i]; {
		case p.Kind == wire.CommitPartKindSend:
			p.Send.Headers, p.Send.HasHeaders = mergeHeaders(p.Send.Headers, added), true
		case takesHeaders(*p):
			a := &p.Append
			limit := recordBodyMax(a.Route, a.Metadata, a.Discriminator)
			a.Headers, a.HasHeaders = mergeWithin(a.Headers, added, len(a.Body), limit, checkRecordHeaders)
		}
	}
	return &commit
}

// injects reports whether there is a hook that adds headers.
func (c *engine) injects() bool { return c.options.hooks.Inject != nil }

// injected returns the headers that the hook adds, sorted by name.
func (c *engine) injected(ctx context.Context) []header {
	headers := map[string]string{}
	c.options.hooks.Inject(ctx, headers)
	delete(headers, "") // the broker would reject the message
	added, _ := listHeaders[header](headers)
	return added
}

// mergeHeaders returns the caller's own headers, and the added ones that have other names.
func mergeHeaders[H ~header](own []H, added []header) []H {
	all := slices.Clone(own)
	for _, one := range added {
		if !slices.ContainsFunc(own, func(h H) bool { return header(h).Key == one.Key }) {
			all = append(all, H(one))
		}
	}
	return all
}

// mergeWithin is mergeHeaders for a record or a call, whose inline body and headers share limit. It returns only the
// caller's own headers if check rejects the merged ones, or if they would push the body out of the request.
func mergeWithin[H ~header](own []H, added []header, body, limit int, check func([]H) error) (list []H, present bool) {
	if body+headersSize(own) > limit {
		body = 0 // it travels as a large body anyway
	}
	all := mergeHeaders(own, added)
	if body+headersSize(all)+bounds.AttachmentListBytes > limit || check(all) != nil {
		all = own
	}
	return all, len(all) > 0
}
