package main

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/typed"
)

// fakeBox records its calls. Its model asks for the tools in order, and then answers with finish, if that is set.
type fakeBox struct {
	calls  []string
	tools  []ToolCall
	finish func(context.Context) error
}

func (b *fakeBox) Open(context.Context, Task) error                   { return b.record("open") }
func (b *fakeBox) Close(context.Context, Task) error                  { return b.record("close") }
func (b *fakeBox) Use(_ context.Context, _ Task, tool ToolCall) error { return b.record(tool.Command) }

func (b *fakeBox) Think(ctx context.Context, _ Task) (tool *ToolCall, err error) {
	if len(b.tools) > 0 {
		tool, b.tools = &b.tools[0], b.tools[1:]
	} else if b.finish != nil {
		err = b.finish(ctx)
	}
	return tool, err
}

func (b *fakeBox) record(call string) error {
	b.calls = append(b.calls, call)
	return nil
}

func (b *fakeBox) want(t *testing.T, record fitz.QueueJobRecord, state fitz.QueueJobState, calls ...string) {
	t.Helper()
	if record.State != state || !slices.Equal(b.calls, calls) {
		t.Errorf("the task is %s after %q, want %s after %q", record.State, b.calls, state, calls)
	}
}

func startAgent(t *testing.T, box Sandbox, options ...fitz.Option) (*fitz.Client, *typed.Queue[Task], uint64) {
	t.Helper()
	client := fitztest.Start(t).Connect(options...)
	queue := typed.NewQueue[Task](client, tasks)
	id, err := queue.Send(t.Context(), Task{ID: "17"}, &fitz.SendOptions{KeepFinished: new(time.Hour)})
	must(t, errors.Join(err, consumeTasks(t.Context(), client, box)))
	return client, queue, id
}

func TestAgentThatIsCancelledDuringAStepClosesItsBoxOnce(t *testing.T) {
	thinking := make(chan struct{})
	box := &fakeBox{finish: func(ctx context.Context) error {
		close(thinking)
		<-ctx.Done()
		return ctx.Err()
	}}
	client, queue, id := startAgent(t, box)
	<-thinking
	must(t, cancelAgent(t.Context(), queue, id))
	box.want(t, fitztest.RunFlow(t, client, tasks, id, nil), fitz.QueueJobStateCancelled, "open", "close")
}

func TestAgentThatFailsClosesItsBox(t *testing.T) {
	box := &fakeBox{finish: func(context.Context) error { return fitz.Final(errors.New("no model")) }}
	var out strings.Builder
	silent := fitz.WithLogger(slog.New(slog.DiscardHandler))
	client, _, id := startAgent(t, box, silent, logSteps(slog.New(slog.NewTextHandler(&out, nil))))
	box.want(t, fitztest.RunFlow(t, client, tasks, id, nil), fitz.QueueJobStateDead, "open", "close")
	if want := `step=think try=1 error="no model"`; !strings.Contains(out.String(), want) {
		t.Errorf("logged %q, want %q", out.String(), want)
	}
}

func TestLateApprovalIsRejected(t *testing.T) {
	remove, list := ToolCall{ID: "a", Command: "rm"}, ToolCall{ID: "b", Command: "ls"}
	box := &fakeBox{tools: []ToolCall{remove, list}}
	client, queue, id := startAgent(t, box)
	fitztest.RunFlow(t, client, tasks, id, &fitztest.FlowOptions{Until: "approval-b"})
	if err := approveTool(t.Context(), queue, id, remove); !errors.Is(err, fitz.ErrQueueWaitEnded) {
		t.Errorf("the late approval has returned %v", err)
	}
	must(t, approveTool(t.Context(), queue, id, list))
	box.want(t, fitztest.RunFlow(t, client, tasks, id, nil), fitz.QueueJobStateCompleted, "open", "ls", "close")
}

func TestThreeYearsBill36Times(t *testing.T) {
	ctx, client, billing := t.Context(), fitztest.Start(t).Connect(), new(fakeShop)
	must(t, consumePlans(ctx, client, billing))
	plan := Plan{Customer: "ada", Due: time.Now().AddDate(0, 1, 0)}
	id, err := typed.NewQueue[Plan](client, plans).Send(ctx, plan, nil)
	must(t, err)
	fitztest.RunFlow(t, client, plans, id, &fitztest.FlowOptions{Advance: (3*365 + 14) * day})
	if len(billing.calls) != 36 {
		t.Errorf("charged %d times", len(billing.calls))
	}
	record := fitztest.RunFlow(t, client, plans, id, &fitztest.FlowOptions{Signals: map[string][]any{"stop": {true}}})
	if keys := slices.Compact(billing.calls); record.State != fitz.QueueJobStateCompleted || len(keys) != 36 {
		t.Errorf("the subscription is %s after %q", record.State, keys)
	}
}
