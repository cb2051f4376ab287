package tests

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func appendBodies(t *testing.T, c *fitz.Client, bodies ...string) {
	t.Helper()
	for _, body := range bodies {
		_, err := c.Stream().Append(t.Context(), events, nil, fitz.StreamEntry{Body: []byte(body)})
		must(t, err)
	}
}

// bodies returns what a reader yields up to its end or its error.
func bodies(ctx context.Context, reader *fitz.StreamReader) (all string, _ error) {
	for record, err := range reader.All(ctx) {
		if err != nil {
			return all, err
		}
		all += string(record.Body)
	}
	return all, nil
}

func TestReaderStartsAtATimeOrAtTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, fitztest.Start(t))
		appendBodies(t, c, "a")
		pass(time.Second)
		since := time.Now()
		appendBodies(t, c, "b")
		late := c.Stream().Read(events, &fitz.ReadOptions{FromEnd: true})
		if got, err := bodies(t.Context(), late); got != "" || err != nil || late.Position() != 2 || late.DataID() == 0 {
			t.Errorf("%q at %d, %v", got, late.Position(), err)
		}
		appendBodies(t, c, "c")
		for want, reader := range map[string]*fitz.StreamReader{
			"c": late, "bc": c.Stream().Read("stream://**", &fitz.ReadOptions{Since: since, PageSize: 1}),
		} {
			if got, err := bodies(t.Context(), reader); got != want || err != nil {
				t.Errorf("%q, %v, want %q", got, err, want)
			}
		}
		for _, o := range []fitz.ReadOptions{{From: 1, FromEnd: true}, {From: 1, Since: since}, {FromEnd: true, Since: since}} {
			_, err := bodies(t.Context(), c.Stream().Read(events, &o))
			wantCode(t, err, fitz.ErrConfigInvalid)
		}
	})
}

func TestReaderFailsOnOtherData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := fitztest.Start(t)
		c := connect(t, broker)
		appendBodies(t, c, "a")
		follower, ended := c.Stream().Follow(events, nil), make(chan error)
		go func() {
			_, err := bodies(t.Context(), follower)
			ended <- err
		}()
		synctest.Wait()
		broker.Network().Refuse(true)
		broker.Restart()
		appendBodies(t, broker.Holder(), "x", "y") // so that the position alone does not tell
		broker.Network().Refuse(false)
		wantCode(t, <-ended, fitz.ErrStreamLogReplaced)
		stored := &fitz.ReadOptions{From: follower.Position(), DataID: follower.DataID()}
		_, err := bodies(t.Context(), c.Stream().Read(events, stored))
		wantCode(t, err, fitz.ErrStreamLogReplaced)
	})
}

func TestRemovedRecordsAreLoggedOrAnError(t *testing.T) {
	var log bytes.Buffer
	c := connect(t, fitztest.Start(t), fitz.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
	appendBodies(t, c, "a", "b")
	must(t, c.Stream().Delete(t.Context(), events, nil))
	appendBodies(t, c, "c")
	_, err := bodies(t.Context(), c.Stream().Read(events, &fitz.ReadOptions{FailOnRemoved: true}))
	wantCode(t, err, fitz.ErrStreamRecordsRemoved)
	got, err := bodies(t.Context(), c.Stream().Read(events, nil))
	if want := "level=WARN msg=fitz.stream.records_removed route=" + events + " count=2\n"; got != "c" || err != nil ||
		!strings.HasSuffix(log.String(), want) {
		t.Errorf("%q, %v, logged %q", got, err, &log)
	}
}

func TestRemovalsAreReportedOnceASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pages := uint64(0)
		peer := fitztest.NewPeer(t, fitztest.Script{
			Answer: func(s *fitztest.Session, f fitztest.Frame) {
				if pages++; pages <= 5 {
					s.Reply(f, &wire.StreamFetchReply{DataID: 1, Next: 10 * pages, End: 50, Removed: 10})
				}
			},
		})
		type report struct {
			count uint64
			at    time.Duration
		}
		began, reports := time.Now(), make(chan report, 5)
		c := connect(t, peer, fitz.WithHooks(fitz.Hooks{Event: func(e fitz.Event) {
			if e.Name == fitz.EventStreamRecordsRemoved {
				reports <- report{e.Count, time.Since(began)}
			}
		}}))
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err := bodies(ctx, c.Stream().Follow(events, nil))
		wantCode(t, err, context.DeadlineExceeded)
		if got := []report{<-reports, <-reports}; !slices.Equal(got, []report{{10, 0}, {40, time.Second}}) {
			t.Error(got)
		}
	})
}

// W-57: followers take no slot, and a drain does not wait for them.
func TestFollowersHoldNothingUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, ended := connect(t, fitztest.Start(t), fitz.WithLimits(fitz.Limits{InFlight: 1})), make(chan error)
		for range 3 {
			go func() {
				got, err := bodies(t.Context(), c.Stream().Follow(events, nil))
				if got != "a" {
					t.Errorf("%q", got)
				}
				ended <- err
			}()
		}
		synctest.Wait()
		began := time.Now()
		appendBodies(t, c, "a")
		synctest.Wait()
		must(t, c.Drain(t.Context()))
		for range 3 {
			wantCode(t, <-ended, fitz.ErrSubLost)
		}
		if took := time.Since(began); took != 0 {
			t.Errorf("took %v", took)
		}
	})
}

// S-95: jobs are reserved ahead of the one slot.
func TestStreamConsumerPrefetches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, fitztest.Start(t), discardLog)
		appendBodies(t, c, "a", "b", "c", "d")
		options := &fitz.StreamConsumeOptions{Order: fitz.StreamConsumerOrderNone, Prefetch: 2}
		_, err := c.Stream().Consume(t.Context(), events, jobs, returnOnCancel, options)
		must(t, err)
		synctest.Wait()
		reserved := 0
		for id := range uint64(4) {
			if recordOf(t, c.Queue(), id+1).State == fitz.QueueJobStateRunning {
				reserved++
			}
		}
		if reserved != 3 {
			t.Errorf("%d jobs are reserved", reserved)
		}
	})
}
