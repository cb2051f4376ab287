package fitz

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var commitOperation = sdk.CommitApplyOperation.Named(sdk.OpCommit)

func (c *engine) commit(ctx context.Context, commit *Commit) (_ []uint64, err error) {
	op := commitOperation
	ctx, done := c.begin(ctx, op, "")
	defer func() {
		err = in(op.Name, meaningOf(err).Route, err)
		done(err)
	}()
	request, err := commit.request(c.writerWaitMs())
	if err != nil {
		return nil, err
	}
	d, err := c.draftTraced(ctx, op, request, func(m sdk.Message) (*draft, error) {
		return c.draftCommit(ctx, m.(*wire.CommitApplyRequest), commit.attachments)
	})
	if err != nil {
		return nil, err
	}
	reply := commitReply{parts: request.Parts}
	err = c.resend(ctx, op.NeedsOf(request), d.size, func(s *session) error {
		if err := s.write(ctx, op.Type, d, &reply); err != nil {
			return err
		}
		return reply.rejection()
	})
	if err != nil {
		return nil, err
	}
	return reply.Verdict.Committed.Results, nil
}

// encodeCommit encodes a COMMIT. Every part is valid, so only the size can be wrong.
func encodeCommit(request *wire.CommitApplyRequest) (*draft, error) {
	value, err := request.AppendValue(nil)
	if err != nil {
		return nil, invalid(fmt.Errorf("a commit must fit one record of %d bytes: %w", bounds.RecordValueMax, err))
	}
	return &draft{request, len(value), value}, nil
}

// draftCommit encodes a COMMIT. It names the attachments, and uploads what does not fit the request.
func (c *engine) draftCommit(ctx context.Context, m *wire.CommitApplyRequest, attachments map[int]*Attachment) (*draft, error) {
	needsFiles := len(attachments) > 0
	for i := range m.Parts {
		needsFiles = needsFiles || partParcel(&m.Parts[i], nil).size() > smallBody
	}
	if !needsFiles {
		if d, err := encodeCommit(m); err == nil {
			return d, nil
		}
	}
	parts := slices.Clone(m.Parts) // the builder keeps its bodies
	firstWrite := slices.IndexFunc(parts, func(p wire.CommitPart) bool { return p.Kind != wire.CommitPartKindCheck })
	b := bundle{route: partRoute(&parts[max(firstWrite, 0)])}
	for i := range parts {
		b.parcels = append(b.parcels, partParcel(&parts[i], attachments[i]))
	}
	b.item = func(i int) sdk.Message { return &wire.CommitApplyRequest{Parts: parts[i : i+1]} }
	b.draft = func(files []file, upload *uuid) (*draft, error) {
		request := *m
		request.Parts = parts
		request.Files, request.HasFiles = listFiles[wire.CommitFile](files)
		if upload != nil {
			request.Parts, request.Upload, request.HasUpload = nil, *upload, true
		}
		return encodeCommit(&request)
	}
	return c.uploadBundle(ctx, b)
}

// request returns the COMMIT, or what is wrong with the commit.
func (c *Commit) request(waitMs uint32) (*wire.CommitApplyRequest, error) {
	switch {
	case c.err != nil:
		return nil, c.err
	case c.fenceErr != nil:
		return nil, invalid(fmt.Errorf("fence: %w", c.fenceErr))
	case len(c.parts) == 0:
		return nil, invalid(errors.New("a commit needs at least one part"))
	case len(c.parts) > bounds.CommitPartsMax:
		return nil, invalid(fmt.Errorf("a commit holds at most %d parts (commit_parts_max), not %d",
			bounds.CommitPartsMax, len(c.parts)))
	}
	request := &wire.CommitApplyRequest{Parts: c.parts, Wait: waitMs}
	if c.fence != nil {
		request.Fence, request.HasFence = *c.fence, true
	}
	return request, nil
}

// commitReply is the reply to a COMMIT of these parts.
type commitReply struct {
	wire.CommitApplyReply
	parts []wire.CommitPart
}

// DecodeValue implements sdk.Reply.
func (r *commitReply) DecodeValue(value []byte) error {
	if err := r.CommitApplyReply.DecodeValue(value); err != nil {
		return err
	}
	switch v := &r.Verdict; {
	case v.Kind == wire.CommitVerdictKindCommitted && len(v.Committed.Results) != len(r.parts):
		return errors.New("not one result for each part")
	case v.Kind == wire.CommitVerdictKindRejected && uint64(v.Rejected.Part) >= uint64(len(r.parts)):
		return errors.New("a rejected part that was not sent")
	}
	return nil
}

// rejection returns the error of a rejected part, or nil.
func (r *commitReply) rejection() error {
	if r.Verdict.Kind != wire.CommitVerdictKindRejected {
		return nil
	}
	v := &r.Verdict.Rejected
	e := refused(wire.TypeCommitApply, wire.Refusal{Code: v.Code, HasCode: true, Message: v.Message})
	return blame(e.but(sdk.OutcomeRejected), int(v.Part), &r.parts[v.Part])
}

func partRoute(p *wire.CommitPart) string {
	return cmp.Or(p.Put.Route, p.Insert.Route, p.Remove.Route, p.Check.Route, p.Increment.Route, p.Append.Route,
		p.Send.Route, p.Complete.Route)
}

// blame makes an error name a part of a commit.
func blame(e *Error, index int, p *wire.CommitPart) *Error {
	e.Route = partRoute(p)
	e.Text = fmt.Sprintf("part %d, %q: %s", index, e.Route, e.Text)
	e.part = index + 1
	return e
}
