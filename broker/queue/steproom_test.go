package queue_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// readStep is the request that precedes a step's function.
func (s stepper) readStep(d delivery, name string) wire.Code {
	return s.Call(wire.TypeQueueSteps, &wire.QueueStepsRequest{Route: jobs, MessageID: d.MessageID, Name: name, HasName: true}, nil)
}

// orders is a naive worker of an old SDK. Its flow charges, sleeps, packs with two children, and ships. It fails the
// attempt at any rejection.
type orders struct {
	stepper
	value      string
	effects    map[string]int // by job and step
	deliveries int
	shipped    int
	peak       int64 // of the index
}

func newOrders(w world, valueBytes int) *orders {
	return &orders{stepper: w.stepper(), value: strings.Repeat("x", valueBytes), effects: map[string]int{}}
}

// fill sends orders that have a single attempt, until one is rejected or there are so many.
func (o *orders) fill(most int) (sent int) {
	order := entry{Body: []byte("order"), MaxAttempts: 1, HasMaxAttempts: true}
	for sent < most && o.tryBatch(batchOf("", 0, order)) == 0 {
		sent++
	}
	return sent
}

// step reports whether the handler may continue.
func (o *orders) step(d delivery, name string) bool {
	var reply wire.QueueStepsReply
	read := &wire.QueueStepsRequest{Route: jobs, MessageID: d.MessageID, Name: name, HasName: true}
	if !o.passes(d, o.Call(wire.TypeQueueSteps, read, &reply)) {
		return false
	}
	if len(reply.Steps) == 0 {
		o.effects[fmt.Sprint(d.MessageID, name)]++
		o.set(d.MessageID, name, o.value)
	}
	return true
}

func (o *orders) wait(d delivery, name string, timeout time.Duration) bool {
	var reply wire.QueueAwaitStepReply
	return o.passes(d, o.beginAwait(d, name, timeout).Result(&reply)) && reply.State != wire.QueueAwaitStateSuspended
}

func (o *orders) passes(d delivery, code wire.Code) bool {
	if code != 0 {
		equal(o.w.t, code, wire.CodeQueueFull)
		o.settle(outcome(d, again, "no room"))
	}
	return code == 0
}

// pack sends the children in a batch or in a commit.
func (o *orders) pack(d delivery) wire.Code {
	if d.MessageID%2 == 0 {
		return o.tryBatch(batchUnder(d.MessageID, "pack", plain("parcel", "parcel")...))
	}
	parcel := partUnder(d.MessageID, "pack", partAfter("parcel"))
	return wire.Code(o.commit(parcel, parcel).Rejected.Code)
}

func (o *orders) run(d delivery) {
	if string(d.Body) == "parcel" {
		if o.step(d, "weigh") {
			o.settle(withResult(d, o.value))
		}
	} else if o.step(d, "charge") && o.wait(d, "cool-off", time.Minute) && o.passes(d, o.pack(d)) &&
		o.wait(d, "pack", untimed) && o.step(d, "ship") {
		o.settle(outcome(d, complete, ""))
		o.shipped++
	}
}

// work is drain, after which no step may be left.
func (o *orders) work(want int) {
	o.w.t.Helper()
	o.drain(want)
	o.hasNoSteps()
}

// drain runs what is ready, and lets time pass, until so many orders are shipped.
func (o *orders) drain(want int) {
	o.w.t.Helper()
	for idle := 0; o.shipped < want; {
		var reply wire.QueueTakeReply
		equal(o.w.t, o.Call(wire.TypeQueueTake, taking(8, 0), &reply), 0)
		for _, d := range reply.Deliveries {
			idle, o.deliveries = 0, o.deliveries+1
			o.run(d)
			o.peak = max(o.peak, o.w.Queue().Budget.Used())
		}
		if o.deliveries > 20*want || idle > 3 {
			o.w.t.Fatalf("%d of %d orders are shipped after %d deliveries: %+v", o.shipped, want, o.deliveries, o.w.status())
		}
		if len(reply.Deliveries) == 0 {
			idle++
			o.w.Advance(time.Minute)
		}
	}
	for effect, count := range o.effects {
		if count != 1 {
			o.w.t.Fatalf("%s has run %d times", effect, count)
		}
	}
}

//
func TestBacklogOfFlowsDrainsAtEveryLimit(t *testing.T) {
	const limit = 64 << 10
	limited := func(set func(*bounds.Limits)) storetest.Options { return storetest.Options{Memory: true, Limits: set} }
	for name, options := range map[string]storetest.Options{
		"index":        limited(func(l *bounds.Limits) { l.QueueIndexBytesMax = limit }),
		"small excess": limited(func(l *bounds.Limits) { l.QueueIndexBytesMax, l.QueueFlowExcessBytesMax = limit, 1 }),
		"budget":       limited(func(l *bounds.Limits) { l.QueueIndexTotalBytesMax = limit }),
		"depth":        limited(func(l *bounds.Limits) { l.QueueDepthMax = 200 }),
		"bytes":        limited(func(l *bounds.Limits) { l.QueueBytesMax = limit }),
		"quota":        {Memory: true, Quotas: store.Quotas{1: limit / 2}},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOrders(world{storetest.New(t, options), t}, 500)
			sent := o.fill(2000)
			if sent < 50 || sent == 2000 {
				t.Fatalf("%d orders fit", sent)
			}
			o.work(sent)
			const most = limit * 3 / 2 // with both spares
			if l := o.w.Limits; (l.QueueIndexBytesMax == limit || l.QueueIndexTotalBytesMax == limit) && o.peak > most {
				t.Errorf("the index has reached %d bytes", o.peak)
			}
		})
	}
}

// sleepers returns orders that are all charged and asleep, in a world whose index is then far beyond its limit, as after
// a start with a lower one.
func sleepers(t *testing.T, count int) *orders {
	o := newOrders(inMemory(t, nil), 1)
	o.fill(count)
	for _, d := range o.take(uint32(count), strings.TrimSpace(strings.Repeat("order ", count))) {
		o.run(d)
	}
	o.w.Limits.QueueIndexBytesMax = 8 << 10
	return o
}

//
func TestFlowsEndTwoAtATimeBeyondTheSpare(t *testing.T) {
	const count = 100
	o := sleepers(t, count)
	before := int64(o.w.Metric("fitz_queue_index_bytes"))
	o.w.Advance(time.Minute)
	for _, d := range o.takeOrders(count) {
		o.run(d)
	}
	equal(t, o.queueInfo().WaitingForRoom, count-2)
	o.work(count)
	if o.peak > before+2*4096 {
		t.Errorf("the index has grown from %d to %d bytes", before, o.peak)
	}
}

func (o *orders) takeOrders(count int) []delivery {
	return o.take(uint32(count), strings.TrimSpace(strings.Repeat("order ", count)))
}

//
func TestFlowsEndWhileTheLargestOneWaitsForASignalOrIsDead(t *testing.T) {
	const count = 20
	o := sleepers(t, count)
	o.w.Advance(time.Minute)
	running := o.takeOrders(count)
	equal(t, o.readStep(running[0], "review"), 0)
	o.set(running[0].MessageID, "review", strings.Repeat("x", 10_000))
	o.await(running[0], "approved", untimed, "suspended")
	equal(t, o.readStep(running[1], "review"), 0)
	o.settle(outcome(running[1], again, "declined"))
	for _, d := range running[2:] {
		o.run(d)
	}
	equal(t, o.queueInfo().WaitingForRoom, count-2)
	o.drain(count - 2)
}

//
func TestLeadingFlowWakesItsChildrenThatWaitForRoom(t *testing.T) {
	const flows = 3
	o := newOrders(inMemory(t, nil), 1)
	o.fill(flows)
	for _, d := range o.takeOrders(flows) {
		o.sendBatch(batchUnder(d.MessageID, "pack", plain("parcel", "parcel")...))
		o.await(d, "pack", untimed, "suspended")
	}
	parcels := o.take(2*flows, strings.TrimSpace(strings.Repeat("parcel ", 2*flows)))
	o.w.Limits.QueueIndexBytesMax = 2 << 10
	for _, d := range parcels[:2*flows-2] {
		equal(t, o.readStep(d, "weigh"), 0)
	}
	o.run(parcels[2*flows-2])
	o.run(parcels[2*flows-1])
	equal(t, o.queueInfo().WaitingForRoom, 2)
	o.cancelJob(o.record(parcels[0].MessageID).Parent.ID) // which frees a rank
	retried := o.take(2, "parcel")[0]
	equal(t, o.readStep(retried, "weigh"), 0)
	o.take(2, "parcel")
}

//
func TestFlowThatSendsChildrenWithoutEndIsStopped(t *testing.T) {
	const limit, batch, most = 64 << 10, 100, 64<<10*3/2 + bounds.QueueFlowGraceBytes
	w, s, order := startFlow(t, func(l *bounds.Limits) { l.QueueIndexBytesMax = limit })
	for i := 0; s.tryBatch(batchUnder(order.MessageID, fmt.Sprint(i), make([]entry, batch)...)) == 0; i++ {
	}
	if used := w.Metric("fitz_queue_index_bytes"); used < most-batch*1024 || used > most {
		t.Errorf("the index has %v bytes", used)
	}
	equal(t, s.try(jobs, "", 0), wire.CodeQueueFull)
}

//
func TestStepBooksItsValueAndIsStoredWhateverItsSize(t *testing.T) {
	const count, limit = 32, 32 << 10
	o := newOrders(inMemory(t, func(l *bounds.Limits) { l.QueueBytesMax = limit }), bounds.QueueResultBytesMax)
	o.fill(count)
	running := o.takeOrders(count)
	admitted := func(step string) (admitted []delivery) {
		for _, d := range running {
			if o.readStep(d, step) == 0 {
				admitted = append(admitted, d)
			}
		}
		return admitted
	}
	first := admitted("look")
	equal(t, len(first), 4) // each has booked a whole spare, because the queue has no value yet
	for _, d := range first {
		o.set(d.MessageID, "look", "small")
	}
	equal(t, len(admitted("charge")), count)
	o.w.Limits.QueueBytesMax = 1024
	for _, d := range running {
		o.set(d.MessageID, "charge", o.value)
	}
	equal(t, len(admitted("ship")), 2)
}

//
func TestBookingsForgetALargeValueAndAreNamedAsTheCause(t *testing.T) {
	const count = 16
	o := newOrders(inMemory(t, func(l *bounds.Limits) { l.QueueBytesMax = 64 << 10 }), 1)
	o.fill(count + 1)
	first := o.takeOrders(1)[0]
	o.set(first.MessageID, "outlier", strings.Repeat("x", bounds.QueueResultBytesMax))
	var admitted []delivery
	for _, d := range o.takeOrders(count) {
		if o.passes(d, o.readStep(d, "charge")) {
			admitted = append(admitted, d)
		}
	}
	equal(t, len(admitted) < count/2, true)
	equal(t, strings.Contains(o.queueInfo().RoomCause, "Running jobs have booked"), true)
	for i := range 512 {
		o.set(first.MessageID, fmt.Sprint(i), "")
	}
	for _, d := range admitted {
		o.set(d.MessageID, "charge", "")
	}
	for _, d := range o.takeOrders(count - len(admitted)) {
		equal(t, o.readStep(d, "charge"), 0)
	}
}

//
func TestChildWaitsForTheRoomOfItsResultBeforeItRuns(t *testing.T) {
	const flows, each, quota = 20, 10, 256 << 10
	o := newOrders(world{storetest.New(t, storetest.Options{Memory: true, Quotas: store.Quotas{1: quota}}), t}, 15_000)
	o.fill(flows)
	for _, d := range o.takeOrders(flows) {
		o.sendBatch(batchUnder(d.MessageID, "ask", plain(slices.Repeat([]string{"page"}, each)...)...))
		o.await(d, "ask", untimed, "suspended")
	}
	var answered, ended, waited, peak int
	for round := 0; ended < flows; round++ {
		var reply wire.QueueTakeReply
		equal(t, o.Call(wire.TypeQueueTake, taking(64, 0), &reply), 0)
		waited += int(o.queueInfo().WaitingForRoom)
		for _, d := range reply.Deliveries {
			if string(d.Body) == "page" {
				o.settle(withResult(d, o.value))
				answered++
			} else {
				o.settle(outcome(d, complete, ""))
				ended++
			}
		}
		peak = max(peak, answered-ended*each)
		o.w.Advance(time.Second)
		if round > flows*each {
			t.Fatalf("%d flows have ended: %+v", ended, o.w.status())
		}
	}
	equal(t, answered, flows*each)
	if waited == 0 || peak > flows*each/2 {
		t.Errorf("%d results were stored at once, and %d jobs have waited", peak, waited)
	}
}

//
func TestStartGivesTheLastSpareOfTheDiskToTheLargestFlow(t *testing.T) {
	const reserve = 800_000
	w := newWorld(t, func(l *bounds.Limits) { l.StorageReserveBytes = reserve })
	s := w.stepper()
	s.send(plain("small", "large")...)
	for i, d := range s.take(2, "small large") {
		s.set(d.MessageID, "charge", strings.Repeat("x", 1+10_000*i))
	}
	w.Leave(reserve*3/4 + 5000) // flows may use a quarter of the reserve
	w.StaysFull = true
	s = s.restart()
	running := s.take(2, "small large")
	equal(t, s.readStep(running[0], "ship"), wire.CodeQueueFull)
	equal(t, s.readStep(running[1], "ship"), 0)
}

// Q-146, ST-06
func TestBacklogOfFlowsDrainsFromADiskThatSendsHaveFilled(t *testing.T) {
	const reserve = 1 << 20
	o := newOrders(inMemory(t, func(l *bounds.Limits) { l.StorageReserveBytes = reserve }), 4000)
	sent := o.fill(20)
	o.w.Leave(reserve - 1)
	o.w.Advance(time.Second)
	equal(t, o.try(mail, "", 0), wire.CodeQueueFull)
	o.work(sent)
}

//
func TestBacklogDrainsWhileStartedFlowsFreeNothing(t *testing.T) {
	const limit, holders = 64 << 10, 8
	for name, hold := range map[string]func(*orders, delivery){
		"dead letters": func(o *orders, d delivery) { o.settle(outcome(d, again, "declined")) },
		"sleepers":     func(o *orders, d delivery) { o.await(d, "renewal", 30*24*time.Hour, "suspended") },
	} {
		t.Run(name, func(t *testing.T) {
			o := newOrders(inMemory(t, func(l *bounds.Limits) { l.QueueBytesMax = limit }), 500)
			o.fill(holders)
			for _, d := range o.take(holders, strings.TrimSpace(strings.Repeat("order ", holders))) {
				o.step(d, "charge")
				hold(o, d)
			}
			o.drain(o.fill(2000))
		})
	}
}

//
func TestFlowThatBlocksTheLargestOneInAGroupContinuesToo(t *testing.T) {
	o := newOrders(inMemory(t, nil), 1)
	o.fill(3)
	running := o.takeOrders(3)
	pack := func(d delivery) {
		o.sendBatch(batchUnder(d.MessageID, "pack", entry{Body: []byte("parcel"), Group: "printer", HasGroup: true}))
		o.await(d, "pack", untimed, "suspended")
	}
	for _, d := range running {
		o.step(d, "charge")
	}
	o.set(running[1].MessageID, "invoice", strings.Repeat("x", 10_000))
	pack(running[0])
	o.w.Limits.QueueIndexBytesMax = 1 << 10
	pack(running[1])
	equal(t, o.readStep(running[2], "ship"), 0) // which takes the second rank, and keeps running
	o.run(o.take(1, "parcel")[0])
	equal(t, o.queueInfo().WaitingForRoom, 1)
	o.w.Advance(time.Second)
	equal(t, o.readStep(o.take(1, "parcel")[0], "weigh"), 0)
}

//
func TestHandlerSendsToASmallQueueWhileStartedFlowsUseTheSpare(t *testing.T) {
	const limit = 64 << 10
	w, s, order := startFlow(t, func(l *bounds.Limits) { l.QueueIndexBytesMax = limit })
	for i := 0; w.Metric("fitz_queue_index_bytes") < limit*5/4; i++ {
		s.sendBatch(batchUnder(order.MessageID, fmt.Sprint(i), plain("a", "b")...))
	}
	equal(t, s.try(jobs, "", 0), wire.CodeQueueFull)
	equal(t, w.stepper().try(mail, "from a client that runs no job", 0), wire.CodeQueueFull)
	sent := 0
	for sent < 100 && s.try(mail, "", 0) == 0 {
		sent++
	}
	if sent == 0 || sent == 100 {
		t.Errorf("the small queue has taken %d jobs", sent)
	}
}

//
func TestHandlerSendsToASmallQueueAtTheQuota(t *testing.T) {
	const quota, bodyBytes = 256 << 10, 4000
	w := world{storetest.New(t, storetest.Options{Memory: true, Quotas: store.Quotas{1: quota}}), t}
	s, body := w.stepper(), strings.Repeat("x", bodyBytes)
	for s.try(jobs, body, 0) == 0 {
	}
	equal(t, s.try(mail, body, 0), wire.CodeQueueFull)
	s.next()
	equal(t, s.try(jobs, body, 0), wire.CodeQueueFull)
	sent := 0
	for s.try(mail, body, 0) == 0 {
		sent++
	}
	if sent == 0 || sent*bodyBytes > quota/4 {
		t.Errorf("the small queue has taken %d jobs", sent)
	}
}

func (s stepper) queueInfo() (info wire.QueueInfoReply) {
	s.w.t.Helper()
	equal(s.w.t, s.Call(wire.TypeQueueInfo, &wire.QueueInfoRequest{Route: jobs}, &info), 0)
	return info
}

// withoutRoom returns a running order whose first step was rejected, and the job whose value has taken the room.
func withoutRoom(t *testing.T, order entry) (s stepper, running delivery, holder uint64) {
	s = newWorld(t, func(l *bounds.Limits) { l.QueueBytesMax = 4096 }).stepper()
	s.send(order)
	holder = s.send(entry{Body: make([]byte, 3000), Delay: 86400, HasDelay: true})
	s.set(holder, "early", strings.Repeat("x", 1000))
	running = s.take(1, "order")[0]
	s.w.Limits.QueueBytesMax = 3500 // which leaves no spare
	equal(t, s.readStep(running, "charge"), wire.CodeQueueFull)
	return s, running, holder
}

func (s stepper) cancelJob(id uint64) {
	s.w.t.Helper()
	equal(s.w.t, s.Call(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: jobs, MessageID: id}, nil), 0)
	s.w.Settle()
}

//
func TestJobWaitsForRoomWithoutAnAttemptAndTheQueueSaysWhy(t *testing.T) {
	for name, end := range map[string]func(delivery) settlement{
		"retry":  func(d delivery) settlement { return outcome(d, again, "full") },
		"snooze": func(d delivery) settlement { return after(5*time.Second, outcome(d, snooze, "")) },
	} {
		t.Run(name, func(t *testing.T) {
			s, order, holder := withoutRoom(t, entry{Body: []byte("order"), MaxAttempts: 1, HasMaxAttempts: true})
			s.settle(end(order))
			s.w.Advance(bounds.QueueStallMs * time.Millisecond)
			s.take(1, "")
			r, info, listed := s.record(order.MessageID), s.queueInfo(), s.w.queues(jobs)[0]
			equal(t, fmt.Sprint(r.State, r.Attempts, r.HasReadyAt), "delayed 0 false")
			why := func(where string) string {
				return fmt.Sprintf("queue_bytes_max is reached. The flow of job %d in %s holds most in this tenant (1293 bytes). To make "+
					"room, let that flow end or cancel it, drop dead letters, purge a queue, or raise the limit", holder, where)
			}
			equal(t, fmt.Sprint(info.WaitingForRoom, " ", info.RoomCause), "1 "+why("this queue"))
			equal(t, r.LastError, why("this queue"))
			equal(t, listed.Stall, "room")
			equal(t, strings.Contains(listed.StallMessage, why(`"`+jobs+`"`)), true)
			s.cancelJob(holder)
			s.send(plain("newer")...)
			equal(t, s.readStep(s.take(2, "order newer")[0], "charge"), 0)
			equal(t, s.queueInfo().HasWaitingForRoom, false)
		})
	}
}

//
func TestWaitForRoomEndsLikeAnyDelay(t *testing.T) {
	for name, c := range map[string]struct {
		event func(s stepper, id uint64) stepper
		state wire.QueueJobState
	}{
		"restart": {func(s stepper, _ uint64) stepper { return s.restart() }, wire.QueueJobStateReady},
		"expiry": {func(s stepper, _ uint64) stepper {
			s.w.Advance(time.Hour)
			return s
		}, wire.QueueJobStateDead},
		"reschedule": {func(s stepper, id uint64) stepper {
			later := &wire.QueueRescheduleRequest{Route: jobs, MessageID: id, Delay: 60_000, HasDelay: true}
			equal(s.w.t, s.Call(wire.TypeQueueReschedule, later, nil), 0)
			return s
		}, wire.QueueJobStateDelayed},
	} {
		t.Run(name, func(t *testing.T) {
			s, order, holder := withoutRoom(t, expiring("order", 3600))
			s.settle(outcome(order, again, "full"))
			s = c.event(s, order.MessageID)
			equal(t, s.queueInfo().WaitingForRoom, 0)
			s.cancelJob(holder)
			equal(t, s.record(order.MessageID).State, c.state)
		})
	}
}

//
func TestFailureAfterTheStepGotRoomUsesAnAttempt(t *testing.T) {
	s, order, holder := withoutRoom(t, plain("order")[0])
	s.cancelJob(holder)
	equal(t, s.readStep(order, "charge"), 0)
	s.settle(outcome(order, again, "the card is declined"))
	equal(t, s.record(order.MessageID).Attempts, 1)
}

//
func TestStepDoesNotStartOnAFullDisk(t *testing.T) {
	w, s, order := startFlow(t, nil)
	s.set(order.MessageID, "charge", "paid")
	w.Fill(true)
	w.Advance(time.Second)
	equal(t, s.readStep(order, "charge"), 0)
	equal(t, s.readStep(order, "ship"), wire.CodeQueueFull)
	s.hasSteps(order.MessageID, "charge:done")
}
