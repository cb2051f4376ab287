package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	natsd "github.com/nats-io/nats-server/v2/server"
	"go.etcd.io/etcd/server/v3/embed"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/headroom"
	"github.com/fitzwire/fitz/internal/processors"
)

const (
	serveCommand = "serve"
	loopback     = "127.0.0.1"
	anyPort      = loopback + ":0"
)

// Kinds of servers.
const (
	fitzServer      = "fitz"
	echoServer      = "echo"
	natsServer      = "nats"
	jetStreamServer = "jetstream"
	etcdServer      = "etcd"
	redisServer     = "redis-server"
	postgresServer  = "postgres"
	oneProcServer   = "fitz-one-processor"
	copyServer      = "copy"

	// flushing, before JetStream, etcd or Redis, makes it flush every write before its success.
	flushing = "flushing-"
)

// addresses is the first line that an embedded server prints.
type addresses struct{ Address, Admin string }

// A command is a line on the standard input of an embedded server. One field is set; the answer is a number.
type command struct {
	StartProfile string // name of the file
	StopProfile  bool
	Heap         bool // answer with the bytes of the live heap and the stacks
}

// serve is the server process.
func serve(kind, dir string) error {
	at, err := listen(kind, dir)
	if err != nil {
		return err
	}
	// A blocking read would keep the only processor of the runtime until it is taken away.
	if err := syscall.SetNonblock(syscall.Stdin, true); err != nil {
		return err
	}
	in, out := json.NewDecoder(os.NewFile(uintptr(syscall.Stdin), "commands")), json.NewEncoder(os.Stdout)
	var self process
	for answer := any(at); ; {
		var c command
		if err := errors.Join(out.Encode(answer), in.Decode(&c)); err != nil {
			return err
		}
		if answer, err = self.ask(c); err != nil {
			return err
		}
	}
}

func liveHeap() float64 {
	runtime.GC()
	runtime.GC() // empties the pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc + m.StackInuse)
}

func listen(kind, dir string) (addresses, error) {
	if kind, isMember := strings.CutPrefix(kind, replicated); isMember {
		return listenMember(kind, dir)
	}
	kind, flushes := strings.CutPrefix(kind, flushing)
	switch kind {
	case fitzServer:
		return listenFitz(dir)
	case secured + fitzServer:
		return listenFitz(dir, secureFitzArgs(dir)...)
	case slowDiskServer:
		return addresses{}, serveSlowDisk(dir)
	case largeServer:
		return listenLarge(dir)
	case echoServer:
		return listenTCP(echo)
	case copyServer:
		return listenTCP(serveCopies(dir))
	case natsServer, jetStreamServer:
		return listenNATS(kind == jetStreamServer, flushes, dir)
	case etcdServer, etcdHTTPServer:
		return listenEtcd(flushes, kind == etcdHTTPServer, dir)
	case fitzHTTPServer:
		return listenFitz(dir, httpAPIFlag)
	}
	return addresses{}, fmt.Errorf("no server is %q", kind)
}

// fitzArgs configures a broker or a node. The raw clients send no PING, the curves work beside a full family, and the deep queues
// exceed the default limits.
func fitzArgs(dir string) []string {
	return []string{
		"--data-dir", dir,
		"--limit", fmt.Sprint("session_idle_ms=", time.Hour.Milliseconds()),
		"--limit", fmt.Sprint("leases_per_family_max=", 16*bounds.LeasesPerFamilyMax),
		"--limit", fmt.Sprint("subs_per_family_max=", 16*bounds.SubsPerFamilyMax),
		"--limit", fmt.Sprint("lease_family_bytes_max=", int64(16*bounds.LeaseFamilyBytesMax)),
		"--limit", fmt.Sprint("queue_bytes_max=", int64(16*bounds.QueueBytesMax)),
		"--limit", fmt.Sprint("queue_depth_max=", 16*bounds.QueueDepthMax),
		"--limit", fmt.Sprint("queue_index_bytes_max=", int64(16<<30)),
	}
}

// fitzConfig prepares this process to be a broker or a node.
func fitzConfig(dir string, args ...string) (*config.Config, error) {
	processors.Manage() // as fitzd does
	headroom.Manage()
	c, _, err := config.Load(append(args, fitzArgs(dir)...), func(string) string { return "" }, io.Discard)
	return c, err
}

// listenFitz starts the broker as fitzd does.
func listenFitz(dir string, args ...string) (addresses, error) {
	c, err := fitzConfig(dir, append(args, "--tcp", anyPort, "--http", anyPort, "--admin", anyPort)...)
	if err != nil {
		return addresses{}, err
	}
	b, err := broker.Start(context.Background(), c, broker.WithDisk(func() (store.Engine, error) { return openDisk(c.DataDir, &c.Limits) }))
	if err != nil {
		return addresses{}, err
	}
	return fitzAddresses(b.Addresses(), args), nil
}

func openDisk(dir string, limits *bounds.Limits) (store.Engine, error) {
	return disk.Open(disk.Options{Dir: dir, Limits: limits, Fail: exit})
}

func listenTCP(handle func(net.Conn)) (addresses, error) {
	l, err := net.Listen("tcp", anyPort)
	if err != nil {
		return addresses{}, err
	}
	go func() {
		defer l.Close()
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go handle(c)
		}
	}()
	return addresses{Address: l.Addr().String()}, nil
}

// echo makes one read and one write for whatever has arrived. io.Copy would splice through a pipe, which is slower.
func echo(c net.Conn) {
	defer c.Close()
	buffer := make([]byte, readBuffer)
	for {
		n, err := c.Read(buffer)
		if err != nil {
			return
		}
		if _, err := c.Write(buffer[:n]); err != nil {
			return
		}
	}
}

func listenNATS(jetStream, flushes bool, dir string) (addresses, error) {
	s, err := natsd.NewServer(&natsd.Options{
		Host: loopback, Port: natsd.RANDOM_PORT, NoSigs: true, JetStream: jetStream, StoreDir: dir, SyncAlways: flushes,
		PingInterval: benchTimeout, DisableShortFirstPing: true,
	})
	if err != nil {
		return addresses{}, err
	}
	s.Start()
	if !s.ReadyForConnections(answerTimeout) {
		return addresses{}, errors.New("NATS is not ready")
	}
	return addresses{Address: s.Addr().String()}, nil
}

// etcdBatch is the number of keys in one transaction that fills etcd.
const etcdBatch = smallest

func listenEtcd(flushes, gateway bool, dir string) (addresses, error) {
	c, local := embed.NewConfig(), []url.URL{{Scheme: "http", Host: anyPort}}
	c.ListenClientUrls, c.ListenPeerUrls = local, local
	c.Dir, c.LogLevel, c.EnableGRPCGateway = filepath.Join(dir, etcdServer), "error", gateway
	if gateway {
		address, err := freeAddress()
		if err != nil {
			return addresses{}, err
		}
		c.ListenClientUrls = []url.URL{{Scheme: "http", Host: address}}
	}
	c.UnsafeNoFsync, c.MaxTxnOps = !flushes, etcdBatch
	e, err := embed.StartEtcd(c)
	if err != nil {
		return addresses{}, err
	}
	select {
	case <-e.Server.ReadyNotify():
		return addresses{Address: e.Clients[0].Addr().String()}, nil
	case <-time.After(answerTimeout):
		return addresses{}, errors.New("etcd is not ready")
	}
}
