package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/cluster"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// ST-12: the directories form the same cluster again, all nodes reach the same data, and that data is
// the fixture's contents. The readers need to set the clock, so they read the cluster's backup.
//
//fitz:tier bulky
func TestClusterFixturesOpenWhole(t *testing.T) {
	for format := firstClusterFormat; format <= store.Formats().Latest(); format++ {
		t.Run(fmt.Sprint(format), func(t *testing.T) {
			defer failOnError(t)
			fixture, dirs := fmt.Sprint("testdata/cluster-", format), t.TempDir()
			if _, err := os.Stat(fixture); err != nil {
				t.Fatal("there is no fixture; run ./task build && go run ./broker/internal/datafixture bin")
			}
			unpack(decompress(fixture+"/nodes.tar.gz"), dirs)
			restored := filepath.Join(t.TempDir(), "restored")
			check(os.WriteFile(restored+".backup", reopenCluster(t, fixture, dirs), 0o600))
			for _, name := range nodeNames {
				fitzd(nil, "check", filepath.Join(dirs, name)) // it reads the attachment files too
			}
			restore(nil, restored)
			expectContents(t, nil, restored, fixture)
		})
	}
}

// reopenCluster runs the nodes until they agree, and returns a backup.
func reopenCluster(t *testing.T, fixture, dirs string) (backup []byte) {
	_, written, _ := readContents(fixture)
	var nodes []*cluster.Node
	var sites []site
	ports, args := prepareNodes(filepath.Join(t.TempDir(), "certs"))
	for i, name := range nodeNames {
		dir := filepath.Join(dirs, name)
		c, _, err := config.Load(append(brokerArgs(dir, attemptsMax), args[i]...), environment, io.Discard)
		check(err)
		n := must(cluster.Start(t.Context(), cluster.Options{
			Config: c, Engine: must(disk.Open(disk.Options{Dir: dir, Limits: &c.Limits, Fail: check})), Fail: check,
			Network: boundPort{ports[i]}, Broker: []broker.Option{broker.WithClock(stoppedClock{clock.System(), written})},
		}))
		defer n.Close()
		nodes, sites = append(nodes, n), append(sites, n.Addresses())
	}
	if _, members := awaitLeader(sites); members != string(must(os.ReadFile(fixture+"/members.txt"))) {
		t.Errorf("the members differ from members.txt:\n%s", members)
	}
	await("equal positions", func() bool {
		sums := map[uint64]string{}
		for _, n := range nodes {
			sum := must(n.Checksum(t.Context()))
			if other, seen := sums[sum.Applied]; seen && other != sum.Sha256 {
				t.Fatalf("the nodes' data differs at entry %d", sum.Applied)
			}
			sums[sum.Applied] = sum.Sha256
		}
		return len(sums) == 1
	})
	await("a backup that no election interrupts", func() bool {
		leader, _ := awaitLeader(sites)
		var err error
		if backup, err = sites[leader].request(http.MethodGet, settings.AdminPathBackup, url.Values{}); err != nil {
			t.Log(err)
		}
		return err == nil
	})
	return backup
}

// stoppedClock keeps stored deadlines from passing. Its timers run, since a new leader waits for one.
type stoppedClock struct {
	clock.Clock
	wall time.Time
}

func (stoppedClock) Now() clock.Instant { return 1 }
func (c stoppedClock) Wall() time.Time  { return c.wall }

// boundPort is the network of a node whose port is bound already.
type boundPort struct{ listener net.Listener }

func (b boundPort) Listen(context.Context, string) (net.Listener, error) { return b.listener, nil }

func (boundPort) Dial(ctx context.Context, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}
