package queue

import (
	"context"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

// sendChildren stores the body or all lines in one request, because a step's jobs are fixed by its first send.
func (c *sendCmd) sendChildren(a *cli.App, template fitz.QueueEntry) error {
	parent, err := c.Child.ParentStep()
	switch {
	case err != nil:
		return err
	case parent == nil:
		return cli.Usage("--allow-failure needs --parent")
	case c.Key.Given || template.Unique != "":
		return cli.Usage("--parent cannot be used with --key or --unique: the step's name already prevents duplicates")
	}
	return c.Bodies.StoreTogether(a, c.Route, bounds.QueueBatchMax, func(client *fitz.Client, file *fitz.Attachment) payload.LineStore {
		s := &sender{
			App: a, queue: client.Queue(), route: c.Route, template: template, attachment: file,
			parent: parent, allowFailure: c.Child.AllowFailure,
		}
		return s.children
	})
}

// children is a payload.LineStore that sends all bodies as one step.
func (s *sender) children(ctx context.Context, bodies [][]byte, _ bool) (int, error) {
	receipt, err := s.send(ctx, bodies, "")
	if err != nil {
		return 0, err
	}
	if !receipt.Duplicate {
		return s.report(receipt, len(bodies))
	}
	p := s.parent
	s.Note("duplicate: job %d already has the step %q, so nothing new is stored", p.ID, p.Step)
	if !s.JSON {
		return len(bodies), nil
	}
	// The original jobs may differ from these in number and queue.
	err = output.UpTo(0, s.queue.StepJobs(ctx, p.Route, p.ID, p.Step, nil), func(job fitz.QueueStepJob) error {
		object := messageObject(job.Route, job.ID)
		object["duplicate"] = true
		return s.PrintDone(object)
	})
	if fitz.CodeOf(err) == fitz.CodeQueueUnauthorized { // the send itself has succeeded
		s.Note("its jobs are not listed: %v", err)
		return len(bodies), nil
	}
	return len(bodies), err
}
