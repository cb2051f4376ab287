package cluster_test

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/cluster"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// probed runs a test in a world whose nodes have an admin listener on port 1.
func probed(t *testing.T, test func(*world)) {
	simulate(t, 1, func(w *world) {
		w.limits = func(c *config.Config) { c.AdminToken = secret }
		w.listeners = []config.Listener{{Name: "admin", Transport: config.TransportAdmin}}
		test(w)
	})
}

// inReadyCluster runs a test on three nodes that are ready.
func inReadyCluster(t *testing.T, test func(w *world, leader, follower *node)) {
	probed(t, func(w *world) {
		w.found("a", "b", "c")
		w.awaitReadiness("ready", w.running()...)
		test(w, w.leader(), w.others(w.leader())[0])
	})
}

func (w *world) adminPage(n *node, path string) (status int, body string) {
	w.Helper()
	return w.adminRequest(n, http.MethodGet, path, "")
}

func (w *world) adminRequest(n *node, method, path, content string) (status int, body string) {
	w.Helper()
	request, err := http.NewRequest(method, "http://"+n.name+":1"+path, strings.NewReader(content))
	w.must(err)
	request.Header.Set("Authorization", "Bearer "+secret)
	response, err := (&http.Transport{DialContext: w.dialAddress, DisableKeepAlives: true}).RoundTrip(request)
	w.must(err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	w.must(err)
	return response.StatusCode, string(text)
}

// readiness returns the body of /readyz.
func (w *world) readiness(n *node) string {
	w.Helper()
	status, body := w.adminPage(n, settings.AdminPathReadyz)
	if (status == http.StatusOK) != (body == "ready\n") {
		w.Fatalf("node %s answers %d with %q", n.name, status, body)
	}
	return body
}

func (w *world) awaitReadiness(want string, nodes ...*node) {
	w.Helper()
	for _, n := range nodes {
		w.await(fmt.Sprintf("node %s to answer %q", n.name, want), func() bool { return strings.HasPrefix(w.readiness(n), want) })
	}
}

// keepsReadiness checks that the nodes give no other answer for that long.
func (w *world) keepsReadiness(want string, d time.Duration, nodes ...*node) {
	w.Helper()
	for began := time.Now(); time.Since(began) < d; pass(50 * time.Millisecond) {
		for _, n := range nodes {
			if got := w.readiness(n); !strings.HasPrefix(got, want) {
				w.Fatalf("after %v node %s answers %q, want %q", time.Since(began), n.name, got, want)
			}
		}
	}
}

// keepWriting writes through a node until the returned function is called.
func (w *world) keepWriting(n *node) (stop func()) {
	c, stopped, done := w.connect("load", n), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case <-stopped:
				return
			case <-time.After(100 * time.Millisecond):
				if err := c.KV().Put(background, keyspace, "load", nil, nil); err != nil {
					w.Errorf("a write failed: %v", err)
				}
			}
		}
	}()
	return func() {
		close(stopped)
		<-done
	}
}

func TestRestartedNodeIsReadyOnlyWithTheEntriesThatItMissed(t *testing.T) {
	inReadyCluster(t, func(w *world, leader, follower *node) {
		w.stop(follower)
		for i := range 40 {
			w.put(fmt.Sprint(i), "value")
		}
		follower.disk.syncTime = 1500 * time.Millisecond
		w.start(follower)
		w.awaitReadiness("catching_up: this node lags", follower)
		if reason := follower.Describe().NotReady; !strings.HasPrefix(reason, "catching_up") {
			w.Errorf("the status gives the reason %q", reason)
		}
		w.awaitReadiness("ready", follower)
		if own, all := follower.Describe().Applied, leader.Describe().Applied; own != all {
			w.Fatalf("the node is ready with %d of %d entries", own, all)
		}
	})
}

func TestRestartedNodeIsReadyOnlyWithItsFiles(t *testing.T) {
	inReadyCluster(t, func(w *world, _, follower *node) {
		w.stop(follower)
		f := w.putFile("key", block)
		w.clogFiles(true)
		w.start(follower)
		w.await("the row", func() bool { return follower.missingFiles() == 1 })
		w.awaitReadiness("catching_up: this node lacks attachment files", follower)
		w.keepsReadiness("catching_up", 8*time.Second, follower)
		w.clogFiles(false)
		w.awaitReadiness("ready", follower)
		if !follower.has(f) {
			w.Fatal("the node is ready without the file")
		}
	})
}

func TestRestartedNodeIsNeitherReadyNorPreferredWithoutItsIndex(t *testing.T) {
	inReadyCluster(t, func(w *world, leader, follower *node) {
		w.stop(follower)
		read := make(chan struct{})
		finishReading := sync.OnceFunc(func() { close(read) })
		defer finishReading()
		follower.disk.set(func(d *disk) { d.jobsRead = read })
		w.start(follower)
		w.awaitReadiness("catching_up: this node is building the index", follower)
		w.keepsReadiness("catching_up", 3*time.Second, follower)
		for range 2 { // it would be the first choice of either other node
			status, body := w.adminRequest(w.leader(), http.MethodPost, "/v1/cluster/handover", "")
			if status != http.StatusOK || strings.Contains(body, strconv.Quote(follower.name)) {
				w.Fatalf("the handover answers %d: %s", status, body)
			}
			w.await("another leader", func() bool { return w.leader() != leader })
			leader = w.leader()
			w.awaitReadiness("ready", slices.DeleteFunc(w.running(), func(n *node) bool { return n == follower })...)
		}
		finishReading()
		w.awaitReadiness("ready", follower)
	})
}

func TestNodeThatFallsBehindIsNotReady(t *testing.T) {
	inReadyCluster(t, func(w *world, leader, follower *node) {
		// Each round writes 4 MiB at most, so these take longer to store than they took to arrive.
		follower.disk.set(func(d *disk) { d.syncTime = 1900 * time.Millisecond })
		c, value := w.connect("client", leader), make([]byte, 60_000)
		for i := range 300 {
			w.must(c.KV().Put(background, keyspace, fmt.Sprint(i%10), value, nil))
		}
		w.awaitReadiness("catching_up", follower)
		w.awaitReadiness("ready", follower)
	})
}

func TestReadinessDoesNotFlapUnderLoad(t *testing.T) {
	inReadyCluster(t, func(w *world, leader, follower *node) {
		follower.disk.set(func(d *disk) { d.syncTime = 1200 * time.Millisecond }) // it always lags by dozens of entries
		defer w.keepWriting(leader)()
		w.keepsReadiness("ready", 15*time.Second, w.running()...)
	})
}

func TestFollowerWithASlowDiskStaysUnreadyAndWarns(t *testing.T) {
	inReadyCluster(t, func(w *world, leader, follower *node) {
		defer w.keepWriting(leader)()
		follower.disk.set(func(d *disk) { d.syncTime = 2200 * time.Millisecond }) // over the limit for a tenth of the time
		w.awaitReadiness("disk_slow", follower)
		w.keepsReadiness("disk_slow", 10*time.Second, follower)
		if count := follower.log.count("disk_slow"); count != 1 {
			w.Errorf("the node has warned %d times", count)
		}
		follower.disk.set(func(d *disk) { d.syncTime = time.Millisecond })
		w.awaitReadiness("ready", follower)
	})
}

func TestFullDiskCountsOnlyWhileItStopsEntries(t *testing.T) {
	inReadyCluster(t, func(w *world, _, follower *node) {
		fill := func(n *node) { n.disk.set(func(d *disk) { d.free = 100 << 20 }) }
		fill(follower)
		w.awaitReadiness("disk_full", follower)
		w.putFile("file", block) // which the node will have no room for
		w.put("key", "value")
		for _, n := range w.others(follower) {
			fill(n)
		}
		w.awaitReadiness("ready", w.running()...)
		w.keepsReadiness("ready", 10*time.Second, w.running()...)
		if follower.missingFiles() != 1 {
			w.Error("the full node has taken the file")
		}
		w.must(w.connect("client", follower).KV().Delete(background, keyspace, "key", nil))
	})
}

func TestFollowerIsReadyOnlyOnceItsLeaderServes(t *testing.T) {
	inReadyCluster(t, func(w *world, leader, _ *node) {
		w.kill(leader)
		w.awaitReadiness("leaderless", w.running()...) // each notices the death by itself
		w.await("a ready node", func() bool {
			return w.running()[0].Describe().NotReady == "" || w.running()[1].Describe().NotReady == ""
		})
		if w.leader() == nil {
			w.Fatal("a node is ready while no leader serves")
		}
		w.awaitReadiness("ready", w.running()...)
	})
}

func TestForgottenInitGetsAHint(t *testing.T) {
	probed(t, func(w *world) {
		w.names = []string{"a", "b", "c"}
		a, b, c := w.machine("a", w.names), w.machine("b", w.names), w.machine("c", w.names)
		w.start(a)
		w.start(b)
		w.keepsReadiness("joining: no reachable node belongs to a cluster; start the other nodes", time.Second, a, b)
		w.start(c)
		const hint = "no node has founded the cluster; stop one node, run fitzd cluster init"
		w.awaitReadiness("joining: "+hint, a, b, c)
		w.await("the hint in the log", func() bool { return a.log.count(hint) == 1 })

		w.stop(c)
		w.must(cluster.Init(c.disk))
		w.stop(b)
		w.start(c)
		w.awaitReadiness("joining: this node has no vote yet", a)
		w.awaitReadiness("taking_over: not all nodes", c)
		w.start(b)
		w.awaitReadiness("ready", a, b, c)
	})
}

func (w *world) metric(n *node, name string) float64 {
	w.Helper()
	_, page := w.adminPage(n, settings.AdminPathMetrics)
	found := regexp.MustCompile(`(?m)^` + name + ` (.*)$`).FindStringSubmatch(page)
	if found == nil {
		w.Fatalf("node %s has no %s", n.name, name)
	}
	value, err := strconv.ParseFloat(found[1], 64)
	w.must(err)
	return value
}

func TestEveryNodeHasTheMetricsOfItsOwnDisk(t *testing.T) {
	inReadyCluster(t, func(w *world, leader, follower *node) {
		for _, n := range w.others(leader) {
			n.disk.set(func(d *disk) { d.syncTime = time.Second })
		}
		w.put("key", "value")
		pass(2 * time.Second)
		for _, name := range []string{"bytes", "free_bytes", "reserve_bytes", "flush_seconds_count"} {
			for _, n := range w.running() {
				if w.metric(n, "fitz_storage_"+name) == 0 {
					w.Errorf("fitz_storage_%s of node %s is 0", name, n.name)
				}
			}
		}
		const flushed = "fitz_storage_flush_seconds_sum"
		if fast, slow := w.metric(leader, flushed), w.metric(follower, flushed); fast > 0.5 || slow < 0.9 {
			w.Errorf("the leader's fsyncs took %v s, and the slow follower's %v s", fast, slow)
		}
		follower.disk.hang(true)
		w.put("key", "other")
		pass(11 * time.Second)
		if seconds := w.metric(follower, "fitz_storage_writing_seconds"); seconds < 10 {
			w.Errorf("the hung write has taken %v s", seconds)
		}
	})
}
