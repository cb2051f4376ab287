//go:build unix

package webhook

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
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

func TestFunctionThatCrashesUsesAttempts(t *testing.T) {
	t.Parallel()
	for _, definition := range []string{functionOfE, "sink: {kind: webhook, endpoint: e, timeout: 15m}\n", sinkOfE} {
		r := newReceiver(t, func(w http.ResponseWriter, body string) {
			switch body {
			case "connection broke":
				panic(http.ErrAbortHandler)
			case "unexpected EOF": // it streams its answer
				_, _ = w.Write(make([]byte, 2*answerBytesMax))
				panic(http.ErrAbortHandler)
			}
			status, _ := strconv.Atoi(body)
			w.WriteHeader(status)
		})
		rig := connecttest.NewRig(t, r.endpoint(", allow_result: true"))
		rig.Apply(definition)
		rig.StartRunner()
		queues := rig.Client.Queue()
		for _, crash := range []string{"connection broke", "unexpected EOF", "502", "503", "504"} {
			if definition == sinkOfE && crash == "unexpected EOF" { // a receiver that only accepts messages has answered with 200
				continue
			}
			before := len(r.received())
			id, err := queues.Send(t.Context(), connecttest.Queue, []byte(crash), &fitz.SendOptions{MaxAttempts: 1})
			kindtest.Check(t, err)
			job, err := queues.Wait(t.Context(), connecttest.Queue, id, 30*time.Second, nil)
			requests := len(r.received()) - before
			if err != nil || job.State != fitz.QueueJobStateDead || !strings.Contains(job.LastError, crash) || requests != 2 {
				t.Fatalf("%s%s, after %d requests: %+v, %v", definition, crash, requests, job, err)
			}
		}
	}
}

func TestJobWaitsInItsQueueWhileTheFunctionIsOccupied(t *testing.T) {
	t.Parallel()
	finish := make(chan struct{})
	r := newReceiver(t, func(http.ResponseWriter, string) { <-finish })
	defer close(finish)
	rig := connecttest.NewRig(t, r.endpoint(", allow_result: true"))
	rig.Apply(functionOfE + "limits: {in_flight: 1}")
	sendKept(t, rig, "running", nil)
	waiting, _ := sendKept(t, rig, "waiting", nil)
	rig.StartRunner()
	r.await("running")
	job, err := rig.Client.Queue().Get(t.Context(), connecttest.Queue, waiting, nil)
	if err != nil || job.State != fitz.QueueJobStateReady {
		t.Errorf("a pause, an expiry or a cancellation would miss this job: %+v, %v", job, err)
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
