package flow

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has the journals of jobs: the entries of their handlers' calls, and the marks of their signals
// . A journal is apart from the steps, in memory and in the store. So a note never rewrites a value, and a step
// that has only an entry is no Step. The write that removes a job deletes its journal.

// journal has a job's rows of store.QueueJournals as they are stored, in the order of their numbers. It is never empty.
type journal struct {
	queue   *usage
	pages   []page
	bare    int32 // how many steps have only entries,
	counted bool  // unless pages were loaded or rewritten since that was counted
}

type page struct {
	notes  rows.Notes // never changed in place, so a batch can share them
	number uint32
	stored bool // false while it has only marks that the data format does not allow
}

// pageBytes is the length from which a page takes no more notes.
const pageBytes = 1024

// What a journal, and each of its pages apart from the notes, counts for queue_index_bytes_max.
const journalCharge, pageCharge = 96, 48

func (p *page) charge() int64 { return pageCharge + int64(len(p.notes))*9/8 }

// notes yields all notes in the order of writing. l may be nil.
func (l *journal) notes(yield func(rows.Note) bool) {
	if l == nil {
		return
	}
	for _, p := range l.pages {
		for n := range p.notes.All() {
			if !yield(n) {
				return
			}
		}
	}
}

// has reports whether a step has a note of some kind. l may be nil.
func (l *journal) has(step string, kind rows.NoteKind) bool {
	if l == nil {
		return false
	}
	for _, p := range slices.Backward(l.pages) { // a handler mostly repeats its latest
		for n := range p.notes.All() {
			if n.Kind == kind && string(n.Step) == step {
				return true
			}
		}
	}
	return false
}

func (l *journal) find(number uint32) (at int, found bool) {
	return slices.BinarySearchFunc(l.pages, number, func(p page, number uint32) int { return cmp.Compare(p.number, number) })
}

// HasEntries reports whether a job's journal has an entry.
func (x *Index) HasEntries(id uint64) bool {
	for n := range x.journals[id].notes {
		if n.Kind.IsEntry() {
			return true
		}
	}
	return false
}

// HasCall reports whether a job's step has the entry that precedes its function.
func (x *Index) HasCall(id uint64, step string) bool { return x.journals[id].has(step, rows.Call) }

// HasWaitCall reports whether a job's step has the entry of a wait.
func (x *Index) HasWaitCall(id uint64, step string) bool {
	return x.journals[id].has(step, rows.WaitCall)
}

// AddEntry gives an entry to a job's step, unless that has one of the kind.
func (x *Index) AddEntry(
	batch *store.Batch, j *backlog.Job, step string, kind rows.NoteKind, call wire.QueueStepCallView,
) (added bool) {
	l := x.journals[j.ID]
	if l.has(step, kind) {
		return false
	}
	isNew := x.nodes[j.ID].Step(step) == nil && !l.hasEntry(step)
	x.addNote(batch, j, rows.Note{Kind: kind, Step: []byte(step), Call: call})
	if isNew {
		x.journals[j.ID].bare++
	}
	return true
}

// addNote appends a note to a job's journal. Without a batch, it is only in memory.
func (x *Index) addNote(batch *store.Batch, j *backlog.Job, n rows.Note) {
	var last page
	if l := x.journals[j.ID]; l != nil {
		last = l.pages[len(l.pages)-1]
	}
	if len(last.notes) >= pageBytes {
		last = page{number: last.number + 1}
	}
	row := rows.JournalPage{Path: j.Queue.Route.Path(), ID: j.ID, Number: last.number, Notes: last.notes.With(n)}
	if batch != nil {
		batch.Set(row.Key(x.family), row.Notes)
	}
	x.putPage(&row, batch != nil || last.stored)
}

// ForgetEntries deletes a job's entries and keeps its marks.
func (x *Index) ForgetEntries(batch *store.Batch, j *backlog.Job) { x.keepEntries(batch, j, 0) }

// ForgetEntriesAfter deletes the entries that were written after a handler had asked for a step. Those calls may
// depend on its result, which an operator replaces.
func (x *Index) ForgetEntriesAfter(batch *store.Batch, j *backlog.Job, step string) {
	notes, kept, untaken := 0, 0, false
	for n := range x.journals[j.ID].notes {
		notes++
		if string(n.Step) == step {
			kept, untaken = notes, n.Kind == rows.Untaken
		}
	}
	if !untaken {
		x.keepEntries(batch, j, kept)
	}
}

// keepEntries deletes a job's entries, apart from those among its first notes.
func (x *Index) keepEntries(batch *store.Batch, j *backlog.Job, notes int) {
	l := x.journals[j.ID]
	if l == nil {
		return
	}
	for _, p := range slices.Clone(l.pages) {
		row := rows.JournalPage{Path: j.Queue.Route.Path(), ID: j.ID, Number: p.number}
		for n := range p.notes.All() {
			if notes--; notes >= 0 || !n.Kind.IsEntry() {
				row.Notes = row.Notes.With(n)
			}
		}
		switch len(row.Notes) {
		case len(p.notes):
		case 0:
			batch.Delete(row.Key(x.family))
			x.ForgetPage(&row)
		default:
			batch.Set(row.Key(x.family), row.Notes)
			x.putPage(&row, true)
		}
	}
	l.counted = false
}

// eraseJournal adds the deletion of a job's journal to the batch that removes the job.
func (x *Index) eraseJournal(batch store.Batch, j *backlog.Job) store.Batch {
	for l := x.journals[j.ID]; l != nil && len(l.pages) > 0; {
		last := l.pages[len(l.pages)-1]
		row := rows.JournalPage{Path: l.queue.path, ID: j.ID, Number: last.number}
		if last.stored {
			batch.DeleteSized(row.Key(x.family), len(last.notes))
		}
		x.ForgetPage(&row)
	}
	return batch
}

// LoadPage adds or replaces a page of a journal.
func (x *Index) LoadPage(row rows.JournalPage) {
	row.Notes = bytes.Clone(row.Notes)
	x.putPage(&row, true)
	x.journals[row.ID].counted = false
	if n := x.nodes[row.ID]; n != nil && n.Job != nil && n.Job.CancelRequested() {
		x.review(n) // the page may shield its wait
	}
}

func (x *Index) putPage(row *rows.JournalPage, stored bool) {
	l := x.journals[row.ID]
	if l == nil {
		l = &journal{queue: x.useQueue(row.Path), counted: true}
		x.journals[row.ID] = l
		x.chargeQueue(l.queue, journalCharge)
	}
	p := page{notes: row.Notes, number: row.Number, stored: stored}
	if at, found := l.find(row.Number); found {
		x.chargeQueue(l.queue, -l.pages[at].charge())
		l.pages[at] = p
	} else {
		l.pages = slices.Insert(l.pages, at, p)
	}
	x.chargeQueue(l.queue, p.charge())
}

// ForgetPage follows the deletion of a page's row.
func (x *Index) ForgetPage(row *rows.JournalPage) {
	l := x.journals[row.ID]
	if l == nil {
		return
	}
	if at, found := l.find(row.Number); found {
		x.chargeQueue(l.queue, -l.pages[at].charge())
		l.pages, l.counted = slices.Delete(l.pages, at, at+1), false
	}
	if len(l.pages) == 0 {
		delete(x.journals, row.ID)
		x.chargeQueue(l.queue, -journalCharge)
		x.releaseQueue(l.queue)
	}
}

// Entries are those of one step. They alias a page, and stay valid without the lock.
type Entries struct {
	Call, WaitCall       wire.QueueStepCallView
	HasCall, HasWaitCall bool
}

// Entries returns a job's entries by step. It also returns the steps that have nothing else, in the order of their
// first calls.
func (x *Index) Entries(id uint64) (byStep map[string]Entries, bare []string) {
	l := x.journals[id]
	if l == nil {
		return nil, nil
	}
	byStep = make(map[string]Entries, x.nodes[id].StepCount())
	steps := x.nodes[id].stepNames()
	for n := range l.notes {
		if !n.Kind.IsEntry() {
			continue
		}
		name := string(n.Step)
		e, seen := byStep[name]
		if n.Kind == rows.Call {
			e.Call, e.HasCall = n.Call, true
		} else {
			e.WaitCall, e.HasWaitCall = n.Call, true
		}
		byStep[name] = e
		if !seen && !steps[name] {
			bare = append(bare, name)
		}
	}
	return byStep, bare
}

// ExceedsSteps reports whether a step would be new to a job that has at least limit others. Those that have only an
// entry count.
func (x *Index) ExceedsSteps(id uint64, name string, limit int) bool {
	n := x.nodes[id]
	return n.StepCount()+x.bareSteps(id) >= limit && n.Step(name) == nil && !x.journals[id].hasEntry(name)
}

// bareSteps returns how many of a job's steps have only entries.
func (x *Index) bareSteps(id uint64) int {
	l := x.journals[id]
	if l == nil {
		return 0
	}
	if !l.counted {
		_, bare := x.Entries(id)
		l.bare, l.counted = int32(len(bare)), true
	}
	return int(l.bare)
}

func (l *journal) hasEntry(step string) bool {
	return l.has(step, rows.Call) || l.has(step, rows.WaitCall)
}

// countStep follows the creation of a job's Step.
func (x *Index) countStep(id uint64, name string) {
	if l := x.journals[id]; l != nil && l.counted && l.hasEntry(name) {
		l.bare--
	}
}
