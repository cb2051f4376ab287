package main

import (
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/cluster/certs"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
)

var nodeNames = []string{"a", "b", "c"}

// prepareNodes binds each node's port for other nodes, issues its certificate and returns its arguments.
func prepareNodes(certDir string) (ports []net.Listener, args [][]string) {
	must(certs.Issue(certDir, nodeNames, time.Now()))
	var list []string
	for _, name := range nodeNames {
		port := must(net.Listen("tcp", "127.0.0.1:0"))
		ports, list = append(ports, port), append(list, name+"="+port.Addr().String())
	}
	for _, name := range nodeNames {
		files := certs.Files(certDir, name)
		args = append(args, []string{
			"--node", name, "--cluster-nodes", strings.Join(list, ","),
			"--cluster-tls-ca", files.CAFile, "--cluster-tls-cert", files.CertFile, "--cluster-tls-key", files.KeyFile,
		})
	}
	return ports, args
}

// awaitLeader returns the leader's index and the text of members.txt, once all nodes vote and have all data.
func awaitLeader(sites []site) (leader int, members string) {
	behind := func(n adminapi.ClusterNode) bool {
		votes := n.Role == adminapi.ClusterNodeRoleVoter || n.Role == adminapi.ClusterNodeRoleLeader
		return !votes || !n.Reachable || n.Lag > 0 || n.MissingFiles > 0
	}
	var view adminapi.Cluster
	await("a whole cluster", func() bool {
		leader = (leader + 1) % len(sites)
		view = admin[adminapi.Cluster](&client{site: sites[leader]}, http.MethodGet, settings.AdminPathCluster, url.Values{})
		return view.State == adminapi.ClusterStateLeader && !slices.ContainsFunc(view.Nodes, behind)
	})
	lines := []string{"cluster " + view.ID}
	for _, n := range view.Nodes {
		lines = append(lines, "node "+n.Name+" "+n.ID)
	}
	return leader, joinLines(lines)
}

// writeCluster runs the workload on a single broker that becomes a cluster. One follower stops early,
// so the others' logs hold entries that it lacks. Those two are killed with work in flight.
func writeCluster(bin, work string, w *workload) map[string][]byte {
	dirs := filepath.Join(work, "nodes")
	check(os.Mkdir(dirs, 0o700))
	founder := filepath.Join(dirs, nodeNames[0])
	single := startProcess(bin, founder)
	defer single.kill()
	w.each(single.site, (*family).writeFirst)
	single.stop()
	if output, err := exec.Command(filepath.Join(bin, "fitzd"), "cluster", "init", founder).CombinedOutput(); err != nil {
		check(fmt.Errorf("fitzd cluster init: %w\n%s", err, output))
	}

	var nodes []*process
	var sites []site
	ports, args := prepareNodes(filepath.Join(work, "certs"))
	for i, name := range nodeNames {
		check(ports[i].Close())
		p := startProcess(bin, filepath.Join(dirs, name), args[i]...)
		defer p.kill()
		nodes, sites = append(nodes, p), append(sites, p.site)
	}
	leader, members := awaitLeader(sites)
	s := sites[leader]
	w.files = writeFiles(s, fileFamilies[0])
	nodes[(leader+1)%len(nodes)].stop()
	w.finish(s)
	w.acquireLeases()
	for i := range nodes {
		nodes[(leader+i)%len(nodes)].kill() // the leader first, before it can end a session
	}
	return map[string][]byte{"nodes.tar.gz": compress(pack(dirs)), "members.txt": []byte(members)}
}
