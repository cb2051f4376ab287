package schedule_test

import (
	"flag"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/schedule"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var full = flag.Bool("full", false, "run the tests of scale and of power cuts at their full size")

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// size chooses by the flag.
func size(small, large int) int {
	if *full {
		return large
	}
	return small
}

const (
	area       = "schedule://r/a/b/"
	every      = "schedule://**"
	eachMinute = "* * * * *"
)

type entry = wire.ScheduleEntry

// job returns a definition for every minute whose payload is its name.
func job(name string) entry {
	return entry{Route: area + name, Cron: eachMinute, Payload: []byte(name)}
}

func with(e entry, change func(*entry)) entry {
	change(&e)
	return e
}

func at(cron, name string) entry { return with(job(name), func(e *entry) { e.Cron = cron }) }

func single(name string) entry {
	return with(job(name), func(e *entry) { e.Mode = wire.ScheduleDeliveryModeSingle })
}

func numbered(i int) entry { return job(fmt.Sprintf("%06d", i)) }

func equal[T comparable](t testing.TB, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("got %v, want %v", got, want)
	}
}

type world struct {
	*storetest.World
	t   testing.TB
	log *strings.Builder // read it only when the world has settled
}

func (w *world) Queue() *queue.Domain { return storetest.Queue(w.World) }

func (w *world) Schedule() *schedule.Domain { return storetest.Schedule(w.World) }

func start(t testing.TB, o storetest.Options) world {
	log := &strings.Builder{}
	o.Log = slog.New(slog.NewTextHandler(log, nil))
	return world{storetest.New(t, o), t, log}
}

func newWorld(t testing.TB, limits func(*bounds.Limits)) world {
	return start(t, storetest.Options{Limits: limits})
}

// inMemory is newWorld for tests without a restart.
func inMemory(t testing.TB, limits func(*bounds.Limits)) world {
	return start(t, storetest.Options{Limits: limits, Memory: true})
}

// logs checks that the log contains a string.
func (w world) logs(want string) {
	w.t.Helper()
	if !strings.Contains(w.log.String(), want) {
		w.t.Fatalf("no %s in\n%s", want, w.log)
	}
}

// step sets the wall clock, as a time server does.
func (w world) step(d time.Duration) { w.Clock.SetWall(w.Clock.Wall().Add(d)) }

// untilMinute returns the time until the next minute begins.
func (w world) untilMinute() time.Duration {
	return w.Clock.Wall().Truncate(time.Minute).Add(time.Minute).Sub(w.Clock.Wall())
}

func (w world) nextMinute() { w.Advance(w.untilMinute()) }

type session struct {
	*storetest.Session
	w world
}

func (w world) session() session { return session{w.Session(), w} }

func (w world) subscriber(selectors ...string) session {
	w.t.Helper()
	s := w.session()
	for _, selector := range selectors {
		equal(w.t, s.Call(wire.TypeScheduleSubscribe, &wire.ScheduleSubscribeRequest{Selector: selector}, nil), 0)
	}
	return s
}

// offer sends CREATE for one entry, and CREATE_BATCH for any other number.
func (s session) offer(entries ...entry) *storetest.Request {
	if len(entries) == 1 {
		return s.Send(wire.TypeScheduleCreate, (*wire.ScheduleCreateRequest)(&entries[0]))
	}
	return s.Send(wire.TypeScheduleCreateBatch, &wire.ScheduleCreateBatchRequest{Entries: entries})
}

func (s session) try(entries ...entry) wire.Code {
	s.w.t.Helper()
	r := s.offer(entries...)
	s.w.Settle()
	return r.Result(nil)
}

func (s session) create(entries ...entry) {
	s.w.t.Helper()
	equal(s.w.t, s.try(entries...), 0)
}

// createMany creates n definitions, as many in a batch as fit.
func (s session) createMany(n int, define func(i int) entry) {
	s.w.t.Helper()
	e := define(0)
	most := max(min(bounds.ScheduleBatchMax, bounds.ScheduleEntryBytesMax/(len(e.Route)+len(e.Payload)+50)), 1)
	var batch []entry
	for i := range n {
		if batch = append(batch, define(i)); len(batch) == most || i == n-1 {
			s.create(batch...)
			batch = nil
		}
	}
}

func (s session) cancel(name string) wire.Code {
	s.w.t.Helper()
	return s.Call(wire.TypeScheduleCancel, &wire.ScheduleCancelRequest{Route: area + name}, nil)
}

func payloads(entries []entry) string {
	var all []string
	for _, e := range entries {
		all = append(all, string(e.Payload))
	}
	return strings.Join(all, " ")
}

func (s session) page(continuation string, limit uint64) (reply wire.ScheduleListV2Reply) {
	s.w.t.Helper()
	request := &wire.ScheduleListV2Request{Continuation: continuation, HasContinuation: continuation != "", Limit: limit, HasLimit: true}
	equal(s.w.t, s.Call(wire.TypeScheduleListV2, request, &reply), 0)
	return reply
}

// lists checks the payloads of the first page.
func (s session) lists(want string) {
	s.w.t.Helper()
	equal(s.w.t, payloads(s.page("", 0).Entries), want)
}

// heard returns the occurrences since the last call.
func (s session) heard() (occurrences []entry) {
	s.w.t.Helper()
	for _, value := range s.Pushes() {
		var m wire.ScheduleNotify
		equal(s.w.t, m.DecodeValue(value), nil)
		occurrences = append(occurrences, entry{Route: m.ConcreteRoute, Payload: m.Payload})
	}
	return occurrences
}

// hears checks their payloads.
func (s session) hears(want string) {
	s.w.t.Helper()
	equal(s.w.t, payloads(s.heard()), want)
}
