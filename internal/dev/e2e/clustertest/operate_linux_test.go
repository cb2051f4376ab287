package clustertest

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

func TestLinesArriveOnceWhileNodesAreKilled(t *testing.T) {
	t.Parallel()
	const lines, route = 10_000, "queue://test/cluster/lines"
	c := newCluster(t, 3)
	c.found()
	send := c.cli("queue", "send", route, "--lines", "--url", c.URL(0))
	var output bytes.Buffer
	send.Stdout, send.Stderr = &output, &output
	input, err := send.StdinPipe()
	must(t, err)
	must(t, send.Start())

	// feed writes lines in small groups, so that some are in flight when it returns.
	written, pace := 0, time.NewTicker(time.Millisecond)
	defer pace.Stop()
	feed := func(count int) {
		for range count {
			written++
			if _, err := fmt.Fprintln(input, written); err != nil {
				t.Fatalf("fitz exited at line %d: %v\n%s", written, send.Wait(), &output)
			}
			if written%10 == 0 {
				<-pace.C
			}
		}
	}
	for spared := slices.Clone(c.Nodes); len(spared) > 0; {
		victim := max(slices.Index(spared, c.whole()), 0) // the leader, unless it had its turn
		feed(lines / 5)
		spared[victim].Kill()
		feed(lines / 20)
		spared = slices.Delete(spared, victim, victim+1)
	}
	leader := c.whole()
	feed(lines / 5)
	must(t, leader.Wipe())
	feed(lines - written)
	must(t, input.Close())
	if err := send.Wait(); err != nil {
		t.Fatalf("fitz: %v\n%s", err, &output)
	}
	c.whole()
	c.checksum()

	client := c.connect(leader.URL())
	var got []string
	c.await(func() error {
		got = nil
		for message, err := range client.Queue().Peek(t.Context(), route, &fitz.PeekOptions{}) {
			if err != nil {
				return err
			}
			got = append(got, string(message.Body))
		}
		return nil
	})
	for i, line := range got {
		if line != strconv.Itoa(i+1) {
			t.Fatalf("message %d is line %s", i+1, line)
		}
	}
	if len(got) != lines {
		t.Fatalf("%d of %d lines arrived", len(got), lines)
	}
}

func TestRollingRestartUnderLoadWithMutualTLS(t *testing.T) {
	onlyInFull(t)
	t.Parallel()
	c := newCluster(t, 3)
	must(t, c.Secure(t.Context()))
	c.found()
	work := startWorkload(c)
	for _, n := range c.Nodes {
		must(t, n.Stop(t.Context()))
		work.awaitWrite()
		c.whole()
	}
	work.verify()
}

func TestSingleBrokerBecomesAClusterWhoseBackupFoundsAnother(t *testing.T) {
	onlyInFull(t)
	t.Parallel()
	c := newCluster(t, 3)
	single := c.Nodes[0]
	must(t, single.StartSingle())
	c.mark(single, "single")
	must(t, single.Stop(t.Context()))
	follower := c.Others(c.found())[0]
	c.mark(follower, "cluster")
	file := filepath.Join(t.TempDir(), "backup")
	c.admin(follower, "backup", file)
	c.Close()

	restored := newCluster(t, 3)
	_, err := restored.Run(t.Context(), "restore", file, restored.Nodes[0].Dir)
	must(t, err)
	restored.found()
	for _, key := range []string{"single", "cluster"} {
		if !restored.hasMark(restored.Nodes[1], key) {
			t.Errorf("the key %q is lost", key)
		}
	}
	restored.checksum()
}

func TestRecoverFoundsAClusterOnASurvivor(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	survivor := c.Others(c.found())[0]
	c.mark(survivor, "before")
	c.checksum() // the survivor has applied it
	before, err := survivor.Status(t.Context())
	must(t, err)
	for _, n := range c.Others(survivor) {
		must(t, n.Wipe())
	}
	survivor.Kill()

	output, err := c.Run(t.Context(), "cluster", "init", "--recover", survivor.Dir)
	must(t, err)
	if !strings.Contains(output, "missing") {
		t.Errorf("there is no warning of missing writes: %s", output)
	}
	after, err := c.whole().Status(t.Context())
	must(t, err)
	if after.ID == before.ID {
		t.Errorf("the cluster kept its id %s, so a lost node could rejoin with its old log", after.ID)
	}
	if !c.hasMark(c.Others(survivor)[0], "before") {
		t.Error("the survivor's data is lost")
	}
	c.mark(survivor, "after")
	c.checksum()
}

func TestClusterGrowsShrinksAndMoves(t *testing.T) {
	onlyInFull(t)
	t.Parallel()
	c := newCluster(t, 3)
	c.mark(c.found(), "three")
	// relist restarts the nodes one by one, which gives them the current list.
	relist := func(nodes []*localcluster.Node) {
		for _, n := range nodes {
			must(t, n.Stop(t.Context()))
			must(t, n.Start())
			c.mark(n, "relisted")
		}
	}
	c.Nodes = append(c.Nodes, c.newNode("d"), c.newNode("e"))
	relist(c.Nodes[:3])
	c.whole()
	c.mark(c.Nodes[4], "five")
	c.checksum()

	leaving := c.Nodes[:2]
	c.Nodes = c.Nodes[2:]
	relist(c.Nodes)
	for _, n := range leaving {
		n.Kill()
	}
	c.whole()

	moved := c.newNode(c.Nodes[0].Name)
	must(t, c.Nodes[0].Stop(t.Context()))
	moved.Dir, c.Nodes[0] = c.Nodes[0].Dir, moved
	c.whole()
	if !c.hasMark(moved, "three") || !c.hasMark(moved, "five") {
		t.Error("a key is lost")
	}
	c.checksum()
}

func TestHandoverMakesTheNamedNodeLeader(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	followers := c.Others(c.found())
	// An election can undo a handover, and a handover can take effect although its command has failed.
	c.await(func() error {
		text, _ := c.cli("cluster", "handover", followers[1].Name, "--admin", followers[0].AdminURL()).CombinedOutput()
		if leader := c.whole(); leader != followers[1] {
			return fmt.Errorf("node %s leads after: %s", leader.Name, text)
		}
		return nil
	})
}
