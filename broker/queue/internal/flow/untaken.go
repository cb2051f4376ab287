package flow

import "slices"

// This file follows the signals for which no handler has asked, so that a completion can report them. They are
// not stored. Each is a step, which the limits of the index count.

// NoteUntaken follows a signal to a step for which its job does not wait.
func (x *Index) NoteUntaken(id uint64, step string) { x.untaken[id] = append(x.untaken[id], step) }

// Untaken returns the steps of a job that have such a signal. The caller must not change them.
func (x *Index) Untaken(id uint64) []string { return x.untaken[id] }

// Take follows a handler's request for any step.
func (x *Index) Take(id uint64, step string) {
	switch at := slices.Index(x.untaken[id], step); {
	case at < 0:
	case len(x.untaken[id]) == 1:
		delete(x.untaken, id)
	default:
		x.untaken[id] = slices.Delete(x.untaken[id], at, at+1)
	}
}
