package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

const (
	orderQueue  = "queue://test/sim/orders"
	orderStream = "stream://test/sim/orders"
)

// startOrders adds a producer of jobs in groups, and two workers that commit each job to a stream.
// A third of the jobs fail once, so that their successors would overtake them.
func (l *load) startOrders() {
	policy := &fitz.QueueConfigureOptions{Concurrency: new(uint32(2)), Rate: new(uint32(50)), FirstBackoff: new(200 * time.Millisecond)}
	l.must(l.connect("operator", l.running()...).Queue().Configure(background, orderQueue, policy))
	sent := 0
	l.run("customer", l.running(), func(ctx context.Context, c *fitz.Client, random *rand.Rand, _ string) {
		sent++
		group := string(rune('a' + random.IntN(3)))
		body := fmt.Sprint(group, " ", sent)
		if id, err := c.Queue().Send(ctx, orderQueue, []byte(body), &fitz.SendOptions{Group: group}); err == nil {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.ordered = append(l.ordered, fmt.Sprint(group, " ", id))
		}
	})
	for i := range 2 {
		_, err := l.connect(fmt.Sprint("packer", i), l.running()...).Queue().Consume(background, orderQueue, pack,
			&fitz.ConsumeOptions{Concurrency: 2, Reservation: 5 * time.Second})
		l.must(err)
	}
}

func pack(ctx context.Context, m *fitz.QueueMessage) error {
	if m.ID%3 == 0 && m.Attempt == 1 {
		return errors.New("not yet")
	}
	record := fitz.StreamEntry{Body: fmt.Appendf(nil, "%s %d", m.Body[:1], m.ID)}
	_, err := m.Commit(ctx, new(fitz.Commit).Append(orderStream, record, nil))
	return err
}

// auditOrders checks that no job is stuck or lost, and that each group has taken effect in the
// order of its ids.
func (l *load) auditOrders() {
	c := l.connect("auditor", l.awaitLeader())
	for waited := 0; ; waited++ {
		info, err := c.Queue().Info(background, orderQueue, nil)
		l.must(err)
		if info.Groups == 0 {
			break
		}
		if waited == 60 {
			l.Fatalf("jobs are stuck: %+v", info)
		}
		pass(time.Second)
	}
	var packed []string
	latest := map[string]uint64{}
	for record, err := range c.Stream().Read(orderStream, nil).All(background) {
		l.must(err)
		group, text, _ := strings.Cut(string(record.Body), " ")
		id, _ := strconv.ParseUint(text, 10, 64)
		if id <= latest[group] {
			l.Errorf("job %d of group %s follows job %d", id, group, latest[group])
		}
		packed, latest[group] = append(packed, string(record.Body)), id
	}
	if lost := slices.DeleteFunc(slices.Clone(l.ordered), func(job string) bool { return slices.Contains(packed, job) }); len(lost) > 0 || len(packed) == 0 {
		l.Errorf("of %d acknowledged jobs, these never ran: %q", len(l.ordered), lost)
	}
}

func TestJobControlOutlastsAFailover(t *testing.T) {
	inCluster(t, func(w *world) {
		w.must(w.connect("operator", w.awaitLeader()).Queue().Configure(background, orderQueue, &fitz.QueueConfigureOptions{Paused: new(true)}))
		_, err := w.connect("producer", w.awaitLeader()).Queue().Send(background, agingQueue, nil, &fitz.SendOptions{Group: "a"})
		w.must(err)
		w.kill(w.awaitLeader())
		queues := w.connect("reader", w.awaitLeader()).Queue()
		for route, want := range map[string]fitz.QueueGate{orderQueue: fitz.QueueGatePaused, agingQueue: fitz.QueueGateFailover} {
			info, err := queues.Info(background, route, nil)
			if w.must(err); info.Gate != want {
				w.Errorf("after a failover %s is %+v", route, info)
			}
		}
	})
}

//
func TestGroupsWaitAfterAHandoverOnlyIfOneWasReserved(t *testing.T) {
	simulate(t, 1, func(w *world) {
		w.found("a", "b", "c")
		onLeader := func() *fitz.QueueClient { return w.connect("worker", w.awaitLeader()).Queue() }
		expectGate := func(after string, want fitz.QueueGate) {
			info, err := onLeader().Info(background, orderQueue, nil)
			if w.must(err); info.Gate != want {
				w.Errorf("after %s the gate is %q, want %q", after, info.Gate, want)
			}
		}
		handOver := func() { w.handOver(w.others(w.awaitLeader())[0]) }
		_, err := onLeader().Send(background, orderQueue, nil, &fitz.SendOptions{Group: "a"})
		w.must(err)
		handOver()
		expectGate("a handover without a reservation", fitz.QueueGateOpen)
		received, err := onLeader().Receive(background, orderQueue, nil)
		if w.must(err); len(received) != 1 {
			w.Fatalf("received %d jobs", len(received))
		}
		handOver()
		expectGate("a handover with a reservation", fitz.QueueGateFailover)
		handOver()
		expectGate("a handover during the wait", fitz.QueueGateFailover)
		pass(10 * time.Second)
		handOver()
		expectGate("a handover after the wait", fitz.QueueGateOpen)
		w.kill(w.awaitLeader())
		expectGate("the loss of that leader", fitz.QueueGateFailover)
	})
}
