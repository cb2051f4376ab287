//go:build unix

package webhook

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/tools/connect/internal/cli"
	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
	"github.com/fitzwire/fitz/tools/connect/internal/runner"
)

const functionOfE = "sink: {kind: webhook, endpoint: e, timeout: 15m, result: true}\n"

func sendKept(t *testing.T, rig *connecttest.Rig, body string, headers fitz.Headers) (id uint64, await func() fitz.QueueJobRecord) {
	queues := rig.Client.Queue()
	id, err := queues.Send(t.Context(), connecttest.Queue, []byte(body), &fitz.SendOptions{KeepFinished: new(time.Hour), Headers: &headers})
	kindtest.Check(t, err)
	return id, func() fitz.QueueJobRecord {
		job, err := queues.Wait(t.Context(), connecttest.Queue, id, 2*time.Minute, nil)
		kindtest.Check(t, err)
		return job
	}
}

func TestAnswerBecomesTheResult(t *testing.T) {
	t.Parallel()
	var seen sync.Map
	large := strings.Repeat("x", bounds.QueueResultBytesMax+1)
	r := newReceiver(t, func(w http.ResponseWriter, body string) {
		_, repeated := seen.LoadOrStore(body, true)
		switch {
		case body == "fails once" && !repeated:
			w.WriteHeader(http.StatusInternalServerError)
		case body == "cut once" && !repeated:
			w.Header().Set("Content-Length", "100")
			body = "half"
		case body == "too long":
			body = strings.Repeat("x", bounds.QueueValueBytesMax+1)
		}
		_, _ = io.WriteString(w, body)
	})
	rig := connecttest.NewRig(t, r.endpoint(", allow_result: true"))
	rig.Apply(functionOfE + "pass_headers: ['*']")
	rig.StartRunner()
	id, await := sendKept(t, rig, "fails once", map[string]string{"fitz-attempt": "9", "Fitz_Job_Id": "9"})
	if job := await(); string(job.Result) != "fails once" {
		t.Errorf("%+v", job)
	}
	var got []string
	for _, request := range r.received() {
		h := request.header
		got = append(got, fmt.Sprint(h["Fitz-Route"], h["Fitz-Job-Id"], h["Fitz-Attempt"], h["Fitz_job_id"]))
	}
	if want := fmt.Sprintf("[[%s] [%d] [1] [] [%[1]s] [%d] [2] []]", connecttest.Queue, id); fmt.Sprint(got) != want {
		t.Errorf("the headers are %v, want %s", got, want)
	}
	for _, body := range []string{"cut once", large, "\xff\x00", ""} {
		if _, await := sendKept(t, rig, body, nil); string(await().Result) != body || await().State != fitz.QueueJobStateCompleted {
			t.Errorf("%.20q: %.200v", body, await())
		}
	}
	_, await = sendKept(t, rig, "too long", nil)
	if job := await(); job.State != fitz.QueueJobStateDead || !strings.Contains(job.LastError, "queue_value_bytes_max") {
		t.Errorf("an answer that is too long: %+v", job)
	}
}

func TestAnswerStaysPrivateUnlessBothFilesAsk(t *testing.T) {
	t.Parallel()
	r := newReceiver(t, func(w http.ResponseWriter, _ string) { _, _ = io.WriteString(w, token) })
	rig := connecttest.NewRig(t, r.endpoint(""))
	rig.Apply(functionOfE)
	_, await := sendKept(t, rig, "a", nil)
	rig.StartRunner()
	if s := rig.AwaitState(connectors.Stopped); !strings.Contains(s.Reason, "allow_result") || len(r.received()) > 0 {
		t.Errorf("%+v", s)
	}
	rig.Apply(sinkOfE)
	if job := await(); job.State != fitz.QueueJobStateCompleted || len(job.Result) > 0 {
		t.Errorf("%+v", job)
	}
	definition := "name: c\nqueue: " + connecttest.Queue + "\nsink: {kind: webhook, endpoint: e, timeout: 901s}"
	expectOutput(t, rig, 1, "timeout.*15m", "check", connecttest.File(t, definition))
}

func TestFunctionThatItsPlatformStopsUsesAttempts(t *testing.T) {
	t.Parallel()
	r := newReceiver(t, func(w http.ResponseWriter, _ string) { w.WriteHeader(http.StatusGatewayTimeout) })
	rig := connecttest.NewRig(t, r.endpoint(", allow_result: true"))
	rig.Apply(functionOfE)
	rig.StartRunner()
	queues := rig.Client.Queue()
	id, err := queues.Send(t.Context(), connecttest.Queue, nil, &fitz.SendOptions{MaxAttempts: 1})
	kindtest.Check(t, err)
	job, err := queues.Wait(t.Context(), connecttest.Queue, id, 30*time.Second, nil)
	if err != nil || job.State != fitz.QueueJobStateDead || !strings.Contains(job.LastError, "504") || len(r.received()) != 2 {
		t.Errorf("after %d requests: %+v, %v", len(r.received()), job, err)
	}
}

func TestOnlyAFunctionThatHasRunIsBlamed(t *testing.T) {
	function, plain := sinkSpec{timeout: time.Minute}, sinkSpec{timeout: usualTimeoutMax}
	for _, c := range []struct {
		spec   sinkSpec
		status int
		took   time.Duration
		blamed bool
	}{
		{function, http.StatusBadGateway, time.Second, false},
		{function, http.StatusBadGateway, 30 * time.Second, true},
		{function, 0, 30 * time.Second, true},
		{plain, http.StatusGatewayTimeout, time.Second, false},
	} {
		err := c.spec.blameFunction(kind.Unavailable(io.EOF), c.status, c.took)
		if errors.Is(err, kind.ErrOverdue) != c.blamed || errors.Is(err, kind.ErrUnavailable) == c.blamed {
			t.Errorf("%+v: %#v", c, err)
		}
	}
}

func TestRouteIsEscapedInItsHeader(t *testing.T) {
	if got := escapeRoute("queue://a/é 5%/\n"); got != "queue://a/%C3%A9%205%25/%0A" {
		t.Error(got)
	}
}

func TestLongFunctionRunsOnceAlthoughItsConnectorIsRemoved(t *testing.T) {
	if testing.Short() {
		t.Skip("outlasts the runner's timeouts: ./task test:connectors runs it")
	}
	t.Parallel()
	r := newReceiver(t, func(w http.ResponseWriter, _ string) {
		time.Sleep(runner.DrainTimeout + 2*runner.LeaseTTL + 5*time.Second)
		_, _ = io.WriteString(w, "done")
	})
	rig := connecttest.NewRig(t, r.endpoint(", allow_result: true"))
	rig.Apply(functionOfE)
	_, await := sendKept(t, rig, "a", nil)
	rig.StartRunner()
	r.await("a")
	expectOutput(t, rig, 0, "removed c: 1 moved", "rm", connecttest.Name)
	if job := await(); string(job.Result) != "done" || job.Attempts > 0 || len(r.received()) != 1 {
		t.Errorf("after %d requests: %+v", len(r.received()), job)
	}
}

func TestFilesOfTheGuideToFunctionsAreValid(t *testing.T) {
	blocks := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(connecttest.ReadPage(t, "docs/guides/functions.md"), -1)
	args := []string{"check", "--config", connecttest.File(t, blocks[0][1]), connecttest.File(t, blocks[1][1])}
	var out strings.Builder
	if code := cli.Run(t.Context(), []kind.Kind{Kind}, args, &out, &out); code != 0 {
		t.Error(out.String())
	}
}
