package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	natsd "github.com/nats-io/nats-server/v2/server"
	"go.etcd.io/etcd/server/v3/embed"

	"github.com/fitzwire/fitz/broker/cluster"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

const (
	// replicated, before Fitz, JetStream or etcd, makes it one of three members that all fsync every write.
	replicated = "replicated-"
	// memberFile, in a member's directory, holds its membership.
	memberFile = "member.json"
)

// A membership tells a server which member of which cluster it is.
type membership struct {
	Index int
	Hosts []string
}

func memberName(index int) string { return string(rune('a' + index)) }

func (m membership) address(port int) string {
	return net.JoinHostPort(m.Hosts[m.Index], strconv.Itoa(port))
}

// links joins the members' addresses with commas. The format gets a member's name and its address for other members.
func (m membership) links(format string) string {
	all := make([]string, len(m.Hosts))
	for i := range all {
		all[i] = fmt.Sprintf(format, memberName(i), membership{i, m.Hosts}.address(localcluster.PortLink))
	}
	return strings.Join(all, ",")
}

func readMembership(dir string) (m membership, err error) {
	text, err := os.ReadFile(filepath.Join(dir, memberFile))
	if err == nil {
		err = json.Unmarshal(text, &m)
	}
	return m, err
}

// listenMember returns without waiting for the other members.
func listenMember(kind, dir string) (addresses, error) {
	m, err := readMembership(dir)
	if err != nil {
		return addresses{}, err
	}
	start := map[string]func(string) error{fitzServer: m.startFitz, jetStreamServer: m.startJetStream, etcdServer: m.startEtcd}[kind]
	if start == nil {
		return addresses{}, fmt.Errorf("no replicated server is %q", kind)
	}
	return addresses{Address: m.address(localcluster.PortTCP)}, start(dataOf(dir))
}

// founds reports whether this start of a Fitz node creates the cluster.
func (m membership) founds(dir string) bool {
	_, err := os.Stat(dir)
	return m.Index == 0 && errors.Is(err, os.ErrNotExist)
}

func (m membership) nodeArgs() []string {
	return []string{"--tcp", m.address(localcluster.PortTCP), "--http", "off", "--admin", m.address(localcluster.PortAdmin),
		"--node", memberName(m.Index), "--cluster-nodes", m.links("%s=%s")}
}

func (m membership) startFitz(dir string) error {
	founds := m.founds(dir)
	c, err := fitzConfig(dir, m.nodeArgs()...)
	if err != nil {
		return err
	}
	engine, err := openDisk(c.DataDir, &c.Limits)
	if err == nil && founds {
		err = cluster.Init(engine)
	}
	if err != nil {
		return err
	}
	_, err = cluster.Start(context.Background(), cluster.Options{Config: c, Engine: engine, Fail: exit, Log: slog.New(slog.DiscardHandler)})
	return err
}

func (m membership) startJetStream(dir string) error {
	host := m.Hosts[m.Index]
	s, err := natsd.NewServer(&natsd.Options{
		ServerName: memberName(m.Index), Host: host, Port: localcluster.PortTCP, NoSigs: true,
		JetStream: true, StoreDir: dir, SyncAlways: true, PingInterval: benchTimeout, DisableShortFirstPing: true,
		Cluster: natsd.ClusterOpts{Name: "peers", Host: host, Port: localcluster.PortLink},
		Routes:  natsd.RoutesFromStr(m.links("nats://%[2]s")),
	})
	if err != nil {
		return err
	}
	s.Start()
	if !s.ReadyForConnections(answerTimeout) {
		return errors.New("NATS is not ready")
	}
	return nil
}

func (m membership) startEtcd(dir string) error {
	at := func(port int) []url.URL { return []url.URL{{Scheme: "http", Host: m.address(port)}} }
	c := embed.NewConfig()
	c.Name, c.InitialCluster = memberName(m.Index), m.links("%s=http://%s")
	c.ListenClientUrls, c.AdvertiseClientUrls = at(localcluster.PortTCP), at(localcluster.PortTCP)
	c.ListenPeerUrls, c.AdvertisePeerUrls = at(localcluster.PortLink), at(localcluster.PortLink)
	c.Dir, c.LogLevel, c.EnableGRPCGateway = dir, "fatal", false // losing a member is logged as an error
	_, err := embed.StartEtcd(c)
	return err
}
