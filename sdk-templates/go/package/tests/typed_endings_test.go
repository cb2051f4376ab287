package tests

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/typed"
)

// PL-05
func TestNewerWorkerTakesTheJobThatAnOlderCannotDecode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logBook
		ctx, c := t.Context(), connect(t, fitztest.Start(t), log.option())
		_, err := c.Queue().SendMany(ctx, jobs, []fitz.QueueEntry{
			{Body: []byte(badOrder), Group: "g"}, {Body: []byte(`{"item":"milk","quantity":1}`), Group: "g"},
		}, nil)
		must(t, err)
		older, err := typed.NewQueue[order](c, jobs).Consume(ctx, func(_ context.Context, o order, _ *fitz.QueueMessage) error {
			t.Errorf("%v has overtaken the first job", o)
			return nil
		}, nil)
		must(t, err)
		pass(time.Minute)
		must(t, older.Drain(ctx))
		var errs []string
		_, err = typed.NewQueue[any](c, jobs).Consume(ctx, func(_ context.Context, _ any, m *fitz.QueueMessage) error {
			errs = append(errs, m.LastError)
			return nil
		}, nil)
		must(t, err)
		pass(5 * time.Minute)
		if !slices.Equal(errs, []string{"payload.invalid: " + badOrderCause, ""}) {
			t.Errorf("handled %q", errs)
		}
	})
}

// PL-05
func TestUndecodableRecordHoldsItsStreamForAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logBook
		ctx, c := t.Context(), connect(t, fitztest.Start(t), log.option())
		orders, handled := typed.NewStream[order](c, "stream://r/a/orders"), make(chan order, 1)
		_, err := typed.NewStream[string](c, orders.Route()).Append(ctx, nil, "no order")
		must(t, err)
		_, err = orders.Append(ctx, nil, order{"tea", 1})
		must(t, err)
		_, err = orders.Consume(ctx, jobs, func(_ context.Context, o order, _ *fitz.QueueMessage) error {
			handled <- o
			return nil
		}, nil)
		must(t, err)
		for i, wait := range []time.Duration{59 * time.Minute, 7 * time.Minute} {
			pass(wait)
			if info, err := c.Queue().Info(ctx, jobs, nil); err != nil || info.Dead != uint64(i) || len(handled) != i {
				t.Errorf("%d handled, with %+v, %v", len(handled), info, err)
			}
		}
	})
}

// PL-06
func TestPolicyPrecedesTheTypedKeep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), connect(t, fitztest.Start(t))
		q := typed.NewResultQueue[int, int](c, jobs)
		first, err := q.Send(ctx, 1, nil)
		must(t, err)
		_, err = q.Submit(ctx, 2, nil)
		must(t, err)
		_, err = q.SendMany(ctx, []int{3}, nil)
		must(t, err)
		must(t, c.Queue().Configure(ctx, jobs, &fitz.QueueConfigureOptions{KeepFinished: new(time.Minute)}))
		_, err = q.Consume(ctx, func(_ context.Context, n int, _ *fitz.QueueMessage) (int, error) { return n, nil }, nil)
		must(t, err)
		for _, want := range []fitz.QueueJobState{fitz.QueueJobStateCompleted, fitz.QueueJobStateUnknown} {
			pass(40 * time.Second)
			for i := range uint64(3) {
				if job, err := q.Get(ctx, first+i, nil); err != nil || job.State != want {
					t.Errorf("job %d is %v, not %v: %v", i, job.State, want, err)
				}
			}
		}
	})
}

//
func TestEscapedErrorOfSetResultMakesADeadLetter(t *testing.T) {
	for wrap, want := range map[string]fitz.QueueJobState{
		"%w": fitz.QueueJobStateDead, "export: %v": fitz.QueueJobStateDead, "": fitz.QueueJobStateDelayed,
	} {
		synctest.Test(t, func(t *testing.T) {
			var log logBook
			c := connect(t, fitztest.Start(t), log.option())
			id, err := c.Queue().Send(t.Context(), jobs, nil, nil)
			must(t, err)
			consume(t, c, nil, func(_ context.Context, m *fitz.QueueMessage) error {
				err := m.SetResult(make([]byte, bounds.QueueValueBytesMax+1))
				if wrap == "" {
					return errors.New("the upload of the large result has failed")
				}
				return fmt.Errorf(wrap, err)
			})
			pass(100 * time.Millisecond)
			job, err := c.Queue().Get(t.Context(), jobs, id, nil)
			if err != nil || job.State != want || strings.Contains(job.LastError, "queue_value_bytes_max") != (wrap != "") {
				t.Errorf("%q: %+v, %v", wrap, job, err)
			}
		})
	}
}
