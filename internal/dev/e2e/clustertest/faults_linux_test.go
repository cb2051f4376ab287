package clustertest

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

var (
	faultCount = flag.Int("faults", 7, "number of faults in TestRandomFaults")
	nodeCount  = flag.Int("nodes", 3, "number of nodes in TestRandomFaults: 3 or 5")
	seed       = flag.Uint64("seed", 1, "seed of the faults and their victims; 0 picks one")
	faultKinds = flag.String("kinds", "silent-leader,silent-follower,reset-worker,isolate,wipe,hung-disk,low-disk",
		"names of the faults to draw from, or all")
)

const (
	diskBytes  = 128 << 20
	logEntries = 100            // so few that a node that was away often needs a snapshot
	writesMax  = 2 * logEntries // a fault lasts for up to this many acknowledged writes
	slowWrites = 10             // or this many, if each takes seconds

	retention       = 24 * time.Hour // of all streams and one key, so that only a wrong clock or rule deletes any
	retentionWrites = 1000           // they take long enough for retention to run
	slowFsync       = 1200 * time.Millisecond
)

// A fault harms the first of the victims, or as many as it needs. It returns what repairs the harm, apart from
// starting nodes.
type fault struct {
	name      string
	inject    func(r *trial, victims []*localcluster.Node) (repair func())
	noQuorum  bool  // writes stop while it lasts
	slow      bool  // each write takes seconds
	writes    int64 // the fewest for which it lasts
	fiveNodes bool

	onLeader, onFollower bool // the first victim always has that role
}

var faults = []fault{
	{name: "kill", inject: killing(1)},
	{name: "kill-two", inject: killing(2), fiveNodes: true},
	{name: "kill-all", inject: killing(5), noQuorum: true},
	{name: "kill-successor", inject: (*trial).killSuccessor},
	{name: "stop", inject: (*trial).stop},
	{name: "wipe", inject: (*trial).wipe},
	{name: "wipe-and-kill", inject: (*trial).wipeAndKill, noQuorum: true},
	{name: "freeze", inject: (*trial).freeze},
	{name: "silent-leader", inject: (*trial).silenceWorker, onLeader: true},
	{name: "silent-follower", inject: (*trial).silenceWorker, onFollower: true},
	{name: "reset-worker", inject: (*trial).resetWorker},
	{name: "hung-disk", inject: (*trial).hangDisk},
	{name: "slow-fsync", inject: (*trial).slowFsync, slow: true},
	{name: "slow-election", inject: (*trial).slowElection, slow: true},
	{name: "narrow-link", inject: (*trial).narrowLink},
	{name: "clock-ahead", inject: settingClock(2 * retention), writes: retentionWrites},
	{name: "clock-behind", inject: settingClock(-2 * retention), writes: retentionWrites},
	{name: "other-settings", inject: (*trial).otherSettings, writes: retentionWrites},
	{name: "low-disk", inject: fillingDisk(diskBytes / 40)}, // a quarter of the reserve
	{name: "full-disk", inject: fillingDisk(0)},
	{name: "isolate", inject: partitioning(1, fromVictim, toVictim)},
	{name: "isolate-two", inject: partitioning(2, fromVictim, toVictim), fiveNodes: true},
	{name: "mute", inject: partitioning(1, fromVictim)},
	{name: "deafen", inject: partitioning(1, toVictim)},
	{name: "block-outgoing", inject: partitioning(1, fromVictim+toLinkPort)},
	{name: "block-incoming", inject: partitioning(1, toVictim+toLinkPort)},
	{name: "cut-one-link", inject: (*trial).cutOneLink},
}

// pauseMax allows a slow fault for the dozen fsyncs in a row that an election and a first write take.
func (f fault) pauseMax() time.Duration {
	if f.slow {
		return resumeWithin + 12*slowFsync
	}
	return resumeWithin
}

// trial is a cluster in a sandbox.
type trial struct {
	*cluster
	box  *sandbox
	work *workload
}

// TestRandomFaults injects one fault after another while clients work. Writes must resume in time whenever a majority
// is intact, and what the clients saw must be possible on one broker that only restarts.
func TestRandomFaults(t *testing.T) {
	t.Parallel()
	box := isolate(t)
	if box == nil {
		return
	}
	if *seed == 0 {
		*seed = rand.Uint64()
	}
	t.Logf("-seed %d -nodes %d", *seed, *nodeCount)
	random := rand.New(rand.NewPCG(*seed, 0))

	r := &trial{cluster: newCluster(t, *nodeCount), box: box}
	r.Program = filepath.Join(programs, "fitzd-slow")
	r.Args = append(r.Args, "--limit", fmt.Sprint("cluster_log_entries_max=", logEntries), "--limit", "storage_memtable_bytes=1048576")
	r.Args = append(r.Args, "--stream-retention", fmt.Sprint("stream://test/**=age=", retention))
	for _, n := range r.Nodes {
		box.mountDisk(n.Dir, diskBytes)
	}
	t.Cleanup(r.Close) // before the disks are unmounted
	r.found()
	client := r.connect(r.URL(0))
	r.await(func() error {
		_, err := client.KV().Set(t.Context(), markRoute, "expiring", nil, &fitz.SetOptions{TTL: retention})
		return err
	})
	must(t, client.Close())
	work := startWorkload(r.cluster)
	work.startWorkers()
	r.work = work
	anyRole := 0 // faults so far that fit any victim; every sixth spares the leader
	for i, f := range drawFaults(t, random) {
		leader := work.whole()
		spareLeader := f.onFollower
		if !f.onLeader && !f.onFollower {
			anyRole++
			spareLeader = anyRole%6 == 0
		}
		victims, writes := r.drawVictims(random, leader, spareLeader), random.Int64N(writesMax)
		work.awaitEveryClient(victims[0])
		began := time.Now()
		t.Logf("%s fault %d: %s of %s, while %s leads", began.Format("15:04:05.000"), i+1, f.name, victims[0].Name, leader.Name)
		longestPause := work.watchPauses()
		repair := f.inject(r, victims)
		if f.slow {
			writes = slowWrites
		}
		if !f.noQuorum {
			work.awaitWrite()
			t.Logf("    a write succeeded after %v", time.Since(began).Round(time.Millisecond))
			work.awaitWrites(max(writes, f.writes))
		}
		if pause := longestPause(); pause > f.pauseMax() && !f.noQuorum {
			t.Errorf("    writes paused for %v, which exceeds %v", pause, f.pauseMax())
		}
		repair()
	}
	work.verify()
	if !r.hasMark(r.Nodes[0], "expiring") {
		t.Error("a key has expired early")
	}
}

// drawFaults returns the faults of a run. Each kind occurs once before any is repeated.
func drawFaults(t *testing.T, random *rand.Rand) (drawn []fault) {
	names := strings.Split(*faultKinds, ",")
	kinds := slices.DeleteFunc(slices.Clone(faults), func(f fault) bool {
		return f.fiveNodes && *nodeCount < 5 || *faultKinds != "all" && !slices.Contains(names, f.name)
	})
	if len(kinds) < len(names) {
		t.Fatalf("-kinds %s names a fault that %d nodes do not have", *faultKinds, *nodeCount)
	}
	for len(drawn) < *faultCount {
		random.Shuffle(len(kinds), func(i, j int) { kinds[i], kinds[j] = kinds[j], kinds[i] })
		drawn = append(drawn, kinds...)
	}
	return drawn[:*faultCount]
}

// drawVictims returns all nodes in random order. The leader is first, or second if it is to be spared.
func (r *trial) drawVictims(random *rand.Rand, leader *localcluster.Node, spareLeader bool) []*localcluster.Node {
	others := r.Others(leader)
	random.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	if spareLeader {
		return slices.Insert(others, 1, leader)
	}
	return slices.Insert(others, 0, leader)
}

func killing(count int) func(*trial, []*localcluster.Node) func() {
	return func(r *trial, victims []*localcluster.Node) func() {
		victims = victims[:min(count, len(victims))]
		for _, n := range victims { // at the same moment, since Kill waits
			must(r.t, n.Signal(syscall.SIGKILL))
		}
		for _, n := range victims {
			n.Kill()
		}
		return func() {}
	}
}

// killSuccessor kills a node, restarts it once another one leads, and kills that one.
func (r *trial) killSuccessor(victims []*localcluster.Node) func() {
	victims[0].Kill()
	successor := r.awaitOtherLeader(victims)
	must(r.t, victims[0].Start())
	successor.Kill()
	return func() {}
}

func (r *trial) stop(victims []*localcluster.Node) func() {
	must(r.t, victims[0].Stop(r.t.Context()))
	return func() {}
}

// wipeAndKill kills a second node while a wiped one rejoins.
func (r *trial) wipeAndKill(victims []*localcluster.Node) func() {
	must(r.t, victims[0].Wipe())
	must(r.t, victims[0].Start())
	r.await(func() error {
		status, err := victims[0].Status(r.t.Context())
		if err == nil && status.Leader == "" {
			return errors.New("the wiped node has not heard of a leader")
		}
		return err
	})
	victims[1].Kill()
	return func() {}
}

func (r *trial) wipe(victims []*localcluster.Node) func() {
	must(r.t, victims[0].Wipe())
	return func() {}
}

func (r *trial) freeze(victims []*localcluster.Node) func() {
	must(r.t, victims[0].Signal(syscall.SIGSTOP))
	return func() { must(r.t, victims[0].Signal(syscall.SIGCONT)) }
}

// hangDisk makes each write and fsync take well over cluster_disk_write_ms, and waits until the victim does not lead.
func (r *trial) hangDisk(victims []*localcluster.Node) func() {
	r.tell(victims[:1], 5*time.Second)
	r.awaitOtherLeader(victims)
	return func() { r.tell(victims[:1], 0) }
}

// tell gives fitzd-slow a command on each of the nodes.
func (r *trial) tell(nodes []*localcluster.Node, words ...any) {
	for _, n := range nodes {
		_, err := fmt.Fprintln(n.Input(), words...)
		must(r.t, err)
	}
}

func (r *trial) slowFsync(victims []*localcluster.Node) func() {
	r.tell(victims[:1], "fsync", slowFsync)
	return func() { r.tell(victims[:1], "fsync", 0) }
}

// slowElection kills a node while every other one needs longer for an fsync than an election usually takes.
func (r *trial) slowElection(victims []*localcluster.Node) func() {
	r.awaitCatchUp()
	r.tell(victims[1:], "fsync", slowFsync)
	victims[0].Kill()
	return func() { r.tell(victims[1:], "fsync", 0) }
}

// awaitCatchUp waits until every node has applied what any has now. A node stays ready through a short partition, which
// outruns the test's short log, and a snapshot onto a slow disk takes longer than pauseMax.
func (r *trial) awaitCatchUp() {
	var target uint64
	for _, n := range r.Nodes {
		r.await(func() error {
			status, err := n.Status(r.t.Context())
			target = max(target, status.Applied)
			return err
		})
	}
	for _, n := range r.Nodes {
		r.await(func() error {
			status, err := n.Status(r.t.Context())
			if err == nil && status.Applied < target {
				return fmt.Errorf("node %s has applied %d of %d entries", n.Name, status.Applied, target)
			}
			return err
		})
	}
}

// narrowLink restarts a node behind a narrow link, and stops another one as soon as /readyz allows it.
func (r *trial) narrowLink(victims []*localcluster.Node) func() {
	victims[0].Kill()
	_, remove := r.startBehindNarrowLink(victims[0], 1_000_000)
	r.work.whole()
	victims[1].Kill()
	return remove
}

// settingClock restarts a node with a wall clock that is off, and causes an election that it must not win in the end.
func settingClock(off time.Duration) func(*trial, []*localcluster.Node) func() {
	return func(r *trial, victims []*localcluster.Node) func() {
		victims[0].Kill()
		must(r.t, victims[0].Start())
		r.tell(victims[:1], "clock", off)
		r.work.whole()
		leader := r.awaitOtherLeader(victims)
		leader.Kill()
		must(r.t, leader.Start())
		r.awaitOtherLeader(victims)
		return func() { r.tell(victims[:1], "clock", 0) }
	}
}

// otherSettings makes a node lead whose retention rule would delete every record.
func (r *trial) otherSettings(victims []*localcluster.Node) func() {
	n := victims[0]
	n.Kill()
	n.Args = []string{"--stream-retention", "stream://test/ledger/*=age=1s"}
	must(r.t, n.Start())
	r.work.whole()
	r.handOver(n)
	return func() {
		n.Kill()
		n.Args = nil
	}
}

// fillingDisk leaves that many bytes free on the victim's file system, and waits until the victim does not lead.
func fillingDisk(free int64) func(*trial, []*localcluster.Node) func() {
	return func(r *trial, victims []*localcluster.Node) func() {
		ballast, err := os.CreateTemp(victims[0].Dir, "ballast")
		must(r.t, err)
		must(r.t, os.Remove(ballast.Name())) // its space stays in use until it is closed
		var size int64
		// The node frees space by compacting, so each look at the leader is preceded by a top-up.
		r.await(func() error {
			var disk syscall.Statfs_t
			must(r.t, syscall.Fstatfs(int(ballast.Fd()), &disk))
			if spare := int64(disk.Bavail)*int64(disk.Bsize) - free; spare > 0 {
				if err := syscall.Fallocate(int(ballast.Fd()), 0, size, spare); err != nil {
					return fmt.Errorf("the disk is not filled: %w", err) // the node has written meanwhile
				}
				size += spare
			}
			_, err := r.otherLeader(victims)
			return err
		})
		return func() { must(r.t, ballast.Close()) }
	}
}

// otherLeader returns the leader, unless that is the first node.
func (r *trial) otherLeader(nodes []*localcluster.Node) (*localcluster.Node, error) {
	for _, n := range nodes[1:] {
		if status, err := n.Status(r.t.Context()); err == nil && status.State == "leader" {
			return n, nil
		}
	}
	return nil, fmt.Errorf("no node other than %s leads", nodes[0].Name)
}

func (r *trial) awaitOtherLeader(nodes []*localcluster.Node) (leader *localcluster.Node) {
	r.await(func() (err error) {
		leader, err = r.otherLeader(nodes)
		return err
	})
	return leader
}

// Parts of nftables expressions, with the victim's address as the first argument and another node's as the second.
// Clients connect from 127.0.0.1, so they still reach every node.
const (
	fromVictim = "ip saddr %[1]s ip daddr %[2]s"
	toVictim   = "ip saddr %[2]s ip daddr %[1]s"
)

// toLinkPort restricts an expression to the connections that the sender opened. Those of the other side keep working.
var toLinkPort = fmt.Sprint(" tcp dport ", localcluster.PortLink)

// partitioning drops the matching packets between the first count victims and all other nodes.
func partitioning(count int, expressions ...string) func(*trial, []*localcluster.Node) func() {
	return func(r *trial, victims []*localcluster.Node) func() {
		var matches []string
		for _, victim := range victims[:count] {
			for _, other := range victims[count:] {
				for _, expression := range expressions {
					matches = append(matches, fmt.Sprintf(expression, victim.Host, other.Host))
				}
			}
		}
		r.box.drop(matches)
		r.await(r.box.hasDropped)
		return r.box.heal
	}
}

// cutOneLink separates two nodes that both still reach the rest.
func (r *trial) cutOneLink(victims []*localcluster.Node) func() {
	return partitioning(1, fromVictim, toVictim)(r, victims[:2])
}
