package flow

import "slices"

// This file follows the signals for which no handler has asked, so that a completion can report them. They are
// not stored. Each is a step, which the limits of the index count.

// stepNames has the names of some steps, by job.
type stepNames map[uint64][]string

func (names stepNames) remove(id uint64, step string) {
	switch at := slices.Index(names[id], step); {
	case at < 0:
	case len(names[id]) == 1:
		delete(names, id)
	default:
		names[id] = slices.Delete(names[id], at, at+1)
	}
}

// NoteUntaken follows a signal to a step for which its job does not wait.
func (x *Index) NoteUntaken(id uint64, step string) { x.untaken[id] = append(x.untaken[id], step) }

// noteLoadedSignal follows a signal's row, which does not say whether a handler has taken it.
func (x *Index) noteLoadedSignal(id uint64, step string) {
	if !slices.Contains(x.loadedSignals[id], step) {
		x.loadedSignals[id] = append(x.loadedSignals[id], step)
	}
}

// Untaken returns the steps of a job that are known to have such a signal. The caller must not change them.
func (x *Index) Untaken(id uint64) []string { return x.untaken[id] }

// MayBeUntaken returns those steps, and the signals for which no handler has asked since they were loaded.
func (x *Index) MayBeUntaken(id uint64) []string {
	return slices.Concat(x.untaken[id], x.loadedSignals[id])
}

// Take follows a handler's request for any step.
func (x *Index) Take(id uint64, step string) {
	x.untaken.remove(id, step)
	x.loadedSignals.remove(id, step)
}
