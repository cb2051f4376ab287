// run.sh copies this test into a source tree with stored.patch, which edits only the spec and the list of formats.
package storedtest

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

var (
	oldProgram = flag.String("old", "", "fitzd without the patch")
	newProgram = flag.String("new", "", "fitzd with the patch")
)

const (
	jobs      = "queue://acme/a/jobs"
	scheduled = "queue://acme/a/scheduled"
	operated  = "queue://acme/a/operated"
	rejection = "weights are unavailable until every node of the cluster is upgraded"
)

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// admin calls the admin API, and returns the body of its answer.
func admin(ctx context.Context, n *localcluster.Node, method, path string) ([]byte, error) {
	request := must(http.NewRequestWithContext(ctx, method, n.AdminURL()+path, nil))
	request.Header.Set("Authorization", "Bearer "+localcluster.AdminToken)
	response := must(http.DefaultClient.Do(request))
	defer response.Body.Close()
	body := must(io.ReadAll(response.Body))
	if response.StatusCode != http.StatusOK {
		return nil, errors.New(string(body))
	}
	return body, nil
}

// weighted uses the option and the setting in every way, and returns the error of each. It notes each job's weight.
func weighted(ctx context.Context, c *fitz.Client, n *localcluster.Node, weights map[uint64]uint32) map[string]error {
	errs, q, hour := map[string]error{}, c.Queue(), time.Hour
	id, err := q.Send(ctx, jobs, nil, &fitz.SendOptions{Weight: 1, Scale: "kg"})
	weights[id], errs["send"] = 1, err
	receipt, err := q.SendMany(ctx, jobs, []fitz.QueueEntry{{}, {Weight: 2, Scale: "kg"}}, nil)
	weights[receipt.FirstID+1], errs["send_many"] = 2, err
	results, err := c.Commit(ctx, new(fitz.Commit).Send(jobs, fitz.QueueEntry{Weight: 3, Scale: "kg"}))
	if errs["commit"] = err; err == nil {
		weights[results[0]] = 3
	}
	id, err = q.Send(ctx, jobs, nil, &fitz.SendOptions{Weight: 4, Scale: "kg", Unique: "finished", KeepFinished: &hour})
	if weights[id], errs["a record"] = 4, err; err == nil {
		must(q.CancelUnique(ctx, jobs, "finished", nil))
	}
	options := &fitz.DefineOptions{Queue: scheduled, Weight: 5, Scale: "kg"}
	_, errs["schedule"] = c.Schedule().Define(ctx, "schedule://acme/a/b/c", "@every 1s", nil, options)
	errs["configure"] = q.Configure(ctx, jobs, &fitz.QueueConfigureOptions{WeightWindow: &hour})
	_, errs["admin"] = admin(ctx, n, http.MethodPost, "/v1/queues/configure?family=1&weight_window_ms=7&route="+operated)
	return errs
}

// expectStored reads all of that back from a leader.
func expectStored(t *testing.T, cluster *localcluster.Cluster, leader *localcluster.Node, weights map[uint64]uint32) {
	ctx := t.Context()
	c := must(fitz.Connect(ctx, leader.URL()))
	defer c.Close()
	expect := func(route string, id uint64, weight uint32) {
		record := must(c.Queue().Get(ctx, route, id, nil))
		if text(record.Weight) != fmt.Sprint(weight) || text(record.Scale) != "kg" {
			t.Errorf("the job with the weight %d is %+v", weight, record)
		}
	}
	for id, weight := range weights {
		expect(jobs, id, weight)
	}
	must(c.Queue().Purge(ctx, scheduled, nil)) // so that the next job is made by this leader
	check(cluster.Await(ctx, func() error {
		for job, err := range c.Queue().Peek(ctx, scheduled, nil) {
			expect(scheduled, must(job, err).ID, 5)
			return nil
		}
		return errors.New("the schedule has sent no job")
	}))
	for route, want := range map[string]time.Duration{jobs: time.Hour, operated: 7 * time.Millisecond} {
		if got := text(must(c.Queue().Info(ctx, route, nil)).WeightWindow); got != want.String() {
			t.Errorf("%s has the weight window %s, want %v", route, got, want)
		}
	}
	var listing adminapi.Queues
	check(json.Unmarshal(must(admin(ctx, leader, http.MethodGet, "/v1/queues?family=1&selector="+operated)), &listing))
	if len(listing.Queues) != 1 || listing.Queues[0].Policy.WeightWindowMs != 7 {
		t.Errorf("the admin API lists %+v", listing.Queues)
	}
}

// text formats a field of a result, which an SDK may show as a pointer.
func text(field any) string { return fmt.Sprint(reflect.Indirect(reflect.ValueOf(field))) }

func TestNewOptionAndSettingAreStored(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("a local cluster needs the loopback addresses of Linux")
	}
	ctx, cluster := t.Context(), must(localcluster.New(*oldProgram, t.TempDir(), 3))
	defer cluster.Close()
	must(cluster.Found(ctx))
	restart := func(n *localcluster.Node, program string) *localcluster.Node {
		check(n.Stop(ctx))
		n.Program = program
		check(n.Start())
		return must(cluster.AwaitWhole(ctx))
	}
	old := cluster.Nodes[2]
	restart(cluster.Nodes[0], *newProgram)
	leader := restart(cluster.Nodes[1], *newProgram)
	for leader == old {
		leader = restart(old, *oldProgram)
	}
	c := must(fitz.Connect(ctx, leader.URL()))
	for way, err := range weighted(ctx, c, leader, map[uint64]uint32{}) {
		if err == nil || !strings.Contains(err.Error(), rejection) {
			t.Errorf("%s with an older node: %v", way, err)
		}
	}
	c.Close()

	leader = restart(old, *newProgram)
	c = must(fitz.Connect(ctx, leader.URL()))
	check(cluster.Await(ctx, func() error { // the switch of the format
		_, err := c.Queue().Send(ctx, "queue://acme/a/probe", nil, &fitz.SendOptions{Weight: 1})
		return err
	}))
	leader = must(cluster.AwaitWhole(ctx))
	weights := map[uint64]uint32{}
	for way, err := range weighted(ctx, c, leader, weights) {
		if err != nil {
			t.Fatalf("%s: %v", way, err)
		}
	}
	c.Close()

	t.Run("after a failover", func(t *testing.T) {
		first := leader
		for leader == first {
			leader = restart(first, *newProgram)
		}
		expectStored(t, cluster, leader, weights)
	})
	t.Run("after a restart", func(t *testing.T) {
		for _, n := range cluster.Nodes {
			n.Kill()
		}
		check(cluster.Start())
		expectStored(t, cluster, must(cluster.AwaitWhole(ctx)), weights)
	})
}
