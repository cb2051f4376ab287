package rows

import (
	"slices"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Outline is the first row of a finished job in store.QueueKeptSteps. It lists the job's steps in the order of STEPS,
// with what only memory knew of them when the job ended. The other rows are unchanged copies of the steps' rows.
//
// Each entry has the name, the state, the bits TimedOut and Awaited, and a string with a byte for each of Jobs.
type Outline []OutlinedStep

// OutlinedStep is an entry of an Outline.
type OutlinedStep struct {
	Name              string
	State             wire.QueueStepState
	TimedOut, Awaited bool
	Jobs              []wire.QueueJobState // how each had ended; unknown if it had not
}

// OutlineKey returns the key of a job's outline. Its kept steps are between that and the next id's.
func OutlineKey(family uint32, path string, id uint64) []byte {
	return store.QueueKeptSteps.At(family, path, id)
}

// KeptKey returns the key of the copy of the step's row.
func (r StepRef) KeptKey(family uint32) []byte {
	return append(OutlineKey(family, r.Path, r.ID), r.Name...)
}

// Index returns the position of the step with a name, or -1.
func (o Outline) Index(name string) int {
	return slices.IndexFunc(o, func(s OutlinedStep) bool { return s.Name == name })
}

// Encode returns the row's value.
func (o Outline) Encode() (row []byte) {
	for _, s := range o {
		row = appendString(row, s.Name)
		row = store.AppendNumbers(row, uint64(s.State), flag(s.TimedOut)|flag(s.Awaited)<<1, uint64(len(s.Jobs)))
		for _, state := range s.Jobs {
			row = append(row, byte(state))
		}
	}
	return row
}

// DecodeOutline undoes Encode.
func DecodeOutline(rest []byte) (o Outline, ok bool) {
	for len(rest) > 0 {
		var s OutlinedStep
		var state, bits uint64
		var jobs string
		s.Name, rest, _ = cutString(rest)
		rest, _ = store.ReadNumbers(rest, &state, &bits)
		jobs, rest, ok = cutString(rest) // which fails after any earlier failure
		for _, end := range []byte(jobs) {
			s.Jobs, ok = append(s.Jobs, wire.QueueJobState(end)), ok && end <= byte(wire.QueueJobStateCancelled)
		}
		if !ok || !ValidStepName(s.Name) || state > uint64(wire.QueueStepStateBroken) || bits > 3 {
			return nil, false
		}
		s.State, s.TimedOut, s.Awaited = wire.QueueStepState(state), bits&1 != 0, bits&2 != 0
		o = append(o, s)
	}
	return o, len(o) > 0
}

// Matches reports whether a row can be that of the step.
func (s *OutlinedStep) Matches(row *Step) bool { return len(row.Jobs) == len(s.Jobs) }

// Describe returns the step as STEPS lists it, without its value and its failure. Nothing can change it, so it is closed
// if it is done.
func (s *OutlinedStep) Describe(row *Step) wire.QueueStep {
	done, doneAt := s.State == wire.QueueStepStateDone, DoneAt(row.DoneMs, row.DeadlineMs, s.TimedOut)
	step := wire.QueueStep{
		Name: s.Name, State: s.State, TimedOut: s.TimedOut, Awaited: s.Awaited, AllowFailure: row.AllowFailure,
		Jobs: uint32(len(s.Jobs)), Deadline: uint64(row.DeadlineMs), HasDeadline: row.DeadlineMs != 0,
		HasValue: row.HasValue, Closed: done, HasClosed: done, HasFailure: row.Failed,
		Any: row.Links.Any, HasAny: len(row.Links.Any) > 0,
		CreatedAt: uint64(row.CreatedMs), HasCreatedAt: true, DoneAt: doneAt, HasDoneAt: doneAt != 0,
	}
	for _, end := range s.Jobs {
		switch end {
		case wire.QueueJobStateCompleted:
			step.Completed++
		case wire.QueueJobStateDead, wire.QueueJobStateCancelled:
			step.Failed++
		}
	}
	return step
}
