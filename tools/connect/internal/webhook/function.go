package webhook

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// This file has what makes a sink's receiver a worker: time, the job's identity, and its result.

// usualTimeoutMax is the longest timeout that fits the runner's limit for any sink.
const usualTimeoutMax = 25 * time.Second

// Patience implements kind.Patient.
func (spec sinkSpec) Patience() time.Duration {
	if spec.timeout <= usualTimeoutMax {
		return 0
	}
	return spec.timeout
}

// isFunction reports whether the receiver does a job's work before it answers, and does not merely accept a message.
func (spec sinkSpec) isFunction() bool { return spec.result || spec.Patience() > 0 }

const (
	routeHeader   = "Fitz-Route"
	idHeader      = "Fitz-Job-Id"
	attemptHeader = "Fitz-Attempt"
)

func describeJob(h http.Header, job kind.Job) {
	h.Set(routeHeader, escapeRoute(job.Route))
	h.Set(idHeader, strconv.FormatUint(job.ID, 10))
	h.Set(attemptHeader, strconv.Itoa(job.Attempt))
}

// describesJob reports whether a server could take a header for one of describeJob, which a producer must not choose.
func describesJob(name string) bool {
	name = http.CanonicalHeaderKey(strings.ReplaceAll(name, "_", "-"))
	return name == routeHeader || name == idHeader || name == attemptHeader
}

// escapeRoute percent-encodes % and every byte that is not visible ASCII.
func escapeRoute(route string) string {
	var escaped []byte
	for _, b := range []byte(route) {
		if b <= ' ' || b > '~' || b == '%' {
			escaped = fmt.Appendf(escaped, "%%%02X", b)
		} else {
			escaped = append(escaped, b)
		}
	}
	return string(escaped)
}

// awaitEnd reads a successful answer to its end. A function that streams sends its status first, and can still crash.
func awaitEnd(ctx context.Context, body io.Reader) error {
	if _, err := io.Copy(io.Discard, body); err != nil {
		return unanswered(ctx, &url.Error{Err: err}, true)
	}
	return nil
}

// keepResult makes the body of a successful answer the job's result. One that cannot be stored makes a dead letter, as
// in the SDKs, because a retry would repeat the work and fail again.
func keepResult(ctx context.Context, body io.Reader, job kind.Job) error {
	result, err := io.ReadAll(io.LimitReader(body, bounds.QueueValueBytesMax+1))
	switch {
	case err != nil:
		return unanswered(ctx, &url.Error{Err: err}, true)
	case len(result) > bounds.QueueValueBytesMax:
		return kind.Reject(fmt.Errorf("the receiver succeeded, but its answer exceeds the %d bytes of a result (queue_value_bytes_max)",
			bounds.QueueValueBytesMax))
	}
	if err := job.SetResult(result); err != nil {
		return kind.Reject(fmt.Errorf("the receiver succeeded, but its answer cannot be the result: %w", err))
	}
	return nil
}
