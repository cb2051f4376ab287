package webhook

import (
	"bytes"
	"fmt"
	"net/http"
	"time"

	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

const (
	vercelError = "X-Vercel-Error"
	lambdaError = "Lambda-Web-Error-Type"
	googleFront = "Google Frontend"
)

// platformAnswers lists what a platform answers in place of a function that it has not run, where the status alone would
// count against the job. Lambda's function URLs need no row: they answer 429 while throttled or deactivated.
var platformAnswers = []struct {
	status        int
	header, value string
	bodyStart     string // Cloud Run names the cause in no header
	denies        bool   // the sink stops and probes. Otherwise the receiver is busy
	cause         string
}{
	{http.StatusServiceUnavailable, vercelError, "FUNCTION_THROTTLED", "", false, "Vercel has throttled the function"},
	{http.StatusServiceUnavailable, vercelError, "DEPLOYMENT_PAUSED", "", false, "the Vercel deployment is paused"},
	{http.StatusPaymentRequired, vercelError, "DEPLOYMENT_DISABLED", "", true, "the Vercel deployment is disabled"},
	{http.StatusForbidden, vercelError, "DEPLOYMENT_BLOCKED", "", true, "the Vercel deployment is blocked"},
	{http.StatusNotFound, vercelError, "DEPLOYMENT_NOT_FOUND", "", true, "Vercel has no such deployment"},

	{http.StatusServiceUnavailable, lambdaError, "Platform.EndpointDisabled", "", false, "the Lambda endpoint is disabled"},
	{http.StatusConflict, lambdaError, "Platform.EndpointNotActive", "", false, "the Lambda endpoint is not active"},
	{http.StatusConflict, lambdaError, "Platform.RevisionNotActive", "", false, "the Lambda revision is not active"},

	{http.StatusInternalServerError, "Server", googleFront, "The request was aborted because there was no available instance",
		false, "Cloud Run has no available instance"},
	{http.StatusServiceUnavailable, "Server", googleFront, "Service is disabled", false, "the Cloud Run service is disabled"},
	{http.StatusServiceUnavailable, "Server", googleFront, "Service disabled", false, "the Cloud Run service is disabled"},
}

// platformRejection returns an error that uses no attempt if a platform has rejected the request without running the
// function, and otherwise nil. The error quotes nothing of the answer, which could repeat a secret.
func platformRejection(answer *http.Response, body []byte, now time.Time) error {
	for _, known := range platformAnswers {
		if answer.StatusCode != known.status || answer.Header.Get(known.header) != known.value ||
			!bytes.HasPrefix(body, []byte(known.bodyStart)) {
			continue
		}
		err := fmt.Errorf("the receiver answered %d %s: %s", known.status, http.StatusText(known.status), known.cause)
		if known.denies {
			return kind.Deny(err)
		}
		wait, _ := retryAfter(answer.Header, now)
		return kind.Busy(err, wait)
	}
	return nil
}
