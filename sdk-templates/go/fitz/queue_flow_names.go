package fitz

import (
	"fmt"
	"strconv"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

// flowNames gives the calls of one run their steps. A method that returns a sentence has rejected the call.
type flowNames struct {
	uses  map[string]nameUses
	taken map[string]bool // steps
}

// nameUses is what a run has done with one name.
type nameUses struct {
	count     int
	elsewhere bool   // it was used outside the goroutine that opened the flow
	running   bool   // its step or send has not returned
	sent      string // the step of its last send
	waited    bool   // a wait has taken that step

	waitRemoved bool // Removed has taken it instead, so its children may not have ended
	removedOpen bool // Removed has counted a step that is not closed

	// A name is for steps or for waits, because an early signal would otherwise become a step's value.
	forStep, forWait bool
}

// next returns the step of a name's next use.
func (n *flowNames) next(name string, inOpener bool) (step, sentence string) {
	uses := n.uses[name]
	step = name
	if uses.count > 0 {
		step += "#" + strconv.Itoa(uses.count+1)
	}
	switch {
	case name == "" || len(step) > bounds.QueueStepNameBytesMax:
		return "", fmt.Sprintf("needs a name of 1 to %d bytes (queue_step_name_bytes_max), not %d",
			bounds.QueueStepNameBytesMax, len(step))
	case uses.count > 0 && (uses.elsewhere || !inOpener):
		return "", sdk.MessageFlowUnorderedRepeat
	case n.taken[step]:
		return "", sdk.MessageFlowNameTaken
	}
	return step, ""
}

// use counts a use of a name, and returns its step.
func (n *flowNames) use(name string, inOpener bool) (step, sentence string) {
	step, sentence = n.next(name, inOpener)
	if sentence != "" {
		return "", sentence
	}
	n.change(name, func(uses *nameUses) { uses.count, uses.elsewhere = uses.count+1, !inOpener })
	n.taken[step] = true
	return step, ""
}

func (n *flowNames) change(name string, f func(*nameUses)) {
	if n.uses == nil {
		n.uses, n.taken = map[string]nameUses{}, map[string]bool{}
	}
	uses := n.uses[name]
	f(&uses)
	n.uses[name] = uses
}

// beginStep is begin for a step.
func (n *flowNames) beginStep(name string, inOpener bool) (step, sentence string) {
	if n.uses[name].forWait {
		return "", sdk.MessageFlowOtherKind
	}
	n.change(name, func(uses *nameUses) { uses.forStep = true })
	return n.begin(name, inOpener)
}

// begin is use for a call that runs until finish.
func (n *flowNames) begin(name string, inOpener bool) (step, sentence string) {
	if n.uses[name].running {
		return "", sdk.MessageFlowRunningTwice
	}
	step, sentence = n.use(name, inOpener)
	if sentence == "" {
		n.change(name, func(uses *nameUses) { uses.running = true })
	}
	return step, sentence
}

// beginSend is begin for a send.
func (n *flowNames) beginSend(name string, inOpener bool) (step, sentence string) {
	if uses := n.uses[name]; !uses.running && uses.sent != "" && !uses.waited {
		return "", sdk.MessageFlowSentTwice
	}
	step, sentence = n.begin(name, inOpener)
	if sentence == "" {
		n.change(name, func(uses *nameUses) { uses.sent, uses.waited, uses.waitRemoved = step, false, false })
	}
	return step, sentence
}

// finish notes that a step or send has returned.
func (n *flowNames) finish(name string) {
	n.change(name, func(uses *nameUses) { uses.running = false })
}

// nextWait returns the step that a wait would take.
func (n *flowNames) nextWait(name string, inOpener bool) (step, sentence string) {
	n.change(name, func(uses *nameUses) { uses.forWait = true })
	switch uses := n.uses[name]; {
	case uses.forStep:
		return "", sdk.MessageFlowOtherKind
	case uses.sent == "":
		return n.next(name, inOpener)
	case uses.waited:
		return "", sdk.MessageFlowWaitedTwice
	default:
		return uses.sent, ""
	}
}

// takeWait returns the step of a wait: that of the name's send, or else its next use.
func (n *flowNames) takeWait(name string, inOpener bool) (step, sentence string) {
	step, sentence = n.nextWait(name, inOpener)
	if sentence == "" && n.uses[name].sent == "" {
		return n.use(name, inOpener)
	}
	n.change(name, func(uses *nameUses) { uses.waited = true })
	return step, sentence
}

// children returns the step of the send that a wait has taken.
func (n *flowNames) children(name string) (step, sentence string) {
	if uses := n.uses[name]; uses.waited && !uses.waitRemoved {
		return uses.sent, ""
	}
	return "", sdk.MessageFlowResultsTooEarly
}
