package view

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"slices"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/flowmap"
	"github.com/fitzwire/fitz/broker/queue/internal/history"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file shows the history of a finished job to an operator.

// unlessGone drops the error of a record that was deleted while it was being read.
func unlessGone(err error) error {
	if errors.Is(err, history.ErrNoRecord) {
		return nil
	}
	return err
}

// addKeptBody gives a finished job what it was sent with.
func addKeptBody(job *adminapi.QueueJob, f *state.Family, path string, id uint64) error {
	kept, err := f.Stored.Kept(path, id)
	if err != nil {
		return unlessGone(err)
	}
	c, err := kept.Content()
	job.Body, job.Size = base64.StdEncoding.EncodeToString(c.Body), uint64(len(c.Body))+c.Files.Body.Size
	job.LargeBody, job.AttachmentSize = c.Files.Body.Present(), c.Files.Attachment.Size
	for _, h := range c.Headers {
		job.Headers = append(job.Headers, adminapi.MessageHeader{Name: h.Key, Value: h.Value})
	}
	return unlessGone(err)
}

// keptFlow is QueueFlow for a finished job with a history.
func (v Admin[F]) keptFlow(ctx context.Context, p *admindispatch.QueueFlow, chosen flowmap.Link) (adminapi.Flow, error) {
	end, err := v.families.BeginListing(ctx)
	if err != nil {
		return adminapi.Flow{}, err
	}
	defer end()
	source := &keptSource{
		live:   flowSource{family: v.families.Mailbox(p.Family).Family.State(), failed: map[string]*rows.Record{}},
		chosen: chosen, withValues: p.Values, ends: map[flowmap.Ref]wire.QueueJobState{},
	}
	survey := flowmap.Begin(chosen)
	for more := true; more; {
		more = survey.Advance(source, bounds.StorageSliceMax)
		if err := cmp.Or(source.err, ctx.Err()); err != nil {
			return adminapi.Flow{}, err
		}
	}
	picture := survey.Picture()
	addChosenValue(&picture, source.live.family, &source.chosenRow)
	return picture, nil
}

// keptSource is the flowmap.Source of a flow whose jobs may have finished. It reads the store, so it takes the lock
// itself, for one job at a time.
type keptSource struct {
	live       flowSource
	chosen     flowmap.Link
	withValues bool // of the chosen job's steps

	ends      map[flowmap.Ref]wire.QueueJobState // as the examined steps have seen them
	chosenRow rows.Step
	err       error // the first corruption
}

func (x *keptSource) note(err error) { x.err = cmp.Or(x.err, unlessGone(err)) }

// kept returns the history of a job, if it has finished and has one.
func (x *keptSource) kept(ref flowmap.Ref) (kept history.Kept, outline rows.Outline, found bool) {
	kept, err := x.live.family.Stored.Kept(ref.Path, ref.ID)
	if errors.Is(err, history.ErrNotKept) || errors.Is(err, history.ErrDropped) {
		return kept, nil, false
	}
	if err == nil {
		outline, err = kept.Outline()
	}
	x.note(err)
	return kept, outline, err == nil
}

// Job is part of flowmap.Source.
func (x *keptSource) Job(ref flowmap.Ref) (job adminapi.FlowJob, namedBy []flowmap.Link) {
	f := x.live.family
	f.Do(func() { job, namedBy = x.live.Job(ref) })
	r, _ := domain.RouteOf(&route.Queue, ref.Path)
	record, err := f.LookUpMember(r, ref.ID, x.ends[ref])
	x.note(err)
	if record.State != wire.QueueJobStateUnknown {
		job.State, job.Attempts, job.LastError = record.State.String(), record.Attempts, record.LastError
	}
	if record.HasFinishedAt && record.State != wire.QueueJobStateDead {
		job.SentAt, job.FinishedAt = domain.FormatMs(int64(record.SentAt)), domain.FormatMs(int64(record.FinishedAt))
	}
	if record.HistoryKept {
		job.HistoryKept, job.Steps = true, x.keptSteps(ref)
	}
	if record.HasParent {
		parent, _ := route.Queue.ParseRoute(record.Parent.Route)
		l := flowmap.Link{Ref: flowmap.Ref{Path: parent.Path(), ID: record.Parent.ID}, Step: record.Parent.Step}
		if !slices.Contains(namedBy, l) && x.hasHistory(l.Ref) {
			namedBy = append(namedBy, l)
		}
	}
	return job, namedBy
}

func (x *keptSource) hasHistory(ref flowmap.Ref) bool {
	r, err := x.live.family.Stored.Find(ref.Path, ref.ID)
	x.note(err)
	return r != nil && r.HistoryKept
}

func (x *keptSource) keptSteps(ref flowmap.Ref) (steps []adminapi.FlowStep) {
	kept, outline, _ := x.kept(ref)
	for i := range outline {
		row, err := kept.Step(&outline[i])
		if err != nil {
			x.note(err)
			break
		}
		step := adminStep(outline[i].Describe(&row), row.Children)
		if x.withValues && ref == x.chosen.Ref {
			addValue(&step, x.live.family, &row)
		}
		if x.chosen == (flowmap.Link{Ref: ref, Step: row.Name}) {
			x.chosenRow = row
		}
		steps = append(steps, step)
	}
	return steps
}

// Members is part of flowmap.Source.
func (x *keptSource) Members(l flowmap.Link) (members []flowmap.Member) {
	kept, outline, found := x.kept(l.Ref)
	if !found {
		x.live.family.Do(func() { members = x.live.Members(l) })
		return members
	}
	at := outline.Index(l.Step)
	if at < 0 {
		return nil
	}
	row, err := kept.Step(&outline[at])
	x.note(err)
	for i, j := range row.Jobs {
		ref, end := flowmap.Ref{Path: j.Path, ID: j.ID}, outline[at].Jobs[i]
		x.ends[ref] = end
		members = append(members, flowmap.Member{Ref: ref, Failed: end == wire.QueueJobStateDead || end == wire.QueueJobStateCancelled})
	}
	return members
}
