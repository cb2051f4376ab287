package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// op is one statement of a flow's program.
type op struct {
	Op, Name          string
	Names, Children   []string
	Body, Catch       []op
	Branches          [][]op
	Attempts          int
	TimeoutMs         int64 `json:"timeout_ms"`
	CancelAfterMs     int64 `json:"cancel_after_ms"`
	Rethrow, Stubborn bool
	AllowFailure      bool `json:"allow_failure"`
	ForgetParent      bool `json:"forget_parent"`
	OneByOne          bool `json:"one_by_one"`
}

func (o op) timeout() time.Duration { return time.Duration(o.TimeoutMs) * time.Millisecond }

// run is one run of a handler, or one of its branches.
type run struct {
	world   world
	queue   *fitz.QueueClient
	message *fitz.QueueMessage
	flow    *fitz.Flow
	trace   []string
}

func (r *run) note(entries ...string) { r.trace = append(r.trace, entries...) }

// fork returns a copy for another goroutine.
func (r *run) fork() *run {
	forked := *r
	forked.trace = slices.Clone(r.trace)
	return &forked
}

func (r *run) all(ctx context.Context, ops []op) error {
	for _, o := range ops {
		if err := r.one(ctx, o); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) one(ctx context.Context, o op) error {
	switch o.Op {
	case "flow":
		return r.message.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error {
			r.flow = flow
			return r.all(ctx, o.Body)
		})
	case "step":
		return r.step(ctx, o)
	case "try":
		return r.try(ctx, o)
	case "all":
		return r.concurrently(ctx, o.Branches)
	case "sleep":
		return r.flow.Sleep(ctx, o.Name, o.timeout())
	case "wait":
		signal, err := fitz.Wait[string](ctx, r.flow, o.Name, o.timeout())
		return r.noteSignal(o.Name, signal, err)
	case "first":
		signal, err := fitz.First[string](ctx, r.flow, o.Names, o.timeout())
		return r.noteSignal("first", signal, err)
	case "send":
		return r.send(ctx, o)
	case "results":
		return r.results(ctx, o.Name)
	}
	return fmt.Errorf("the worker has no op %q", o.Op) // no test races in Go, where a race can change its winner
}

func (r *run) noteSignal(name string, signal *fitz.FlowSignal[string], err error) error {
	switch {
	case err != nil:
	case signal == nil:
		r.note(name + " timed out")
	default:
		r.note(signal.Name + "=" + signal.Value)
	}
	return err
}

func (r *run) step(ctx context.Context, o op) error {
	if o.CancelAfterMs > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Duration(o.CancelAfterMs)*time.Millisecond)
		defer cancel()
	}
	before := r.fork()
	work := func(ctx context.Context) (string, error) { return before.fork().work(ctx, o) }
	value, err := fitz.Step(ctx, r.flow, o.Name, work, &fitz.StepOptions{Attempts: o.Attempts, Timeout: o.timeout()})
	if o.CancelAfterMs > 0 && errors.Is(err, context.DeadlineExceeded) {
		value, err = "cancelled", nil
	}
	if err == nil {
		r.note(o.Name + "=" + value)
	}
	return err
}

// work is a step's function.
func (r *run) work(ctx context.Context, o op) (string, error) {
	if err := r.all(ctx, o.Body); err != nil {
		return "", err
	}
	if o.Stubborn {
		ctx = context.WithoutCancel(ctx)
	}
	a, err := r.world.ask(ctx, question{string(r.message.Body), o.Name, r.trace})
	switch {
	case err != nil || a.Error == "":
		return a.Value, err
	case a.Final:
		return "", fitz.Final(errors.New(a.Error))
	}
	return "", errors.New(a.Error)
}

func (r *run) try(ctx context.Context, o op) error {
	err := r.all(ctx, o.Body)
	switch failed, ok := errors.AsType[*fitz.StepFailed](err); {
	case err == nil:
		return nil
	case !ok:
		r.note("caught other")
	case failed.StillRunning:
		r.note("caught " + failed.Step + ": still running")
	case failed.TimedOut:
		r.note("caught " + failed.Step + ": timed out")
	default:
		r.note("caught " + failed.Step + ": " + failed.Reason)
	}
	if caught := r.all(ctx, o.Catch); caught != nil || !o.Rethrow {
		return caught
	}
	return err
}

// concurrently runs all branches to their end, and returns the error of the first in their order that has one.
func (r *run) concurrently(ctx context.Context, branches [][]op) error {
	own, errs := make([][]string, len(branches)), make([]error, len(branches))
	var running sync.WaitGroup
	for i, ops := range branches {
		branch := r.fork()
		branch.note(fmt.Sprint("branch ", i))
		running.Go(func() {
			inherited := len(branch.trace)
			errs[i] = branch.all(ctx, ops)
			own[i] = branch.trace[inherited:]
		})
	}
	running.Wait()
	err := cmp.Or(errs...)
	if err == nil {
		r.note(slices.Concat(own...)...)
	}
	return err
}

func (r *run) send(ctx context.Context, o op) error {
	return r.flow.Send(ctx, o.Name, func(ctx context.Context, parent *fitz.QueueParent) error {
		if o.ForgetParent {
			return nil
		}
		var entries []fitz.QueueEntry
		for _, body := range o.Children {
			entries = append(entries, fitz.QueueEntry{Body: []byte(body)})
		}
		options := &fitz.SendManyOptions{Parent: parent, AllowFailure: o.AllowFailure}
		for ; o.OneByOne && len(entries) > 1; entries = entries[1:] {
			if _, err := r.queue.SendMany(ctx, "queue://flows/test/children", entries[:1], options); err != nil {
				return err
			}
		}
		_, err := r.queue.SendMany(ctx, "queue://flows/test/children", entries, options)
		return err
	})
}

func (r *run) results(ctx context.Context, name string) error {
	children, err := fitz.Results[string](ctx, r.flow, name)
	if err != nil {
		return err
	}
	var states []string
	for _, child := range children {
		states = append(states, string(child.State))
	}
	r.note(name + "=" + strings.Join(states, ","))
	return nil
}
