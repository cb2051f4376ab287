package queue

import (
	"errors"
	"fmt"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/history"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file answers the requests that read the history of a finished job.

// hasLeft reports whether a job is unknown to its queue, or is being removed.
func (f *family) hasLeft(r pattern.Route, id uint64) bool {
	j := f.Jobs.Find(r, id)
	return j == nil || j.Erased()
}

// readKept calls answer without the lock, with the history of a job that has left its queue. It waits for a removal in
// flight (ST-04). If there is no history or answer returns an error, it replies itself.
func (f *family) readKept(s peer.Session, call peer.Call, r pattern.Route, id uint64, answer func(peer.Call, history.Kept) error) {
	path := r.Clone().Path()
	f.whenDurable(s, call, f.Jobs.Find(r, id) != nil, func(call peer.Call) {
		kept, err := f.Stored.Kept(path, id)
		if err == nil {
			err = answer(call, kept)
		}
		if rejection := whyNoHistory(err); rejection != nil {
			if call.Type == wire.TypeQueueFailures { // it has no option finished, so a plain record does not exist for it
				rejection = whyNoHistory(history.ErrNoRecord)
			}
			f.ReplyError(s, call, rejection.Code, rejection.Text)
		} else if err != nil {
			f.ReplyCorrupt(s, call, historyName(id))
		}
	})
}

func historyName(id uint64) string { return fmt.Sprintf("the history of message %d", id) }

// whyNoHistory returns the rejection for an error of reading a history, or nil for corruption and for none.
func whyNoHistory(err error) *domain.Rejection {
	switch {
	case errors.Is(err, history.ErrNoRecord):
		return reject(wire.CodeQueueMessageNotFound, err.Error())
	case errors.Is(err, history.ErrNotKept), errors.Is(err, history.ErrDropped):
		return reject(wire.CodeQueueNoHistory, err.Error())
	}
	return nil
}

func (f *family) keptBody(s peer.Session, call peer.Call, r pattern.Route, id uint64) {
	f.readKept(s, call, r, id, func(call peer.Call, kept history.Kept) error {
		c, err := kept.Content()
		if err == nil {
			f.replyBody(s, call, c.Body, c.Files)
		}
		return err
	})
}

func (f *family) keptFailures(s peer.Session, call peer.Call, r pattern.Route, id uint64) {
	path := r.Clone().Path()
	f.readKept(s, call, r, id, func(call peer.Call, _ history.Kept) error {
		f.answerFailures(s, call, path, id)
		return nil
	})
}

func (f *family) keptSteps(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueStepsRequest) {
	f.readKept(s, call, r, req.MessageID, func(call peer.Call, kept history.Kept) error {
		outline, err := kept.Outline()
		if err != nil {
			return err
		}
		if req.After != "" {
			at := outline.Index(req.After)
			if at < 0 {
				f.ReplyError(s, call, wire.CodeQueueBadRequest, fmt.Sprintf("after: the job has no step %q", req.After))
				return nil
			}
			outline = outline[at+1:]
		}
		if req.HasName {
			at := outline.Index(req.Name)
			outline = outline[max(at, 0) : at+1]
		}
		reply, err := pageOfKeptSteps(kept, outline)
		if err == nil {
			f.replySteps(s, call, reply, req.OmitValues)
		}
		return err
	})
}

// pageOfKeptSteps reads as many of some steps as fit a reply.
func pageOfKeptSteps(kept history.Kept, steps rows.Outline) (*wire.QueueStepsReply, error) {
	reply, room := &wire.QueueStepsReply{}, stepsRoom
	for i := range steps {
		row, err := kept.Step(&steps[i])
		if err != nil {
			return nil, err
		}
		item := steps[i].Describe(&row)
		if row.HasValue || row.Failed {
			fillResult(&item, &row)
		}
		room -= listedBytes(&item, rows.RowBytes(row.Content().Size()))
		if room < 0 || i == bounds.QueueBatchMax {
			reply.Next, reply.HasNext = steps[i-1].Name, true
			break
		}
		reply.Steps = append(reply.Steps, item)
	}
	return reply, nil
}

func (f *family) keptStepJobs(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueStepJobsRequest) {
	f.readKept(s, call, r, req.MessageID, func(call peer.Call, kept history.Kept) error {
		outline, err := kept.Outline()
		if err != nil {
			return err
		}
		at := outline.Index(req.Name)
		if at < 0 {
			f.ReplyError(s, call, wire.CodeQueueBadRequest, fmt.Sprintf("the job has no step %q", req.Name))
			return nil
		}
		row, err := kept.Step(&outline[at])
		if err != nil {
			return err
		}
		return f.answerKeptStepJobs(s, call, row.Jobs, outline[at].Jobs, req.Start)
	})
}

// answerKeptStepJobs replies with a page of a step's jobs as they are now. One that has left no record has only the end
// that its step has seen.
func (f *family) answerKeptStepJobs(
	s peer.Session, call peer.Call, jobs []rows.StepJob, ends []wire.QueueJobState, start uint32,
) error {
	var reply wire.QueueStepJobsReply
	var r pattern.Route
	for i, room := start, stepJobsRoom; i < uint32(len(jobs)); i++ {
		if i == start || jobs[i].Path != r.Path() {
			r, _ = domain.RouteOf(&route.Queue, jobs[i].Path)
			if !f.authorizeResults(s, call, r) {
				return nil
			}
		}
		now, err := f.LookUpMember(r, jobs[i].ID, ends[i])
		if err != nil {
			return err
		}
		room -= stepJobFrame + len(r.Path()) + rows.RowBytes(rows.ResultOf(&now).Size()) + len(now.LastError)
		if room < 0 || len(reply.Jobs) == bounds.QueueBatchMax {
			reply.Next, reply.HasNext = i, true
			break
		}
		reply.Jobs = append(reply.Jobs, wire.QueueStepJob{
			Route: r.Text(), ID: now.ID, State: now.State, Result: now.Result, LastError: now.LastError,
			ResultFile: now.ResultFile, HasResultFile: now.HasResultFile,
		})
	}
	f.replyStepJobs(s, call, &reply)
	return nil
}
