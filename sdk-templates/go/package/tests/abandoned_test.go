package tests

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func wantAbandoned(t *testing.T, err error, count int) {
	t.Helper()
	wantCode(t, err, fitz.ErrOutboxAbandoned)
	if !strings.Contains(err.Error(), fmt.Sprintf(" %d message", count)) {
		t.Errorf("%v, want the count %d", err, count)
	}
}

// the close that such a drain leaves running must not swallow the error.
func TestCloseReportsWhatALateDrainHasAbandoned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := fitztest.Start(t)
		c := connect(t, broker, discardLog)
		broker.Stop()
		putNumbers(t, c.Queue().Outbox(jobs, nil), 3)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		wantCode(t, c.Drain(ctx), context.DeadlineExceeded)
		pass(time.Minute)
		wantAbandoned(t, c.Close(), 3)
		must(t, c.Close())
	})
}

//
func TestRunUntilSignalReportsAbandonedMessages(t *testing.T) {
	broker := fitztest.Start(t)
	c := connect(t, broker, discardLog)
	rejectReplies(broker, wire.TypeQueueEnqueueBatch, 1, wire.CodeQueueUnauthorized)
	putNumbers(t, c.Queue().Outbox(jobs, nil), 1)
	ctx, stop := context.WithCancel(t.Context())
	stop()
	wantAbandoned(t, c.RunUntilSignal(ctx), 1)
}
