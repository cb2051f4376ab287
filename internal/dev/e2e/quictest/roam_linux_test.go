package quictest

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"testing"
	"time"

	"github.com/fitzwire/fitz/internal/testenv/localcluster"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

var roamSeconds = flag.String("roam-seconds", "", "run `sleep N` under the lease; without it the command ends after the last change")

// W-18. The broker's own account of the lease shows that renewals arrive through each new port, and the exit status
// that their replies do: fitz exits with 75 if it loses the lease or its connection.
func TestLeaseIsKeptWhileTheSourcePortChanges(t *testing.T) {
	cli, err := testtool.Build("tools/cmd/fitz")
	r := newRig(t, 1)
	r.must(err)
	address := r.startSingle()
	relay, observer := r.relay(address), r.connect(r.url("fitzs", address))
	const route = "lease://acme/roaming/a"
	script := "echo started && exec cat"
	if *roamSeconds != "" {
		script = "echo started && exec sleep " + *roamSeconds
	}
	holder := localcluster.Command(r.ctx, cli,
		"--url", r.url("quic", relay.Address()), "lease", "acquire", route, "--ttl", "6s", "--", "sh", "-c", script)
	var output bytes.Buffer
	holder.Stderr = &output
	started, err := holder.StdoutPipe()
	r.must(err)
	input, err := holder.StdinPipe()
	r.must(err)
	r.must(holder.Start())
	defer func() {
		_ = input.Close()
		if err := holder.Wait(); err != nil {
			t.Fatalf("fitz: %v\n%s", err, &output)
		}
		if state, err := observer.Lease().Query(r.ctx, route); err != nil || state.Held {
			t.Errorf("after the command: %+v, %v", state, err)
		}
	}()

	// The broker holds the lease before fitz knows it. A reply that is lost with the old port would wait for the client's
	// next keep-alive packet, so the first change comes after the command has started.
	_, err = started.Read(make([]byte, 1))
	r.must(err)
	for change := 1; change <= 3; change++ {
		r.must(relay.Rebind())
		least := time.Hour
		r.must(r.Await(r.ctx, func() error {
			state, err := observer.Lease().Query(r.ctx, route)
			if err != nil || !state.Held {
				t.Fatalf("after change %d: %+v, %v", change, state, err)
			}
			if state.TTLRemaining > least && relay.Answers() > 0 {
				return nil
			}
			least = min(least, state.TTLRemaining)
			return errors.New("the lease is not renewed yet")
		}))
	}
}

// W-18. A tunnel or a mobile network carries smaller datagrams than the path on which the session began.
func TestSessionContinuesOnANarrowerPath(t *testing.T) {
	r := newRig(t, 1)
	relay := r.relay(r.startSingle())
	c := r.connect(r.url("quic", relay.Address()))
	ctx, cancel := context.WithTimeout(r.ctx, time.Minute)
	defer cancel()
	value := bytes.Repeat([]byte("v"), 50_000)
	exchange := func() {
		r.must(c.KV().Put(ctx, "kv://acme/roaming/a", "key", value, nil))
		got, _, err := c.KV().Get(ctx, "kv://acme/roaming/a", "key")
		if err != nil || !bytes.Equal(got, value) {
			t.Fatalf("%d bytes, %v", len(got), err)
		}
	}
	for range 50 { // enough round trips to discover a larger size
		exchange()
	}
	relay.Narrow(1200)
	r.must(relay.Rebind())
	exchange()
}
