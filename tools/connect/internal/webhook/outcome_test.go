//go:build unix

package webhook

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

func noBody() string { return "" }

func TestAnswersAreClassified(t *testing.T) {
	for mark, statuses := range map[error][]int{
		nil:              {200, 202, 204},
		kind.ErrBusy:     {429},
		kind.ErrOverdue:  {502, 503, 504},
		kind.ErrDenied:   {301, 307, 401, 402, 405, 407, 410},
		kind.ErrRetry:    {403, 404, 408, 409, 425, 500, 507},
		kind.ErrRejected: {400, 413, 422},
	} {
		for _, status := range statuses {
			if err := outcome(&http.Response{StatusCode: status}, noBody, time.Time{}); !errors.Is(err, mark) {
				t.Errorf("%d is not %v", status, mark)
			}
		}
	}
}

func TestRetryAfterHasSecondsOrADate(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 0, 0, time.UTC)
	in := func(d time.Duration) string { return now.Add(d).Format(http.TimeFormat) }
	for _, c := range []struct {
		after, date string
		mark        error
		wait        time.Duration
	}{
		{"7", "", kind.ErrBusy, 7 * time.Second},
		{"0", "", kind.ErrBusy, 0},
		{"99999999999999999999", "", kind.ErrBusy, math.MaxUint32 * time.Second},
		{in(time.Minute), "", kind.ErrBusy, time.Minute},
		{in(time.Hour), in(time.Hour - time.Second), kind.ErrBusy, time.Second},
		{in(-time.Minute), "", kind.ErrBusy, 0},
		{"-1", "", kind.ErrOverdue, 0},
		{"soon", "", kind.ErrOverdue, 0},
	} {
		header := http.Header{"Retry-After": {c.after}, "Date": {c.date}}
		err := outcome(&http.Response{StatusCode: http.StatusServiceUnavailable, Header: header}, noBody, now)
		if !errors.Is(err, c.mark) || kind.WaitOf(err) != c.wait {
			t.Errorf("%+v: waits %v", c, kind.WaitOf(err))
		}
	}
}

func TestBrokenConnectionDiffersFromNone(t *testing.T) {
	t.Parallel()
	r := newReceiver(t, func(http.ResponseWriter, string) { panic(http.ErrAbortHandler) })
	sink := kindtest.Direct{Kind: Kind, Endpoint: `url: "http://` + r.address + `"`}.Sink(t, "")
	if err := sink.Send(kindtest.Context(t), kind.Message{}); !errors.Is(err, kind.ErrOverdue) {
		t.Errorf("a broken connection gives %v", err)
	}
	r.Freeze()
	r.Kill()
	kindtest.Eventually(t, func(ctx context.Context) error { // a child that is being started can hold the socket
		if err := sink.Send(ctx, kind.Message{}); !errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, kind.ErrOverdue) {
			return fmt.Errorf("a refused connection gives %v", err)
		}
		return nil
	})
}
