package domain

import (
	"encoding/binary"
	"errors"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	codeBusy    = wire.CodeScheduleBackendError
	codeLost    = wire.CodeScheduleTimeout
	codeOwn     = wire.CodeScheduleLimit
	rigDeadline = time.Second
)

// rig runs a domain with three stored words, one lifetime after another. It borrows the messages of schedules.
type rig struct {
	*Memory[*rigState]
	t      *testing.T
	limits bounds.Limits
	quotas store.Quotas
	clock  *clock.Manual
	env    Env
	engine *faultyEngine
	log    strings.Builder
	peers  uint64
}

type rigState struct {
	*Kit
	words *Stored[string]
	queue WaitQueue[string]
}

// faultyEngine can stall, fill up and fail. Its data outlasts Close.
type faultyEngine struct {
	store.Engine
	stall       sync.Mutex
	full, ended atomic.Bool
}

func (e *faultyEngine) Apply(batches []store.Batch, flush bool) error {
	e.stall.Lock()
	defer e.stall.Unlock()
	if e.ended.Load() {
		return store.ErrEnded
	}
	return e.Engine.Apply(batches, flush)
}

func (e *faultyEngine) Space() (free, total uint64) {
	if e.full.Load() {
		return 1 << 20, 1 << 40
	}
	return 1 << 39, 1 << 40
}

func (*faultyEngine) Close() error { return nil }

// A stored word ends with a full stop, and contains no other.
func encodeWord(word *string, dst []byte) ([]byte, error) { return append(dst, *word+"."...), nil }

func decodeWord(value []byte) (string, error) {
	word, rest, found := strings.Cut(string(value), ".")
	if !found || rest != "" {
		return "", errors.New("no word")
	}
	return word, nil
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, limits: bounds.Default(), clock: clock.NewManual(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC))}
	r.must(r.open(store.Memory(1 << 30)))
	t.Cleanup(func() { r.env.Store.Close() })
	return r
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// open ends the present lifetime, and begins one on an engine.
func (r *rig) open(e store.Engine) error {
	if r.env.Store != nil {
		r.env.Store.Close()
	}
	s, m := store.New(&r.limits, r.clock, metrics.NewStorage(nil), func(error) {}), metrics.NewSchedule(nil)
	s.Divide(2, r.quotas)
	r.env, r.engine = NewEnv(&r.limits, r.clock, s, slog.New(slog.NewTextHandler(&r.log, nil))), &faultyEngine{Engine: e}
	r.Memory = New(r.env, Traits{
		Notify:      wire.TypeScheduleNotify,
		Subscribed:  func(uint64) Message { return say("subscribed") },
		NotAccepted: codeBusy, Lost: codeLost, DeadlineMs: rigDeadline.Milliseconds(),
		Stored: &StoredTraits{LimitName: "words_max", Limit: 3, Valid: func(value []byte) bool {
			_, err := decodeWord(value)
			return err == nil
		}},
		RequestsTotal: m.RequestsTotal, FailuresTotal: m.FailuresTotal, Latency: m.LatencySeconds,
		Subscriptions: m.Subscriptions, Dropped: m.NotifyDroppedTotal, Ended: m.SubEndedTotal,
	}, func(k *Kit) *rigState { return &rigState{Kit: k, words: NewStored(k, encodeWord, decodeWord)} })
	return s.Open(r.engine, r.env.Kits)
}

func (r *rig) restart() {
	r.t.Helper()
	r.must(r.open(r.engine.Engine))
}

// stall makes writes wait until resume, which also settles.
func (r *rig) stall() (resume func()) {
	r.engine.stall.Lock()
	unlock := sync.OnceFunc(r.engine.stall.Unlock)
	r.t.Cleanup(unlock)
	return func() {
		unlock()
		r.settle()
	}
}

func (r *rig) settle() {
	for {
		if _, idle := r.env.Store.Idle(); !r.ServeTurn() && idle {
			return
		}
		runtime.Gosched()
	}
}

// advance serves what falls due, and does not wait for the store.
func (r *rig) advance(d time.Duration) {
	r.clock.Advance(d)
	for r.ServeTurn() {
	}
}

// say is a reply.
type say string

func (s say) AppendValue(dst []byte) ([]byte, error) { return append(dst, s...), nil }

func push(text string) Message { return say(append(binary.BigEndian.AppendUint64(nil, 0), text...)) }

func at(name string) pattern.Route {
	r, _ := route.KV.ParseRoute("kv://r/a/" + name)
	return r
}

// client is a session that records its frames.
type client struct {
	peer.Session
	rig    *rig
	number uint64
	family uint32
	last   peer.Call

	mu        sync.Mutex
	frames    []string
	executing int // held requests that are not parked
}

func (r *rig) connect() *client {
	r.peers++
	return &client{rig: r, number: r.peers, family: 1}
}

func (r *rig) subscriber() *client {
	c := r.connect()
	sel, _ := route.KV.ParseSelector("kv://r/a/*")
	r.Register(c, peer.Call{Type: wire.TypeScheduleSubscribe}, sel)
	c.expect("subscribed")
	return c
}

func (c *client) Number() uint64   { return c.number }
func (c *client) Family() uint32   { return c.family }
func (c *client) Negotiated() bool { return true }

func (c *client) Hold(call peer.Call) peer.Call {
	if call.Ticket == 0 {
		call.Ticket = call.Label
		c.executing++
	}
	return call
}

func (c *client) Park(call peer.Call) peer.Call {
	call.Parked = true
	c.executing--
	return call
}

func (c *client) Reply(call peer.Call, value []byte) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if call.Ticket != 0 && !call.Parked {
		c.executing--
	}
	c.frames = append(c.frames, string(value))
	return true
}

func (c *client) Refuse(call peer.Call, code wire.Code, text string) bool {
	names := map[wire.Code]string{
		codeBusy: "busy", codeLost: "lost", codeOwn: "own",
		wire.CodeRequestCancelled: "cancelled", wire.CodeReplyTooLarge: "too large",
	}
	return c.Reply(call, []byte(names[code]+": "+text))
}

func (c *client) Notify(_ wire.MessageType, value []byte) peer.NotifyResult {
	c.Reply(peer.Call{}, append([]byte("push "), value[8:]...))
	return peer.Enqueued
}

func (c *client) take() (frames []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	frames, c.frames = c.frames, nil
	return frames
}

// expect takes the frames, each of which must begin with the wanted string.
func (c *client) expect(want ...string) {
	c.rig.t.Helper()
	got := c.take()
	same := len(got) == len(want)
	for i := 0; same && i < len(got); i++ {
		same = strings.HasPrefix(got[i], want[i])
	}
	if !same {
		c.rig.t.Errorf("session %d got %q, want %q", c.number, got, want)
	}
}

func (c *client) do(command func(*rigState) Result) *client {
	c.last = peer.Call{Type: wire.TypeScheduleCancel, Label: c.last.Label + 1}
	c.rig.Execute(c, c.last, 0, command)
	return c
}

// on runs a command with a route, and then overwrites that as the next request would.
func (c *client) on(name string, command func(*rigState, pattern.Route) Result) *client {
	request := []byte("kv://r/a/" + name)
	defer clear(request)
	r, _ := route.KV.ParseRoute(codec.Alias(request))
	return c.do(func(s *rigState) Result { return command(s, r) })
}

func (c *client) settled() *client {
	c.rig.settle()
	return c
}

// put stores a word, or deletes it for the empty string.
func (c *client) put(name, word string) *client {
	return c.on(name, func(s *rigState, r pattern.Route) Result {
		if word == "" {
			s.words.Delete(r)
		} else if !s.words.Put(r, word) {
			return Fail(codeOwn, "full")
		}
		return Reply(say("ok")).Notify(r, push(word))
	})
}

func (c *client) get(name string) *client {
	return c.on(name, func(s *rigState, r pattern.Route) Result { return Reply(say("<" + s.words.Get(r) + ">")) })
}

// wait joins the queue of the route x, for a word.
func (c *client) wait(d time.Duration, word string) *client {
	return c.on("x", func(s *rigState, r pattern.Route) Result {
		w, result := s.Wait(d, codeOwn)
		s.queue.Add(r, w, word)
		w.OnAbandon(func() { s.Notify(at("x"), push(word+" left")) })
		return result
	})
}

// wake answers the oldest waiter with its word.
func (s *rigState) wake() Result {
	w, word := s.queue.First(at("x"))
	if w == nil {
		return Reply(say("nobody"))
	}
	w.Reply(say(word))
	return Reply(say("ok"))
}

// outcome is the result of a command that calls After or OnClose.
func (s *rigState) outcome(_ *Callback, err error) Result {
	if err != nil {
		return s.Reject(err)
	}
	return Reply(say("ok"))
}

func (c *client) token() (token uint64) {
	c.do(func(s *rigState) Result {
		var err error
		token, err = s.Token()
		return s.outcome(nil, err)
	})
	return token
}
