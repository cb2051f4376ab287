package fitz

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Send stores a message in a queue. Its result is the message's ID.
func (c *Commit) Send(route string, entry QueueEntry) *Commit { return c.SendWith(route, entry, nil) }

// CommitSendOptions are the options of Commit.SendWith. Nil and the zero value mean the defaults.
type CommitSendOptions struct {
	// After lists earlier sends of the commit by their index among all its parts, from 0. They become the job's step
	// "after", and the job is not delivered until they have completed. They must have the same Parent as this job.
	After []int
	// Parent makes the job a child, as in SendOptions. Sends with an equal parent form one step.
	Parent *QueueParent
	// AllowFailure lets dead and cancelled jobs count as ended, in the steps of After and Parent. By default such a job
	// makes a dead letter of the job that waits for it.
	AllowFailure bool
}

// SendWith is Send for a job that is part of a flow. Neither that job nor one that After names may have a unique key.
func (c *Commit) SendWith(route string, entry QueueEntry, o *CommitSendOptions) *Commit {
	e := encoder{op: &sdk.QueueEnqueueOperation, route: route}
	encoded := entry.encode(&e)
	part := wire.CommitPart{Kind: wire.CommitPartKindSend, Send: sdk.SendPart(&encoded)}
	part.Send.Route = route
	flowErr := setFlow(&part.Send, o)
	return c.add(part, cmp.Or(e.op.Check(route), errors.Unwrap(e.err), checkLaterFields(encoded), flowErr))
}

// setFlow copies the options to a part, and reports those that cannot be encoded. The broker checks
// the rules between parts.
func setFlow(send *wire.CommitPartSend, o *CommitSendOptions) error {
	if o == nil {
		return nil
	}
	for _, index := range o.After {
		if index < 0 || index >= bounds.CommitPartsMax {
			return fmt.Errorf("after must name earlier sends by their index among the parts, not %d", index)
		}
		send.After, send.HasAfter = append(send.After, uint32(index)), true
	}
	send.AllowFailure, send.HasAllowFailure = o.AllowFailure, o.AllowFailure
	if p := o.Parent; p != nil {
		send.Parent, send.HasParent = wire.CommitParent{Route: p.Route, ID: p.ID, Step: p.Step}, true
	}
	bare := wire.CommitPart{Kind: wire.CommitPartKindSend, Send: *send} // a part's own encoding lacks these fields
	bare.Send.Body = nil
	_, err := (&wire.CommitApplyRequest{Parts: []wire.CommitPart{bare}}).AppendValue(nil)
	return err
}
