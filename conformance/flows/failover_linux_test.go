package flows

import (
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

// The leader of three nodes is killed while cancels are in flight, clean-ups run, subscriptions restart, and agents
// stay through their waits. What must survive is the broker's, so only Go's worker takes part.
func TestLongLivesSurviveAKilledLeader(t *testing.T) {
	t.Parallel()
	const agentCount, subscriptionCount, rounds, months = 9, 4, 200, 8
	seed := chooseSeed()
	t.Log("FITZ_TEST_SEED", seed)
	dice := rand.New(rand.NewPCG(seed, 0))
	cluster, leader := startCluster(t, "--limit", "queue_stay_steps_min=2")
	x := connectSite(t, goWorker(t), cluster.URL(0))
	x.startWorker(t)
	afterKill, killed := gate(t)
	beforeKill, killSoon := gate(t)

	// One agent is in its clean-up at the kill. So is a child, whose parent has yet to get the cancel.
	closing := x.start(t, behaviours{"think": hang, "close": afterKill}, agentProgram(1))
	child, body := x.add(behaviours{"think": hang, "close": afterKill}.answer, scope(agentProgram(1)))
	parent := x.start(t, nil, guard(send("pack", body), wait("pack"), step("ship")).catch(step("close")).rethrow())
	x.awaitWorld(t, func() bool { return closing.callsOf("think") > 0 && child.callsOf("think") > 0 })
	closing.cancel()
	parent.cancel()
	x.awaitWorld(t, func() bool { return closing.callsOf("close") > 0 && child.callsOf("close") > 0 })

	var subscriptions []*subscription
	for range subscriptionCount {
		s := x.subscribe(t, months, func(month int) (Op, behaviours) {
			if month == 1 {
				return nap("due"), behaviours{"charge": beforeKill}
			}
			return removed("due"), nil // without a wait, the kill is more likely to meet a restart
		})
		x.awaitWorld(t, func() bool { return s.months[1].callsOf("charge") > 0 })
		subscriptions = append(subscriptions, s)
	}
	var agents []*job
	for range agentCount {
		agents = append(agents, x.start(t, nil, agentProgram(rounds)))
	}
	hasNotStayed := func(j *job) bool { return j.callsOf("think") <= j.runCount() }
	x.awaitWorld(t, func() bool { return !slices.ContainsFunc(agents, hasNotStayed) })

	// A third of the agents are cancelled just before the kill, a third during it, and a third after it.
	early, during, late := agents[:agentCount/3], agents[agentCount/3:2*agentCount/3], agents[2*agentCount/3:]
	for _, j := range early {
		j.cancel()
	}
	killSoon()
	month := 2 + dice.IntN(2)
	x.awaitWorld(t, func() bool { return subscriptions[0].months[month].callsOf("charge") > 0 })
	var cancels sync.WaitGroup
	for _, j := range during {
		cancels.Go(j.cancelAcrossFailover)
	}
	leader.Kill()
	cancels.Wait()
	for _, j := range late {
		thoughts := j.callsOf("think")
		x.awaitWorld(t, func() bool { return j.callsOf("think") >= min(thoughts+2, rounds) })
		j.cancelAcrossFailover()
	}
	equal(t, parent.effects(), "")
	killed()

	for _, j := range append(agents, closing) {
		j.hasCleanedUp()
		j.checkConsistent(t)
	}
	parent.endsCancelled("close", "cancelled")
	equal(t, distinctEffects(child), "open think close")
	for _, s := range subscriptions {
		s.hasBilled(1)
	}
}

// startCluster returns three nodes that serve, and their leader. The test shows their logs if it fails.
func startCluster(t *testing.T, args ...string) (*localcluster.Cluster, *localcluster.Node) {
	cluster, err := localcluster.New(build(t, "broker/cmd/fitzd"), t.TempDir(), 3)
	check(t, err)
	cluster.Args = args
	t.Cleanup(func() {
		cluster.Close()
		if t.Failed() {
			t.Log(cluster.Logs(20))
		}
	})
	leader, err := cluster.Found(t.Context())
	check(t, err)
	return cluster, leader
}

// cancelAcrossFailover repeats a graceful cancel whose reply was lost, and which may therefore have ended the job.
func (j *job) cancelAcrossFailover() {
	cancel := func() error {
		return j.site.queue.Cancel(j.t.Context(), orders, j.id, &fitz.QueueCancelOptions{Graceful: true})
	}
	err := cancel()
	if errors.Is(err, fitz.ErrConnLost) {
		err = cancel()
	}
	if err != nil && !errors.Is(err, fitz.ErrQueueMessageNotFound) {
		j.t.Errorf("the cancel of job %d has failed: %v", j.id, err)
	}
}
