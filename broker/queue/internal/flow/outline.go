package flow

import (
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has what keep_history needs of a job's steps before they are deleted.

// Outline describes the listed steps of a job that is being removed. The children of one that has not completed are about
// to be cancelled. n may be nil.
func (x *Index) Outline(n *Node, listed []*Step) (outline rows.Outline) {
	for _, s := range listed {
		o := rows.OutlinedStep{Name: s.Name, Awaited: s.Awaited()}
		o.State, o.TimedOut = s.State(x.clock().Now())
		for _, member := range s.jobs {
			end := member.end
			if end == unfinished && s.EndsChildren() {
				end = wire.QueueJobStateCancelled
			}
			o.Jobs = append(o.Jobs, end)
		}
		outline = append(outline, o)
	}
	return outline
}

// Spent reports whether no record needs the job's steps: it keeps none, or has its copies. No row says so, and after a
// start it is false.
func (n *Node) Spent() bool { return n.spent }

// MarkSpent makes Spent true. n may be nil.
func (n *Node) MarkSpent() {
	if n != nil {
		n.spent = true
	}
}

// RepeatChore brings back a node's chore that was taken and not carried out.
func (x *Index) RepeatChore(n *Node) { x.review(n) }
