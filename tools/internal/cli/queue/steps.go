package queue

import (
	"cmp"
	"context"
	"fmt"
	"iter"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/jobflags"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

type stepsCmd struct {
	Route  string              `arg:"" help:"queue://realm/area/resource"`
	ID     uint64              `arg:"" name:"id" help:"The message ID, as \"send --json\" and \"peek\" print it."`
	Name   arg.Bytes           `arg:"" optional:"" help:"Print only this step, with the state, result and last error of each of its jobs."`
	Output payload.OutputFlags `embed:""`
}

// Help is the long help text.
func (*stepsCmd) Help() string {
	return `A step holds a value, from a checkpoint or a signal, a failure, or a list of jobs. Its state is open, done or broken,
which means that one of its jobs is a dead letter or was cancelled. The details say "cancelled" for the step at which a
graceful cancel has reached the flow. With a name, --raw prints only the step's value.

A finished job has its steps only if its queue had --keep-history, and as long as its record. The exit code is 1 if the job
has finished without them or does not exist, if it has no step with the name, or with --raw if the step has no value.
The command needs consume permission on the queue, and for a
step's jobs also await permission on their queues.`
}

// Run prints a job's steps.
func (c *stepsCmd) Run(a *cli.App) error {
	name, err := jobflags.CheckStep(c.Name)
	if err := cmp.Or(arg.CheckRoute(&route.Queue, c.Route), err); err != nil {
		return err
	}
	if c.Output.Raw && name == "" {
		return cli.Usage("--raw needs the name of a step")
	}
	return a.RunRead(func(ctx context.Context, client *fitz.Client) error {
		return withHistoryHint(c.list(ctx, a, client.Queue(), name), c.Route)
	})
}

// endWithoutValues ends the table with the steps from one whose value is corrupt, and returns that error with the step's name.
func (c *stepsCmd) endWithoutValues(ctx context.Context, queue *fitz.QueueClient, t *output.Table, from int, corrupt error) error {
	i := 0
	steps := queue.Steps(ctx, c.Route, c.ID, &fitz.QueueStepsOptions{Finished: true, OmitValues: true})
	err := output.UpTo(0, steps, func(step fitz.QueueStep) error {
		i++
		if i == from+1 {
			corrupt = fmt.Errorf("values are left out from step %q on, whose own cannot be read: %w", step.Name, corrupt)
		}
		if i <= from {
			return nil
		}
		return c.addRow(t, step)
	})
	return cmp.Or(t.End(err), corrupt)
}

func (c *stepsCmd) list(ctx context.Context, a *cli.App, queue *fitz.QueueClient, name string) error {
	steps := queue.Steps(ctx, c.Route, c.ID, &fitz.QueueStepsOptions{Name: name, Finished: true})
	if name == "" {
		t := stepTable(a)
		shown := 0
		err := output.UpTo(0, steps, func(step fitz.QueueStep) error {
			shown++
			return c.addRow(t, step)
		})
		if fitz.CodeOf(err) == fitz.CodeAttachmentCorrupt {
			return c.endWithoutValues(ctx, queue, t, shown, err)
		}
		return t.End(err)
	}
	for step, err := range steps {
		if err != nil {
			return err
		}
		if step.Name == name {
			jobs := queue.StepJobs(ctx, c.Route, c.ID, step.Name, &fitz.QueueStepJobsOptions{Finished: true})
			return c.printOne(a, step, jobs)
		}
	}
	return fmt.Errorf("job %d has no step %q", c.ID, name)
}

func stepTable(a *cli.App) *output.Table {
	return output.NewTable(a, "NAME", "STATE", "DETAILS", "VALUE")
}

func (c *stepsCmd) addRow(t *output.Table, step fitz.QueueStep) error {
	return t.Add(stepObject(step), step.Name, step.State, cmp.Or(stepDetails(step), "-"), c.cell(step.Value))
}

// cell returns a value or result for a table.
func (c *stepsCmd) cell(data []byte) string {
	if len(data) == 0 {
		return "-"
	}
	return shortValue(data, c.Output.Encoding.Encode, "--json")
}

// printOne prints a step with its jobs.
func (c *stepsCmd) printOne(a *cli.App, step fitz.QueueStep, jobs iter.Seq2[fitz.QueueStepJob, error]) error {
	if c.Output.Raw {
		if step.Value == nil {
			return fmt.Errorf("step %q has no value", step.Name)
		}
		return payload.NewPrinter(a, c.Output).Show(nil, "value", "", step.Value)
	}
	if a.JSON {
		object, results := stepObject(step), []any{}
		err := output.UpTo(0, jobs, func(job fitz.QueueStepJob) error {
			results = append(results, stepJobObject(job))
			return nil
		})
		if err != nil {
			return err
		}
		object["results"] = results
		return a.PrintDone(object)
	}
	t := stepTable(a)
	if err := t.End(c.addRow(t, step)); err != nil || step.Jobs == 0 {
		return err
	}
	if err := a.Print(""); err != nil {
		return err
	}
	t = output.NewTable(a, "ROUTE", "ID", "STATE", "RESULT")
	return t.End(output.UpTo(0, jobs, func(job fitz.QueueStepJob) error {
		return t.AddNoted(nil, "LAST ERROR", job.LastError, job.Route, job.ID, job.State, c.cell(job.Result))
	}))
}
