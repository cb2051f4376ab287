package tests

import (
	"bytes"
	"context"
	"errors"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Programs may compare these with ==, which the key of a map requires too.
var (
	_ map[fitz.SendOptions]bool
	_ map[fitz.QueueCancelOptions]bool
	_ map[fitz.QueueReceipt]bool
)

// keepRecords gives the queue a policy that keeps the records of finished jobs.
func keepRecords(t *testing.T, q *fitz.QueueClient) {
	t.Helper()
	keep := time.Hour
	must(t, q.Configure(t.Context(), jobs, &fitz.QueueConfigureOptions{KeepFinished: &keep}))
}

func sendJob(t *testing.T, q *fitz.QueueClient, o *fitz.SendOptions) uint64 {
	t.Helper()
	id, err := q.Send(t.Context(), jobs, nil, o)
	must(t, err)
	return id
}

func receiveJob(t *testing.T, q *fitz.QueueClient) *fitz.QueueMessage {
	t.Helper()
	messages, err := q.Receive(t.Context(), jobs, nil)
	if err != nil || len(messages) != 1 {
		t.Fatalf("%d messages, %v", len(messages), err)
	}
	return messages[0]
}

func recordOf(t *testing.T, q *fitz.QueueClient, id uint64) fitz.QueueJobRecord {
	t.Helper()
	record, err := q.Get(t.Context(), jobs, id, nil)
	must(t, err)
	return record
}

func wantResult(t *testing.T, q *fitz.QueueClient, id uint64, want string) {
	t.Helper()
	record, err := q.Wait(t.Context(), jobs, id, time.Minute, nil)
	if err != nil || record.State != fitz.QueueJobStateCompleted || string(record.Result) != want {
		t.Errorf("%+v, %v, want the result %q", record, err, want)
	}
}

// every way to send rounds a delay and an expiry up to milliseconds, and rejects one that is out of range.
func TestTimesAreRoundedUpToMilliseconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), connect(t, fitztest.Start(t, fitztest.WithPersistentData()))
		q, noisy := c.Queue(), 1.07
		ways := map[string]func(fitz.QueueEntry) error{
			"send": func(e fitz.QueueEntry) error {
				_, err := q.Send(ctx, jobs, nil, &fitz.SendOptions{Delay: e.Delay, ExpiresAfter: e.ExpiresAfter})
				return err
			},
			"submit": func(e fitz.QueueEntry) error {
				_, err := q.Submit(ctx, jobs, nil, &fitz.QueueSubmitOptions{Delay: e.Delay, ExpiresAfter: e.ExpiresAfter})
				return err
			},
			"batch": func(e fitz.QueueEntry) error {
				_, err := q.SendMany(ctx, jobs, []fitz.QueueEntry{e}, nil)
				return err
			},
			"commit": func(e fitz.QueueEntry) error {
				_, err := c.Commit(ctx, new(fitz.Commit).Send(jobs, e))
				return err
			},
			"outbox": func(e fitz.QueueEntry) error {
				b := q.Outbox(jobs, nil)
				defer b.Drain(ctx)
				_, err := b.PutEntry(ctx, e)
				return err
			},
		}
		const ms, longest = time.Millisecond, bounds.QueueDelaySecsMax * time.Second
		for name, send := range ways {
			for delay, want := range map[time.Duration]time.Duration{
				1: ms, time.Second - 1: time.Second, time.Second + 1: 1001 * ms, time.Duration(30 * noisy * 1e9): 32100 * ms,
			} {
				must(t, send(fitz.QueueEntry{Delay: delay, ExpiresAfter: delay + 2*ms}))
				r := recordOf(t, q, peek(t, q, jobs)[0].ID)
				if r.ReadyAt.Sub(r.SentAt) != want || r.ExpiresAt.Sub(r.SentAt) != want+2*ms {
					t.Errorf("%s with a delay of %v: %+v", name, delay, r)
				}
				must(t, q.Cancel(ctx, jobs, r.ID, nil))
			}
			for _, bad := range []time.Duration{-1, longest + 1, math.MaxInt64, math.MinInt64} {
				wantCode(t, send(fitz.QueueEntry{Delay: bad}), fitz.ErrConfigInvalid)
				wantCode(t, send(fitz.QueueEntry{ExpiresAfter: bad}), fitz.ErrConfigInvalid)
			}
		}
		sendJob(t, q, &fitz.SendOptions{Delay: longest})
	})
}

// the last result travels with each kind of completion, and the delivery then takes no more reports.
func TestLastResultTravelsWithTheCompletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), connect(t, fitztest.Start(t))
		q := c.Queue()
		keepRecords(t, q)
		for _, complete := range []func(*fitz.QueueMessage) error{
			func(m *fitz.QueueMessage) error { return m.Complete(ctx) },
			func(m *fitz.QueueMessage) error { _, err := m.Commit(ctx, nil); return err },
		} {
			handle := func(_ context.Context, m *fitz.QueueMessage) error {
				last := []byte("last")
				must(t, errors.Join(m.SetResult([]byte("first")), m.SetResult(last), m.Progress(ctx, "half")))
				clear(last)
				wantCode(t, m.SetResult(make([]byte, bounds.QueueValueBytesMax+1)), fitz.ErrConfigInvalid)
				must(t, m.Progress(ctx, strings.Repeat("€", bounds.QueueProgressBytesMax)))
				if r := recordOf(t, q, m.ID); r.Progress != strings.Repeat("€", bounds.QueueProgressBytesMax/3) || m.MaxAttempts != 3 {
					t.Errorf("%+v, %d attempts at most", r, m.MaxAttempts)
				}
				must(t, complete(m))
				wantCode(t, m.SetResult(nil), fitz.ErrHandleStale)
				wantCode(t, m.Progress(ctx, ""), fitz.ErrHandleStale)
				return nil
			}
			id := sendJob(t, q, &fitz.SendOptions{MaxAttempts: 3})
			must(t, handle(ctx, receiveJob(t, q)))
			wantResult(t, q, id, "last")

			id = sendJob(t, q, &fitz.SendOptions{MaxAttempts: 3})
			k := consume(t, c, nil, handle)
			wantResult(t, q, id, "last")
			drain(t, k)
		}
		wantCode(t, new(fitz.QueueMessage).SetResult(nil), fitz.ErrHandleStale)
	})
}

// a failed attempt sends no result, and an overdue handler can still set one.
func TestOnlyASuccessHasAResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := fitztest.Start(t)
		c := connect(t, broker, discardLog)
		keepRecords(t, c.Queue())
		leaked := broker.Network().Drop(fitztest.Filter{
			Direction: fitztest.ToBroker, Type: wire.TypeQueueSettle,
			Match: func(f fitztest.Frame) bool { return bytes.Contains(f.Value, []byte("unfinished")) },
		})
		id := sendJob(t, c.Queue(), nil)
		consume(t, c, &fitz.ConsumeOptions{Timeout: time.Second}, func(_ context.Context, m *fitz.QueueMessage) error {
			if m.Attempt == 1 {
				return errors.Join(m.SetResult([]byte("unfinished")), errors.New("failed"))
			}
			pass(10 * time.Second)
			return m.SetResult([]byte("late"))
		})
		wantResult(t, c.Queue(), id, "late")
		if leaked.Hits() > 0 {
			t.Error("a retry had a result")
		}
	})
}

// a handler's progress neither fails nor waits while the broker is away, so the job keeps its attempt.
func TestProgressOutlastsACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker, dropped := fitztest.Start(t, fitztest.WithPersistentData()), make(chan error, 8)
		c := connect(t, broker, fitz.WithHooks(fitz.Hooks{Event: func(e fitz.Event) {
			if e.Name == fitz.EventQueueRequestFailed && strings.Contains(e.Err.Error(), "queue.progress") {
				dropped <- e.Err
			}
		}}))
		keepRecords(t, c.Queue())
		id := sendJob(t, c.Queue(), &fitz.SendOptions{MaxAttempts: 1})
		broker.Network().Drop(fitztest.Filter{Direction: fitztest.ToBroker, Type: wire.TypeQueueProgress, Count: 1})
		consume(t, c, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
			pass(2 * time.Second)
			err := errors.Join(m.Progress(ctx, "in flight"), m.Progress(ctx, "without a session"))
			pass(10 * time.Second)
			return errors.Join(err, m.Progress(ctx, "resumed"), m.SetResult([]byte("done")))
		})
		pass(3 * time.Second)
		broker.Stop()
		synctest.Wait()
		if len(dropped) != 2 {
			t.Fatalf("%d texts were reported as dropped", len(dropped))
		}
		wantCode(t, <-dropped, fitz.ErrConnLost)
		wantCode(t, <-dropped, fitz.ErrConnLost)
		broker.Restart()
		wantResult(t, c.Queue(), id, "done")
		if sent := broker.Network().Written(fitztest.ToBroker, wire.TypeQueueProgress); sent != 2 || len(dropped) > 0 {
			t.Errorf("%d texts were sent, and %d more dropped", sent, len(dropped))
		}
	})
}

// completions that are ready together are split so that each SETTLE fits a record.
func TestLargeResultsAreSplitAcrossRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 10
		broker := fitztest.Start(t)
		c := connect(t, broker, discardLog)
		keepRecords(t, c.Queue())
		sent, err := c.Queue().SendMany(t.Context(), jobs, make([]fitz.QueueEntry, count), nil)
		must(t, err)
		result := strings.Repeat("x", bounds.QueueResultBytesMax)
		k := consume(t, c, &fitz.ConsumeOptions{Concurrency: count}, func(_ context.Context, m *fitz.QueueMessage) error {
			pass(5 * time.Second)
			return m.SetResult([]byte(result))
		})
		pass(2 * time.Second)
		broker.Network().Refuse(true) // the outcomes gather until the next session
		broker.Network().Cut()
		pass(5 * time.Second)
		broker.Network().Refuse(false)
		drain(t, k)
		for i := range uint64(count) {
			wantResult(t, c.Queue(), sent.FirstID+i, result)
		}
		if requests := broker.Network().Passed(fitztest.ToBroker, wire.TypeQueueSettle); requests != 4 {
			t.Errorf("%d requests", requests)
		}
	})
}

// A completion that the broker could never receive would leave the job to run again and again.
func TestResultMustFitTheBrokersFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := connect(t, fitztest.Start(t, fitztest.WithLimits(func(l *bounds.Limits) { l.FrameRecvMax = 8192 }))).Queue()
		keepRecords(t, q)
		id, m := sendJob(t, q, nil), receiveJob(t, q)
		wantCode(t, m.SetResult(make([]byte, 8192)), fitz.ErrConfigInvalid)
		result := bytes.Repeat([]byte("x"), 8192)
		for m.SetResult(result) != nil {
			result = result[1:]
		}
		must(t, m.Complete(t.Context()))
		wantResult(t, q, id, string(result))
	})
}

// the next job of a group starts when the handler of a cancelled job returns, not when its reservation ends.
func TestCancelledHandlerLetsItsGroupContinue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, fitztest.Start(t), discardLog)
		q, group := c.Queue(), &fitz.SendOptions{Group: "g"}
		first, second := sendJob(t, q, group), sendJob(t, q, group)
		returned, started := make(chan time.Time, 1), make(chan time.Time, 1)
		k := consume(t, c, &fitz.ConsumeOptions{Concurrency: 2}, func(ctx context.Context, m *fitz.QueueMessage) error {
			if m.ID == second {
				started <- time.Now()
				return nil
			}
			<-ctx.Done()
			pass(time.Second)
			returned <- time.Now()
			return ctx.Err()
		})
		pass(2 * time.Second)
		must(t, q.Cancel(t.Context(), jobs, first, &fitz.QueueCancelOptions{Force: true}))
		if gap := (<-started).Sub(<-returned); gap != 0 {
			t.Errorf("the next job started %v after the cancelled one returned", gap)
		}
		drain(t, k)
	})
}

// a commit's token shows that it comes from the holder, even in a later session.
func TestCommitOfACancelledJobLetsItsGroupContinue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := fitztest.Start(t)
		c := connect(t, broker, discardLog)
		q, group := c.Queue(), &fitz.SendOptions{Group: "g"}
		first, second := sendJob(t, q, group), sendJob(t, q, group)
		handled, finish := make(chan *fitz.QueueMessage, 2), make(chan struct{})
		defer close(finish)
		consume(t, c, &fitz.ConsumeOptions{Concurrency: 1}, func(_ context.Context, m *fitz.QueueMessage) error {
			handled <- m
			<-finish
			return nil
		})
		pass(2 * time.Second)
		must(t, q.Cancel(t.Context(), jobs, first, &fitz.QueueCancelOptions{Force: true}))
		broker.Network().Cut()
		pass(2 * time.Second)
		_, err := (<-handled).Commit(t.Context(), nil)
		wantCode(t, err, fitz.ErrQueueMessageNotFound)
		synctest.Wait()
		if r := recordOf(t, q, second); r.State != fitz.QueueJobStateReady {
			t.Errorf("%+v", r)
		}
	})
}

// Submit and SubmitMany report duplicates, also with a body that travels in blocks.
func TestSubmitReportsDuplicates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, large := connect(t, fitztest.Start(t)).Queue(), make([]byte, 100_000)
		first, err := q.Submit(t.Context(), jobs, large, &fitz.QueueSubmitOptions{Unique: "u"})
		must(t, err)
		again, err := q.Submit(t.Context(), jobs, large, &fitz.QueueSubmitOptions{Unique: "u"})
		if err != nil || first.Duplicate || again != (fitz.QueueSubmission{MessageID: first.MessageID, Duplicate: true}) {
			t.Errorf("%+v, then %+v, %v", first, again, err)
		}
		entries := make([]fitz.QueueEntry, 100) // whose groups exceed one record
		for i := range entries {
			entries[i].Group = strings.Repeat("g", 1000)
		}
		entries[7].Unique = "u"
		batch, err := q.SubmitMany(t.Context(), jobs, entries, nil)
		want := fitz.QueueDuplicate{Entry: 7, MessageID: first.MessageID}
		if err != nil || len(batch.Duplicates) != 1 || batch.Duplicates[0] != want {
			t.Errorf("%+v, %v", batch, err)
		}
	})
}

// an entry that the broker would reject fails by itself, and does not end its outbox.
func TestOutboxChecksJobOptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := connect(t, fitztest.Start(t, fitztest.WithPersistentData())).Queue().Outbox(jobs, nil)
		const ms = time.Millisecond
		soon, tooLong := time.Now().Add(time.Minute), (bounds.QueueKeepMsMax+1)*ms
		for i, bad := range []fitz.QueueEntry{
			{Replace: true}, {RunAt: soon, Delay: ms}, {RunAt: soon, ExpiresAfter: time.Minute}, {RunAt: soon.AddDate(2, 0, 0)},
			{Delay: ms + 1, ExpiresAfter: 2 * ms}, {Priority: 101}, {Priority: -101}, {KeepFinished: &tooLong},
			{Group: strings.Repeat("g", bounds.QueueGroupBytesMax+1)}, {Group: "\xff"},
			{Unique: strings.Repeat("u", bounds.QueueUniqueBytesMax+1)},
		} {
			if _, err := b.PutEntry(t.Context(), bad); !errors.Is(err, fitz.ErrConfigInvalid) {
				t.Errorf("entry %d: %v", i, err)
			}
		}
		good := []fitz.QueueEntry{
			{Replace: true, Unique: "u"}, {RunAt: soon, ExpiresAfter: time.Minute + ms}, {Delay: ms, ExpiresAfter: ms + 1},
		}
		for range 40 {
			good = append(good, fitz.QueueEntry{Group: strings.Repeat("g", bounds.QueueGroupBytesMax), Priority: -100})
		}
		for _, entry := range good {
			_, err := b.PutEntry(t.Context(), entry)
			must(t, err)
		}
		if counts := b.Drain(t.Context()); counts != (fitz.OutboxCounts{Stored: uint64(len(good))}) {
			t.Errorf("%+v", counts)
		}
	})
}

// a wait outlasts the request timeout, delays no shutdown, and its time does not start again in a new session.
func TestWaitEndsOnTimeAcrossSessions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := fitztest.Start(t, fitztest.WithPersistentData())
		c := connect(t, broker)
		id, began := sendJob(t, c.Queue(), nil), time.Now()
		var record fitz.QueueJobRecord
		ended := make(chan error)
		wait := func() {
			var err error
			record, err = c.Queue().Wait(t.Context(), jobs, id, time.Hour, nil)
			ended <- err
		}
		go wait()
		pass(10 * time.Minute)
		broker.Shutdown(t.Context())
		if took := time.Since(began) - 10*time.Minute; took >= time.Second {
			t.Errorf("the wait delayed the shutdown by %v", took)
		}
		broker.Restart()
		must(t, <-ended)
		if took := time.Since(began).Round(time.Second); took != time.Hour || record.State != fitz.QueueJobStateReady {
			t.Errorf("%+v after %v", record, took)
		}

		go wait()
		synctest.Wait()
		began = time.Now()
		must(t, c.Drain(t.Context()))
		wantCode(t, <-ended, fitz.ErrConnClosed)
		if took := time.Since(began); took >= time.Second {
			t.Errorf("the wait delayed the drain by %v", took)
		}
	})
}

// the broker holds a group's job beyond its session, so a Receive that fails must release it in the next one.
func TestJobThatReceiveNeverReturnedIsReleasedAfterAReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const route = "queue://r/a/steps"
		broker := fitztest.Start(t)
		other := broker.Holder().Queue()
		if _, err := other.Send(t.Context(), route, make([]byte, 100_000), &fitz.SendOptions{Group: "g"}); err != nil {
			t.Fatal(err)
		}
		jobs := broker.Connect().Queue()
		broker.Network().Drop(fitztest.Filter{Direction: fitztest.ToBroker, Type: wire.TypeAttachmentRead})
		ctx, cancel := context.WithCancel(t.Context())
		failed := make(chan error)
		go func() {
			_, err := jobs.Receive(ctx, route, nil)
			failed <- err
		}()
		synctest.Wait()
		broker.Network().Cut()
		synctest.Wait()
		cancel()
		if err := <-failed; err == nil {
			t.Fatal("the body arrived")
		}
		if got, err := other.Receive(t.Context(), route, &fitz.ReceiveOptions{Wait: 10 * time.Second}); len(got) != 1 {
			t.Errorf("the job is still reserved: %v", err)
		}
	})
}
