package main

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/typed"
)

const (
	tasks = "queue://acme/agents/tasks"
	plans = "queue://acme/billing/plans"
)

// Task is the job of an agent.
type Task struct {
	ID string `json:"id"`
}

// ToolCall is what a model wants to do next.
type ToolCall struct {
	ID      string `json:"id"`
	Command string `json:"command"`
}

// Sandbox runs an agent's model and tools in a box for each task.
type Sandbox interface {
	Open(ctx context.Context, task Task) error
	// Think returns nil when the task is done.
	Think(ctx context.Context, task Task) (*ToolCall, error)
	Use(ctx context.Context, task Task, tool ToolCall) error
	// Close succeeds if the box was never opened.
	Close(ctx context.Context, task Task) error
}

// agent closes its box whether the work ends, fails or is cancelled. After a suspension no step begins, so the box
// stays open while the job waits.
func agent(ctx context.Context, flow *fitz.Flow, box Sandbox, task Task) error {
	err := work(ctx, flow, box, task)
	closeBox := func(ctx context.Context) error { return box.Close(ctx, task) }
	return errors.Join(err, flow.Step(ctx, "close", closeBox, &fitz.StepOptions{Shield: true}))
}

func work(ctx context.Context, flow *fitz.Flow, box Sandbox, task Task) error {
	if err := flow.Step(ctx, "open", func(ctx context.Context) error { return box.Open(ctx, task) }, nil); err != nil {
		return err
	}
	think := func(ctx context.Context) (*ToolCall, error) { return box.Think(ctx, task) }
	for {
		tool, err := fitz.Step(ctx, flow, "think", think, nil)
		if err != nil || tool == nil {
			return err
		}
		approval, err := flow.Wait(ctx, "approval-"+tool.ID, time.Hour)
		if approval != nil {
			err = flow.Step(ctx, "tool", func(ctx context.Context) error { return box.Use(ctx, task, *tool) }, nil)
		}
		if err != nil {
			return err
		}
	}
}

// consumeTasks starts a worker that runs an agent for each task.
func consumeTasks(ctx context.Context, client *fitz.Client, box Sandbox) error {
	handle := func(ctx context.Context, task Task, m *fitz.QueueMessage) error {
		return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error { return agent(ctx, flow, box, task) })
	}
	_, err := typed.NewQueue[Task](client, tasks).Consume(ctx, handle, nil)
	return err
}

// cancelAgent is what the button "Stop" does.
func cancelAgent(ctx context.Context, queue *typed.Queue[Task], id uint64) error {
	return queue.Cancel(ctx, id, &fitz.QueueCancelOptions{Graceful: true})
}

// approveTool fails with queue.wait_ended once the wait for this tool call has timed out.
func approveTool(ctx context.Context, queue *typed.Queue[Task], id uint64, tool ToolCall) error {
	_, err := queue.Signal(ctx, id, "approval-"+tool.ID, true, &fitz.QueueSignalOptions{Exact: true})
	return err
}

// Plan is the job of a subscription.
type Plan struct {
	Customer string    `json:"customer"`
	Due      time.Time `json:"due"`
}

// Billing calls the payment provider. A charge that is repeated with its key has no second effect.
type Billing interface {
	Charge(ctx context.Context, key string) error
}

// subscription charges a customer every month, until the signal "stop".
func subscription(ctx context.Context, flow *fitz.Flow, billing Billing, plan Plan) error {
	if stop, err := flow.WaitUntil(ctx, "stop", plan.Due); err != nil || stop != nil {
		return err
	}
	key := plan.Customer + "/" + plan.Due.Format(time.DateOnly)
	charge := func(ctx context.Context) error { return billing.Charge(ctx, key) }
	if err := flow.Step(ctx, "charge", charge, nil); err != nil {
		return err
	}
	return flow.Restart(ctx, Plan{Customer: plan.Customer, Due: plan.Due.AddDate(0, 1, 0)})
}

// consumePlans starts a worker that runs the subscription of each plan.
func consumePlans(ctx context.Context, client *fitz.Client, billing Billing) error {
	handle := func(ctx context.Context, plan Plan, m *fitz.QueueMessage) error {
		return m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
			return subscription(ctx, flow, billing, plan)
		})
	}
	_, err := typed.NewQueue[Plan](client, plans).Consume(ctx, handle, nil)
	return err
}

// logSteps returns an option of fitz.Connect that logs each try of a step. It adds to the client's other hooks.
func logSteps(log *slog.Logger) fitz.Option {
	step := func(ctx context.Context, info fitz.StepInfo) (context.Context, func(error)) {
		return ctx, func(err error) {
			log.InfoContext(ctx, "step ended", "job", info.MessageID, "step", info.Step, "try", info.Try, "error", err)
		}
	}
	return fitz.WithHooks(fitz.Hooks{Step: step})
}
