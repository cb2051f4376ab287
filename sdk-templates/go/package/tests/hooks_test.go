package tests

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// hookPath is the key of a context value, which names the hooks that have passed the context on.
type hookPath struct{}

func pathOf(ctx context.Context) string {
	path, _ := ctx.Value(hookPath{}).(string)
	return path
}

// noting returns hooks that note their calls around handlers and steps.
func (x *flowTest) noting(name string) fitz.Hooks {
	enter := func(ctx context.Context, what string) (context.Context, func(error)) {
		x.note(name, "begins", what)
		return context.WithValue(ctx, hookPath{}, pathOf(ctx)+name), func(err error) { x.note(name, "ends", err) }
	}
	return fitz.Hooks{
		Process: func(ctx context.Context, _ fitz.ProcessInfo) (context.Context, func(error)) { return enter(ctx, "run") },
		Step: func(ctx context.Context, info fitz.StepInfo) (context.Context, func(error)) {
			if info.Route != jobs || info.MessageID != x.id {
				x.Errorf("the step is %+v", info)
			}
			return enter(ctx, fmt.Sprint(info.Step, " ", info.Try))
		},
	}
}

// instrumentation comes first. Neither a replayed step nor the SDK's own steps reach the hook.
func TestHooksCompose(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		x.client = connect(x, x.broker, fitz.WithHooks(x.noting("b")), fitz.WithInstrumentation(x.noting("a")),
			fitz.WithHooks(fitz.Hooks{}), fitz.WithHooks(x.noting("c")))
		outcomes := []error{errDeclined, nil}
		r := x.run(func(ctx context.Context, flow *fitz.Flow) error {
			charged := flow.Step(ctx, "charge", func(ctx context.Context) (err error) {
				x.note("in", pathOf(ctx))
				err, outcomes = outcomes[0], outcomes[1:]
				return err
			}, nil)
			return errors.Join(charged, ignore(flow.Now(ctx)), ignore(flow.Patched(ctx, "p")), flow.Sleep(ctx, "nap", time.Hour))
		})
		const begins, ends = "a begins run; b begins run; c begins run", "c ends <nil>; b ends <nil>; a ends <nil>"
		x.want(r, "completed 0", "", begins,
			"a begins charge 1; b begins charge 1; c begins charge 1", "in abcabc",
			"c ends declined; b ends declined; a ends declined",
			"a begins charge 2; b begins charge 2; c begins charge 2", "in abcabc", ends,
			ends, begins, ends)
	})
}

// pathLog passes on the hookPath of each error's context.
type pathLog struct {
	slog.Handler
	paths chan string
}

func (pathLog) Enabled(_ context.Context, level slog.Level) bool { return level == slog.LevelError }

func (l pathLog) Handle(ctx context.Context, _ slog.Record) error {
	l.paths <- fmt.Sprint(pathOf(ctx), " ", ctx.Err())
	return nil
}

//
func TestFailureIsLoggedInTheHandlersContext(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		log := pathLog{slog.DiscardHandler, make(chan string, 2)}
		client := connect(x, x.broker, fitz.WithLogger(slog.New(log)), fitz.WithHooks(x.noting("a")))
		consume(x.T, client, nil, func(context.Context, *fitz.QueueMessage) error { return errDeclined })
		synctest.Wait()
		if got := <-log.paths; got != "a <nil>" {
			x.Errorf("the record's context has %q", got)
		}
	})
}
