package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
)

const (
	flowQueue = "queue://test/flows/main"
	partQueue = "queue://test/flows/parts"
)

// flowLoad is a producer and workers of flows. A job's body is its name, and also its result. An order has
// the children ".0" and ".1". A graph's job is after two such jobs.
type flowLoad struct {
	*load
	facts    sync.Map // that must never change
	stored   sync.Map // flows of which a job is known to be stored
	finished sync.Map // jobs whose handler has reached its end
	effects  atomic.Int64
}

// startFlows needs an admin listener on port 1.
func (l *load) startFlows() *flowLoad {
	f := &flowLoad{load: l}
	for _, n := range l.running()[:2] {
		c := l.connect("flow-worker-"+n.name, append([]*node{n}, l.others(n)...)...)
		handle := func(ctx context.Context, m *fitz.QueueMessage) error { return f.handle(ctx, c, m) }
		_, err := c.Queue().Consume(background, "queue://test/flows/*", handle,
			&fitz.ConsumeOptions{Concurrency: 2, Reservation: 5 * time.Second})
		l.must(err)
	}
	l.run("shop", l.running(), f.produce)
	return f
}

// partsOf returns the jobs for which a flow waits. One may share its group, and the other is delayed.
func partsOf(flow string) []fitz.QueueEntry {
	return []fitz.QueueEntry{{Body: []byte(flow + ".0"), Group: "0"}, {Body: []byte(flow + ".1"), Delay: 300 * time.Millisecond}}
}

// produce starts a flow or sends signals. A flow whose outcome is unknown counts if a worker gets any of its jobs.
func (f *flowLoad) produce(ctx context.Context, c *fitz.Client, random *rand.Rand, id string) {
	switch group := []string{"", "0", "1"}[random.IntN(3)]; random.IntN(8) {
	case 0, 1:
		name := "order " + id
		sent, err := c.Queue().Submit(ctx, flowQueue, []byte(name), &fitz.QueueSubmitOptions{Group: group, Unique: fmt.Sprint(random.IntN(5))})
		if err == nil && !sent.Duplicate {
			f.stored.Store(name, true)
		}
	case 2:
		name := "graph " + id
		commit := new(fitz.Commit).Send(partQueue, partsOf(name)[0]).Send(flowQueue, partsOf(name)[1]).
			SendWith(partQueue, fitz.QueueEntry{Body: []byte(name), Group: group}, &fitz.CommitSendOptions{After: []int{0, 1}})
		if _, err := c.Commit(ctx, commit); err == nil {
			f.stored.Store(name, true)
		}
	case 3:
		f.approve(ctx, c)
	}
}

// approve signals each order until that has been acknowledged once, whether it waits yet or not.
func (f *flowLoad) approve(ctx context.Context, c *fitz.Client) {
	for m, err := range c.Queue().Peek(ctx, flowQueue, nil) {
		fact := "the approval of " + string(m.Body)
		if _, approved := f.facts.Load(fact); err != nil || approved || strings.Contains(fact, ".") {
			continue
		}
		if stored, err := c.Queue().SetStep(ctx, flowQueue, m.ID, "approval", f.effect(), nil); err == nil {
			f.observe(fact, string(stored.Value))
		}
	}
}

func (f *flowLoad) effect() []byte { return fmt.Append(nil, f.effects.Add(1)) }

func (f *flowLoad) observe(fact string, value any) {
	if earlier, _ := f.facts.LoadOrStore(fact, value); earlier != value {
		f.Errorf("%s was %v, and is now %v", fact, earlier, value)
	}
}

func (f *flowLoad) handle(ctx context.Context, c *fitz.Client, m *fitz.QueueMessage) (err error) {
	name := string(m.Body)
	root, _, isPart := strings.Cut(name, ".")
	f.stored.Store(root, true)
	f.observe("the id of "+name, m.ID)
	switch {
	case isPart && m.ID%16 == 0 && f.ctx.Err() == nil:
		return m.Reject(ctx, "until the audit retries it")
	case isPart:
	case strings.HasPrefix(name, "graph"):
		err = f.checkResults(ctx, m, "after")
	default:
		_, charged := f.facts.Load("the charge of " + name) // before the flow lists its steps
		err = m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error { return f.order(ctx, c, m, flow, charged) })
	}
	if err != nil {
		return err
	}
	f.finished.Store(name, true)
	return m.SetResult(m.Body)
}

func (f *flowLoad) order(ctx context.Context, c *fitz.Client, m *fitz.QueueMessage, flow *fitz.Flow, charged bool) error {
	name := string(m.Body)
	charge, err := fitz.Step(ctx, flow, "charge", func(context.Context) ([]byte, error) {
		if charged {
			f.Errorf("the finished step of %s runs again", name)
		}
		return f.effect(), nil
	}, nil)
	if err != nil {
		return err
	}
	f.observe("the charge of "+name, string(charge))
	if err := flow.Send(ctx, "pack", func(ctx context.Context, parent *fitz.QueueParent) error {
		_, err := c.Queue().SendMany(ctx, flowQueue, partsOf(name), &fitz.SendManyOptions{Parent: parent})
		return err
	}); err != nil {
		return err
	}
	if _, err := flow.Wait(ctx, "pack", 0); err != nil {
		return err
	}
	if err := errors.Join(f.checkResults(ctx, m, "pack"), flow.Sleep(ctx, "cool-off", 500*time.Millisecond)); err != nil {
		return err
	}
	approval, err := fitz.Wait[[]byte](ctx, flow, "approval", 0)
	if err == nil {
		f.observe("the approval of "+name, string(approval.Value))
	}
	return err
}

func (f *flowLoad) checkResults(ctx context.Context, m *fitz.QueueMessage, step string) error {
	var results []string
	for job, err := range m.Results(ctx, step) {
		if err != nil {
			return err
		}
		results = append(results, string(job.Result))
	}
	if name := string(m.Body); !slices.Equal(results, []string{name + ".0", name + ".1"}) {
		f.Errorf("%s runs with the results %q", name, results)
	}
	return nil
}

// audit retries the dead letters until all flows have ended. It checks that each has run whole, and has left
// no row on any node.
func (f *flowLoad) audit() {
	c := f.connect("flow auditor", f.awaitLeader())
	for waited := 0; ; waited++ {
		left := slices.Concat(f.bodies(c, flowQueue), f.bodies(c, partQueue))
		if len(left) == 0 {
			break
		}
		if waited == 120 {
			f.Fatalf("jobs are stuck: %q", left)
		}
		f.approve(background, c)
		for _, queue := range []string{flowQueue, partQueue} {
			f.administer(http.MethodPost, settings.AdminPathDeadRetry+"?family=1&ids=all&route="+queue, "")
			f.retrySuperseded(c, queue)
		}
		pass(time.Second)
	}
	flows := 0
	for flow := range f.stored.Range {
		flows++
		if _, finished := f.finished.Load(flow); !finished {
			f.Errorf("%s has never finished", flow)
		}
	}
	if f.Logf("%d flows", flows); flows == 0 {
		f.Error("no flow has run")
	}
	for _, n := range f.running() {
		f.await("the deletion of the flows' rows on "+n.name, func() bool { return f.flowRows(n) == 0 })
	}
}

// retrySuperseded names the dead letters that retrying all passes over, because different orders share their unique keys.
func (f *flowLoad) retrySuperseded(c *fitz.Client, queue string) {
	for m, err := range c.Queue().Peek(background, queue, nil) {
		if err == nil && m.Superseded {
			// The next round repeats one whose key is taken.
			f.administer(http.MethodPost, fmt.Sprintf("%s?family=1&ids=%d&route=%s", settings.AdminPathDeadRetry, m.ID, queue), "")
		}
	}
}

// flowRows counts the steps and outcomes on a node's disk.
func (w *world) flowRows(n *node) (rows int) {
	for _, t := range []store.Table{store.QueueSteps, store.QueueOutcomes} {
		w.must(n.disk.Scan([]byte{byte(t)}, []byte{byte(t) + 1}, false, func(_, _ []byte) bool {
			rows++
			return true
		}))
	}
	return rows
}
