package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

const (
	members      = 3
	questionTime = 2 * time.Second // for a question to a cluster that may have no leader yet
)

// A system is a server that can replicate.
type system struct {
	kind string
	// leader returns the index of the leading member, or an error unless the others are up to date.
	leader func(*bench, *trio) (int, error)
	// dial connects a writer. All writers share one queue, stream or keyspace.
	dial writerDialer
}

var (
	fitzSystem = system{fitzServer, leaderOfFitz, func(b *bench, s *server, _ string) (writer, error) {
		return enqueueFitz(b, s, stockName)
	}}
	jetStreamSystem = system{jetStreamServer, leaderOfJetStream, func(b *bench, s *server, name string) (writer, error) {
		c, err := b.dialJetStream(s, name)
		return func(first, n int) error { return c.store(stockName, first, n) }, err
	}}
	etcdSystem = system{etcdServer, leaderOfEtcd, putEtcd}
)

// A trio is three members of a system, which share the servers' core.
type trio struct {
	system
	layout  *localcluster.Cluster // addresses and directories
	broker  string                // the fitzd of all members, also of one that is restarted in a round
	servers [members]*server      // nil while a member is down
}

func (b *bench) newTrio(of system) (*trio, error) {
	dir, err := os.MkdirTemp(b.dir, of.kind)
	if err != nil {
		return nil, err
	}
	layout, err := localcluster.New("", dir, members)
	if err != nil {
		return nil, err
	}
	var hosts []string
	for _, n := range layout.Nodes {
		hosts = append(hosts, n.Host)
	}
	for i, n := range layout.Nodes {
		text, err := json.Marshal(membership{i, hosts})
		if err := errors.Join(err, os.WriteFile(filepath.Join(n.Dir, memberFile), text, 0o600)); err != nil {
			return nil, err
		}
	}
	return &trio{system: of, layout: layout, broker: b.broker}, nil
}

// whole starts the members that are down, and returns the index of the leader once the others are up to date.
func (t *trio) whole(b *bench) (leader int, err error) {
	defer b.useBroker(t.broker)()
	for i, n := range t.layout.Nodes {
		if t.servers[i] != nil {
			continue
		}
		if t.servers[i], err = b.startIn(replicated+t.kind, n.Dir); err != nil {
			return 0, err
		}
	}
	err = t.layout.Await(b.ctx, func() error {
		return b.briefly(b.ctx, questionTime, func(b *bench) (err error) {
			leader, err = t.leader(b, t)
			return err
		})
	})
	return leader, err
}

// briefly runs f with a bench of its own, whose connections are closed when f returns or its time is up.
func (b *bench) briefly(ctx context.Context, limit time.Duration, f func(*bench) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	brief := &bench{options: b.options, ctx: ctx}
	err := f(brief)
	for _, cleanup := range slices.Backward(brief.cleanups) {
		cleanup()
	}
	return err
}

func leaderOfFitz(b *bench, t *trio) (int, error) {
	leader, err := t.layout.AwaitWhole(b.ctx)
	return slices.Index(t.layout.Nodes, leader), err
}

// leaderOfJetStream creates the stream unless it exists.
func leaderOfJetStream(b *bench, t *trio) (int, error) {
	conn, err := nats.Connect(t.servers[0].Address)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		return 0, err
	}
	stream, err := js.Stream(b.ctx, stockName)
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		stream, err = js.CreateStream(b.ctx, jetstream.StreamConfig{Name: stockName, Storage: jetstream.FileStorage, Replicas: members})
	}
	if err != nil {
		return 0, err
	}
	group := stream.CachedInfo().Cluster
	behind := func(p *jetstream.PeerInfo) bool { return !p.Current || p.Offline }
	if group == nil || group.Leader == "" || len(group.Replicas) != members-1 || slices.ContainsFunc(group.Replicas, behind) {
		return 0, fmt.Errorf("the stream lacks a leader or a replica: %+v", group)
	}
	return int(group.Leader[0] - 'a'), nil
}

func leaderOfEtcd(b *bench, t *trio) (int, error) {
	leader := -1
	for i, s := range t.servers {
		client, err := b.dialEtcd(s)
		if err != nil {
			return 0, err
		}
		if _, err := client.Get(b.ctx, stockName); err != nil { // linearizable, so the member has caught up
			return 0, err
		}
		status, err := client.Status(b.ctx, s.Address)
		if err != nil {
			return 0, err
		}
		if status.Leader == status.Header.MemberId {
			leader = i
		}
	}
	if leader < 0 {
		return 0, errors.New("etcd has no leader")
	}
	return leader, nil
}
