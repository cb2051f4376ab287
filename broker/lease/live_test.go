package lease

import (
	"fmt"
	"maps"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// liveSession returns a session with live inventory.
func (h *harness) liveSession(name string) *fakeSession {
	s := h.session(name)
	s.live = true
	return s
}

// LI-01: grants and ends move the revision by one; renewals, waiters and refused requests do not. LI-02: it is that of the family.
func TestRevision(t *testing.T) {
	h := newHarness(t)
	a, b, s := h.session("a"), h.session("b"), h.liveSession("s")
	s.subscribe("**")
	s.list("**", 0)
	h.expect("s: 407 id 1", "s: 410  @0")
	a.acquire(key, "w1", 30, 0)
	h.expect("a: 400 kind 0 token 1", "s: 480 1 @1 r/a/k by w1 for 30")
	a.renew(key, "w1", 1, 60)
	a.acquire(key, "w1", 30, 0)
	b.acquire(key, "w2", 30, 0)
	b.acquire(key, "w2", 20, 5)
	h.expect("a: 401 token 1", "a: 400 kind 1 token 1", "b: 400 5001 HeldByOther: w1", "b: 400 kind 2 token 2")
	s.list("**", 0)
	h.expect("s: 410 r/a/k @1")
	// A release that a waiter follows moves it twice.
	a.release(key, "w1", 1)
	h.expect("a: 402 ok", "s: 480 1 @2 free r/a/k", "b: 400* kind 0 token 2", "s: 480 1 @3 r/a/k by w2 for 20")
	h.pass(20*time.Second + tick)
	h.expect("s: 480 1 @4 free r/a/k")
	b.acquire(key, "w3", 30, 0)
	b.close()
	h.expect("b: 400 kind 0 token 3", "s: 480 1 @5 r/a/k by w3 for 30", "s: 480 1 @6 free r/a/k")
	// L-81: a grant that cannot be delivered counts twice too.
	a.room = 0
	a.acquire(key, "w4", 30, 0)
	h.expect("s: 480 1 @7 r/a/k by w4 for 30", "s: 480 1 @8 free r/a/k")
	s.list(key, 0)
	h.expect("s: 410  @8")
	other := h.sessionIn("other", 2)
	other.live = true
	other.list("**", 0)
	h.expect("other: 410  @0")
}

// LI-03: every page has the revision of the snapshot. LI-04: what is due, or was held by a session that has closed, is left out before its
// removal has a revision.
func TestRevisionOfPages(t *testing.T) {
	h := newHarness(t)
	a, b, s := h.session("a"), h.session("b"), h.liveSession("s")
	for _, leaf := range []string{"1", "2", "3"} {
		a.acquire("r/a/"+leaf, "w", 30, 0)
	}
	b.acquire("r/b/1", "w", 10, 0)
	h.clock.Advance(10 * time.Second) // and nothing is served
	first, _ := s.page("**", 1, nil)
	a.release("r/a/2", "w", 2)
	a.acquire("r/a/4", "w", 30, 0)
	second, _ := s.page("**", 1, &first)
	third, _ := s.page("**", 10, &second)
	for i, page := range []wire.LeaseListReply{first, second, third} {
		if !page.HasLive || page.Live.Revision != 4 || len(page.Items) != 1 || page.HasNext != (i < 2) {
			t.Errorf("page %d: %+v", i, page)
		}
	}
	h.family(1).closeSession(a.number)
	if page, _ := s.page("**", 10, nil); page.Live.Revision != 6 || len(page.Items) != 0 {
		t.Errorf("after the end of the holder: %+v", page)
	}
	if page, _ := h.session("plain").page("**", 10, nil); page.HasLive {
		t.Error("a session without live inventory sees the revision")
	}
}

// LI-05: the form follows the session when the push is enqueued, whatever it was when the registration was made.
func TestFormOfPushes(t *testing.T) {
	h := newHarness(t)
	a, plain, late := h.session("a"), h.session("plain"), h.session("late")
	plain.subscribe("**")
	late.subscribe("**")
	a.acquire(key, "w", 30, 0)
	h.expect("plain: 407 id 1", "late: 407 id 2", "a: 400 kind 0 token 1", "plain: 409 1 r/a/k", "late: 409 2 r/a/k")
	late.live = true
	a.release(key, "w", 1)
	h.expect("a: 402 ok", "plain: 409 1 r/a/k", "late: 480 2 @2 free r/a/k")
}

// LI-06, LI-07: a fan-out that goes on after later changes still sends the change that it is about, in the order of the revisions.
func TestLaggingPushes(t *testing.T) {
	h := newHarness(t, func(l *bounds.Limits) { l.FanoutSliceMax = 1 })
	a, s1, s2 := h.session("a"), h.liveSession("s1"), h.liveSession("s2")
	s1.subscribe("**")
	s2.subscribe("**")
	h.drain()
	a.acquire(key, "w", 30, 0)
	a.renew(key, "w", 1, 60)
	a.release(key, "w", 1)
	h.expect("a: 400 kind 0 token 1", "s1: 480 1 @1 r/a/k by w for 30", "a: 401 token 1", "a: 402 ok")
	h.serve()
	h.expect("s2: 480 2 @1 r/a/k by w for 30", "s1: 480 1 @2 free r/a/k", "s2: 480 2 @2 free r/a/k")
}

// watcher is a session with live inventory whose frames wait until the test delivers them.
type watcher struct {
	*fakeSession
	full     bool // pushes find no room
	incoming []any
}

func newWatcher(h *harness, name string) *watcher { return &watcher{fakeSession: h.liveSession(name)} }

func (w *watcher) send(typ wire.MessageType, label uint64, request domain.Message) {
	w.h.table.Dispatch(w, peer.Call{Type: typ, Label: label}, encode(w.h, request))
}

// listed is a page with the label of its request.
type listed struct {
	wire.LeaseListReply
	label uint64
}

// got decodes what the domain enqueued.
func (w *watcher) got(m interface{ DecodeValue([]byte) error }, value []byte) {
	if err := m.DecodeValue(value); err != nil {
		w.h.Fatal(err)
	}
	w.incoming = append(w.incoming, m)
}

func (w *watcher) Reply(call peer.Call, value []byte) bool {
	if call.Type == wire.TypeLeaseList {
		w.got(&listed{label: call.Label}, value)
	} else {
		w.got(&wire.LeaseSubscribeReply{}, value)
	}
	return true
}

func (w *watcher) Notify(typ wire.MessageType, value []byte) peer.NotifyResult {
	if w.full {
		return peer.Full
	}
	if typ != wire.TypeLeaseChanged {
		w.h.Fatalf("push %v", typ)
	}
	w.got(&wire.LeaseChanged{}, value)
	return peer.Enqueued
}

func (w *watcher) EndRegistration(_ uint8, id uint64, _ wire.Code, _ uint64, _ string) {
	w.incoming = append(w.incoming, &wire.SubEnded{SubscriptionID: id})
}

// held is an inventory: the items by route, without what changes while a lease is held. Owners are unique.
type held map[string]wire.LeaseItem

func (v held) put(item wire.LeaseItem) {
	item.ExpiresIn, item.Renewals = 0, 0
	v[item.Route] = item
}

func (v held) apply(c *wire.LeaseChanged) {
	if c.Change.Kind == wire.LeaseChangeKindHeld {
		v.put(c.Change.Held.Item)
	} else {
		delete(v, c.Change.Released.Route)
	}
}

// only returns the items below a prefix whose owner is not among those that are left out.
func (v held) only(prefix string, without map[string]bool) held {
	out := held{}
	for route, item := range v {
		if strings.HasPrefix(route, prefix) && !without[item.OwnerID] {
			out[route] = item
		}
	}
	return out
}

// brokerLifetime is one broker under a random schedule. A witness that watches everything from the start has the inventory at each
// revision.
type brokerLifetime struct {
	*harness
	witness *watcher
	history []held
	holders []*fakeSession
	doomed  []*lease
}

func newLifetime(t testing.TB) *brokerLifetime {
	slices := func(l *bounds.Limits) { l.FanoutSliceMax, l.LeaseExpirySliceMax = 2, 1 }
	b := &brokerLifetime{harness: newHarness(t, slices), history: []held{{}}}
	b.witness = newWatcher(b.harness, "witness")
	b.witness.send(wire.TypeLeaseSubscribe, 0, &wire.LeaseSubscribeRequest{Selector: "lease://**"})
	b.witness.incoming = nil
	b.session("plain").subscribe("a/a/*") // so that some fan-outs have a further target before the client that folds, and lag
	b.holders = []*fakeSession{b.session("0"), b.session("1"), b.session("2")}
	return b
}

// current is the inventory as the family has it, with what is due.
func (b *brokerLifetime) current(t *rapid.T) held {
	now := held{}
	for _, l := range b.family(1).leases {
		var item wire.LeaseItem
		if err := item.DecodeValue(wire.AppendLeaseItemLate(append([]byte(nil), l.early...), 0, 0)); err != nil {
			t.Fatal(err)
		}
		now.put(item)
	}
	return now
}

// leftOut are the owners that a listing of this moment leaves out (LI-04).
func (b *brokerLifetime) leftOut() map[string]bool {
	out := map[string]bool{}
	for _, l := range b.family(1).leases {
		if l.over(b.clock.Now()) {
			out[strings.Clone(l.owner())] = true
		}
	}
	return out
}

// bury is one step of the end of a session.
func (b *brokerLifetime) bury() {
	box := b.domain.Mailbox(1)
	box.Lock()
	b.doomed = box.Family.bury(b.doomed, 1, b.domain.moment())
	box.Leave()
}

// closeHolder ends a session and leaves its leases to bury.
func (b *brokerLifetime) closeHolder(i int) {
	box := b.domain.Mailbox(1)
	box.Lock()
	doomed := box.Family.closeSession(b.holders[i].number)
	box.Leave()
	inSegmentOrder(doomed)
	b.doomed = append(b.doomed, doomed...)
	b.holders[i] = b.session("again")
}

// replay checks that the witness saw every revision once, and returns the inventory at each.
func (b *brokerLifetime) replay(t *rapid.T) {
	for _, m := range b.witness.incoming {
		c := m.(*wire.LeaseChanged)
		if c.Revision != uint64(len(b.history)) {
			t.Fatalf("revision %d behind %d", c.Revision, len(b.history)-1)
		}
		next := maps.Clone(b.history[len(b.history)-1])
		next.apply(c)
		b.history = append(b.history, next)
	}
	b.witness.incoming = nil
}

// fold is a client that follows the inventory below a prefix (LI-08).
type fold struct {
	*watcher
	on         *brokerLifetime
	subscribed bool
	stale      bool
	view       held // nil before the first listing
	revision   uint64
	listings   uint64 // started
	listing    held   // nil while none runs
	changed    map[string]*wire.LeaseChanged
	without    map[string]bool // left out of the listing that runs
	missing    map[string]bool // left out of the view
	last       uint64          // revision of the last push of the registration
}

const foldSelector, foldPrefix = "lease://a/**", "lease://a/"

func (f *fold) gap() {
	f.subscribed, f.listing, f.changed, f.last, f.stale = false, nil, nil, 0, f.view != nil
}

func (f *fold) list(cursor *wire.LeaseCursor) {
	r := wire.LeaseListRequest{Selector: foldSelector, Limit: 2}
	if cursor != nil {
		r.Cursor, r.HasCursor = *cursor, true
	}
	f.send(wire.TypeLeaseList, f.listings, &r)
}

// receive takes the next frame.
func (f *fold) receive(t *rapid.T) {
	m := f.incoming[0]
	f.incoming = f.incoming[1:]
	switch m := m.(type) {
	case *wire.LeaseSubscribeReply:
		f.subscribed = true
	case *wire.SubEnded:
		f.gap()
	case *wire.LeaseChanged:
		if m.Revision <= f.last {
			t.Fatalf("revision %d behind %d", m.Revision, f.last)
		}
		f.last = m.Revision
		if f.listing != nil {
			f.changed[m.Change.Released.Route+m.Change.Held.Item.Route] = m
		}
		if f.view != nil && !f.stale && m.Revision > f.revision {
			f.view.apply(m)
			f.revision = m.Revision
		}
	case *listed:
		f.page(m)
	}
}

func (f *fold) page(m *listed) {
	if f.listing == nil || m.label != f.listings {
		return // a gap came while it was on its way
	}
	for _, item := range m.Items {
		f.listing.put(item)
	}
	if m.HasNext {
		f.list(&m.Next)
		return
	}
	newest := m.Live.Revision
	for _, c := range f.changed {
		if c.Revision > m.Live.Revision {
			f.listing.apply(c)
			newest = max(newest, c.Revision)
		}
	}
	f.view, f.revision, f.missing, f.listing, f.stale = f.listing, newest, f.without, nil, false
}

// TestFold runs a client that folds against the domain, with random schedules of changes, due leases, ends of sessions, fan-outs that lag,
// pages, overflows, lost sessions and restarts: after every frame its view is the inventory at exactly one revision, or has not moved since
// the gap (LI-04, LI-07, LI-08).
func TestFold(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		type seen struct {
			on       *brokerLifetime
			view     held
			revision uint64
			missing  map[string]bool
		}
		var all []seen
		var frozen held
		broker := newLifetime(t)
		f := &fold{watcher: newWatcher(broker.harness, "fold"), on: broker}
		deliver := func() {
			f.receive(r)
			switch {
			case f.view == nil:
			case f.stale && frozen == nil:
				frozen = maps.Clone(f.view)
			case f.stale:
				if !reflect.DeepEqual(f.view, frozen) {
					r.Fatal("the view moved behind a gap")
				}
			default:
				frozen = nil
				all = append(all, seen{f.on, maps.Clone(f.view), f.revision, f.missing})
			}
		}
		change := func(n int) {
			s, path := broker.holders[n%3], []string{"a/a/1", "a/a/2", "a/b/1", "a/b/2", "a/b/3", "b/a/1"}[n/3%6]
			l := broker.family(1).leases["lease://"+path]
			if l != nil && !l.over(broker.clock.Now()) && l.holder.session.number == s.number {
				s.release(path, strings.Clone(l.owner()), l.token)
				return
			}
			s.acquire(path, fmt.Sprint("w", broker.domain.tokens.Load()), uint64(1+n%5), uint32(n%2*30))
		}
		for range rapid.IntRange(50, 300).Draw(r, "steps") {
			switch n := rapid.IntRange(0, 99).Draw(r, "step"); {
			case n < 30:
				change(rapid.IntRange(0, 89).Draw(r, "change"))
			case n < 34:
				broker.clock.Advance(time.Second)
			case n < 36:
				broker.closeHolder(n % 3)
			case n < 42:
				broker.bury()
			case n < 55:
				broker.domain.ServeTurn()
			case n < 56:
				f.full = !f.full
			case n < 58:
				if n == 57 {
					broker = newLifetime(t)
				} else {
					f.close()
				}
				f.watcher, f.on = newWatcher(broker.harness, "fold"), broker
				f.gap()
			case n < 90 && len(f.incoming) > 0:
				deliver()
			case !f.subscribed:
				f.full = false
				f.send(wire.TypeLeaseSubscribe, 0, &wire.LeaseSubscribeRequest{Selector: foldSelector})
			case f.listing == nil:
				f.listings++
				f.listing, f.changed, f.without = held{}, map[string]*wire.LeaseChanged{}, broker.leftOut()
				f.list(nil)
			}
			if f.on == broker && broker.family(1).fanout.Len() == 0 {
				broker.replay(r)
				last := len(broker.history) - 1
				if got, want := broker.history[last], broker.current(r); !reflect.DeepEqual(got, want) {
					r.Fatalf("the witness has %v at revision %d, the family %v", got, last, want)
				}
			}
		}
		broker.serve()
		for len(f.incoming) > 0 {
			deliver()
		}
		for _, s := range all {
			s.on.serve()
			s.on.replay(r)
			if want := s.on.history[s.revision].only(foldPrefix, s.missing); !reflect.DeepEqual(s.view, want) {
				r.Fatalf("at revision %d the view is %v, want %v", s.revision, s.view, want)
			}
		}
		if f.view != nil && !f.stale {
			if want := broker.current(r).only(foldPrefix, f.missing); !reflect.DeepEqual(f.view, want) {
				r.Fatalf("the last view is %v, want %v", f.view, want)
			}
		}
	})
}
