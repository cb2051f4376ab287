package queue_test

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"flag"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var full = flag.Bool("full", false, "run the tests of scale and the model at their full size")

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// size chooses by the flag.
func size(small, large int) int {
	if *full {
		return large
	}
	return small
}

const (
	jobs  = "queue://r/a/jobs"
	mail  = "queue://r/a/mail"
	every = "queue://**"
)

type world struct {
	*storetest.World
	t testing.TB
}

func (w *world) Queue() *queue.Domain { return storetest.Queue(w.World) }

func newWorld(t testing.TB, limits func(*bounds.Limits)) world {
	return world{storetest.New(t, storetest.Options{Limits: limits}), t}
}

// inMemory is newWorld for tests that need neither a restart nor the engine on disk.
func inMemory(t testing.TB, limits func(*bounds.Limits)) world {
	return world{storetest.New(t, storetest.Options{Limits: limits, Memory: true}), t}
}

func equal[T comparable](t testing.TB, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func routeOf(text string) pattern.Route       { return must(route.Queue.ParseRoute(text)) }
func selectorOf(text string) pattern.Selector { return must(route.Queue.ParseSelector(text)) }

func (w world) queues(selector string) (queues []adminapi.Queue) {
	w.t.Helper()
	equal(w.t, w.Queue().Admin().Queues(context.Background(), &admindispatch.Queues{Family: 1, Selector: selectorOf(selector)}, func(q adminapi.Queue) bool {
		queues = append(queues, q)
		return true
	}), nil)
	return queues
}

// counts checks the ready, delayed, reserved and dead messages of a queue.
func (w world) counts(route string, want ...uint64) {
	w.t.Helper()
	queues := w.queues(route)
	equal(w.t, len(queues), 1)
	equal(w.t, [4]uint64{queues[0].Ready, queues[0].Delayed, queues[0].Reserved, queues[0].Dead}, [4]uint64(want))
}

// dead returns body and attempts of the dead letters.
func (w world) dead() string {
	w.t.Helper()
	var letters []string
	equal(w.t, w.listDead(every, func(m adminapi.DeadLetter) bool {
		letters = append(letters, fmt.Sprintf("%s:%d", must(base64.StdEncoding.DecodeString(m.Body)), m.Attempts))
		return true
	}), nil)
	return strings.Join(letters, " ")
}

// countReads counts the pairs that are read from now on.
func (w world) countReads() *atomic.Int64 {
	var reads atomic.Int64
	w.OnRead(func([]byte) { reads.Add(1) })
	return &reads
}

type session struct {
	*storetest.Session
	w world
}

func (w world) session() session { return session{w.Session(), w} }

// endingWith returns the value of a request with a last number that its codec would refuse.
func endingWith(n uint64, m domain.Message) []byte {
	value := domain.Encode(m)
	return binary.BigEndian.AppendUint64(value[:len(value)-8], n)
}

// request sends a message and settles.
func (s session) request(typ wire.MessageType, m domain.Message) *storetest.Request {
	r := s.Send(typ, m)
	s.w.Settle()
	return r
}

func (s session) offer(route, body string, delay uint64) *storetest.Request {
	return s.Send(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: route, Body: []byte(body), Delay: delay, HasDelay: delay > 0})
}

// try returns the result of an ENQUEUE.
func (s session) try(route, body string, delay uint64) wire.Code {
	s.w.t.Helper()
	r := s.offer(route, body, delay)
	s.w.Settle()
	return r.Result(nil)
}

// enqueue returns the id of the last message.
func (s session) enqueue(route string, bodies ...string) uint64 {
	s.w.t.Helper()
	var reply wire.QueueEnqueueReply
	for _, body := range bodies {
		r := s.offer(route, body, 0)
		s.w.Settle()
		equal(s.w.t, r.Result(&reply), 0)
	}
	return reply.MessageID
}

// many lets send execute n requests that succeed, a thousand to a flush.
func (w world) many(n int, send func(i int) *storetest.Request) {
	w.t.Helper()
	var requests []*storetest.Request
	for i := range n {
		if requests = append(requests, send(i)); len(requests) == 1000 || i == n-1 {
			for _, r := range requests {
				<-r.Done()
			}
			equal(w.t, requests[len(requests)-1].Result(nil), 0)
			requests = requests[:0]
		}
	}
	w.Settle()
}

type message = wire.QueueRoutedMessage

// reserving is a RESERVE.
type reserving struct {
	*storetest.Request
	selector string
	t        testing.TB
}

func (s session) ask(selector string, secs uint64, batch uint32, wait uint64) reserving {
	return reserving{s.Send(wire.TypeQueueReserve, &wire.QueueReserveRequest{
		Selector: selector, Reservation: secs, Batch: batch, HasBatch: batch > 0, Wait: wait, HasWait: wait > 0}), selector, s.w.t}
}

// reserve asks for a reservation of 10 s, and settles.
func (s session) reserve(selector string, batch uint32, wait uint64) reserving {
	r := s.ask(selector, 10, batch, wait)
	s.w.Settle()
	return r
}

// messages decodes a success in the layout of its selector.
func (r reserving) messages() []message {
	r.t.Helper()
	var routed wire.QueueReserveRoutedReply
	var plain wire.QueueReserveReply
	if strings.Contains(r.selector, "*") {
		equal(r.t, r.Result(&routed), 0)
	} else {
		equal(r.t, r.Result(&plain), 0)
	}
	for _, m := range plain.Messages {
		routed.Messages = append(routed.Messages, message{ConcreteRoute: r.selector, MessageID: m.MessageID, Token: m.Token, Body: m.Body})
	}
	return routed.Messages
}

// gets checks the bodies.
func (r reserving) gets(want string) []message {
	r.t.Helper()
	var bodies []string
	messages := r.messages()
	for _, m := range messages {
		bodies = append(bodies, string(m.Body))
	}
	equal(r.t, strings.Join(bodies, " "), want)
	return messages
}

func (r reserving) waits() {
	r.t.Helper()
	if r.Answered() {
		r.t.Fatalf("the RESERVE is answered with %v", r.Result(nil))
	}
}

func (s session) finish(m message) *storetest.Request {
	return s.Send(wire.TypeQueueComplete, &wire.QueueCompleteRequest{Route: m.ConcreteRoute, MessageID: m.MessageID, Token: m.Token})
}

func (s session) complete(m message) wire.Code {
	s.w.t.Helper()
	r := s.finish(m)
	s.w.Settle()
	return r.Result(nil)
}

func (s session) prolong(m message, secs uint64) *storetest.Request {
	return s.request(wire.TypeQueueExtend, &wire.QueueExtendRequest{Route: m.ConcreteRoute, MessageID: m.MessageID, Token: m.Token, Reservation: secs})
}

func (s session) extend(m message, secs uint64) wire.Code {
	s.w.t.Helper()
	return s.prolong(m, secs).Result(nil)
}

func (s session) end() {
	s.End()
	s.w.Settle()
}

func (w world) watcher(pattern string) session {
	w.t.Helper()
	s := w.session()
	equal(w.t, s.Call(wire.TypeQueueSubscribe, &wire.QueueSubscribeRequest{Pattern: pattern}, nil), 0)
	return s
}

// hears checks the hints since the last call: the last segment of the route, and its ready, delayed and reserved messages.
func (s session) hears(want string) {
	s.w.t.Helper()
	var hints []string
	for _, value := range s.Pushes() {
		var m wire.QueueNotify
		equal(s.w.t, m.DecodeValue(value), nil)
		hints = append(hints, fmt.Sprintf("%s:%d,%d,%d", routeOf(m.ConcreteRoute).Segment(2), m.Ready, m.Delayed, m.Inflight))
	}
	equal(s.w.t, strings.Join(hints, " "), want)
}

type request = storetest.Request

func numbered(i int) string { return fmt.Sprintf("queue://r/a/%06d", i) }
