package tests

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// wantPart expects an error that names a part and its route.
func wantPart(t *testing.T, err, sentinel error, index int, route string) {
	t.Helper()
	wantCode(t, err, sentinel)
	var e *fitz.Error
	errors.As(err, &e)
	if part, ok := e.Part(); !ok || part != index || !strings.Contains(e.Text, route) {
		t.Errorf("part %d, %t of %v, want %d", part, ok, err, index)
	}
}

func wantRecords(t *testing.T, c *fitz.Client, want string) {
	t.Helper()
	if got, err := bodies(t.Context(), c.Stream().Read(events, nil)); got != want || err != nil {
		t.Errorf("records %q, %v, want %q", got, err, want)
	}
}

func appending(body string) *fitz.Commit {
	return new(fitz.Commit).Append(events, fitz.StreamEntry{Body: []byte(body)}, nil)
}

func TestCommitAppliesAllPartsOrNone(t *testing.T) {
	ctx, c := t.Context(), connect(t, fitztest.Start(t), fitz.WithHooks(fitz.Hooks{
		Inject: func(_ context.Context, headers map[string]string) { headers["trace"], headers["own"] = "t", "lost" },
	}))
	commit := appending("a").Send(jobs, fitz.QueueEntry{Headers: map[string]string{"own": "o"}}).
		Insert(keyspace, "a", nil, &fitz.CommitInsertOptions{TTL: time.Hour}).Check(keyspace, "b", 0).Delete(keyspace, "c", nil)
	results, err := c.Commit(ctx, commit)
	must(t, err)
	_, err = c.Commit(ctx, commit)
	wantPart(t, err, fitz.ErrKVKeyExists, 2, keyspace)
	entry, _, err := c.KV().GetEntry(ctx, keyspace, "a")
	must(t, err)
	sent := peek(t, c.Queue(), jobs)
	if len(sent) != 1 || !slices.Equal(results, []uint64{0, sent[0].ID, entry.Version, 0, 0}) ||
		entry.ExpiresAt.IsZero() || sent[0].Headers["trace"] != "t" || sent[0].Headers["own"] != "o" {
		t.Errorf("%v, %+v, %+v", results, entry, sent)
	}
	wantRecords(t, c, "a")
}

func TestInvalidCommitIsNotSent(t *testing.T) {
	broker := fitztest.Start(t)
	c, many := connect(t, broker), &fitz.Commit{}
	for range bounds.CommitPartsMax + 1 {
		many.Send(jobs, fitz.QueueEntry{})
	}
	half := make([]byte, bounds.RecordValueMax/2)
	huge := &fitz.Commit{}
	for range bounds.CommitPartsMax {
		huge.Send(jobs, fitz.QueueEntry{Body: half})
	}
	for text, commit := range map[string]*fitz.Commit{
		"at least one part":      nil,
		"commit_parts_max":       many,
		"batch_upload_bytes_max": huge,
		"hexadecimal":            appending("a").FenceToken(route, 1, "xyz"),
		"lease is nil":           appending("a").Fence(nil),
	} {
		if _, err := c.Commit(t.Context(), commit); !errors.Is(err, fitz.ErrConfigInvalid) || !strings.Contains(err.Error(), text) {
			t.Errorf("%v, want %q", err, text)
		}
	}
	for route, commit := range map[string]*fitz.Commit{
		"kv://short": appending("a").Check("kv://short", "a", 0),
		keyspace:     appending("a").Put(keyspace, "a", nil, &fitz.CommitPutOptions{TTL: -1}),
		jobs:         appending("a").Send(jobs, fitz.QueueEntry{Delay: -time.Millisecond}),
	} {
		_, err := c.Commit(t.Context(), commit)
		wantPart(t, err, fitz.ErrConfigInvalid, 1, route)
	}
	if sent := broker.Network().Written(fitztest.ToBroker, wire.TypeCommitApply); sent != 0 {
		t.Errorf("%d were sent", sent)
	}
}

func TestFormerHolderIsFenced(t *testing.T) {
	c := connect(t, fitztest.Start(t))
	lease := acquire(t, c, route, time.Minute)
	commit := appending("a").Fence(lease)
	_, err := c.Commit(t.Context(), commit)
	must(t, err)
	must(t, lease.Release(t.Context()))
	acquire(t, c, route, time.Minute)
	_, err = c.Commit(t.Context(), commit)
	wantCode(t, err, fitz.ErrCommitFenced)
	wantRecords(t, c, "a")
}

func TestOnlyOneDeliveryCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, broker := t.Context(), fitztest.Start(t)
		c := connect(t, broker)
		sendJobs(t, c.Queue(), 1)
		var deliveries []*fitz.QueueMessage
		for range 2 {
			received, err := c.Queue().Receive(ctx, jobs, &fitz.ReceiveOptions{Wait: time.Minute})
			must(t, err)
			deliveries = append(deliveries, received...)
			broker.Network().Cut()
			synctest.Wait()
		}
		commit := appending("a")
		if results, err := deliveries[0].Commit(ctx, commit); err != nil || len(results) != 1 {
			t.Fatal(results, err)
		}
		_, err := deliveries[1].Commit(ctx, commit)
		wantPart(t, err, fitz.ErrQueueMessageNotFound, 1, jobs)
		for _, m := range deliveries {
			_, err = m.Commit(ctx, commit)
			wantCode(t, err, fitz.ErrHandleStale)
		}
		wantRecords(t, c, "a")
	})
}

// The commit's reply is late, so that a KEEP finds the message gone.
func TestHandlerIsSettledByItsCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := fitztest.Start(t)
		network := broker.Network()
		c := connect(t, broker, fitz.WithHooks(fitz.Hooks{Event: func(e fitz.Event) {
			if e.Name == fitz.EventQueueRequestFailed {
				t.Errorf("%+v", e)
			}
		}}))
		sendJobs(t, c.Queue(), 1)
		late := network.HoldAlone(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeCommitApply, Skip: 1})
		k := consume(t, c, nil, func(ctx context.Context, m *fitz.QueueMessage) error {
			if _, err := m.Commit(ctx, appending("x").Check(keyspace, "a", 7)); !errors.Is(err, fitz.ErrKVVersionConflict) {
				t.Error(err)
			}
			if _, err := m.Commit(ctx, appending("a")); err != nil {
				t.Error(err)
			}
			pass(time.Minute)
			if ctx.Err() != nil {
				t.Error(context.Cause(ctx))
			}
			return errors.New("too late to matter")
		})
		pass(5 * time.Second)
		late.Release()
		drain(t, k)
		keeps, settles := network.Passed(fitztest.ToBroker, wire.TypeQueueKeep), network.Passed(fitztest.ToBroker, wire.TypeQueueSettle)
		if keeps != 1 || settles != 0 || len(peek(t, c.Queue(), jobs)) > 0 {
			t.Errorf("%d KEEPs, %d SETTLEs", keeps, settles)
		}
		wantRecords(t, c, "a")
	})
}
