//go:build unix

package main

import (
	"flag"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

var withCluster = flag.Bool("cluster", false, "also run the demo on three nodes, in real time")

// The printed command kills the leader. A node then leads again, the killed one returns, and the fleet and the shop
// continue.
func TestUpCluster(t *testing.T) {
	if !*withCluster {
		t.Skip("runs with -cluster, in test:full: it needs nine processes, and timely heartbeats between three of them")
	}
	s := startWith(t, []string{"--cluster", filepath.Join(t.TempDir(), "cluster"), verboseFlag}, nil)
	address, admin, _ := strings.Cut(s.find(`^  export FITZ_URL=(.*)$`), " FITZ_ADMIN_URL=")
	admin, _, _ = strings.Cut(admin, " ") // the admin token follows
	const leads = `^up     node [abc] leads; to see a failover: kill -9 (\d+)$`
	s.signal(s.findAll(leads, settled)[0], syscall.SIGKILL)
	again := s.findAll(`^up     node [abc] runs again, process (\d+)$`, leads, `^fresh$`)[0]
	s.find(settled)
	s.awaitSale(address, admin)
	status, _ := exec.Command(filepath.Join(bin, "fitz"), "cluster", "status", "--admin", admin).CombinedOutput()
	if !strings.Contains(string(status), "of 3 voters reachable") {
		t.Errorf("fitz cluster status: %s", status)
	}
	s.end()
	if number, err := strconv.Atoi(again); err != nil || syscall.Kill(number, 0) == nil {
		t.Errorf("the node runs on (%v)", err)
	}
}
