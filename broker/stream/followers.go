package stream

import (
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/subscription"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// followers are the parked FETCH requests of a family (S-74). Each has read its scope to the end, so the first commit that matches its
// selector is the next thing that concerns it.
type followers struct {
	index    *subscription.Index[*fetch]    // nil until one has parked
	sessions map[uint64]map[*fetch]struct{} // by session number
	wheel    domain.Wheel[*fetch]
	lastID   uint64
	bytes    int64
	news     domain.Queue[news] // oldest first
}

// news is the first commit of a resource whose followers are not all woken yet.
type news struct {
	resource *resource
	first    offsets
}

// park lets a FETCH wait for a record, if there is room for it.
func (f *family) park(q *fetch) {
	t, session := &f.followers, q.session.Number()
	switch {
	case int64(len(t.sessions[session])) >= f.Limits.StreamFollowersPerSessionMax:
		f.ReplyError(q.session, q.call, wire.CodeStreamBusy, "stream_followers_per_session_max is reached")
		return
	case t.bytes+q.charge() > f.Limits.StreamFollowersBytesMax:
		f.ReplyError(q.session, q.call, wire.CodeStreamBusy, "stream_followers_bytes_max is reached")
		return
	}
	if t.index == nil {
		t.index, t.sessions = subscription.New[*fetch](), map[uint64]map[*fetch]struct{}{}
	}
	if t.sessions[session] == nil {
		t.sessions[session] = map[*fetch]struct{}{}
	}
	t.lastID++
	q.call, q.filed.ID, q.filed.Value = q.session.Park(q.session.Hold(q.call)), t.lastID, q
	t.index.Add(&q.filed)
	t.sessions[session][q] = struct{}{}
	t.wheel.Add(q)
	t.bytes += q.charge()
}

func (t *followers) remove(q *fetch) {
	session := q.session.Number()
	t.index.Remove(&q.filed)
	delete(t.sessions[session], q)
	if len(t.sessions[session]) == 0 {
		delete(t.sessions, session)
	}
	t.wheel.Remove(q)
	t.bytes -= q.charge()
}

// wake answers a parked FETCH, on a goroutine of its session. It skips the offsets before unmatched, which belong to other routes: they
// are not worth reading, and their removal is no loss to this reader.
func (f *family) wake(q *fetch, unmatched uint64) {
	f.followers.remove(q)
	q.position = max(q.position, min(unmatched, q.until))
	f.Then(func() { q.session.Resume(func() { f.Do(func() { f.fetch(q) }) }) })
}

// tellFollowers wakes the followers of a commit that has become readable.
func (f *family) tellFollowers(r *resource, first offsets) {
	t := &f.followers
	if t.wheel.Len() == 0 || r.waking {
		return
	}
	r.waking = true
	t.news.Push(news{r, first})
	if t.news.Len() == 1 { // otherwise Serve is at work
		f.spreadNews()
	}
}

// spreadNews wakes one slice of followers (W-96).
func (f *family) spreadNews() {
	t := &f.followers
	var matches subscription.Matches[*fetch]
	for budget := f.Limits.FanoutSliceMax; budget > 0 && t.news.Len() > 0; budget-- {
		n := t.news.First()
		domain.Match(t.index, &matches, n.resource.route, 0, t.lastID)
		if match := matches.Next(); match != nil {
			f.wake(match.Value, n.first[match.Value.axis])
		} else {
			t.news.Pop().resource.waking = false
		}
	}
}

func (f *family) serveFollowers(now clock.Instant) {
	t := &f.followers
	f.spreadNews()
	for q := range t.wheel.Expired(now, bounds.StorageSliceMax) {
		var unmatched uint64
		if t.news.Len() == 0 {
			unmatched = f.readableEnd(q.axis, q.name)
		}
		f.wake(q, unmatched)
	}
}

func (t *followers) due() clock.Instant {
	if t.news.Len() > 0 {
		return 0
	}
	return t.wheel.Next()
}

func (f *family) cancelFollower(s peer.Session, call peer.Call) bool {
	for q := range f.followers.sessions[s.Number()] {
		if q.call.Label == call.Label {
			f.followers.remove(q)
			f.ReplyError(s, q.call, wire.CodeRequestCancelled, wire.TextCancelled)
			return true
		}
	}
	return false
}

func (t *followers) drop(session uint64) {
	for q := range t.sessions[session] {
		t.remove(q)
	}
}
