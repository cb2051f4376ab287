package fitz

import (
	"context"
	"maps"
	"slices"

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
	if c.options.hooks.Inject == nil || !c.latestSession().has(wire.CapJobs) {
		return nil
	}
	var added []wire.QueueHeader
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
		if !slices.ContainsFunc(plain.Parts, func(p wire.CommitPart) bool { return p.Kind == wire.CommitPartKindSend }) {
			return nil
		}
		added = c.injected(ctx)
		commit := *plain
		commit.Parts = slices.Clone(commit.Parts)
		for i := range commit.Parts {
			send := &commit.Parts[i].Send // which parts of other kinds ignore
			send.Headers, send.HasHeaders = mergeHeaders(send.Headers, added), true
		}
		request = &commit
	}
	if len(added) == 0 {
		return nil
	}
	return request
}

// injected returns the headers that the hook adds, sorted by name.
func (c *engine) injected(ctx context.Context) (added []wire.QueueHeader) {
	headers := map[string]string{}
	c.options.hooks.Inject(ctx, headers)
	delete(headers, "") // the broker would reject the message
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		added = append(added, wire.QueueHeader{Key: name, Value: headers[name]})
	}
	return added
}

// mergeHeaders returns the caller's own headers, and the added ones that have other names.
func mergeHeaders[Header wire.QueueHeader | wire.CommitHeader](own []Header, added []wire.QueueHeader) []Header {
	all := slices.Clone(own)
	for _, header := range added {
		if !slices.ContainsFunc(own, func(h Header) bool { return wire.QueueHeader(h).Key == header.Key }) {
			all = append(all, Header(header))
		}
	}
	return all
}
