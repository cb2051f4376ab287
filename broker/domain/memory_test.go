package domain

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// words is a Memory with a word on each of two routes, on a store that never opens. It borrows the messages of schedules.
type words struct{ *Memory[*Values[string]] }

func newWords() words {
	limits := bounds.Default()
	limits.FanoutSliceMax = 2
	c, m := clock.NewManual(time.Time{}), metrics.NewSchedule(nil)
	env := NewEnv(&limits, c, store.New(&limits, c, metrics.NewStorage(nil), nil), slog.New(slog.DiscardHandler))
	traits := Traits{
		Notify:      wire.TypeScheduleNotify,
		Subscribed:  func(id uint64) Message { return &wire.ScheduleSubscribeReply{SubscriptionID: id} },
		NotAccepted: wire.CodeScheduleBackendError, DeadlineMs: 1000,

		RequestsTotal: m.RequestsTotal, FailuresTotal: m.FailuresTotal, Latency: m.LatencySeconds,
		Subscriptions: m.Subscriptions, Dropped: m.NotifyDroppedTotal, Ended: m.SubEndedTotal,
	}
	return words{NewMemory(env, traits, func() *Values[string] { return NewValues[string]("words_max", 2) })}
}

// put sets a word, and then overwrites the request's bytes as the next request would.
func (d words) put(s *listener, name, word string) {
	request := []byte("kv://r/a/" + name)
	r, _ := route.KV.ParseRoute(codec.Alias(request))
	d.Execute(s, peer.Call{Type: wire.TypeScheduleCancel}, len(request), func(values *Values[string]) Result {
		result := Reply(&wire.ScheduleCancelReply{})
		if word == "" {
			values.Delete(r)
		} else if !values.Put(r, values.Get(r)+word) {
			result = Fail(wire.CodeScheduleLimit, "full")
		}
		return result.Notify(r, &wire.ScheduleNotify{ConcreteRoute: r.Text(), Payload: []byte(values.Get(r))})
	})
	clear(request)
}

// listen returns a new session with a subscription.
func (d words) listen(number uint64, family uint32, selector string) *listener {
	s := &listener{number: number, family: family}
	sel, _ := route.KV.ParseSelector("kv://r/a/" + selector)
	d.Register(s, peer.Call{Type: wire.TypeScheduleSubscribe}, sel)
	s.frames = nil
	return s
}

// listener is a session that records its frames.
type listener struct {
	peer.Session
	number uint64
	family uint32
	frames []string
}

func (s *listener) Number() uint64   { return s.number }
func (s *listener) Family() uint32   { return s.family }
func (s *listener) Negotiated() bool { return true }

func (s *listener) Reply(peer.Call, []byte) bool {
	s.frames = append(s.frames, "ok")
	return true
}

func (s *listener) Refuse(_ peer.Call, _ wire.Code, text string) bool {
	s.frames = append(s.frames, text)
	return true
}

func (s *listener) Notify(_ wire.MessageType, value []byte) peer.NotifyResult {
	var m wire.ScheduleNotify
	if err := m.DecodeValue(value); err != nil {
		panic(err)
	}
	s.frames = append(s.frames, fmt.Sprintf("%d %s %s", m.SubscriptionID, m.ConcreteRoute, m.Payload))
	return peer.Enqueued
}

func (s *listener) expect(t *testing.T, want ...string) {
	t.Helper()
	if !slices.Equal(s.frames, want) {
		t.Errorf("session %d got %q, want %q", s.number, s.frames, want)
	}
	s.frames = nil
}

func TestMemoryRepliesBeforeItNotifiesAndKeepsFamiliesApart(t *testing.T) {
	d := newWords()
	writer, elsewhere, stranger := d.listen(1, 1, "*"), d.listen(2, 1, "y"), d.listen(3, 2, "*")
	d.put(writer, "x", "a")
	d.put(writer, "x", "b")
	d.put(stranger, "x", "c")
	writer.expect(t, "ok", "1 kv://r/a/x a", "ok", "1 kv://r/a/x ab")
	elsewhere.expect(t)
	stranger.expect(t, "ok", "3 kv://r/a/x c")
}

func TestFullValuesRejectOnlyNewRoutes(t *testing.T) {
	d := newWords()
	s := d.listen(1, 1, "z")
	for _, name := range []string{"x", "y", "z", "x"} {
		d.put(s, name, "a")
	}
	s.expect(t, "ok", "ok", "full", "ok")

	used := map[string]int64{}
	d.Usage(1, func(name string, n, _ int64) { used[name] = n })
	if want := map[string]int64{"words_max": 2, "subs_per_family_max": 1}; !maps.Equal(used, want) {
		t.Errorf("usage %v, want %v", used, want)
	}

	d.put(s, "y", "")
	d.put(s, "z", "a")
	s.expect(t, "ok", "ok", "1 kv://r/a/z a")
}

func TestMemoryFinishesAFanOutAfterItsRequest(t *testing.T) {
	d := newWords()
	var all []*listener
	for n := range uint64(5) {
		all = append(all, d.listen(n+1, 1, "x"))
	}
	d.put(&listener{number: 9, family: 1}, "x", "a")
	all[4].expect(t)
	for d.ServeTurn() {
	}
	for _, s := range all {
		s.expect(t, fmt.Sprintf("%d kv://r/a/x a", s.number))
	}
}

func TestMemoryOutlastsSessionsButTheirSubscriptionsDoNot(t *testing.T) {
	d := newWords()
	closed, unsubscribed, staying := d.listen(1, 1, "x"), d.listen(2, 1, "x"), d.listen(3, 1, "x")
	d.put(closed, "x", "a")
	d.ServeTurn()
	d.CloseSession(closed)
	sel, _ := route.KV.ParseSelector("kv://r/a/x")
	d.Unregister(unsubscribed, peer.Call{Type: wire.TypeScheduleUnsubscribe}, sel)
	d.put(staying, "x", "b")
	closed.expect(t, "ok", "1 kv://r/a/x a")
	unsubscribed.expect(t, "2 kv://r/a/x a", "ok")
	staying.expect(t, "3 kv://r/a/x a", "ok", "3 kv://r/a/x ab")

	held := Holdings{Room: 9}
	d.Holdings(staying, &held)
	if n := d.Subscriptions(); n != 1 || len(held.Items) != 1 {
		t.Errorf("%d subscriptions, and the session that has one holds %v", n, held.Items)
	}
}
