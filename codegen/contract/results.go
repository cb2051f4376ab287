package contract

import (
	"github.com/fitzwire/fitz/codegen/findings"
)

// SenderKeepsResults reports whether a service awaits the entry's results although its policy does
// not say how long they stay. The job's sender then asks for a record, which the broker does not delete
// early to make room.
func (e *Entry) SenderKeepsResults() bool {
	return e.Result != nil && e.awaited && !e.keepFinished().Given
}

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
		if !keep.Given || keep.Value != 0 {
			continue
		}
		problem, fix := "keep_finished: 0s does nothing, because zero is a policy's default", "remove it"
		if e.Result != nil {
			problem += ", and each result is still kept for a day"
		}
		if e.Result != nil && e.Kind == Queue {
			fix = "to store no result, send the job with a keep_finished of zero"
		}
		found.Add(keep.Pos, "KEEP_FINISHED_ZERO", problem, fix)
	}
	return found.Sorted()
}
