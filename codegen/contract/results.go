package contract

import (
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/codegen/findings"
)

// SenderKeepsResults reports whether a service awaits the entry's results although its policy does
// not say how long they stay. A result then outlasts a restart only if the job's sender asked for it.
func (e *Entry) SenderKeepsResults() bool {
	return e.resultIsAwaited() && !e.keepFinished().Given
}

func (e *Entry) resultIsAwaited() bool { return e.Result != nil && e.awaited }

// keepFinished returns that setting of the entry's policy, or the zero value without a policy.
func (e *Entry) keepFinished() Setting {
	if e.Policy != nil {
		for _, s := range e.Policy.All {
			if s.Name == "keep_finished" {
				return s
			}
		}
	}
	return Setting{}
}

// Warnings returns the settings that are valid but do not do what they seem to, in the order of the file.
func (c *Contract) Warnings() findings.List {
	var found findings.List
	for _, e := range c.Entries {
		keep := e.keepFinished()
		if !keep.Given || keep.Value != 0 || e.Kind == Consumer && e.resultIsAwaited() { // RESULT_NOT_KEPT asks for it
			continue
		}
		problem, fix := "keep_finished: 0s does nothing, because zero is a policy's default", "remove it"
		if e.Kind == Queue && e.Result != nil {
			const stillKept = "a handle's send still keeps each result for a day"
			problem += ", and " + stillKept
			fix = "to store no result, send the job with a keep_finished of zero"
			if e.awaited && slices.ContainsFunc(c.Schedules, func(s *Schedule) bool { return s.To == e }) {
				problem = "keep_finished: 0s does nothing except for the jobs of schedules, and " + stillKept
			}
		}
		found.Add(keep.Pos, "KEEP_FINISHED_ZERO", problem, fix)
	}
	return found.Sorted()
}

// checkConsumerResults reports consumers whose results nothing keeps, since their jobs have no sender.
func (r *reader) checkConsumerResults() {
	for _, e := range r.contract.Entries {
		if e.Kind == Consumer && e.SenderKeepsResults() {
			r.found.Add(e.Pos, "RESULT_NOT_KEPT",
				fmt.Sprintf("a service awaits the results of %.60q, but only a policy can store a consumer's results", e.Name),
				"add policy: {keep_finished: 24h}, or 0s to store none")
		}
	}
}
