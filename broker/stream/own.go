package stream

import (
	"slices"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// AppendOwn implements domain.Appender. The caller limits the size of the commit.
func (d *Domain) AppendOwn(
	number uint32, stream pattern.Route, records []domain.OwnRecord, with store.Batch,
) (failure *domain.AppendFailure) {
	w := &write{route: stream.Clone(), records: make([]record, 0, len(records))}
	for _, own := range records {
		rec := newRecord([]byte(own.Type), nil, own.Body, store.Files{})
		if no := rec.check(stream); no != nil {
			return &domain.AppendFailure{Text: no.Text}
		}
		w.add(rec)
	}
	f, read := d.Mailbox(number).Family, false
	f.Do(func() { w.past, read = f.beginLookup(inResource, w.route.Path()) })
	if read && f.readPast(&w.past) != nil {
		return &domain.AppendFailure{Text: domain.TextCorrupt("the offsets of a removed stream")}
	}
	f.Do(func() { failure = f.appendOwn(w, with) })
	return failure
}

func (f *family) appendOwn(w *write, with store.Batch) *domain.AppendFailure {
	r, _ := f.resources.Get(w.route.Path())
	switch {
	case f.Paused():
		return &domain.AppendFailure{Text: domain.TextNotAccepted, Transient: true}
	case f.taken(r):
		return &domain.AppendFailure{Text: textOccupied, Transient: true}
	case !f.finishLookup(&w.past):
		return &domain.AppendFailure{Text: textLookupLate, Transient: true}
	}
	if no := f.checkWrite(w, r, 0, &usage{}); no != nil {
		return &domain.AppendFailure{Text: no.Text}
	}
	batch := slices.Grow(with, len(w.records)+commitOps)
	f.put(w, r, &batch)
	if reason := f.Store.NoRoom(batch); reason != "" {
		return &domain.AppendFailure{Text: reason, NoRoom: true}
	}
	r = f.applyWrite(w, r, &batch)
	sequence := f.accepted
	f.Submit(batch, 0, func() {
		r.writing--
		f.publishUpTo(sequence)
		f.review(r)
	})
	f.evictVacant()
	return nil
}
