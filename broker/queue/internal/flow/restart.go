package flow

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
)

// This file has what outlasts a flow's steps when it restarts, or when a successor takes its place.
//
// What the next generation must know of deleted steps is a reminder: a mark in the journal whose name is a digest, and
// so that of no step. The next restart deletes it with the journal.

// Carryover is what a flow leaves to its next generation.
type Carryover struct {
	Signals   []LeftSignal // untaken, oldest first
	reminders []string
}

// LeftSignal is an untaken signal with its present step.
type LeftSignal struct {
	Signal
	Step *Step
	// Unread says that only the store has the value, and the caller must fill it in.
	Unread bool
}

func reminder(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return "\x00" + hex.EncodeToString(sum[:10])
}

func keyReminder(name, key string) string { return reminder("key", name, key) }
func sendReminder(step string) string     { return reminder("send", step) }

// Carryover returns a job's untaken signals, and the keys of the others.
func (x *Index) Carryover(id uint64) (l Carryover) {
	marks := x.Marks(id)
	if marks == nil {
		return l
	}
	for _, s := range x.nodes[id].Steps() {
		switch key := s.Links().Key; {
		case !s.signal:
		case marks[s.Name] == rows.Untaken && !s.exact:
			value, unsynced := x.unsyncedSignals[s]
			l.Signals = append(l.Signals, LeftSignal{Signal{Value: value, Key: key}, s, !unsynced})
		case key != "" && s.exact:
			l.reminders = append(l.reminders, keyReminder(s.Name, key))
		case key != "":
			l.reminders = append(l.reminders, keyReminder(signalName(s.Name), key))
		}
	}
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
	for _, name := range l.reminders {
		x.addNote(batch, j, rows.Note{Kind: rows.Taken, Step: []byte(name)})
	}
	uses := map[string]int{}
	for _, signal := range l.Signals {
		name := signalName(signal.Step.Name)
		uses[name]++
		if use := uses[name]; use > 1 {
			name += "#" + strconv.Itoa(use)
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
			l.reminders = append(l.reminders, sendReminder(string(note.Step)))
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
	n := x.journals[id]
	return n != nil && !x.HasCall(id, step) && n.has(sendReminder(step), rows.Taken)
}

// StepForSignal returns the name of the step that takes a signal, or of the one that has taken it with the same key. That
// one is gone if the flow has restarted since.
func (x *Index) StepForSignal(id uint64, name, key string, exact bool) (step string, duplicate bool) {
	if key != "" && x.journals[id].has(keyReminder(name, key), rows.Taken) {
		return name, true
	}
	if !exact {
		return x.nodes[id].NextSignal(name, key)
	}
	s := x.nodes[id].Step(name)
	return name, key != "" && s != nil && s.Links().Key == key
}
