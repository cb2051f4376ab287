package clustertest

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

func packsOf(n *localcluster.Node) (paths []string, length int64) {
	paths, _ = filepath.Glob(filepath.Join(n.Dir, "attachments", "*")) // the pattern is valid
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil { // or a compaction has removed it
			length += info.Size()
		}
	}
	return paths, length
}

// T-16, T-18, CL-15, CL-18: every node packs its copies, repairs them from the others, and frees
// their space.
func TestPackedBodiesAreReplicatedRepairedAndFreed(t *testing.T) {
	t.Parallel()
	const route, count, size = "kv://test/cluster/packed", 12, 100_000
	value := func(i int) []byte {
		data := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(data) // it never fails
		return data
	}
	c := newCluster(t, 3)
	c.Args = append(c.Args, "--limit", "attachment_idle_ms=2000")
	leader := c.found()
	late := c.Others(leader)[0]
	late.Kill()
	client := c.connect(leader.URL())
	for i := range count {
		c.await(func() error { return client.KV().Put(t.Context(), route, fmt.Sprint(i), value(i), nil) })
	}
	expect := func(i int) {
		c.await(func() error {
			got, _, err := client.KV().Get(t.Context(), route, fmt.Sprint(i))
			if err == nil && !bytes.Equal(got, value(i)) {
				t.Fatalf("value %d differs from what was put", i)
			}
			return err
		})
	}
	must(t, late.Start())
	c.handOver(late) // which leads only with all files

	paths, _ := packsOf(late)
	if len(paths) != 1 {
		t.Fatalf("the node has the files %v, want one pack", paths)
	}
	pack, err := os.OpenFile(paths[0], os.O_WRONLY, 0)
	must(t, err)
	_, err = pack.WriteAt([]byte("damage"), 5000)
	must(t, errors.Join(err, pack.Close()))
	for i := range count {
		expect(i)
	}
	if !slices.ContainsFunc(late.Log(), func(line string) bool { return strings.Contains(line, "repaired from another node") }) {
		t.Error("no block was repaired")
	}

	for i := 1; i < count; i++ {
		c.await(func() error { return client.KV().Delete(t.Context(), route, fmt.Sprint(i), nil) })
	}
	for _, n := range c.Nodes {
		c.await(func() error {
			if paths, length := packsOf(n); length > size*4/3 {
				return fmt.Errorf("node %s has %d bytes in %v for one value", n.Name, length, paths)
			}
			return nil
		})
	}
	late.Kill()
	client = c.connect(leader.URL())
	expect(0)
}
