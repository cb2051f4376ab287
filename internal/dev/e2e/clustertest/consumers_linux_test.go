package clustertest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

// replicaVariable makes the test program a replica of a service, and has the URL of the cluster.
const replicaVariable = "CLUSTERTEST_REPLICA"

const (
	eventStreams  = "stream://test/events/*"
	effectStreams = "stream://test/effects/*"
	eventQueue    = "queue://test/cluster/events"
)

// runReplica copies each event to the stream of its effects, until the process is killed.
func runReplica(url string) error {
	ctx := context.Background()
	client, err := fitz.Connect(ctx, url)
	if err != nil {
		return err
	}
	_, err = client.Stream().Consume(ctx, eventStreams, eventQueue, func(ctx context.Context, m *fitz.QueueMessage) error {
		effects := strings.Replace(m.Headers["fitz-stream"], "/events/", "/effects/", 1)
		_, err := m.Commit(ctx, new(fitz.Commit).Append(effects, fitz.StreamEntry{Body: m.Body}, nil))
		return err
	}, &fitz.StreamConsumeOptions{Concurrency: 8, Reservation: 3 * time.Second})
	if err != nil {
		return err
	}
	select {}
}

func (c *cluster) startReplica() *exec.Cmd {
	c.t.Helper()
	replica := localcluster.Command(c.t.Context(), os.Args[0])
	replica.Env, replica.Stderr = append(os.Environ(), replicaVariable+"="+c.URL(0)), os.Stderr
	must(c.t, replica.Start())
	c.t.Cleanup(func() { killReplica(replica) })
	return replica
}

func killReplica(replica *exec.Cmd) {
	_ = replica.Process.Kill() // it may have been killed before
	_ = replica.Wait()
}

// awaitFinished waits until the consumer has finished that many records, and returns its lag.
func (c *cluster) awaitFinished(client *fitz.Client, records uint64) (lag uint64) {
	c.t.Helper()
	for finished := uint64(0); finished < records; {
		before := finished // the patience of await is for each step of progress
		c.await(func() error {
			info, err := client.Stream().ConsumerInfo(c.t.Context(), eventQueue, nil)
			if err != nil {
				return err
			}
			if finished, lag = info.Position-info.Unfinished, info.Lag; finished <= before {
				return fmt.Errorf("no progress: %+v", info)
			}
			return nil
		})
	}
	return lag
}

func TestReplicasConsumeStreamsInOrderWhileTheyAndTheLeaderAreKilled(t *testing.T) {
	onlyInFull(t)
	t.Parallel()
	const streams, each, rounds = 20, 500, 4
	c := newCluster(t, 3)
	c.Args = append(c.Args, "--limit", "heartbeat_ms=1000") // groups wait three heartbeats after a failover
	c.found()
	client := c.connect(c.URL(0))
	replicas := []*exec.Cmd{c.startReplica(), c.startReplica()}
	restart := func(i int) {
		killReplica(replicas[i])
		replicas[i] = c.startReplica()
	}
	killLeader := func() {
		c.whole().Kill()
		c.whole()
	}
	for round, kill := range [rounds]func(){func() { restart(0) }, killLeader, func() { restart(1) }, killLeader} {
		const part = each / rounds
		for s := range streams {
			var entries []fitz.StreamEntry
			for i := range part {
				entries = append(entries, fitz.StreamEntry{Body: []byte(strconv.Itoa(round*part + i))})
			}
			_, err := client.Stream().Append(t.Context(), fmt.Sprint("stream://test/events/", s), nil, entries...)
			must(t, err)
		}
		if lag := c.awaitFinished(client, uint64(round*part*streams+100)); lag == 0 {
			t.Errorf("round %d was finished before its kill", round)
		}
		kill()
		c.awaitFinished(client, uint64((round+1)*part*streams))
	}

	next := map[string]int{}
	for effect, err := range client.Stream().Read(effectStreams, nil).All(t.Context()) {
		must(t, err)
		if string(effect.Body) != strconv.Itoa(next[effect.Route]) {
			t.Fatalf("effect %d of %s is that of record %s", next[effect.Route], effect.Route, effect.Body)
		}
		next[effect.Route]++
	}
	for s := range streams {
		if got := next[fmt.Sprint("stream://test/effects/", s)]; got != each {
			t.Errorf("stream %d has had %d of %d effects", s, got, each)
		}
	}
	c.checksum()
}
