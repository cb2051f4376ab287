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
	Branches, Then    [][]op
	Attempts, Limit   int
	Added, Block      bool
	Shield            bool
	ViaShielded       bool  `json:"via_shielded"`
	UntilMs           int64 `json:"until_ms"`
	TimeoutMs         int64 `json:"timeout_ms"`
	CancelAfterMs     int64 `json:"cancel_after_ms"`
	Rethrow, Stubborn bool
	AllowFailure      bool `json:"allow_failure"`
	ForgetParent      bool `json:"forget_parent"`
	OneByOne          bool `json:"one_by_one"`
}

func (o op) timeout() time.Duration { return time.Duration(o.TimeoutMs) * time.Millisecond }

func (o op) until() time.Time { return time.UnixMilli(o.UntilMs) }

// run is one run of a handler, or one of its branches.
type run struct {
	world   world
	queue   *fitz.QueueClient
	message *fitz.QueueMessage
	flow    *fitz.Flow
	trace   []string
}

func (r *run) note(entries ...string) { r.trace = append(r.trace, entries...) }

// flowOf returns the flow on which an op makes its call.
func (r *run) flowOf(o op) *fitz.Flow {
	if o.ViaShielded {
		return r.flow.Shielded()
	}
	return r.flow
}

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
	case "guard":
		return r.guard(ctx, o)
	case "restart":
		return r.flow.Restart(ctx, o.Name)
	case "now":
		return r.now(ctx)
	case "all":
		return r.concurrently(ctx, o)
	case "race":
		return r.race(ctx, o)
	case "pause":
		return pause(ctx, o)
	case "patched":
		return r.patched(ctx, o)
	case "removed":
		r.flow.Removed(o.Name)
		return nil
	case "sleep":
		return r.sleep(ctx, o)
	case "wait":
		signal, err := r.wait(ctx, o)
		return r.noteSignal(o.Name, signal, err)
	case "first":
		signal, err := r.first(ctx, o)
		return r.noteSignal("first", signal, err)
	case "send":
		return r.send(ctx, o)
	case "results":
		return r.results(ctx, o.Name)
	}
	return fmt.Errorf("the worker has no op %q", o.Op)
}

func (r *run) now(ctx context.Context) error {
	now, err := r.flow.Now(ctx)
	if err == nil {
		r.note(fmt.Sprint("now=", now.UnixMilli()))
	}
	return err
}

func (r *run) sleep(ctx context.Context, o op) error {
	if o.UntilMs != 0 {
		return r.flowOf(o).SleepUntil(ctx, o.Name, o.until())
	}
	return r.flowOf(o).Sleep(ctx, o.Name, o.timeout())
}

func (r *run) wait(ctx context.Context, o op) (*fitz.FlowSignal[string], error) {
	if o.UntilMs != 0 {
		return fitz.WaitUntil[string](ctx, r.flowOf(o), o.Name, o.until())
	}
	return fitz.Wait[string](ctx, r.flowOf(o), o.Name, o.timeout())
}

func (r *run) first(ctx context.Context, o op) (*fitz.FlowSignal[string], error) {
	if o.UntilMs != 0 {
		return fitz.FirstUntil[string](ctx, r.flowOf(o), o.Names, o.until())
	}
	return fitz.First[string](ctx, r.flowOf(o), o.Names, o.timeout())
}

func pause(ctx context.Context, o op) error {
	if o.Block {
		time.Sleep(o.timeout())
		return nil
	}
	select {
	case <-time.After(o.timeout()):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (r *run) patched(ctx context.Context, o op) error {
	patched, err := r.flow.Patched(ctx, o.Name)
	if err != nil {
		return err
	}
	if !patched {
		r.note(o.Name + " unpatched")
		return nil
	}
	r.note(o.Name + " patched")
	return r.all(ctx, o.Body)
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
	limited := ctx
	if o.CancelAfterMs > 0 {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, time.Duration(o.CancelAfterMs)*time.Millisecond)
		defer cancel()
	}
	before := r.fork()
	work := func(ctx context.Context) (string, error) { return before.fork().work(ctx, o) }
	options := &fitz.StepOptions{Attempts: o.Attempts, Timeout: o.timeout(), Added: o.Added, Shield: o.Shield}
	value, err := fitz.Step(limited, r.flowOf(o), o.Name, work, options)
	if o.CancelAfterMs > 0 && errors.Is(err, context.DeadlineExceeded) {
		r.note(o.Name + "=cancelled")
		return r.all(ctx, o.Catch)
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
	case errors.Is(err, context.Canceled): // the branch has lost a race
		return err
	case !ok:
		r.note("caught other")
	case failed.StillRunning:
		r.note("caught " + failed.Step + ": still running")
	case failed.TimedOut:
		r.note("caught " + failed.Step + ": timed out")
	default:
		r.note("caught " + failed.Step + ": " + failed.Reason)
	}
	return r.catch(ctx, o, err)
}

func (r *run) guard(ctx context.Context, o op) error {
	err := r.all(ctx, o.Body)
	if !isCancel(err) {
		return err
	}
	r.note("cancelled")
	return r.catch(ctx, o, err)
}

func isCancel(err error) bool {
	_, cancelled := errors.AsType[*fitz.FlowCancelled](err)
	return cancelled
}

// catch runs the ops that follow an error.
func (r *run) catch(ctx context.Context, o op, err error) error {
	if caught := r.all(ctx, o.Catch); caught != nil || !o.Rethrow {
		return caught
	}
	return err
}

// branch returns the run of a branch, whose method own runs its ops.
func (r *run) branch(i int) *run {
	branch := r.fork()
	branch.note(fmt.Sprint("branch ", i))
	return branch
}

// own runs ops, and returns the entries that they have appended.
func (r *run) own(ctx context.Context, ops []op) ([]string, error) {
	inherited := len(r.trace)
	err := r.all(ctx, ops)
	return r.trace[inherited:], err
}

// race continues with the branch that ends first, and cancels the others.
func (r *run) race(ctx context.Context, o op) error {
	type ending struct {
		index int
		own   []string
		err   error
	}
	racing, cancel := context.WithCancel(ctx)
	endings := make(chan ending, len(o.Branches))
	for i, ops := range o.Branches {
		branch := r.branch(i)
		go func() {
			own, err := branch.own(racing, ops)
			endings <- ending{i, own, err}
		}()
	}
	winner := <-endings
	cancel()
	if winner.err != nil {
		return winner.err
	}
	r.note(fmt.Sprint("won ", winner.index))
	r.note(winner.own...)
	if winner.index < len(o.Then) {
		return r.all(ctx, o.Then[winner.index])
	}
	return nil
}

// concurrently runs all branches to their end, and returns the error of the first in their order that has one.
// A graceful cancel takes precedence.
func (r *run) concurrently(ctx context.Context, o op) error {
	own, errs := make([][]string, len(o.Branches)), make([]error, len(o.Branches))
	slots := make(chan struct{}, cmp.Or(o.Limit, len(o.Branches)))
	var running sync.WaitGroup
	for i, ops := range o.Branches {
		branch := r.branch(i)
		running.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			own[i], errs[i] = branch.own(ctx, ops)
		})
	}
	running.Wait()
	if i := slices.IndexFunc(errs, isCancel); i >= 0 {
		return errs[i]
	}
	err := cmp.Or(errs...)
	if err == nil {
		r.note(slices.Concat(own...)...)
	}
	return err
}

func (r *run) send(ctx context.Context, o op) error {
	return r.flowOf(o).Send(ctx, o.Name, func(ctx context.Context, parent *fitz.QueueParent) error {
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
