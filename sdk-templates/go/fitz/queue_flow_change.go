package fitz

import (
	"context"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// patchAnswer is the result that all calls of Patched with one name share.
type patchAnswer struct {
	known   chan struct{} // closed when the other fields are set
	patched bool
	err     error
}

// Patched reports whether this job takes the code that a deploy has added here. It is false for a job that older code
// has already taken past this point, and true for all others. A job keeps its first answer, which is stored as the step
// "patch:NAME", so several places can ask with one name. It fails as Step does.
//
// When no job of the older code is left, replace the call with Removed("patch:NAME").
func (f *Flow) Patched(ctx context.Context, name string) (bool, error) {
	if name == "" {
		return false, f.reject("", "patched needs a name")
	}
	step := "patch:" + name
	var answer *patchAnswer
	var first, isNew bool
	_, err := f.admit(ctx, step, func(bool) string {
		answer = f.patches[name]
		if answer == nil {
			answer, first = &patchAnswer{known: make(chan struct{})}, true
			isNew = f.journal.entries[callKey{step, false}] != nil || !f.isReplaying()
			if f.patches == nil {
				f.patches = map[string]*patchAnswer{}
			}
			f.patches[name] = answer
		}
		return ""
	})
	if err != nil {
		return false, err
	}
	if first {
		defer close(answer.known)
		// The answer is shared, so the cancellation of one caller must not take it from the others.
		decide := func(*flowCall) (bool, error) { return isNew, nil }
		options := StepOptions{Added: !isNew, Shield: true}
		answer.patched, answer.err = storedAnswer(context.WithoutCancel(ctx), f, step, options, decide)
	} else {
		<-answer.known
	}
	return answer.patched, answer.err
}

// isReplaying reports whether an earlier run has got further than this one. Steps without an entry show that
// for a job which has no journal. The lock is held.
func (f *Flow) isReplaying() bool {
	if f.journal.unreached.all > 0 {
		return true
	}
	for name, step := range f.listed {
		begun := step.Closed || step.TimedOut || step.Jobs > 0
		if begun && !step.HasCall && !step.HasWaitCall && !f.names.taken[name] && name != afterStep {
			return true
		}
	}
	return false
}

// afterStep has the jobs that a commit's After names. It is done before the first run.
const afterStep = "after"

// Removed stands where a deploy has removed a call, so that jobs which have made that call continue. It counts as the
// next use of the name, and neither waits nor stores anything. Delete it when those jobs have ended.
//
// The name is that of a step, a wait or a sleep, "patch:NAME" for Patched, or "first:" and the smallest name for First.
// One call stands for a Send together with its wait, or for the wait alone if the Send remains.
//
// A later Wait or First for the same name is rejected if the removed call has no result, because that call would get
// its signal. An invalid use ends the flow, whose next call fails.
func (f *Flow) Removed(name string) {
	_, _ = f.admit(context.Background(), name, func(inOpener bool) string { // its error has ended the flow
		step, sentence := f.names.takeRemoved(name, inOpener, func(step string) bool { return f.listed[step].Closed })
		if sentence != "" {
			return sentence
		}
		for _, key := range []callKey{{step, false}, {step, true}} {
			f.journal.reach(key)
			f.journal.markFollowersDue(key)
		}
		f.order.progressAt = f.order.now()
		f.order.review()
		return ""
	})
}

// checkWaitAfterRemoved returns a sentence if the signal of a name would go to a step that Removed has taken.
func (n *flowNames) checkWaitAfterRemoved(name string) (sentence string) {
	if uses := n.uses[name]; uses.removedOpen && uses.sent == "" {
		return sdk.MessageFlowWaitAfterRemoved
	}
	return ""
}

// takeRemoved returns the step of a removed call: that of a send without a wait, or else the name's next use.
func (n *flowNames) takeRemoved(name string, inOpener bool, isClosed func(step string) bool) (step, sentence string) {
	if uses := n.uses[name]; uses.sent != "" && !uses.waited {
		n.change(name, func(uses *nameUses) { uses.waited, uses.waitRemoved = true, true })
		return uses.sent, ""
	}
	step, sentence = n.use(name, inOpener)
	if sentence == "" && !isClosed(step) {
		n.change(name, func(uses *nameUses) { uses.removedOpen = true })
	}
	return step, sentence
}
