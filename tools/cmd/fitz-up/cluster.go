package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
)

var nodeNames = []string{"a", "b", "c"}

const (
	// The first node has the default ports, from firstPort on. Those of each further node are portStep higher.
	firstPort, portStep = 4190, 100
	// nodeDowntime is how long a killed node stays down, so that the others can be seen to take over.
	nodeDowntime = 5 * time.Second
	// leaderPoll is the time between two looks for the leader, and leaderTimeout how long a node may take to answer.
	leaderPoll, leaderTimeout = 200 * time.Millisecond, time.Second
	// foundingTimeout is how long the nodes may take to elect their first leader.
	foundingTimeout = time.Minute
)

// prepareCluster returns the nodes, and founds their cluster if its directory is new.
func (s *stack) prepareCluster(ctx context.Context, args []string) ([]*broker, error) {
	if entries, _ := os.ReadDir(s.clusterDir); len(entries) == 0 { // init reports a directory that is unusable
		found := exec.CommandContext(ctx, filepath.Join(s.bin, "fitzd"), "cluster", "init", filepath.Join(s.clusterDir, nodeNames[0]))
		found.Stderr = os.Stderr
		if err := found.Run(); err != nil {
			return nil, fmt.Errorf("fitzd cluster init: %w", err)
		}
	}
	list, err := freeNodeAddresses()
	if err != nil {
		return nil, err
	}
	var nodes []*broker
	for i, name := range nodeNames {
		port := func(offset int) string { return fmt.Sprint("localhost:", firstPort+i*portStep+offset) }
		nodes = append(nodes, &broker{title: "node " + name, args: slices.Concat(
			[]string{"--http", port(0), "--tcp", port(1), "--admin", port(2), "--log-level", "warn"}, args,
			[]string{"--cluster-nodes", list, "--node", name, "--data-dir", filepath.Join(s.clusterDir, name)})})
	}
	return nodes, nil
}

// freeNodeAddresses returns a value for --cluster-nodes with ports that are free at the moment.
func freeNodeAddresses() (string, error) {
	var entries []string
	for _, name := range nodeNames {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return "", err
		}
		defer listener.Close() // not earlier, or the next node could get the same port
		entries = append(entries, name+"="+listener.Addr().String())
	}
	return strings.Join(entries, ","), nil
}

func (s *stack) admins() []string {
	var admins []string
	for _, b := range s.brokers {
		admins = append(admins, b.at.Admin)
	}
	return admins
}

// awaitLeader waits until the cluster serves clients.
func (s *stack) awaitLeader(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, foundingTimeout)
	defer cancel()
	leaders, rejections := make(chan string), make(chan *statusError)
	go s.followLeader(ctx, s.admins(), leaders, func(err *statusError) { send(ctx, rejections, err) })
	failure := errors.New("no node leads yet; to start over, remove " + s.clusterDir)
	for {
		select {
		case <-leaders:
			return nil
		case err := <-rejections:
			if err.status < http.StatusInternalServerError { // waiting does not help
				return err
			}
			fmt.Fprintln(s.out, "up    ", err)
			failure = err
		case <-ctx.Done():
			return failure
		}
	}
}

// statusError is a node's response with a status other than 200.
type statusError struct {
	admin  string
	status int
}

func (e *statusError) Error() string {
	message := fmt.Sprintf("the node at %s answers %s with %d %s", e.admin, settings.AdminPathCluster, e.status, http.StatusText(e.status))
	if e.status == http.StatusUnauthorized {
		message += "; give its admin token in " + settings.SettingAdminToken.Env + " or " + settings.SettingAdminTokenFile.Env
	}
	return message
}

// followLeader sends the name of each node that begins to serve as the leader, until ctx ends.
// It reports a node's error status once, and again when that status changes.
func (s *stack) followLeader(ctx context.Context, admins []string, leaders chan<- string, report func(*statusError)) {
	reported := map[string]int{}
	poll := time.NewTicker(leaderPoll)
	defer poll.Stop()
	for term := uint64(0); ; {
		for _, admin := range admins {
			c, err := s.askNode(ctx, admin)
			var rejection *statusError
			if errors.As(err, &rejection) && reported[admin] != rejection.status {
				reported[admin] = rejection.status
				report(rejection)
			}
			if err != nil {
				continue
			}
			delete(reported, admin)
			if c.State == adminapi.ClusterStateLeader && c.Term > term {
				term = c.Term
				send(ctx, leaders, c.Node)
			}
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return
		}
	}
}

func (s *stack) askNode(ctx context.Context, admin string) (c adminapi.Cluster, err error) {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+admin+settings.AdminPathCluster, nil)
	if err != nil {
		return c, err
	}
	token, err := s.currentToken()
	if err != nil {
		return c, err
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return c, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return c, &statusError{admin, response.StatusCode}
	}
	err = json.NewDecoder(response.Body).Decode(&c)
	return c, err
}

func (s *stack) announceLeader(name string) {
	if i := slices.Index(nodeNames, name); i >= 0 {
		fmt.Fprintf(s.out, "up     node %s leads; to see a failover: kill -9 %d\n", name, s.brokers[i].pid())
	}
}

func (s *stack) describeCluster() {
	fmt.Fprintf(s.out, "\nA cluster of three nodes runs, and clients can use any of them. Its data stays in %s.\n", s.clusterDir)
	for _, b := range s.brokers {
		fmt.Fprintf(s.out, "  %s  process %d  fitz://%s  ws://%s/ws  console http://%s/\n", b.title, b.pid(), b.at.TCP, b.at.HTTP, b.at.Admin)
	}
}
