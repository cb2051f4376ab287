package tests

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func putNumbers(t *testing.T, b *fitz.Outbox, count int) {
	t.Helper()
	for n := range count {
		_, err := b.Put(t.Context(), []byte(strconv.Itoa(n)))
		must(t, err)
	}
}

func TestOutboxAfterALongSilence(t *testing.T) {
	for inDoubt, want := range map[fitz.OutboxInDoubt]fitz.OutboxCounts{
		"": {Stored: 1, Resent: 1}, fitz.OutboxInDoubtDrop: {Unknown: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log logBook
			broker := fitztest.Start(t, fitztest.WithPersistentData())
			c := connect(t, broker, log.option())
			b := c.Queue().Outbox(jobs, &fitz.OutboxOptions{InDoubt: inDoubt})
			broker.Network().BlackHole(true)
			putNumbers(t, b, 1)
			pass(130 * time.Second)
			broker.Network().BlackHole(false)
			if got := b.Drain(t.Context()); got != want {
				t.Errorf("%+v, want %+v", got, want)
			}
			wantJobs(t, c, int(want.Stored))
			must(t, c.Close())
			log.want(t, int(want.Resent), "outbox resends")
			log.want(t, int(want.Unknown), "outbox abandoned")
		})
	}
}

func TestCloseFlushesOutboxesOrLogsTheRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logBook
		broker := fitztest.Start(t, fitztest.WithPersistentData())
		c := connect(t, broker, log.option())
		b := c.Queue().Outbox(jobs, nil)
		putNumbers(t, b, 100)
		_, err := b.Put(t.Context(), make([]byte, 100_000))
		must(t, err)
		must(t, c.Close())

		c = connect(t, broker, log.option())
		wantJobs(t, c, 101)
		broker.Network().BlackHole(true)
		putNumbers(t, c.Queue().Outbox(jobs, nil), 7)
		wantAbandoned(t, c.Close(), 7)
		log.want(t, 1, "outbox abandoned")
		log.want(t, 1, "count=7")
	})
}

func TestOutboxHalvesABatchThatNeverFits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		small := fitztest.WithLimits(func(l *bounds.Limits) { l.QueueDepthMax = 10 })
		broker := fitztest.Start(t, fitztest.WithPersistentData(), small)
		c := connect(t, broker)
		held := broker.Network().Hold(fitztest.Filter{Direction: fitztest.ToBroker, Type: wire.TypeQueueEnqueueBatch})
		putNumbers(t, c.Queue().Outbox(jobs, nil), 100)
		held.Remove()
		for n := range 100 {
			got, err := c.Queue().Receive(t.Context(), jobs, &fitz.ReceiveOptions{Wait: time.Minute})
			if err != nil || len(got) != 1 || string(got[0].Body) != strconv.Itoa(n) {
				t.Fatalf("message %d: %v, %v", n, got, err)
			}
			must(t, got[0].Complete(t.Context()))
		}
		wantJobs(t, c, 0)
	})
}

func TestOutboxLogsAQueueThatStaysFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logBook
		small := fitztest.WithLimits(func(l *bounds.Limits) { l.QueueDepthMax = 10 })
		c := connect(t, fitztest.Start(t, fitztest.WithPersistentData(), small), log.option())
		sendJobs(t, c.Queue(), 10)
		putNumbers(t, c.Queue().Outbox(jobs, nil), 1)
		pass(fitz.DefaultQueueLogInterval / 2)
		log.want(t, 1, "queue request failed")
		wantAbandoned(t, c.Close(), 1)
	})
}

func TestOnlyAKeyedSendIsResentAndOnlyBriefly(t *testing.T) {
	for _, test := range []struct {
		key    string
		outage time.Duration
		want   fitz.Outcome
	}{{"k", time.Second, ""}, {"k", 11 * time.Second, fitz.OutcomeUnknown}, {"", time.Second, fitz.OutcomeUnknown}} {
		synctest.Test(t, func(t *testing.T) {
			broker := fitztest.Start(t)
			c, network := connect(t, broker, fitz.WithLimits(fitz.Limits{RequestTimeout: time.Minute})), broker.Network()
			network.Drop(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeQueueEnqueue, Count: 1})
			sent := make(chan error, 1)
			go func() {
				_, err := c.Queue().Send(t.Context(), jobs, nil, &fitz.SendOptions{Key: test.key})
				sent <- err
			}()
			synctest.Wait()
			network.Refuse(true)
			network.Cut()
			pass(test.outage)
			network.Refuse(false)
			if err := <-sent; fitz.OutcomeOf(err) != test.want || (err == nil) != (test.want == "") {
				t.Errorf("%+v: %v", test, err)
			}
			wantJobs(t, c, 1)
		})
	}
}

// thawedClock runs ahead of its timers, as in a process that has just been continued.
type thawedClock struct {
	fitz.Clock
	ahead atomic.Int64
}

func (c *thawedClock) Now() time.Duration { return c.Clock.Now() + time.Duration(c.ahead.Load()) }

func TestNothingIsWrittenToASessionThatHasTimedOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := fitztest.Start(t)
		clock := &thawedClock{Clock: broker.Clock()}
		c := connect(t, broker, fitz.WithClock(clock))
		clock.ahead.Store(int64(time.Minute))
		sendJobs(t, c.Queue(), 1)
		if sessions := c.Status().Sessions; sessions != 2 {
			t.Errorf("sent in session %d", sessions)
		}
		wantJobs(t, c, 1)
	})
}

func TestCallsBeyondTheQueueWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = fitz.DefaultInFlight + fitz.DefaultQueue + 50
		broker := fitztest.Start(t)
		c := connect(t, broker)
		held := broker.Network().Hold(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeQueueEnqueue})
		var senders sync.WaitGroup
		for range count {
			senders.Go(func() {
				if _, err := c.Queue().Send(t.Context(), jobs, []byte("job"), nil); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		held.Remove()
		senders.Wait()
		wantJobs(t, c, count)
	})
}

var injectTrace = fitz.WithHooks(fitz.Hooks{Inject: func(_ context.Context, h map[string]string) { h["trace"] = "t" }})

// T-44, Q-39: bodies and the hook's headers arrive, whichever way and size they are sent with.
func TestEveryWayOfSendingCarriesLargeBatchesAndHeaders(t *testing.T) {
	ways := map[string]func(*testing.T, *fitz.Client, []fitz.QueueEntry){
		"batch": func(t *testing.T, c *fitz.Client, entries []fitz.QueueEntry) {
			_, err := c.Queue().SendMany(t.Context(), jobs, entries, nil)
			must(t, err)
		},
		"commit": func(t *testing.T, c *fitz.Client, entries []fitz.QueueEntry) {
			var commit fitz.Commit
			for _, e := range entries {
				commit.Send(jobs, e)
			}
			_, err := c.Commit(t.Context(), &commit)
			must(t, err)
		},
		"outbox": func(t *testing.T, c *fitz.Client, entries []fitz.QueueEntry) {
			b := c.Queue().Outbox(jobs, nil)
			for _, e := range entries {
				_, err := b.PutEntry(t.Context(), e)
				must(t, err)
			}
			b.Drain(t.Context())
		},
	}
	for _, sizes := range [][]int{
		{30_000, 100_000, 30_000, 0, 30_000}, slices.Repeat([]int{16 << 10}, 256), slices.Repeat([]int{33_000}, 127),
	} {
		var entries []fitz.QueueEntry
		for i, size := range sizes {
			entries = append(entries, fitz.QueueEntry{Body: bytes.Repeat([]byte{byte(i)}, size)})
		}
		for name, send := range ways {
			t.Run(fmt.Sprint(name, len(sizes)), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := connect(t, fitztest.Start(t, fitztest.WithPersistentData()), injectTrace)
					send(t, c, entries)
					for i, e := range entries {
						got, err := c.Queue().Receive(t.Context(), jobs, nil)
						if err != nil || len(got) != 1 || !bytes.Equal(got[0].Body, e.Body) || got[0].Headers["trace"] != "t" {
							t.Fatalf("message %d is missing or differs: %v", i, err)
						}
					}
				})
			})
		}
	}
}

func TestInvalidBatchUploadsNothing(t *testing.T) {
	broker := fitztest.Start(t)
	entry := []fitz.QueueEntry{{Body: make([]byte, 30_000)}}
	for _, test := range []struct {
		route string
		count int
		want  string
	}{
		{jobs, 200, "batch_upload_bytes_max"},
		{jobs, bounds.QueueBatchMax + 1, "queue_batch_max"},
		{"queue://emails", 3, `for example "queue://shop/jobs/emails"`},
	} {
		_, err := connect(t, broker).Queue().SendMany(t.Context(), test.route, slices.Repeat(entry, test.count), nil)
		wantCode(t, err, fitz.ErrConfigInvalid)
		if !strings.Contains(err.Error(), test.want) {
			t.Errorf("%v, want %s", err, test.want)
		}
	}
	if uploads := broker.Network().Written(fitztest.ToBroker, wire.TypeAttachmentCreate); uploads > 0 {
		t.Errorf("%d uploads", uploads)
	}
}
