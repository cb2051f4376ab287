package cluster_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// administer sends the leader an admin request that must succeed, and returns the answer.
func (w *world) administer(method, path, content string) string {
	w.Helper()
	status, body := w.adminRequest(w.awaitLeader(), method, path, content)
	if status != http.StatusOK {
		w.Fatalf("%s: %d %s", path, status, body)
	}
	return body
}

// moveTenant moves the family out of the cluster, and back in under another leader.
func (w *world) moveTenant() {
	const family = "?number=1"
	w.administer(http.MethodPost, settings.AdminPathFamilyFreeze+family, "")
	export := w.administer(http.MethodGet, settings.AdminPathFamilyExport+family, "")
	w.administer(http.MethodPost, settings.AdminPathFamilyDrop+family, "")
	w.handOver(w.others(w.awaitLeader())[0])
	if rows := w.flowRows(w.awaitLeader()); rows > 0 {
		w.Errorf("the dropped family has %d rows of flows", rows)
	}
	w.administer(http.MethodPost, settings.AdminPathFamilyImport+family+"&move=true", export)
	w.administer(http.MethodPost, settings.AdminPathFamilyThaw+family, "")
}

// exhaustQuota keeps the family at its storage quota for a while.
func (w *world) exhaustQuota() {
	kv := w.connect("hoarder", w.awaitLeader()).KV()
	keys := 0
	w.await("the quota", func() bool {
		keys++
		err := kv.Put(background, keyspace, fmt.Sprint(keys), make([]byte, 30_000), nil)
		return err != nil && strings.Contains(err.Error(), "storage_quota")
	})
	pass(3 * time.Second)
	for ; keys > 0; keys-- {
		w.must(kv.Delete(background, keyspace, fmt.Sprint(keys), nil))
	}
}

// Q-138, ST-20, ST-43. TestSimulation has the same flows, with the other faults and ten times the seeds.
func TestSimulationOfFlowsWithAQuotaAndAMove(t *testing.T) {
	for seed := *firstSeed; seed <= *firstSeed+uint64(*seeds)/10; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			simulate(t, seed, func(w *world) {
				w.limits = func(c *config.Config) { c.AdminToken, c.StorageQuotas = secret, store.Quotas{1: 300_000} }
				w.listeners = []config.Listener{{Name: "admin", Transport: config.TransportAdmin}}
				w.found("a", "b", "c")
				l := w.newLoad()
				defer l.end()
				flows := l.startFlows()
				events := []func(){w.moveTenant, w.exhaustQuota, w.cutPowerEverywhere, func() { w.kill(w.awaitLeader()) }}
				for _, i := range w.random.Perm(len(events)) {
					pass(time.Duration(2000+w.random.IntN(12_000)) * time.Millisecond)
					events[i]()
					w.startAll()
					w.awaitWhole()
				}
				l.end()
				flows.audit()
				w.awaitEqualData()
			})
		})
	}
}

//
func TestStepsOutlastAFailover(t *testing.T) {
	inCluster(t, func(w *world) {
		c, ran := w.connect("user", w.awaitLeader()), make(chan error, 1)
		id, err := c.Queue().Send(background, flowQueue, nil, nil)
		w.must(err)
		_, err = c.Queue().SetStep(background, flowQueue, id, "signal", nil, nil)
		w.must(err)
		_, err = c.Commit(background, new(fitz.Commit).Send(partQueue, fitz.QueueEntry{}).
			SendWith(partQueue, fitz.QueueEntry{}, &fitz.CommitSendOptions{After: []int{0}}))
		w.must(err)
		_, err = c.Queue().Consume(background, flowQueue, func(ctx context.Context, m *fitz.QueueMessage) error {
			err := m.Flow(ctx, func(ctx context.Context, flow *fitz.Flow) error { return useEveryStep(ctx, c.Queue(), flow) })
			ran <- err
			return err
		}, nil)
		w.must(err)
		w.expectCode(<-ran, "job.suspended")
		w.kill(w.awaitLeader())
		queues := w.connect("reader", w.awaitLeader()).Queue()
		info, err := queues.Info(background, partQueue, nil)
		if w.must(err); info.Ready != 3 || info.Blocked != 1 {
			w.Errorf("after a failover the queue is %+v", info)
		}
		job, err := queues.Get(background, flowQueue, id, nil)
		if w.must(err); job.AwaitedStep != "many" {
			w.Errorf("after a failover the job is %+v", job)
		}
	})
}

// useEveryStep makes each call that stores a step, and is suspended in the last.
func useEveryStep(ctx context.Context, q *fitz.QueueClient, flow *fitz.Flow) error {
	if err := flow.Step(ctx, "checkpoint", func(context.Context) error { return nil }, nil); err != nil {
		return err
	}
	if err := flow.Send(ctx, "one", func(ctx context.Context, parent *fitz.QueueParent) error {
		_, err := q.Send(ctx, partQueue, nil, &fitz.SendOptions{Parent: parent})
		return err
	}); err != nil {
		return err
	}
	if err := flow.Send(ctx, "many", func(ctx context.Context, parent *fitz.QueueParent) error {
		_, err := q.SendMany(ctx, partQueue, []fitz.QueueEntry{{}}, &fitz.SendManyOptions{Parent: parent})
		return err
	}); err != nil {
		return err
	}
	if _, err := flow.Wait(ctx, "signal", time.Hour); err != nil {
		return err
	}
	_, err := flow.Wait(ctx, "many", 0)
	return err
}
