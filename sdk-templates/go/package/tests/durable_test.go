package tests

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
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

const keyspace = "kv://r/a/k"

// underCuts runs a test in virtual time. Now and then a frame of one of the types is lost, in either direction, and
// every connection with it.
func underCuts(t *testing.T, types []wire.MessageType, test func(*testing.T, *fitztest.Broker)) {
	synctest.Test(t, func(t *testing.T) {
		broker := fitztest.Start(t)
		seed, err := strconv.ParseUint(cmp.Or(os.Getenv("FITZ_TEST_SEED"), fmt.Sprint(rand.Uint64())), 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		t.Log("seed", seed)
		random := rand.New(rand.NewPCG(seed, 0))
		ctx, stop := context.WithCancel(t.Context())
		var cutter sync.WaitGroup
		defer cutter.Wait()
		defer stop()
		cutter.Go(func() {
			for cuts := 0; cuts < 30 && ctx.Err() == nil; cuts++ {
				way, typ := []fitztest.Direction{fitztest.ToBroker, fitztest.ToClient}[random.IntN(2)], types[random.IntN(len(types))]
				lost := broker.Network().Drop(fitztest.Filter{Direction: way, Type: typ, Skip: random.IntN(10), Count: 1})
				time.Sleep(time.Duration(1+random.IntN(8000)) * time.Millisecond)
				broker.Network().Cut()
				lost.Remove()
			}
		})
		test(t, broker)
	})
}

// K-31, K-33: of updates that contend under cuts none is applied twice or against its outcome, and every scan beside
// them is of one moment.
func TestUpdatesUnderContention(t *testing.T) {
	underCuts(t, []wire.MessageType{wire.TypeKVBeginWait, wire.TypeKVPut, wire.TypeKVCommit}, func(t *testing.T, broker *fitztest.Broker) {
		const clients, each = 16, 12
		ctx, direct := t.Context(), broker.Holder().KV()
		applied := func() map[string]bool {
			marks, count := map[string]bool{}, "0"
			for pair, err := range direct.Scan(ctx, keyspace, &fitz.ScanOptions{PageSize: 20}) {
				if err != nil {
					t.Error(err)
				}
				time.Sleep(time.Millisecond) // others write meanwhile
				if pair.Key == "count" {
					count = string(pair.Value)
				} else {
					marks[pair.Key] = true
				}
			}
			if count != strconv.Itoa(len(marks)) {
				t.Errorf("count %s after %d updates", count, len(marks))
			}
			return marks
		}
		var outcomes sync.Map
		var group sync.WaitGroup
		for c := range clients {
			kv := broker.Connect().KV()
			group.Go(func() {
				for i := range each {
					mark := fmt.Sprint(i, "/", c)
					outcomes.Store(mark, kv.Update(ctx, keyspace, nil, func(tx *fitz.KVTransaction) error {
						value, _, err := tx.Get(ctx, "count")
						count, _ := strconv.Atoi(string(value))
						time.Sleep(50 * time.Millisecond)
						return errors.Join(err, tx.Put(ctx, mark, nil), tx.Put(ctx, "count", []byte(strconv.Itoa(count+1))))
					}))
				}
				applied()
			})
		}
		group.Wait()
		marks := applied()
		for mark, outcome := range outcomes.Range {
			if err, _ := outcome.(error); fitz.OutcomeOf(err) != fitz.OutcomeUnknown && marks[mark.(string)] != (err == nil) {
				t.Errorf("%s: applied %t after %v", mark, marks[mark.(string)], err)
			}
		}
		if len(marks) < clients {
			t.Errorf("only %d updates were applied", len(marks))
		}
	})
}

// S-60, S-62: a writer that repeats what has failed stores every record once, and followers on every axis yield exactly
// those.
func TestFollowersUnderCuts(t *testing.T) {
	types := []wire.MessageType{wire.TypeStreamAppendBatch, wire.TypeStreamFetch}
	underCuts(t, types, func(t *testing.T, broker *fitztest.Broker) {
		const log, records, batch = "stream://r/a/k", 300, 3
		ctx, stop := context.WithTimeout(t.Context(), time.Hour)
		defer stop()
		var group sync.WaitGroup
		defer group.Wait()
		for _, selector := range []string{log, "stream://r/a/*", "stream://r/**", "stream://**"} {
			reader := broker.Connect().Stream().Follow(selector, &fitz.ReadOptions{PageSize: 2})
			group.Go(func() {
				for next := 0; next < records; { // each loop goes on where the last one was left
					for record, err := range reader.All(ctx) {
						if err != nil || string(record.Body) != strconv.Itoa(next) {
							t.Errorf("%s: %q, %v in place of %d", selector, record.Body, err, next)
							return
						}
						if next++; next%100 == 0 {
							break
						}
					}
				}
			})
		}
		streams := broker.Connect().Stream()
		for next := 0; next < records && ctx.Err() == nil; {
			var entries []fitz.StreamEntry
			for i := range batch {
				entries = append(entries, fitz.StreamEntry{Body: []byte(strconv.Itoa(next + i))})
			}
			_, err := streams.Writer(log, uint64(next), nil).Append(ctx, entries...)
			if err == nil || errors.Is(err, fitz.ErrStreamConcurrencyConflict) {
				next += batch
			}
			time.Sleep(200 * time.Millisecond)
		}
	})
}

// under cuts and failures every message is handled and completed, by no more handlers than were
// asked for, and never by two that both believe to have it.
func TestConsumersUnderCuts(t *testing.T) {
	types := []wire.MessageType{wire.TypeQueueKeep, wire.TypeQueueSettle}
	underCuts(t, types, func(t *testing.T, broker *fitztest.Broker) {
		const queue, messages, concurrency = "queue://r/a/k", 60, 4
		var mu sync.Mutex
		holders, handled, all := map[uint64]context.Context{}, map[uint64]bool{}, make(chan struct{})
		for prefetch := range 3 {
			var running atomic.Int32
			_, err := broker.Connect(discardLog).Queue().Consume(t.Context(), queue, func(ctx context.Context, m *fitz.QueueMessage) error {
				defer running.Add(-1)
				if running.Add(1) > concurrency {
					t.Error("too many handlers")
				}
				time.Sleep(time.Millisecond) // in which a client learns of a cut
				mu.Lock()
				before := holders[m.ID]
				if ctx.Err() == nil {
					if holders[m.ID] = ctx; before != nil && before.Err() == nil {
						t.Errorf("two handlers have message %d", m.ID)
					}
				}
				mu.Unlock()
				select {
				case <-time.After(time.Duration(m.ID%4) * 400 * time.Millisecond):
				case <-ctx.Done():
					return ctx.Err()
				}
				if before == nil && m.ID%5 == 0 {
					return errors.New("failed")
				}
				mu.Lock()
				defer mu.Unlock()
				if !handled[m.ID] && len(handled) == messages-1 {
					close(all)
				}
				handled[m.ID] = true
				return nil
			}, &fitz.ConsumeOptions{Concurrency: concurrency, Reservation: time.Second, Prefetch: 2 * prefetch})
			if err != nil {
				t.Fatal(err)
			}
		}
		direct := broker.Holder().Queue()
		for range messages {
			if _, err := direct.Send(t.Context(), queue, nil, nil); err != nil {
				t.Fatal(err)
			}
		}
		select {
		case <-all:
		case <-time.After(time.Hour):
			t.Error("not every message was handled")
		}
		time.Sleep(10 * time.Minute) // the cuts are over, and so is any backoff
		if left := peek(t, direct, queue); len(left) > 0 {
			t.Errorf("not completed: %+v", left)
		}
	})
}

// K-30: a function that panics leaves no transaction behind, and the hooks see operations by their names.
func TestUpdateThatPanics(t *testing.T) {
	var names []string
	kv := connect(t, fitztest.Start(t), fitz.WithHooks(fitz.Hooks{
		Begin: func(ctx context.Context, op fitz.Operation) (context.Context, func(error)) {
			return ctx, func(error) { names = append(names, op.Name) }
		},
	})).KV()
	func() {
		defer func() { _ = recover() }()
		_ = kv.Update(t.Context(), keyspace, nil, func(tx *fitz.KVTransaction) error { panic(tx.Put(t.Context(), "a", nil)) })
	}()
	if err := kv.Insert(t.Context(), keyspace, "a", nil, nil); err != nil {
		t.Error(err)
	}
	if _, found, err := kv.Get(t.Context(), keyspace, "a"); !found || err != nil {
		t.Error(found, err)
	}
	if want := []string{fitz.OpKVUpdate, fitz.OpKVInsert, fitz.OpKVGet}; !slices.Equal(names, want) {
		t.Errorf("%v, want %v", names, want)
	}
}

// K-34: a watched prefix is bounded.
func TestWatchedPrefixIsBounded(t *testing.T) {
	if testing.Short() {
		t.Skip("stores obs_view_items_max keys")
	}
	ctx, kv := t.Context(), connect(t, fitztest.Start(t)).KV()
	for keys := range slices.Chunk(rand.Perm(bounds.ObsViewItemsMax), bounds.KVTxMutationsMax) {
		err := kv.Update(ctx, keyspace, nil, func(tx *fitz.KVTransaction) error {
			for _, key := range keys {
				_ = tx.Put(ctx, strconv.Itoa(key), nil)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	rounds := 0
	for changes, err := range kv.WatchPrefix(ctx, keyspace, "") {
		if rounds++; rounds > 1 {
			wantCode(t, err, fitz.ErrObsViewTooLarge)
		} else if len(changes) != bounds.ObsViewItemsMax || kv.Put(ctx, keyspace, "one more", nil, nil) != nil {
			t.Fatal(len(changes), err)
		}
	}
}
