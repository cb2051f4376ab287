package fitz

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// bubbleClock is the time of a bubble.
type bubbleClock struct{}

var bubbleStart = time.Now()

func (bubbleClock) Now() time.Duration                        { return time.Since(bubbleStart) }
func (bubbleClock) AfterFunc(d time.Duration, f func()) Timer { return time.AfterFunc(d, f) }

// inventory is what is held at one revision: the holder of each route. A holder whose lease is due is not listed any
// more (L-53).
type inventory map[string]*holding

type holding struct {
	holder   uint64
	renewals uint32
	due      bool
}

// scripted is a broker of one family that does nothing by itself: a schedule decides when it reads a request, and when
// what it sends arrives. Pushes may lag behind replies, but keep their order.
type scripted struct {
	*testing.T
	mu       sync.Mutex // dial is called by the client
	chance   *rand.Rand
	lifetime byte
	history  []inventory // by revision
	watched  uint64      // id of the registration; 0: there is none
	ids      uint64
	lists    map[uint64]listing
	lagging  [][]byte
	wire     [][]byte
	requests chan []byte
	conn     net.Conn
	counted  map[wire.MessageType]int // requests
	pushed   int
}

// listing is what the pages of one listing are made of.
type listing struct {
	items    []wire.LeaseItem
	revision uint64
}

func (b *scripted) held() inventory { return b.history[len(b.history)-1] }

func (b *scripted) restart() {
	b.lifetime++
	b.history = []inventory{{}}
}

// dial takes the place of the network.
func (b *scripted) dial(context.Context, string, string) (net.Conn, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	near, far := net.Pipe()
	b.conn, b.watched, b.lists, b.lagging, b.wire = far, 0, map[uint64]listing{}, nil, nil
	b.requests = make(chan []byte, 1000)
	hello := &wire.ServerHello{Version: 1}
	hello.SetCapabilities(wire.RequiredCapabilities)
	hello.Lifecycle.BrokerLifetimeID[0] = b.lifetime
	hello.Lifecycle.SessionIncarnation = 1
	greeting, requests := b.record(wire.TypeServerHello, hello), b.requests
	go func() {
		for first := true; ; first = false {
			var prefix [4]byte
			if _, err := io.ReadFull(far, prefix[:]); err != nil {
				return
			}
			message := make([]byte, binary.BigEndian.Uint32(prefix[:]))
			if _, err := io.ReadFull(far, message); err != nil {
				return
			}
			if first {
				deliver(far, greeting)
			} else {
				requests <- message
			}
		}
	}()
	return near, nil
}

func (b *scripted) record(typ wire.MessageType, m sdk.Message) []byte {
	value, err := m.AppendValue(nil)
	if err != nil {
		b.Error(err)
	}
	return appendRecord(nil, typ, value)
}

func deliver(conn net.Conn, message []byte) {
	_, _ = conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(message))), message...)) // may be cut
}

func (b *scripted) item(route string, h *holding) wire.LeaseItem {
	return wire.LeaseItem{Route: route, OwnerID: "w", HolderIncarnation: h.holder, AcquiredAt: "2030-01-01T00:00:00Z",
		ExpiresIn: 60, Renewals: h.renewals}
}

// change gives a route to another holder or frees it. A damaged push is lost.
func (b *scripted) change(route string, damaged bool) {
	next := maps.Clone(b.held())
	push := &wire.LeaseChanged{SubscriptionID: b.watched, Revision: uint64(len(b.history))}
	if next[route] != nil && b.chance.IntN(2) == 0 {
		delete(next, route)
		push.Change.Released.Route = route
	} else {
		next[route] = &holding{holder: b.chance.Uint64() | 1}
		push.Change.Kind = wire.LeaseChangeKindHeld
		push.Change.Held.Item = b.item(route, next[route])
	}
	if damaged {
		push.Change.Kind = wire.LeaseChangeKindHeld
		push.Change.Held.Item = wire.LeaseItem{Route: route, AcquiredAt: "yesterday"}
	}
	b.history = append(b.history, next)
	if b.watched != 0 {
		b.pushed++
		b.lagging = append(b.lagging, b.record(wire.TypeLeaseChanged, push))
	}
}

// serve executes the oldest request.
func (b *scripted) serve() {
	var label wire.Correlate
	record, rest, _ := codec.NextRecord(<-b.requests)
	if err := label.DecodeValue(record.Value); err != nil {
		b.Fatal(err)
	}
	request, _, _ := codec.NextRecord(rest)
	typ := wire.MessageType(request.Type)
	b.counted[typ]++
	var reply sdk.Message
	switch typ {
	case wire.TypeLeaseSubscribe:
		if b.watched == 0 {
			b.ids++
			b.watched = b.ids
		}
		reply = &wire.LeaseSubscribeReply{SubscriptionID: b.watched}
	case wire.TypeLeaseUnsubscribe:
		b.watched = 0
		reply = &wire.LeaseUnsubscribeReply{}
	case wire.TypeLeaseList:
		reply = b.page(request.Value)
	default:
		b.Fatalf("an observer sent %v", typ)
	}
	b.wire = append(b.wire,
		append(b.record(wire.TypeCorrelated, &wire.Correlated{ID: label.ID}), b.record(typ, reply)...))
}

// page answers LIST. The snapshot of a listing is that of its first page.
func (b *scripted) page(value []byte) *wire.LeaseListReply {
	var request wire.LeaseListRequest
	if err := request.DecodeValue(value); err != nil {
		b.Fatal(err)
	}
	at := request.Cursor
	if !request.HasCursor {
		b.ids++
		at.SnapshotID = b.ids
		var items []wire.LeaseItem
		for route, h := range b.held() {
			h.due = h.due || b.chance.IntN(20) == 0
			if !h.due {
				items = append(items, b.item(route, h))
			}
		}
		b.lists[at.SnapshotID] = listing{items, uint64(len(b.history) - 1)}
	}
	all := b.lists[at.SnapshotID]
	end := min(int(at.Offset)+int(request.Limit), len(all.items))
	return &wire.LeaseListReply{
		Items: all.items[at.Offset:end], HasNext: end < len(all.items),
		Next:    wire.LeaseCursor{SnapshotID: at.SnapshotID, Offset: uint32(end)},
		HasLive: true, Live: wire.LeaseLivePage{Revision: all.revision},
	}
}

// holdersOf returns the routes of a view with their holders.
func holdersOf(all items) map[string]HolderIncarnation {
	out := map[string]HolderIncarnation{}
	for _, x := range all {
		out[x.Route] = x.HolderIncarnation
	}
	return out
}

// folder folds the changes of one loop, one for each token of its gate.
type folder struct {
	*testing.T
	gate  chan struct{}
	view  map[string]HolderIncarnation
	stale bool
}

func (r *folder) read(o *InventoryObserver) {
	for c, err := range o.Changes(context.Background()) {
		if err != nil {
			r.Error(err)
			return
		}
		<-r.gate
		_, had := r.view[routeOf(c)]
		wrong := false
		switch c.Kind {
		case sdk.InventoryReset:
			r.view, r.stale = holdersOf(c.Inventory.items), c.Inventory.Stale
		case sdk.InventoryAdded, sdk.InventoryChanged:
			wrong = had != (c.Kind == sdk.InventoryChanged)
			r.view[c.After.Route] = c.After.HolderIncarnation
		case sdk.InventoryRemoved:
			wrong = !had
			delete(r.view, c.Before.Route)
		case sdk.InventoryStale, sdk.InventoryFresh:
			wrong = r.stale == (c.Kind == sdk.InventoryStale)
			r.stale = !r.stale
		}
		if wrong {
			r.Errorf("%+v does not follow from what came before", c)
		}
	}
}

func routeOf(c InventoryChange) string { return max(c.Before.Route, c.After.Route) }

// The observer over a real session, against random schedules with gaps, restarts, lagging pushes and time that passes.
// After every message its view equals the inventory at exactly one revision, or has not moved since the gap; the
// changes of a loop, folded onto its reset, give the view. In the end the view is the newest inventory.
func TestObserverModel(t *testing.T) {
	schedules := 400
	if testing.Short() {
		schedules = 100
	}
	compared, installed := 0, uint64(0)
	for seed := range schedules {
		synctest.Test(t, func(t *testing.T) {
			b := &scripted{T: t, chance: rand.New(rand.NewPCG(uint64(seed), 0)), history: []inventory{{}},
				counted: map[wire.MessageType]int{}}
			c, err := Connect(t.Context(), "fitz://model", WithDialer(b.dial), WithClock(bubbleClock{}),
				WithRandom(func() float64 { return 0.5 }))
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			// without listings that would hide a loss
			interval := []time.Duration{5 * time.Second, 24 * time.Hour}[seed%2]
			o, err := c.Lease().Observe("lease://a/b/*",
				&ObserveOptions{PageSize: 2, ReconcileMax: interval, ChangeBuffer: 4})
			if err != nil {
				t.Fatal(err)
			}
			r := &folder{T: t, gate: make(chan struct{}, 1<<20)}
			go r.read(o)
			last := map[string]HolderIncarnation{}
			var source, former *watcher
			var other *InventoryObserver // of the same selector: it shares the registration
			check := func() {
				synctest.Wait()
				o.mu.Lock()
				defer o.mu.Unlock()
				view := holdersOf(o.view)
				if len(r.gate) > 0 && o.version > 0 && !maps.Equal(r.view, view) {
					t.Fatalf("seed %d: changes lead to %v, the view is %v", seed, r.view, view)
				}
				if o.source != source {
					source, former = o.source, cmp.Or(source, former)
				}
				if o.version == 0 {
					return
				}
				compared++
				if !o.live {
					if !maps.Equal(view, last) {
						t.Fatalf("seed %d: %v has moved behind a gap to %v", seed, last, view)
					}
					return
				}
				last = view
				if o.revision >= uint64(len(b.history)) {
					t.Fatalf("seed %d: revision %d of %d", seed, o.revision, len(b.history)-1)
				}
				for route, h := range b.history[o.revision] {
					if _, found := view[route]; found || !h.due {
						if view[route] != HolderIncarnation(fmt.Sprintf("%016x", h.holder)) {
							t.Fatalf("seed %d: %v at revision %d, want %+v", seed, view, o.revision, h)
						}
					}
				}
				for route := range view {
					if b.history[o.revision][route] == nil {
						t.Fatalf("seed %d: %s is free at revision %d", seed, route, o.revision)
					}
				}
			}
			route := func() string { return fmt.Sprintf("lease://a/b/%d", b.chance.IntN(8)) }
			for range 600 {
				pause := 0
				b.mu.Lock()
				switch draw := b.chance.IntN(100); {
				case draw < 1:
					_ = b.conn.Close()
				case draw < 2:
					b.restart()
					_ = b.conn.Close()
				case draw < 3 && b.watched != 0:
					b.wire = append(b.wire, b.record(wire.TypeSubEnded, &wire.SubEnded{
						Domain: 4, SubscriptionID: b.watched, Code: wire.CodeSubSlowConsumer,
						Dropped: uint64(len(b.lagging)),
					}))
					b.watched, b.lagging = 0, nil
				case draw < 4:
					b.change(route(), true)
				case draw < 30:
					b.change(route(), false)
				case draw < 31 && former != nil: // the reader of an earlier session is late
					o.push(former, LeaseChange{Route: route(), Revision: 1 << 40})
					o.gap(former, &SubscriptionLost{Reason: sdk.SubscriptionLostDisconnected})
				case draw < 32 && other != nil:
					_ = other.Close()
					other = nil
				case draw < 33 && other == nil:
					other, _ = c.Lease().Observe("lease://a/b/*", nil)
				case draw < 34:
					for _, h := range b.held() {
						h.renewals++
					}
				case draw < 45 && len(b.lagging) > 0:
					b.wire, b.lagging = append(b.wire, b.lagging[0]), b.lagging[1:]
				case draw < 70 && len(b.wire) > 0:
					deliver(b.conn, b.wire[0])
					b.wire = b.wire[1:]
				case draw < 90 && len(b.requests) > 0:
					b.serve()
				case draw < 95:
					r.gate <- struct{}{}
				default:
					pause = b.chance.IntN(4000)
				}
				b.mu.Unlock()
				time.Sleep(time.Duration(pause) * time.Millisecond)
				check()
			}
			for range 1000 {
				r.gate <- struct{}{}
			}
			for range 60 { // the rest arrives, and everything that follows from it
				b.mu.Lock()
				b.wire, b.lagging = append(b.wire, b.lagging...), nil
				for len(b.wire)+len(b.requests) > 0 {
					if len(b.wire) > 0 {
						deliver(b.conn, b.wire[0])
						b.wire = b.wire[1:]
					} else {
						b.serve()
					}
					check()
				}
				b.mu.Unlock()
				time.Sleep(time.Second)
				check()
			}
			if s := o.Status(); s.State != sdk.ObserverReady || o.revision != uint64(len(b.history)-1) {
				t.Fatalf("seed %d: %+v at revision %d of %d", seed, s, o.revision, len(b.history)-1)
			}
			installed += o.Status().Passes
		})
		if t.Failed() {
			return
		}
	}
	t.Logf("%d views compared, %d listings installed", compared, installed)
}

// L-104: after a stop of the process an inventory is stale before any timer has come.
func TestObserverLooksAtTheClock(t *testing.T) {
	for name, stale := range map[string]func(*InventoryObserver) bool{
		"Status": func(o *InventoryObserver) bool { return o.Status().State == sdk.ObserverStale },
		"Snapshot": func(o *InventoryObserver) bool {
			view, _ := o.Snapshot()
			return view.Stale
		},
	} {
		inBubble(t, func(t *testing.T, _ *fitztest.Broker, c *Client) {
			o, err := c.Lease().Observe("lease://a/b/*", nil)
			if err != nil {
				t.Fatal(err)
			}
			if err := o.Ready(t.Context()); err != nil {
				t.Fatal(err)
			}
			p := c.clock.(*process)
			p.stop()
			defer p.resume()
			time.Sleep(bounds.SDKPeerTimeoutMs * time.Millisecond) // the broker still keeps the session
			if !stale(o) {
				t.Errorf("%s shows a current inventory", name)
			}
		})
	}
}

func TestNoObserverBeginsDuringClose(t *testing.T) {
	inBubble(t, func(t *testing.T, b *fitztest.Broker, c *Client) {
		if _, err := c.Lease().Acquire(t.Context(), contested, time.Hour, nil); err != nil {
			t.Fatal(err)
		}
		held := b.Network().Hold(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeLeaseRelease})
		defer held.Remove()
		go func() { _ = c.Close() }()
		synctest.Wait()
		if _, err := c.Lease().Observe("lease://a/b/*", nil); CodeOf(err) != sdk.CodeConnClosed {
			t.Errorf("%v, want %s", err, sdk.CodeConnClosed)
		}
	})
}
