//go:build unix

package webhook

// These tests are about the runner and the commands. They are here because a webhook needs no server.

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/tools/connect/internal/config"
	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/runner"
)

func expectOutput(t *testing.T, rig *connecttest.Rig, code int, pattern string, args ...string) {
	t.Helper()
	out, got := rig.CLI(args...)
	if got != code || !regexp.MustCompile("(?m)"+strings.ReplaceAll(pattern, " ", " +")).MatchString(out) {
		t.Errorf("%s: exit code %d:\n%swant %d and %s", args[0], got, out, code, pattern)
	}
}

func TestServerThatIsAwayUsesNoAttempts(t *testing.T) {
	t.Parallel()
	r := newReceiver(t, nil)
	r.Freeze()
	r.Kill()
	rig := connecttest.NewRig(t, r.endpoint(""), "--limit", "queue_attempts_max=1")
	rig.Apply(sinkOfE)
	expectOutput(t, rig, 0, `^c (stale \(was )?waiting\)? queue://test/connect/q webhook:e - - 0 0 0 no runner`, "ls")
	rig.Send("a", "b", "c")
	rig.StartRunner()
	s := rig.AwaitStatus(func(s adminapi.Connector) bool { return s.State == connectors.Retrying && s.Retried >= 3 && s.Lag == 3 })
	if s.Reason != "dial tcp <address>: connect: connection refused" || s.Delivery != "" {
		t.Errorf("%+v", s)
	}

	r.Start()
	rig.AwaitStatus(func(s adminapi.Connector) bool { return s.Moved == 3 && s.Lag == 0 })
	expectOutput(t, rig, 0, `^c running queue://test/connect/q webhook:e at_least_once, accepted, duplicates possible 0 3 0 \d+$`, "ls")
	answer, err := direct.Get("http://" + rig.Metrics + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	metrics, _ := io.ReadAll(answer.Body)
	want := regexp.MustCompile(`fitz_connect_\w+`).FindAllString(connecttest.ReadPage(t, connecttest.Operating), -1)
	for _, line := range append(want,
		`fitz_connect_moved_total{connector="c"} 3`, `fitz_connect_lag_messages{connector="c"} 0`, `fitz_connect_running{connector="c"} 1`,
		`fitz_connect_guarantee_info{connector="c",delivery="at_least_once",duplicates="possible",level="accepted"} 1`,
	) {
		if !strings.Contains(string(metrics), "\n"+line) {
			t.Errorf("the metrics lack %s", line)
		}
	}
}

func TestRemoveDrainsWithCounts(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	r := newReceiver(t, func(http.ResponseWriter, string) { <-release })
	rig := connecttest.NewRig(t, r.endpoint(""))
	rig.Apply("sink: {kind: webhook, endpoint: e, timeout: 25s}\nlimits: {in_flight: 2}")
	rig.Send("a", "b", "c", "d", "e")
	runner := rig.StartRunner()
	r.await("a")
	r.await("b")
	var out string
	var code int
	var removing sync.WaitGroup
	removing.Go(func() { out, code = rig.CLI("rm", connecttest.Name) })
	rig.Await("the drain", func() bool { return strings.Contains(runner.Log(), "connector draining") })
	close(release)
	removing.Wait()
	moved := len(r.received())
	want := "removed c: " + strconv.Itoa(moved) + " moved, 0 dead, 0 retried, " + strconv.Itoa(5-moved) + " left in " + connecttest.Queue + "\n"
	if code != 0 || out != connecttest.RemovalNote+want || len(rig.Messages(connecttest.Queue)) != 5-moved {
		t.Errorf("exit code %d: %swant %s", code, out, want)
	}
	expectOutput(t, rig, 0, `\ANAME .*\n\z`, "ls")
	expectOutput(t, rig, 1, "there is no connector c", "rm", connecttest.Name)
}

func TestOneRunnerAtATime(t *testing.T) {
	t.Parallel()
	r := newReceiver(t, nil)
	rig := connecttest.NewRig(t, r.endpoint(""))
	rig.Apply(sinkOfE)
	awaitRunner := func(p *connecttest.Process, moved uint64) {
		t.Helper()
		rig.Send(strconv.FormatUint(moved, 10))
		rig.AwaitStatus(func(s adminapi.Connector) bool {
			return strings.HasSuffix(s.Runner, "/"+strconv.Itoa(p.Pid())) && s.State == connectors.Running && s.Moved >= moved
		})
	}
	first := rig.StartRunner()
	awaitRunner(first, 1)
	second := rig.StartRunner()
	rig.Await("a second runner to wait", func() bool {
		info, err := rig.Client.Lease().Query(t.Context(), connectors.Lease(connecttest.Name))
		return err == nil && info.PendingWaiters == 1
	})
	if strings.Contains(second.Log(), "connector taken") {
		t.Error("two runners have the connector")
	}
	if code := first.Stop(); code != 0 || !strings.Contains(first.Log(), "connector drained") {
		t.Errorf("exit code %d", code)
	}
	awaitRunner(second, 2)
	first.Start()
	if testing.Short() {
		second.Kill()
	} else {
		second.Freeze() // so that the lease must expire
	}
	awaitRunner(first, 3)
}

func TestConnectorOutlastsARejectedConnection(t *testing.T) {
	t.Parallel()
	r := newReceiver(t, nil)
	rig := connecttest.NewRig(t, r.endpoint(""))
	rig.Apply(sinkOfE)
	rig.Send("a")
	kinds := []kind.Kind{Kind}
	endpoint := r.endpoint(`, queues: "` + connecttest.Queue + `"`)
	file, err := config.ReadRunner(connecttest.File(t, "endpoints: {e: "+endpoint+"}"), kinds)
	if err != nil {
		t.Fatal(err)
	}
	var connected, rejected atomic.Bool
	connect := func(ctx context.Context, options ...fitz.Option) (*fitz.Client, error) {
		if connected.Load() && !rejected.Swap(true) { // the connector's first, after the runner's own
			return nil, fitz.ErrAuthRejected
		}
		client, err := fitz.Connect(ctx, rig.URL, options...)
		connected.Store(err == nil)
		return client, err
	}
	inProcess := &runner.Runner{File: file, Kinds: kinds, Log: slog.New(slog.DiscardHandler), Connect: connect}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		if err := inProcess.Run(t.Context()); err != nil {
			t.Error(err)
		}
	})
	r.await("a")
	if !rejected.Load() {
		t.Error("no connection was rejected")
	}
}

func TestRunnerStaysWithinItsFile(t *testing.T) {
	t.Parallel()
	r := newReceiver(t, nil)
	rig := connecttest.NewRig(t, r.endpoint(""))
	const other, head = "queue://test/connect/private", "name: c\nqueue: " + connecttest.Queue + "\n"
	if _, err := rig.Client.Queue().Send(t.Context(), other, []byte("private"), nil); err != nil {
		t.Fatal(err)
	}
	rig.Send("allowed")
	rig.StartRunner()
	for definition, reason := range map[string]string{
		"name: c\nqueue: " + other + "\n" + sinkOfE:                                  "does not list the queue " + other,
		head + "sink: {kind: webhook, endpoint: other}":                              "has no endpoint other",
		head + "sink: {kind: webhook, endpoint: e, url: 'http://" + r.address + "'}": "addresses and secrets belong",
		head + "source: {kind: webhook, endpoint: e}":                                "cannot be a source",
		strings.Replace(head, "name: c", "name: d", 1) + sinkOfE:                     "its name is d",
	} {
		if err := rig.Client.KV().Put(t.Context(), connectors.Definitions, connecttest.Name, []byte(definition), nil); err != nil {
			t.Fatal(err)
		}
		rig.AwaitStatus(func(s adminapi.Connector) bool { return strings.Contains(s.Reason, reason) })
	}
	if got := r.received(); len(got) > 0 {
		t.Errorf("%d messages were sent", len(got))
	}
}

func TestWeakerBrokerIsRefused(t *testing.T) {
	t.Parallel()
	address := connecttest.Address(t)
	rig := connecttest.NewRig(t, `{kind: webhook, listen: "`+address+`", token: `+token+`}`, "--storage", "memory")
	const source, weak = "source: {kind: webhook, endpoint: e}\n", "the queue proves only accepted: the broker has memory storage"
	definition := "name: c\nqueue: " + connecttest.Queue + "\n" + source + "require: {level: stored}"
	expectOutput(t, rig, 1, weak, "apply", connecttest.File(t, definition))
	expectOutput(t, rig, 0, `\ANAME .*\n\z`, "ls")

	if err := rig.Client.KV().Put(t.Context(), connectors.Definitions, connecttest.Name, []byte(definition), nil); err != nil {
		t.Fatal(err)
	}
	rig.StartRunner()
	s := rig.AwaitState(connectors.Stopped)
	if _, err := post(t.Context(), "http://"+address, nil, bearer); err == nil || !strings.Contains(s.Reason, weak) {
		t.Errorf("%+v, %v", s, err)
	}
	rig.Apply(source)
	if s := rig.AwaitState(connectors.Running); s.Level != "accepted" {
		t.Errorf("%+v", s)
	}
}
