package driver

import (
	"context"
	"encoding/hex"
	"errors"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// runStep is a checkpoint, as a program that uses Receive writes it.
func runStep(ctx context.Context, d delivery, a *args) (result, error) {
	for step, err := range d.queue.Steps(ctx, d.Route, d.ID, &fitz.QueueStepsOptions{Name: a.Name}) {
		if err != nil {
			return nil, err
		}
		if step.Value != nil {
			return result{"bytes": hex.EncodeToString(step.Value), "ran": false}, nil
		}
	}
	if a.Fail != "" {
		return result{"ran": true, "failed": true}, nil
	}
	stored, err := d.queue.SetStep(ctx, d.Route, d.ID, a.Name, a.Bytes, nil)
	return result{"bytes": hex.EncodeToString(stored.Value), "ran": true}, err
}

func (d delivery) await(ctx context.Context, name string, timeout *time.Duration) (fitz.QueueAwaitedStep, error) {
	return d.queue.AwaitStep(ctx, d.Route, d.ID, d.ReservationToken(), name, &fitz.QueueAwaitStepOptions{Timeout: timeout})
}

func waitForStep(ctx context.Context, d delivery, a *args) (result, error) {
	var timeout *time.Duration
	if a.TimeoutMs != 0 {
		timeout = new(a.TimeoutMs.duration())
	}
	step, err := d.await(ctx, a.Name, timeout)
	if step.State != fitz.QueueAwaitStateDone {
		return unlessSuspended(step.State, err)
	}
	return result{"state": step.State, "bytes": hex.EncodeToString(step.Value)}, nil
}

func sleepInStep(ctx context.Context, d delivery, a *args) (result, error) {
	_, err := d.await(ctx, a.Name, new(a.DelayMs.duration()))
	return unlessSuspended(fitz.QueueAwaitStateDone, err)
}

// unlessSuspended returns the result of a wait that has ended in a state, or with an error.
func unlessSuspended(state fitz.QueueAwaitState, err error) (result, error) {
	if errors.Is(err, fitz.ErrJobSuspended) {
		return result{"state": "suspended"}, nil
	}
	return result{"state": state}, err
}

func stepResults(ctx context.Context, d delivery, a *args) (result, error) {
	items := []result{}
	for job, err := range d.Results(ctx, a.Name) {
		if err != nil {
			return nil, err
		}
		items = append(items, result{
			"route": job.Route, "message": job.ID, "state": job.State, "bytes": hex.EncodeToString(job.Result),
			"last_error": job.LastError,
		})
	}
	return result{"items": items}, nil
}

func sendChild(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	return askMessage(func(ctx context.Context, d delivery, a *args) (result, error) {
		parent := &fitz.QueueParent{Route: d.Route, ID: d.ID, Step: a.Name}
		options := &fitz.SendOptions{Parent: parent, AllowFailure: a.AllowFailure}
		id, err := x.Queue().Send(ctx, a.Route, a.Bytes, options)
		return result{"message": id}, err
	})(ctx, c)
}

// flowOptions returns the options of a commit's send.
func (a *args) flowOptions() *fitz.CommitSendOptions {
	o := &fitz.CommitSendOptions{After: a.After, AllowFailure: a.AllowFailure}
	if p := a.Parent; p != nil {
		o.Parent = &fitz.QueueParent{Route: p.Route, ID: uint64(p.Message), Step: p.Step}
	}
	return o
}
