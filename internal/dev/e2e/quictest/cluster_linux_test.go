package quictest

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/devcert"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

// CL-28.
func TestFollowerRelaysStreamsWithTheClientKey(t *testing.T) {
	r := newRig(t, 3)
	cert, key, hash := r.issue(devcert.Leaf{Name: "known", Client: true})
	otherCert, otherKey, otherHash := r.issue(devcert.Leaf{Name: "other", Client: true})
	table := filepath.Join(r.Dir, "principals.yaml")
	r.must(os.WriteFile(table, []byte(`principals: [{key: "`+hash+`", family: 1, permissions: ["lease://**", "queue://**"]}]`), 0o600))
	r.Args = append(r.Args, "--auth", "peer", "--principals-file", table)
	r.must(r.Secure(r.ctx))
	leader, err := r.Found(r.ctx)
	r.must(err)
	at := func(scheme string, n *localcluster.Node) string {
		return r.url(scheme, n.Address(localcluster.PortTCP))
	}
	known, follower := fitz.WithClientCertificate(cert, key), r.Others(leader)[0]
	const route = "lease://acme/relayed/a"

	_, err = fitz.Connect(r.ctx, at("quic", follower), fitz.WithClientCertificate(otherCert, otherKey))
	if !errors.Is(err, fitz.ErrAuthRejected) || !strings.Contains(err.Error(), otherHash) {
		t.Errorf("a key without a row: %v", err)
	}
	relay := r.relay(follower.Address(localcluster.PortTCP))
	relayed, direct := r.connect(r.url("quic", relay.Address()), known), r.connect(at("quic", leader), known)
	lease, err := relayed.Lease().Acquire(r.ctx, route, time.Minute, nil)
	r.must(err)
	r.must(relay.Rebind())
	r.must(lease.Extend(r.ctx, time.Minute))
	data := bytes.Repeat([]byte("0123456789"), 100_000)
	file, err := relayed.Upload(r.ctx, "queue://acme/relayed/files", bytes.NewReader(data))
	r.must(err)
	var got bytes.Buffer
	if r.must(relayed.Download(r.ctx, file, &got)); !bytes.Equal(got.Bytes(), data) {
		t.Error("the download differs")
	}
	if state, err := direct.Lease().Query(r.ctx, route); err != nil || !state.Held {
		t.Errorf("at the leader: %+v, %v", state, err)
	}
	r.must(errors.Join(relayed.Close(), direct.Close()))

	// A follower that shuts down sends its clients to the next address of their list.
	other := r.Others(leader)[1]
	moving := r.connect(at("quic", follower)+","+at("quic", other), known)
	r.must(follower.Stop(r.ctx))
	r.must(r.Await(r.ctx, func() error {
		_, err := moving.Lease().Query(r.ctx, route)
		return err
	}))
}

// While QUIC is switched on node by node, a follower has it and the leader does not.
func TestLeaderWithoutQUICSendsClientsToTheirNextAddress(t *testing.T) {
	r := newRig(t, 3)
	for _, n := range r.Nodes {
		n.Args = nil
	}
	leader, err := r.Found(r.ctx)
	r.must(err)
	follower := r.Others(leader)[0]
	address := follower.Address(localcluster.PortTCP)
	r.must(follower.Stop(r.ctx))
	follower.Args = []string{"--quic", address}
	r.must(follower.Start())
	leader, err = r.AwaitWhole(r.ctx)
	if r.must(err); leader == follower {
		t.Fatal("the restarted follower has become the leader")
	}
	if _, err := fitz.Connect(r.ctx, r.url("quic", address)); !errors.Is(err, fitz.ErrConnRefused) {
		t.Errorf("over QUIC: %v", err)
	}
	r.connect(r.url("quic", address) + "," + r.url("fitzs", address))
	r.must(r.Await(r.ctx, func() error {
		if !slices.ContainsFunc(follower.Log(), func(line string) bool { return strings.Contains(line, "has no listener") }) {
			return errors.New("the follower has not logged why")
		}
		return nil
	}))
}
