package kv

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Write puts, inserts or deletes one key (K-41).
func (d *Domain) Write(s peer.Session, call peer.Call, r pattern.Route, req wire.KVWriteRequestView) {
	files, code, text := domain.ParseFiles(req.Files.Owned(), 1)
	if code != 0 {
		d.ReplyDispatchError(s, call, code, text)
		return
	}
	m := Mutation{
		Verb: Verb(req.Verb), Key: req.Key, Value: req.Value, Files: files.Of(0),
		TTLMs: req.TTL, Conditional: req.HasIfVersion, IfVersion: req.IfVersion,
	}
	w, problem := d.newWrite(s.Family(), r, len(req.Route), m)
	if problem != "" {
		d.ReplyDispatchError(s, call, wire.CodeKVInvalidRoute, problem)
		return
	}
	if problem := m.checkFiles(len(req.Route)); problem != "" {
		d.ReplyDispatchError(s, call, wire.CodeAttachmentBadRequest, problem)
		return
	}
	if req.HasHolder {
		if m.Verb != Put || m.TTLMs > 0 || m.Conditional { // no other write can keep a hold (K-64)
			d.ReplyDispatchError(s, call, wire.CodeKVInvalidRoute, "only a put without a time to live and a version takes a holder")
			return
		}
		id := req.Holder
		w.holder = &id
	}
	d.write(writeRequest{write: w, session: s, call: call, sync: req.Sync}, req.EffectiveWait())
}

// write executes a request, which may wait that long for its keyspace.
func (d *Domain) write(request writeRequest, waitMs uint32) {
	w := request.write
	var unread *family
	d.Execute(request.session, request.call, w.need(), w.size(), func(f *family, now clock.Instant) {
		request.deadline = now.Add(domain.Ms(int64(waitMs)))
		if w.cell = f.pin(w.route.Path(), w.key); w.reads() && !w.cell.loaded {
			unread = f
		} else {
			f.admit(request)
		}
	})
	if unread != nil {
		unread.load(w, request.session, request.call, func() { unread.admit(request) })
	}
}

// writeRequest is a WRITE, INCREMENT or RELEASE whose cell is pinned.
type writeRequest struct {
	*write
	session  peer.Session
	call     peer.Call
	sync     bool
	deadline clock.Instant
	releases *holder // of a RELEASE
}

// reply returns the success of a request for the result of apply.
func (r writeRequest) reply(result uint64) []byte {
	switch {
	case r.Verb == Increment:
		return domain.Encode(&wire.KVIncrementReply{Value: int64(result)})
	case r.releases != nil:
		return domain.Encode(&wire.KVReleaseReply{Released: true})
	}
	return domain.Encode(&wire.KVWriteReply{Version: result})
}

// load reads the key of a pinned cell without the lock, and calls admit with it. A key that cannot be read can still be
// overwritten and deleted.
func (f *family) load(w *write, s peer.Session, call peer.Call, admit func()) {
	stored, err := f.rows.get(w.key)
	f.Do(func() {
		if err == nil {
			w.cell.load(stored)
		} else if w.hasCondition() && !w.cell.loaded {
			f.unpin(w.cell)
			f.ReplyCorrupt(s, call, "the key")
			return
		}
		admit()
	})
}

// admit executes a WRITE, now or when its turn comes.
func (f *family) admit(request writeRequest) {
	switch {
	case !request.cell.keyspace.occupied():
		f.execute(request)
	case f.releasesNothing(request):
		f.unpin(request.cell)
	default:
		f.park(request)
	}
}

func (f *family) park(request writeRequest) {
	waiter := &domain.Writer{Session: request.session, Call: request.call, Deadline: request.deadline, Bytes: request.size()}
	waiter.Files = domain.ItemFiles{request.Files}
	waiter.Fail = func(code wire.Code, text string) {
		f.unpin(request.cell)
		f.ReplyError(request.session, waiter.Call, code, text)
	}
	waiter.Start = func() {
		if reason := f.Store.Recheck(request.need()); reason != "" {
			waiter.Fail(wire.CodeKVBusy, reason)
			return
		}
		request.call = waiter.Call
		f.execute(request)
	}
	f.WaitFor(request.route.Path(), waiter)
}

func (f *family) execute(request writeRequest) {
	w := request.write
	defer f.unpin(w.cell)
	if f.releasesNothing(request) {
		return
	}
	if code, text := f.check(w); code != 0 {
		s := request.session
		f.afterWriteOf(w, s, request.call, func(call peer.Call) { f.ReplyError(s, call, code, text) })
		return
	}
	hold, ok := f.HoldFiles(request.session, request.call, w.Files)
	if !ok {
		return
	}
	defer hold.Release()
	batch := make(store.Batch, 0, 1)
	reply, pending := request.reply(f.apply(&batch, w)), f.Hold(request.session, request.call)
	f.Submit(batch, within(request.sync), func() {
		pending.Reply(reply)
		f.publish(w)
		f.notify(w.route, 1)
	})
	f.serveClaims(w.cell.keyspace)
	f.warnClaims(w.cell)
}

// afterWriteOf gives an answer that rests on the state of a key, once a crash cannot undo that state (K-43).
func (f *family) afterWriteOf(w *write, s peer.Session, call peer.Call, answer func(peer.Call)) {
	if _, early := f.inFlight(w.route.Path(), w.key); early {
		f.afterWrites(s, call, answer)
	} else {
		answer(call)
	}
}

func within(sync bool) time.Duration {
	if sync {
		return 0
	}
	return store.Buffered
}
