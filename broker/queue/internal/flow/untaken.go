package flow

import (
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
)

// This file follows which signals a handler has asked for. A signal's latest mark in the journal says so. One that
// an older format has stored has none. A nil batch keeps a mark in memory only, as such a format requires.

// MarkSignal records whether a new signal is taken, which it is if its job waits for it.
func (x *Index) MarkSignal(batch *store.Batch, j *backlog.Job, step string) {
	switch {
	case j.Awaits() == step:
		x.addNote(batch, j, rows.Note{Kind: rows.Taken, Step: []byte(step)})
	case batch != nil:
		x.addNote(batch, j, rows.Note{Kind: rows.Untaken, Step: []byte(step)})
	}
}

// Take follows a handler's request for any step.
func (x *Index) Take(batch *store.Batch, j *backlog.Job, name string) {
	if s := x.nodes[j.ID].Step(name); s == nil || !s.signal {
		return
	}
	taken := false
	for n := range x.journals[j.ID].notes {
		if !n.Kind.IsEntry() && string(n.Step) == name {
			taken = n.Kind == rows.Taken
		}
	}
	if !taken {
		x.addNote(batch, j, rows.Note{Kind: rows.Taken, Step: []byte(name)})
	}
}

// Marks has the latest mark of each of a job's signals.
type Marks map[string]rows.NoteKind

// Marks returns those of a job.
func (x *Index) Marks(id uint64) (marks Marks) {
	for n := range x.journals[id].notes {
		if n.Kind.IsEntry() {
			continue
		}
		if marks == nil {
			marks = Marks{}
		}
		marks[string(n.Step)] = n.Kind
	}
	return marks
}

// MayBeUntaken reports whether the step has a signal for which no handler is known to have asked.
func (m Marks) MayBeUntaken(s *Step) bool { return s.signal && m[s.Name] != rows.Taken }

// Untaken returns the steps of a job that are known to have an untaken signal, oldest first.
func (x *Index) Untaken(id uint64) (names []string) {
	marks := x.Marks(id)
	if marks == nil {
		return nil
	}
	for _, s := range x.nodes[id].Steps() {
		if s.signal && marks[s.Name] == rows.Untaken {
			names = append(names, s.Name)
		}
	}
	return names
}
