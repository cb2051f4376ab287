package clustertest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/devtoken"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

const tenantSecret = "the-secret-that-both-clusters-have-0123456789"

// newTenantCluster starts a cluster in which family 1 moves and family 2 stays.
func newTenantCluster(t *testing.T) *cluster {
	c, secret := newCluster(t, 3), filepath.Join(t.TempDir(), "secret")
	must(t, os.WriteFile(secret, []byte(tenantSecret), 0o600))
	must(t, c.Secure(t.Context()))
	c.Args = append(c.Args, "--auth", "token", "--hmac-secret-file", secret, "--families", "2", "--family", "moves=1,stays=2")
	c.found()
	return c
}

func (c *cluster) connectAs(family string) (client *fitz.Client) {
	c.t.Helper()
	token, err := devtoken.Mint([]byte(tenantSecret), devtoken.Claims{
		Subject: "app", Audience: []string{"fitz"}, Expires: time.Now().Add(time.Hour), Family: family,
		Permissions: []string{"kv://**", "queue://**", "stream://**", "schedule://**", "lease://**"},
	})
	must(c.t, err)
	c.await(func() (err error) {
		client, err = fitz.Connect(c.t.Context(), c.URL(0), fitz.WithToken(token))
		return err
	})
	c.t.Cleanup(func() { _ = client.Close() })
	return client
}

const (
	movedKeys   = "kv://test/move/keys"
	movedJobs   = "queue://test/move/jobs"
	movedEvents = "stream://test/move/events"
)

// fillTenant stores about that many megabytes, in keys, jobs and records of every size.
func fillTenant(t *testing.T, client *fitz.Client, megabytes int) {
	ctx, sizes := t.Context(), []int{100, 1000, 20_000, 30_000, 50_000, 60_000, 172_000}
	_, err := client.Queue().Send(ctx, movedJobs, make([]byte, 12<<20), nil) // the first file, in which an import is interrupted
	must(t, err)
	const writers = 8
	var wg sync.WaitGroup
	for w := range writers {
		wg.Go(func() {
			random := rand.NewChaCha8([32]byte{byte(w)})
			for n := w; n < megabytes*len(sizes) && !t.Failed(); n += writers {
				body := make([]byte, sizes[n%len(sizes)])
				_, _ = random.Read(body)
				_, sendErr := client.Queue().Send(ctx, movedJobs, body, nil)
				_, appendErr := client.Stream().Append(ctx, fmt.Sprint(movedEvents, w), nil, fitz.StreamEntry{Body: body})
				if putErr := client.KV().Put(ctx, movedKeys, fmt.Sprint(n), body, nil); sendErr != nil || appendErr != nil || putErr != nil {
					t.Error(sendErr, appendErr, putErr)
				}
			}
		})
	}
	wg.Wait()
	_, err = client.Schedule().Define(ctx, "schedule://test/move/leap/day", "0 0 29 2 *", []byte("payload"), &fitz.DefineOptions{Queue: movedJobs})
	must(t, err)
}

// digestTenant reads everything, and returns its size and hash.
func digestTenant(t *testing.T, client *fitz.Client) string {
	ctx, hash, bytes := t.Context(), sha256.New(), 0
	add := func(err error, body []byte, facts ...any) {
		must(t, err)
		fmt.Fprintln(hash, facts...)
		hash.Write(body)
		bytes += len(body)
	}
	for pair, err := range client.KV().Scan(ctx, movedKeys, nil) {
		add(err, pair.Value, pair.Key)
	}
	for m, err := range client.Queue().Peek(ctx, movedJobs, nil) {
		if err == nil && len(m.Body) < int(m.Size) {
			m.Body, err = client.Queue().ReadBody(ctx, movedJobs, m.ID, nil)
		}
		add(err, m.Body, m.ID, m.State, m.SentAt.UnixMilli())
	}
	for r, err := range client.Stream().Read("stream://test/move/*", nil).All(ctx) {
		add(err, r.Body, r.Route, r.Offset, r.Position)
	}
	for d, err := range client.Schedule().Describe(ctx, nil) {
		add(err, d.Payload, d.Route, d.Cron, d.Queue)
	}
	return fmt.Sprintf("%d bytes, %x", bytes, hash.Sum(nil))
}

// keepWriting increments a key of the family that stays, and fails the test at any error. stop returns the slowest write.
func (c *cluster) keepWriting() (stop func() time.Duration) {
	client, slowest := c.connectAs("stays"), time.Duration(0)
	ctx, cancel := context.WithCancel(c.t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		for want := int64(1); ctx.Err() == nil; want++ {
			began := time.Now()
			if n, err := client.KV().Increment(context.WithoutCancel(ctx), movedKeys, "count", 1, nil); err != nil || n != want {
				c.t.Errorf("the other family counts %d, %v; want %d", n, err, want)
				return
			}
			slowest = max(slowest, time.Since(began))
		}
	})
	stop = func() time.Duration {
		cancel()
		wg.Wait()
		return slowest
	}
	c.t.Cleanup(func() { stop() })
	return stop
}

func (c *cluster) family(n *localcluster.Node, command string, more ...string) string {
	c.t.Helper()
	return c.admin(n, append([]string{"family", command, "--family", "1"}, more...)...)
}

// The procedure of the manual, through followers. With -full the family has 1 GB.
func TestFamilyMovesBetweenClustersUnderLoad(t *testing.T) {
	t.Parallel()
	megabytes := 12
	if *full {
		megabytes = 1000
	}
	target := newTenantCluster(t) // first, so that its fencing tokens begin lower
	source := newTenantCluster(t)
	client := source.connectAs("moves")
	fillTenant(t, client, megabytes)
	want := digestTenant(t, client)
	lease, err := client.Lease().Acquire(t.Context(), "lease://test/move/leader", time.Minute, nil)
	must(t, err)
	from := source.Others(source.whole())[0]
	source.family(from, "freeze")
	target.family(target.whole(), "freeze")

	// The leader dies in the middle of a first attempt.
	exportFirst := source.cli("family", "export", "-", "--family", "1", "--admin", from.AdminURL())
	stream, err := exportFirst.StdoutPipe()
	must(t, err)
	must(t, exportFirst.Start())
	interrupted := target.cli("family", "import", "-", "--family", "1", "--move", "--admin", target.whole().AdminURL())
	input, err := interrupted.StdinPipe()
	must(t, err)
	must(t, interrupted.Start())
	_, err = io.CopyN(input, stream, 16<<20)
	must(t, err)
	leader := target.whole()
	target.await(func() error {
		if status := target.admin(leader, "status"); !strings.Contains(status, "being imported") {
			return fmt.Errorf("the import has not begun:\n%s", status)
		}
		return nil
	})
	leader.Kill()
	must(t, stream.Close())
	must(t, input.Close())
	if exportFirst.Wait() == nil || interrupted.Wait() == nil {
		t.Error("a command that was cut short reports a success")
	}

	to := target.Others(target.whole())[0]
	stopSource, stopTarget, began := source.keepWriting(), target.keepWriting(), time.Now()
	export := source.cli("family", "export", "-", "--family", "1", "--admin", from.AdminURL())
	move := target.cli("family", "import", "-", "--family", "1", "--move", "--admin", to.AdminURL())
	var messages bytes.Buffer
	export.Stderr = &messages
	move.Stdin, err = export.StdoutPipe()
	must(t, err)
	must(t, export.Start())
	if output, err := move.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	if err := export.Wait(); err != nil {
		t.Fatalf("%v: %s", err, &messages)
	}
	again := target.cli("family", "import", "-", "--family", "1", "--admin", to.AdminURL())
	again.Stdin = io.MultiReader(strings.NewReader("no backup\n"), io.LimitReader(rand.NewChaCha8([32]byte{}), 1<<30))
	if output, _ := again.CombinedOutput(); !strings.Contains(string(output), "not a backup") {
		t.Errorf("the answer to a client that still sends is lost: %s", output)
	}
	target.family(to, "thaw")
	source.family(from, "drop", "--yes")
	t.Logf("%s moved in %v; the other family's slowest write took %v and %v", want, time.Since(began), stopSource(), stopTarget())

	granted, err := target.connectAs("moves").Lease().Acquire(t.Context(), "lease://test/move/leader", time.Minute, nil)
	if err != nil || granted.FencingToken() <= lease.FencingToken() || lease.Err() == nil {
		t.Errorf("the lease at the target: %v; at the source: %v", err, lease.Err())
	}
	target.whole().Kill() // its successor must have every row and file
	if got := digestTenant(t, target.connectAs("moves")); got != want {
		t.Errorf("%s, want %s", got, want)
	}
	for _, c := range []*cluster{source, target} {
		c.whole()
		c.checksum()
	}
}
