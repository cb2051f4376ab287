//go:build unix

package webhook

import (
	"errors"
	"io"
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

// reply is an answer of a platform, or of a function that runs on it.
type reply struct {
	status              int
	header, value, body string
}

func (r reply) write(w http.ResponseWriter) {
	if r.header != "" {
		w.Header().Set(r.header, r.value)
	}
	w.WriteHeader(r.status)
	_, _ = io.WriteString(w, r.body)
}

func vercel(status int, code string) reply { return reply{status, "x-vercel-error", code, ""} }
func lambdaWeb(status int, code string) reply {
	return reply{status, "lambda-web-error-type", code, ""}
}
func cloudRun(status int, body string) reply { return reply{status, "server", "Google Frontend", body} }

const noInstance = "The request was aborted because there was no available instance."

func TestPlatformsRejectionDiffersFromTheFunctionsFailure(t *testing.T) {
	t.Parallel()
	var next atomic.Pointer[reply]
	r := newReceiver(t, func(w http.ResponseWriter, _ string) { next.Load().write(w) })
	sink := kindtest.Direct{Kind: Kind, Endpoint: `url: "http://` + r.address + `"`}.Sink(t, "timeout: 5m")
	for mark, replies := range map[error][]reply{
		kind.ErrBusy: {
			vercel(503, "FUNCTION_THROTTLED"), vercel(503, "DEPLOYMENT_PAUSED"), {status: 429},
			lambdaWeb(503, "Platform.EndpointDisabled"), lambdaWeb(409, "Platform.EndpointNotActive"),
			lambdaWeb(409, "Platform.RevisionNotActive"),
			cloudRun(500, noInstance), cloudRun(503, "Service is disabled"), cloudRun(503, "Service disabled"),
		},
		kind.ErrDenied: {
			{status: 402}, vercel(402, "DEPLOYMENT_DISABLED"), vercel(403, "DEPLOYMENT_BLOCKED"),
			vercel(404, "DEPLOYMENT_NOT_FOUND"), vercel(410, "DEPLOYMENT_DELETED"),
		},
		kind.ErrOverdue: {
			{status: 503}, {status: 503, body: "Service is disabled"}, vercel(504, "FUNCTION_INVOCATION_TIMEOUT"),
			vercel(502, "NO_RESPONSE_FROM_FUNCTION"), vercel(503, "ANOTHER_CODE"), lambdaWeb(504, "Runtime.RequestTimeout"),
			cloudRun(503, "Service Unavailable"),
		},
		kind.ErrRetry: {
			vercel(500, "FUNCTION_INVOCATION_FAILED"), vercel(500, "FUNCTION_RESPONSE_PAYLOAD_TOO_LARGE"),
			vercel(500, "FUNCTION_THROTTLED"), cloudRun(500, ""), cloudRun(500, "another service said: "+noInstance),
		},
		kind.ErrRejected: {vercel(413, "FUNCTION_PAYLOAD_TOO_LARGE"), cloudRun(400, noInstance)},
	} {
		for _, answer := range replies {
			next.Store(&answer)
			if err := sink.Send(kindtest.Context(t), kind.Message{}); !errors.Is(err, mark) {
				t.Errorf("%+v is not %q: %v", answer, mark, err)
			}
		}
	}
}

func TestThrottledFunctionGetsTheWaitThatItsPlatformAsksFor(t *testing.T) {
	answer := &http.Response{StatusCode: 503, Header: http.Header{vercelError: {"FUNCTION_THROTTLED"}, "Retry-After": {"7"}}}
	if wait := kind.WaitOf(platformRejection(answer, nil, time.Time{})); wait != 7*time.Second {
		t.Errorf("waits %v", wait)
	}
}

func TestJobWithOneAttemptOutlastsADisabledOrThrottledFunction(t *testing.T) {
	t.Parallel()
	for _, rejection := range []reply{{status: 402}, vercel(503, "FUNCTION_THROTTLED")} {
		t.Run(strconv.Itoa(rejection.status), func(t *testing.T) {
			t.Parallel()
			const rejections = 2 // as many as make a dead letter of a function that crashes
			var requests atomic.Int32
			r := newReceiver(t, func(w http.ResponseWriter, _ string) {
				if requests.Add(1) <= rejections {
					rejection.write(w)
				}
			})
			rig := connecttest.NewRig(t, r.endpoint(", allow_result: true"), "--limit", "queue_attempts_max=1")
			rig.Apply(functionOfE)
			_, await := sendKept(t, rig, "a", nil)
			rig.StartRunner()
			if job := await(); job.State != fitz.QueueJobStateCompleted || job.Attempts > 0 || requests.Load() != rejections+1 {
				t.Errorf("after %d requests: %+v", requests.Load(), job)
			}
		})
	}
}
