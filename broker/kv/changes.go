package kv

import (
	"bytes"
	"slices"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// changesRoom is the bytes that a reply has for its changes.
var changesRoom = bounds.ReplyValueMax - len(domain.Encode(&wire.KVChangesReply{Cursor: make([]byte, cursorSize), More: true, HasMore: true}))

// watcher is one CHANGES with a valid cursor.
type watcher struct {
	waiter
	journal  *journal
	position // in its cursor
	paged    bool
}

// Changes returns the keys of a prefix that have changed since a cursor, and waits for one (K-50, K-51).
func (d *Domain) Changes(s peer.Session, call peer.Call, r pattern.Route, req wire.KVChangesRequestView) {
	prefix := store.KVRows.Key(s.Family(), r.Path(), req.Prefix)
	d.Execute(s, call, store.Reading, len(prefix), func(f *family, now clock.Instant) {
		j := f.journalOf(r.Path(), prefix, len(prefix)-len(req.Prefix))
		if j == nil {
			f.ReplyError(s, call, wire.CodeKVBusy, "kv_watched_bytes_max is reached; watch fewer prefixes, or raise the limit")
			return
		}
		j.paged = j.paged || req.Paged
		from, issued := j.locate(req.Cursor)
		if !issued {
			if len(req.Cursor) > 0 {
				d.metrics.WatchResetsTotal.Inc()
			}
			s.Reply(call, j.reset())
			return
		}
		w := &watcher{waiter: waiter{session: s, call: call, deadline: now.Add(domain.Ms(int64(req.EffectiveWait())))}, journal: j}
		w.position, w.paged = from, req.Paged
		if from.seen < j.last {
			f.answerWatcher(w, &news{})
		} else {
			f.watch(w)
		}
	})
}

func (j *journal) reset() []byte {
	return domain.Encode(&wire.KVChangesReply{Cursor: j.cursor(position{seen: j.last}), Reset: true})
}

// watch parks a watcher that has seen every change.
func (f *family) watch(w *watcher) {
	place := w.journal.watchers.PushBack(w)
	w.leave = func() {
		w.journal.watchers.Remove(place)
		f.keepJournal(w.journal)
	}
	w.timeOut = func() { f.answerWatcher(w, &news{}) }
	f.await(&w.waiter)
}

// wakeWatchers answers one slice of the parked watchers that have news (W-96).
func (f *family) wakeWatchers() {
	var shared news
	stirred := &f.journals.stirred
	for budget := f.Limits.FanoutSliceMax; budget > 0 && stirred.Len() > 0; budget-- {
		j := *stirred.First()
		first := j.watchers.Front()
		if first == nil || first.Value.(*watcher).seen == j.last {
			stirred.Pop().stirred = false
			continue
		}
		w := first.Value.(*watcher)
		f.answerWatcher(w, &shared)
		f.dismiss(&w.waiter)
	}
	if stirred.Len() > 1 { // a busy prefix with many watchers must not keep the others waiting
		stirred.Push(stirred.Pop())
	}
}

// news is a reply, which watchers that ask the same question in one turn share.
type news struct {
	question question
	reply    []byte // nil: it has a large value that they cannot fetch
	reset    bool   // they must scan instead
}

type question struct {
	journal         *journal
	from            position
	paged, transfer bool
}

func (f *family) answerWatcher(w *watcher, shared *news) {
	j := w.journal
	if w.seen < j.forgotten {
		f.resetWatcher(w)
		return
	}
	// Replies to parked requests are outside the session's budget. One that does not read asks again when it does.
	if w.call.Parked && w.session.Congested() {
		w.session.Reply(w.call, domain.Encode(&wire.KVChangesReply{Cursor: j.cursor(w.position)}))
		return
	}
	if q := (question{j, w.position, w.paged, w.session.Wants(wire.CapTransfer)}); q != shared.question {
		p, next, ok := j.nextPage(w.position, w.paged)
		*shared = news{q, f.encodeChanges(w, p.changes, next), !ok}
	}
	if shared.reset {
		f.resetWatcher(w)
		return
	}
	if shared.reply == nil {
		f.ReplyError(w.session, w.call, wire.CodeAttachmentUnsupported, domain.TextUnfetchable)
		return
	}
	w.session.Reply(w.call, shared.reply)
}

func (f *family) resetWatcher(w *watcher) {
	f.domain.metrics.WatchResetsTotal.Inc()
	w.session.Reply(w.call, w.journal.reset())
}

// encodeChanges returns the reply to a watcher, or nil if its session cannot fetch a value.
func (f *family) encodeChanges(w *watcher, changes []*change, next position) []byte {
	j := w.journal
	slices.SortFunc(changes, func(a, b *change) int { return bytes.Compare(a.key, b.key) })
	reply := wire.KVChangesReply{Cursor: j.cursor(next), More: next.pagesLeft > 0, HasMore: next.pagesLeft > 0}
	for _, c := range changes {
		key, r := c.key[j.start:], f.domain.live(c.row)
		if !r.present() {
			reply.Removed = append(reply.Removed, wire.KVNamedKey{Key: key})
			continue
		}
		files, fetchable := f.FilesFor(w.session, r.files)
		if !fetchable {
			return nil
		}
		reply.Files = domain.ListFiles(reply.Files, len(reply.Pairs), files)
		reply.Pairs = append(reply.Pairs, wire.KVPair{Key: key, Value: r.value})
	}
	reply.HasFiles = len(reply.Files) > 0
	return domain.Encode(&reply)
}
