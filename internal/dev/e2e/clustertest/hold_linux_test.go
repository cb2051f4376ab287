package clustertest

import (
	"bufio"
	"bytes"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// The nodes are restarted in turn for longer than the ttl, so the command survives only if extensions succeed between
// the failovers.
func TestHeldKeyKeepsItsCommandRunningThroughARollingRestart(t *testing.T) {
	onlyInFull(t)
	t.Parallel()
	const route, key, ttl = "kv://test/cluster/leaders", "scheduler", 30 * time.Second
	c := newCluster(t, 3)
	c.found()
	hold := c.cli("kv", "hold", route, key, "first", "--ttl", ttl.String(), "--url", c.URL(0), "--",
		"sh", "-c", `while read -r _; do echo "$FITZ_FENCING_TOKEN"; done`)
	var messages bytes.Buffer
	hold.Stderr = &messages
	input, err := hold.StdinPipe()
	must(t, err)
	output, err := hold.StdoutPipe()
	must(t, err)
	must(t, hold.Start())
	answers := bufio.NewScanner(output)
	// askToken returns the command's fencing token, which shows that it still runs.
	askToken := func() string {
		if _, err := fmt.Fprintln(input); err != nil || !answers.Scan() {
			t.Fatalf("the command has ended: %v\n%s", hold.Wait(), &messages)
		}
		return answers.Text()
	}
	token := askToken()
	client := c.connect(c.URL(0))
	read := func() (entry fitz.KVEntry, found bool) {
		c.await(func() (err error) {
			entry, found, err = client.KV().GetEntry(t.Context(), route, key)
			return err
		})
		return entry, found
	}

	restarts := 0
	for began := time.Now(); time.Since(began) <= ttl; {
		for _, n := range c.Nodes {
			must(t, n.Stop(t.Context()))
			c.whole()
			restarts++
			if entry, _ := read(); askToken() != token || strconv.FormatUint(entry.Version, 10) != token {
				t.Fatalf("after %d restarts the key is %+v, and its holder has the token %s", restarts, entry, token)
			}
		}
	}
	t.Logf("the command outlasted %d restarts", restarts)

	must(t, input.Close())
	if err := hold.Wait(); err != nil {
		t.Fatalf("fitz: %v\n%s", err, &messages)
	}
	if entry, found := read(); found {
		t.Errorf("the key was not released: %+v", entry)
	}
}
