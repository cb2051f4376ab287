package tests

import (
	"context"
	"math"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const events = "stream://r/a/events"

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// pass lets virtual time go by, in a synctest bubble.
func pass(d time.Duration) { <-time.After(d) }

// holdKeyspace opens an Update, which commits when the returned function is called.
func holdKeyspace(t *testing.T, c *fitz.Client) (commit func()) {
	open, finish, ended := make(chan struct{}), make(chan struct{}), make(chan error)
	go func() {
		ended <- c.KV().Update(t.Context(), keyspace, nil, func(tx *fitz.KVTransaction) error {
			close(open)
			<-finish
			return tx.Put(t.Context(), "holder", nil)
		})
	}()
	select {
	case <-open:
	case err := <-ended:
		t.Fatal(err)
	}
	return func() {
		close(finish)
		must(t, <-ended)
	}
}

func TestVersionsConditionsAndExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, kv := t.Context(), connect(t, fitztest.Start(t)).KV()
		absent := uint64(0)
		first, err := kv.Set(ctx, keyspace, "a", []byte("1"), &fitz.SetOptions{IfVersion: &absent, TTL: time.Minute})
		must(t, err)
		entry, found, err := kv.GetEntry(ctx, keyspace, "a")
		if err != nil || !found || string(entry.Value) != "1" || entry.Version != first || time.Until(entry.ExpiresAt) != time.Minute {
			t.Fatalf("%+v, %t, %v", entry, found, err)
		}
		_, err = kv.Set(ctx, keyspace, "a", nil, &fitz.SetOptions{IfVersion: &absent})
		wantCode(t, err, fitz.ErrKVVersionConflict)
		wantCode(t, kv.DeleteIf(ctx, keyspace, "a", first+1, nil), fitz.ErrKVVersionConflict)
		must(t, kv.DeleteIf(ctx, keyspace, "a", first, nil))

		_, err = kv.Set(ctx, keyspace, "a", nil, &fitz.SetOptions{TTL: time.Nanosecond})
		must(t, err)
		pass(time.Millisecond)
		if _, found, err := kv.Get(ctx, keyspace, "a"); found || err != nil {
			t.Errorf("after its TTL: %t, %v", found, err)
		}
		for _, ttl := range []time.Duration{-1, math.MaxInt64} {
			_, err = kv.Set(ctx, keyspace, "a", nil, &fitz.SetOptions{TTL: ttl})
			wantCode(t, err, fitz.ErrConfigInvalid)
		}
	})
}

func TestLargestValueFitsAPut(t *testing.T) {
	ctx, kv := t.Context(), connect(t, fitztest.Start(t)).KV()
	value := make([]byte, bounds.KVValueBytesMax-len(keyspace)-1)
	must(t, kv.Put(ctx, keyspace, "a", value, nil))
	if got, _, err := kv.Get(ctx, keyspace, "a"); err != nil || len(got) != len(value) {
		t.Error(len(got), err)
	}
	must(t, kv.Put(ctx, keyspace, "a", append(value, 0), nil)) // in blocks
	if got, _, err := kv.Get(ctx, keyspace, "a"); err != nil || len(got) != len(value)+1 {
		t.Error(len(got), err)
	}
}

// W-57: more writers than slots wait for a transaction of their own client, and a drain waits for them.
func TestParkedWritersDoNotBlockTheirTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := fitztest.Start(t)
		c := connect(t, broker, fitz.WithLimits(fitz.Limits{InFlight: 2}))
		commit := holdKeyspace(t, c)
		var writers sync.WaitGroup
		for range 10 {
			writers.Go(func() {
				if err := c.KV().Put(t.Context(), keyspace, "a", nil, nil); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		began := time.Now()
		commit()
		writers.Wait()
		if sent := broker.Network().Passed(fitztest.ToBroker, wire.TypeKVWrite); sent != 10 || time.Since(began) > time.Second {
			t.Errorf("%d requests in %v", sent, time.Since(began))
		}

		commit = holdKeyspace(t, connect(t, broker))
		put, drained := make(chan error, 1), make(chan error, 1)
		go func() { put <- c.KV().Put(t.Context(), keyspace, "b", nil, nil) }()
		synctest.Wait()
		go func() { drained <- c.Drain(t.Context()) }()
		synctest.Wait()
		commit()
		must(t, <-put)
		must(t, <-drained)
	})
}

func TestWriterThatWaitsInVainChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := fitztest.Start(t)
		c := connect(t, broker, fitz.WithLimits(fitz.Limits{RequestTimeout: time.Second}))
		commit := holdKeyspace(t, connect(t, broker))
		wantCode(t, c.KV().Put(t.Context(), keyspace, "a", nil, nil), fitz.ErrKVIsolationConflict)
		brief, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		wantCode(t, c.KV().Put(brief, keyspace, "a", nil, nil), context.DeadlineExceeded)
		synctest.Wait()
		commit()
		synctest.Wait()
		if _, found, err := c.KV().Get(t.Context(), keyspace, "a"); found || err != nil {
			t.Error(found, err)
		}
	})
}

func TestWriteIsResentOnlyIfItWasRejectedAsBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		writes := 0
		peer := fitztest.NewPeer(t, fitztest.Script{
			Answer: func(s *fitztest.Session, f fitztest.Frame) {
				if writes++; writes < 3 {
					s.Refuse(f, wire.CodeKVBusy, "")
				} else {
					s.Close()
				}
			},
		})
		err := connect(t, peer).KV().Put(t.Context(), keyspace, "a", nil, nil)
		pass(time.Minute)
		if wantCode(t, err, fitz.ErrConnLost); fitz.OutcomeOf(err) != fitz.OutcomeUnknown || writes != 3 {
			t.Errorf("%d writes, outcome %s", writes, fitz.OutcomeOf(err))
		}
	})
}

// S-60: only what does not fit one request uses an append session.
func TestAppendChoosesItsRequest(t *testing.T) {
	broker := fitztest.Start(t, fitztest.WithLimits(func(l *bounds.Limits) {
		l.StreamBatchEventsMax = 2 * bounds.StreamAppendRecordsMax
	}))
	streams := connect(t, broker).Stream()
	room := bounds.RecordValueMax - wire.StreamAppendBatchRequestMinSize - len(events) - 2*wire.StreamNewRecordMinSize
	pair := func(bytes int) []fitz.StreamEntry {
		return []fitz.StreamEntry{{Body: make([]byte, bytes/2)}, {Body: make([]byte, bytes-bytes/2)}}
	}
	next := uint64(0)
	for i, c := range []struct {
		entries  []fitz.StreamEntry
		sessions int // so far
	}{
		{nil, 0}, {pair(room), 0}, {make([]fitz.StreamEntry, bounds.StreamAppendRecordsMax), 0},
		{pair(room + 1), 1}, {make([]fitz.StreamEntry, bounds.StreamAppendRecordsMax+1), 2},
	} {
		first, err := streams.Append(t.Context(), events, nil, c.entries...)
		sessions := broker.Network().Passed(fitztest.ToBroker, wire.TypeStreamBeginWait)
		if err != nil || first != next || sessions != c.sessions {
			t.Fatalf("case %d: offset %d, %d sessions, %v", i, first, sessions, err)
		}
		next += uint64(len(c.entries))
	}
}

// N-12: a stalled link has at most a window of large requests ahead of a renewal, and none of them fails for that.
func TestLargeRequestsPassThroughTheWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size, count = 60_000, 40
		broker := fitztest.Start(t)
		c, network := connect(t, broker, fitz.WithLimits(fitz.Limits{Queue: 1})), broker.Network()
		acquire(t, c, route, 9*time.Second)
		stall := network.Hold(fitztest.Filter{Direction: fitztest.ToBroker, Type: wire.TypeKVWrite})
		var writers sync.WaitGroup
		for range count {
			writers.Go(func() {
				if err := c.KV().Put(t.Context(), keyspace, "a", slices.Repeat([]byte("x"), size), nil); err != nil {
					t.Error(err)
				}
			})
		}
		pass(4 * time.Second)
		written, renewals := network.Written(fitztest.ToBroker, wire.TypeKVWrite), network.Written(fitztest.ToBroker, wire.TypeLeaseRenew)
		if written != bounds.SDKPublishWindowBytes/size+1 || renewals != 1 {
			t.Errorf("%d puts and %d renewals are on their way", written, renewals)
		}
		stall.Remove()
		writers.Wait()
	})
}
