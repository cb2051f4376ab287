package stream

import (
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// taken reports whether a new writer of a resource, which may be nil, must wait (S-72).
func (f *family) taken(r *resource) bool {
	return r != nil && (r.session != nil || r.admitting && f.HasWriters(r.route.Path()))
}

// await parks a writer of a resource that is taken. The resource stays in memory until start has returned.
func (f *family) await(
	r *resource, s peer.Session, call peer.Call, deadline clock.Instant, bytes int, files domain.ItemFiles, start func(peer.Call),
) {
	w := &domain.Writer{Session: s, Call: call, Deadline: deadline, Bytes: bytes, Files: files}
	w.Start = func() { start(w.Call) }
	f.WaitFor(r.route.Path(), w)
}

// admit starts the waiting writers of a resource in order, until one opens an append session. Serve continues after a slice of them.
func (f *family) admit(r *resource) {
	if r.admitting {
		f.review(r)
		return
	}
	r.admitting = true
	f.review(r)
	for n := 0; r.session == nil && f.HasWriters(r.route.Path()); n++ {
		if n == bounds.StorageSliceMax {
			f.admissions.Push(r)
			return
		}
		f.NextWriter(r.route.Path()).Start()
	}
	r.admitting = false
	f.review(r)
}

func (f *family) continueAdmitting() {
	if f.admissions.Len() > 0 {
		r := f.admissions.Pop()
		r.admitting = false
		f.admit(r)
	}
}

// Cancel fails a parked writer or FETCH, and reports whether there was one.
func (d *Domain) Cancel(s peer.Session, call peer.Call) (cancelled bool) {
	d.With(s.Family(), func(f *family) { cancelled = f.CancelWriter(s, call) || f.cancelFollower(s, call) })
	return cancelled
}
