package store_test

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// flows with groups, delays and unique keys run through power cuts, restores and
// full storage. None is stuck or half stored, no finished step runs again, and no row outlives its flow.
//
//fitz:tier bulky
func TestPowerCutDuringFlows(t *testing.T) {
	eachSeed(t, func(tb testing.TB, seed uint64) {
		l := newFlowLoad(tb, seed)
		for range 4 {
			if l.IntN(5) == 0 {
				l.live()
				var backup bytes.Buffer
				if err := l.world.Store.Backup(t.Context(), &backup); err != nil {
					tb.Fatal(err)
				}
				l.world.Restore(backup.Bytes())
			} else {
				l.world.CutAfter(1 + l.IntN(150))
				l.live()
				l.world.PowerCut(time.Second)
			}
			l.world.Check()
		}
		for _, j := range l.drain() {
			if !l.spoiled[flowOf(j.name)] {
				tb.Fatalf("%s stays dead in a repaired flow: %s", j.name, j.LastError)
			}
		}
		for name := range l.expected {
			if _, ran := l.finished[name]; !ran && !l.spoiled[flowOf(name)] {
				tb.Fatalf("%s has never finished", name)
			}
		}
		l.expectNoRowsWithoutDeadLetters()
	})
}

// ST-16: whichever rows are lost or outdated, no flow is stuck and no handler runs on a missing result.
//
//fitz:tier bulky
func TestFlowsEndAfterASalvage(t *testing.T) {
	eachSeed(t, func(tb testing.TB, seed uint64) {
		l := newFlowLoad(tb, seed)
		var damage store.Batch
		for _, verb := range []store.Verb{store.Set, store.Delete} {
			l.live()
			for key, value := range l.world.Store.Scan([]byte{1}, []byte{0xff}, false, new(error)) {
				if l.Uint64N(10) <= seed%4 {
					damage = append(damage, store.Op{Verb: verb, Key: bytes.Clone(key), Value: bytes.Clone(value)})
				}
			}
			if lost := l.world.Repair(nil); len(lost) > 0 {
				tb.Fatalf("intact data loses %q", lost)
			}
		}
		l.world.Repair(damage)
		l.salvaged = true
		l.world.Check()
		l.drain()
		l.expectNoRowsWithoutDeadLetters()
	})
}

func newFlowLoad(tb testing.TB, seed uint64) *flowLoad {
	l := &flowLoad{
		TB: tb, Rand: rand.New(rand.NewPCG(seed, 0)), seed: seed, world: storetest.New(tb, storetest.Options{Seed: seed}),
		seen: map[string]string{}, expected: map[string]bool{}, finished: map[string]bool{}, spoiled: map[string]bool{},
	}
	tb.Cleanup(func() { l.session = nil })
	for i, route := range flowQueues {
		if seed>>i&1 == 1 {
			l.world.Session().Call(wire.TypeQueueConfigure, &wire.QueueConfigureRequest{
				Route: route, KeepHistory: true, HasKeepHistory: true, KeepFinished: 30_000, HasKeepFinished: true,
			}, nil)
		}
	}
	return l
}

// storedJob is a job as PEEK lists it.
type storedJob struct {
	wire.QueueMessageInfo
	route, name string
}

func (l *flowLoad) jobs() (all []storedJob) {
	for _, route := range flowQueues {
		var page wire.QueuePeekReply
		l.session.Call(wire.TypeQueuePeek, &wire.QueuePeekRequest{Route: route, PageSize: 1000, HasPageSize: true}, &page)
		for _, m := range page.Messages {
			all = append(all, storedJob{m, route, string(m.Body)})
		}
	}
	return all
}

func parseQueue(text string) pattern.Route {
	r, _ := domain.RouteOf(&route.Queue, strings.TrimPrefix(text, "queue://"))
	return r
}

// help retries a job that has failed itself, or signals an order. It reports whether the job stays a dead
// letter. Jobs that have died of others must return automatically.
func (l *flowLoad) help(j storedJob) (resting bool) {
	dead := j.State == wire.QueueMessageStateDead
	if !dead && j.name == flowOf(j.name) {
		l.start(func(call caller) {
			flowRun{l, wire.QueueDelivery{MessageID: j.ID}, call, j.route, j.name}.set("signal")
		})
	}
	// An order may have stayed dead because its unique key was taken.
	if dead && (j.name == flowOf(j.name) || !strings.HasPrefix(j.LastError, "step ")) {
		chosen := admindispatch.IDs{Listed: map[uint64]bool{j.ID: true}}
		retry := &admindispatch.DeadRetry{Family: 1, Route: parseQueue(j.route), Ids: chosen}
		return must(storetest.Queue(l.world).Admin().DeadRetry(l.Context(), retry)).Count == 0
	}
	return dead
}

// live runs one lifetime of the broker, at most until the power fails.
func (l *flowLoad) live() {
	l.session = l.world.Session()
	l.session.Wanted = wire.CapJobControl // to learn of duplicates
	for i := 0; i < 60 && !l.world.Dark(); i++ {
		switch roll, jobs := l.IntN(40), l.jobs(); {
		case len(jobs) == 0 || roll < 4:
			l.start(l.sendOrder)
		case roll < 6:
			l.start(l.sendGraph)
		case roll < 14:
			l.help(jobs[l.IntN(len(jobs))])
		case roll < 20:
			l.world.Fill(roll == 14)
			l.world.Advance(time.Second)
		case roll == 20:
			j := jobs[l.IntN(len(jobs))]
			l.spoiled[flowOf(j.name)] = true
			l.session.Send(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: j.route, MessageID: j.ID, Force: true, HasForce: true})
		}
		l.start(l.work(flowQueues[i%2]))
		l.round()
	}
	l.session = nil
	l.round() // in which the clients read their last replies
}

// drain runs without faults until only dead letters are left that no retry helps, and returns them.
func (l *flowLoad) drain() []storedJob {
	l.session, l.calm = l.world.Session(), true
	retries := map[uint64]int{}
	for range 500 {
		jobs, resting := l.jobs(), true
		for _, j := range jobs {
			if j.State == wire.QueueMessageStateReady {
				l.start(l.work(j.route))
			}
			if j.State == wire.QueueMessageStateDead {
				retries[j.ID]++
			}
			// A handler rejects its job each time if it cannot read its results.
			hopeless := l.salvaged && j.State == wire.QueueMessageStateDead && retries[j.ID] > 3
			if !hopeless && !l.help(j) {
				resting = false
			}
		}
		if resting {
			return jobs
		}
		for len(l.clients) > 0 {
			l.round()
		}
		l.world.Advance(2 * time.Second)
	}
	l.Fatalf("jobs are stuck: %+v", l.jobs())
	return nil
}

func (l *flowLoad) expectNoRowsWithoutDeadLetters() {
	l.world.Check()
	for _, route := range slices.Concat(flowQueues, []string{"queue://lost/and/found"}) {
		must(storetest.Queue(l.world).Admin().DeadDrop(l.Context(), &admindispatch.DeadDrop{
			Family: 1, Route: parseQueue(route), Ids: admindispatch.IDs{All: true},
		}))
	}
	l.world.Advance(time.Minute)
	l.world.Check()
	for _, t := range []store.Table{store.QueueMessages, store.QueueSteps, store.QueueOutcomes, store.QueueKeptSteps, store.QueueBodies} {
		for key := range l.world.Store.Scan([]byte{byte(t)}, []byte{byte(t) + 1}, false, new(error)) {
			l.Errorf("seed %d: %s outlives its flow", l.seed, store.Describe(key)) // Fatalf would leave the scan open
		}
	}
}
