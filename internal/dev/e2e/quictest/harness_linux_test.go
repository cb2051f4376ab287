package quictest

import (
	"context"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/fitz"
	_ "github.com/fitzwire/fitz/generated/go/fitzquic"
	"github.com/fitzwire/fitz/internal/testenv/devcert"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
	"github.com/fitzwire/fitz/internal/testenv/udprelay"
)

// rig is a set of stopped nodes. Each has a QUIC listener with the port number of its TCP listener.
type rig struct {
	testing.TB
	*localcluster.Cluster
	ctx       context.Context
	authority *devcert.Authority
	pin       string
}

func newRig(tb testing.TB, nodes int) *rig {
	r := &rig{TB: tb}
	fitzd, err := testtool.Build("broker/cmd/fitzd")
	r.must(err)
	ctx, cancel := context.WithTimeout(tb.Context(), 10*time.Minute)
	tb.Cleanup(cancel)
	r.ctx = ctx
	r.Cluster, err = localcluster.New(fitzd, tb.TempDir(), nodes)
	r.must(err)
	tb.Cleanup(func() {
		if tb.Failed() {
			tb.Log(r.Logs(20))
		}
		r.Close()
	})
	r.authority, err = devcert.New("test")
	r.must(err)
	var cert, key string
	cert, key, r.pin = r.issue(devcert.Leaf{Name: "broker"})
	r.Args = []string{"--tls-cert", cert, "--tls-key", key}
	for _, n := range r.Nodes {
		n.Args = []string{"--quic", n.Address(localcluster.PortTCP)}
	}
	return r
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// issue writes a certificate and its key, and returns the files and the hash of the key.
func (r *rig) issue(leaf devcert.Leaf) (cert, key, hash string) {
	pair, err := r.authority.Issue(leaf)
	r.must(err)
	cert, key, err = pair.Write(r.TempDir())
	r.must(err)
	parsed, err := pair.TLS()
	r.must(err)
	return cert, key, transport.KeyHash(parsed.Leaf)
}

// startSingle starts the first node as a single broker, and returns the address of its TCP and QUIC listeners.
func (r *rig) startSingle(args ...string) string {
	n := r.Nodes[0]
	n.Args = append(n.Args, args...)
	r.must(n.StartSingle())
	r.must(r.Await(r.ctx, func() error { return n.Ready(r.ctx) }))
	return n.Address(localcluster.PortTCP)
}

func (r *rig) url(scheme, address string) string { return scheme + "://" + r.pin + "@" + address }

func (r *rig) connect(url string, options ...fitz.Option) *fitz.Client {
	r.Helper()
	c, err := fitz.Connect(r.ctx, url, options...)
	r.must(err)
	r.Cleanup(func() { _ = c.Close() })
	return c
}

func (r *rig) relay(to string) *udprelay.Relay {
	relay, err := udprelay.Start(to)
	r.must(err)
	r.Cleanup(relay.Close)
	return relay
}
