package flow

import (
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
)

// This file has what outlasts a flow's steps when it restarts, or when a successor takes its place.

// Carryover is what a flow leaves to its next generation.
type Carryover struct {
	Signals   []LeftSignal // untaken, oldest first
	reminders []reminder
}

// LeftSignal is an untaken signal with its present step.
type LeftSignal struct {
	Signal
	Step *Step
	// Unread says that only the store has the value, and the caller must fill it in.
	Unread bool
}

// Carryover returns a job's untaken signals, the keys of the others, and the names for which it has waited. Of the keys
// and names that it has inherited, it adds the newest up to limit.
func (x *Index) Carryover(id uint64, limit int) (l Carryover) {
	if x.journals[id] == nil {
		return l
	}
	marks, steps := x.Marks(id), x.nodes[id].Steps()
	var keys, waits []reminder
	for _, listed := range x.reminders(id, listedInAny) {
		waits = append(waits, listed.as(endedWait))
	}
	for _, s := range steps {
		if !s.HasJobs() && (s.DeadlineMs != 0 || s.signal && marks[s.Name] == rows.Taken) {
			waits = append(waits, endedWait.of(s.Name))
		}
	}
	for _, s := range steps {
		switch key := s.Links().Key; {
		case !s.signal:
		case marks[s.Name] == rows.Untaken && !(s.exact && x.remembers(id, listedInAny.of(s.Name))):
			value, unsynced := x.unsyncedSignals[s]
			l.Signals = append(l.Signals, LeftSignal{Signal{Value: value, Key: key, Exact: s.exact}, s, !unsynced})
		case key != "" && s.exact:
			keys = append(keys, signalKey.of(s.Name, key))
		case key != "":
			keys = append(keys, signalKey.of(signalName(s.Name), key))
		}
	}
	l.reminders = append(x.withEarlier(id, signalKey, keys, limit), x.withEarlier(id, endedWait, waits, limit)...)
	return l
}

// signalName returns the name with which the signal of a step was sent, which is "paid" for "paid#2".
func signalName(step string) string {
	name, use, counted := strings.CutLast(step, "#")
	if n, _ := strconv.Atoi(use); counted && name != "" && n >= 2 && use == strconv.Itoa(n) {
		return name
	}
	return step
}

// Inherit gives a carryover to a job without steps. Publish must follow for the steps that it returns.
func (x *Index) Inherit(batch *store.Batch, j *backlog.Job, l Carryover) (written []*Step) {
	for _, r := range l.reminders {
		x.addReminder(batch, j, r)
	}
	used := map[string]bool{}
	for _, signal := range l.Signals {
		if signal.Exact {
			used[signal.Step.Name] = true
		}
	}
	for _, signal := range l.Signals {
		name := signal.Step.Name
		if !signal.Exact {
			name = signalName(signal.Step.Name)
			for use := 2; used[name]; use++ {
				name = signalName(signal.Step.Name) + "#" + strconv.Itoa(use)
			}
			used[name] = true
		}
		x.MarkSignal(batch, j, name)
		written = append(written, x.SetSignal(batch, j, name, signal.Signal))
	}
	return written
}

// Restart gives a reserved job the size of its new body, and replaces its steps and its journal with its carryover.
func (x *Index) Restart(batch *store.Batch, j *backlog.Job, size uint16, l Carryover) (written []*Step) {
	n := x.nodes[j.ID]
	for note := range x.journals[j.ID].notes {
		if s := n.Step(string(note.Step)); note.Kind == rows.Call && !(s != nil && s.HasValue) {
			l.reminders = append(l.reminders, earlierSend.of(string(note.Step)))
		}
	}
	x.hold(n, childAmount(j).Times(-1))
	j.Restart(size)
	x.hold(n, childAmount(j))
	*batch = x.eraseJournal(*batch, j)
	for _, s := range slices.Backward(n.Steps()) {
		x.DeleteStep(batch, s)
	}
	return x.Inherit(batch, j, l)
}

// MayBeStaleSend reports whether children for a new step may come from a run before the job's last restart.
func (x *Index) MayBeStaleSend(id uint64, step string) bool {
	return x.journals[id] != nil && !x.HasCall(id, step) && x.remembers(id, earlierSend.of(step))
}

// StepForSignal returns the name of the step that takes a signal, or of the one that has taken it with the same key. That
// one is gone if the flow has restarted since.
func (x *Index) StepForSignal(id uint64, name, key string, exact bool) (step string, duplicate bool) {
	if key != "" && x.remembers(id, signalKey.of(name, key)) {
		return name, true
	}
	if !exact {
		return x.nodes[id].NextSignal(name, key)
	}
	s := x.nodes[id].Step(name)
	return name, key != "" && s != nil && s.Links().Key == key
}
