package flow

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A reminder is a fact about a job that no step's row holds. It is stored as a mark in the journal whose name is its
// kind and a digest, and so that of no step.
type reminder string

type reminderKind string

const (
	signalKey    reminderKind = "\x00k" // an earlier generation has taken a signal with this name and key
	endedWait    reminderKind = "\x00w" // an earlier generation has waited for this step
	listedInAny  reminderKind = "\x00a" // a wait for one of several steps has named this one
	earlierSend  reminderKind = "\x00s" // the previous generation has called this step, and stored no value
	shieldedStep reminderKind = "\x00p" // a graceful cancel spares this step
)

func (k reminderKind) of(parts ...string) reminder {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return reminder(string(k) + hex.EncodeToString(sum[:10]))
}

func (x *Index) remembers(id uint64, r reminder) bool {
	return x.journals[id].has(string(r), rows.Taken)
}

// remind adds a reminder, unless the job has it. A nil batch stands for a data format without reminders.
func (x *Index) remind(batch *store.Batch, j *backlog.Job, r reminder) {
	if batch != nil && !x.remembers(j.ID, r) {
		x.addReminder(batch, j, r)
	}
}

func (x *Index) addReminder(batch *store.Batch, j *backlog.Job, r reminder) {
	x.addNote(batch, j, rows.Note{Kind: rows.Taken, Step: []byte(r)})
}

// as returns the reminder of another kind about the same name.
func (r reminder) as(kind reminderKind) reminder { return reminder(kind) + r[len(kind):] }

// reminders returns the job's reminders of one kind, oldest first.
func (x *Index) reminders(id uint64, kind reminderKind) (all []reminder) {
	for n := range x.journals[id].notes {
		if n.Kind == rows.Taken && bytes.HasPrefix(n.Step, []byte(kind)) {
			all = append(all, reminder(n.Step))
		}
	}
	return all
}

// withEarlier puts the job's newest reminders of a kind before some new ones, as long as all are at most limit.
func (x *Index) withEarlier(id uint64, kind reminderKind, added []reminder, limit int) []reminder {
	earlier := slices.DeleteFunc(x.reminders(id, kind), func(r reminder) bool { return slices.Contains(added, r) })
	surplus := min(max(len(earlier)+len(added)-limit, 0), len(earlier))
	return append(earlier[surplus:], added...)
}

// NoteAny remembers the names for which a step begins to wait, because its row drops them when it ends.
func (x *Index) NoteAny(batch *store.Batch, j *backlog.Job, names []string) {
	for _, name := range names {
		x.remind(batch, j, listedInAny.of(name))
	}
}

// WaitHasEnded reports whether a job has stopped waiting for a step that it does not have: as one of several, or
// before a restart.
func (x *Index) WaitHasEnded(id uint64, name string, now clock.Instant) bool {
	if n := x.nodes[id]; n != nil {
		for _, s := range slices.Backward(n.steps) { // a packed step waits for no others
			if slices.Contains(s.Links().Any, name) {
				state, _ := s.State(now)
				return state == wire.QueueStepStateDone
			}
		}
	}
	return x.remembers(id, listedInAny.of(name)) || x.remembers(id, endedWait.of(name))
}
