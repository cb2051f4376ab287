package tests

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/typed"
)

type order struct {
	Item     string  `json:"item"`
	Quantity float64 `json:"quantity"`
}

const (
	badOrder      = `{"item":"tea","quantity":"two"}`
	badOrderCause = `field "quantity": expected float64, got a string`
)

var unwritable = order{Quantity: math.NaN()}

func wantInvalid(t *testing.T, err error, texts ...string) {
	t.Helper()
	wantCode(t, err, fitz.ErrPayloadInvalid)
	if fitz.ClassOf(err) != fitz.ClassPayloadError || fitz.RetryOf(err) != fitz.RetryNever {
		t.Errorf("class %s, retry %s", fitz.ClassOf(err), fitz.RetryOf(err))
	}
	for _, text := range texts {
		if !strings.Contains(err.Error(), text) {
			t.Errorf("%v lacks %s", err, text)
		}
	}
}

// PL-06: every way to send keeps the record for result_keep, unless the caller says otherwise.
func TestTypedResultIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, minute := t.Context(), time.Minute
		q := typed.NewResultQueue[order, float64](connect(t, fitztest.Start(t)), jobs)
		options := &fitz.SendOptions{Group: "g"}
		first, err := q.Send(ctx, order{"tea", 1}, options)
		must(t, err)
		_, err = q.Submit(ctx, order{"tea", 2}, nil)
		must(t, err)
		_, err = q.SendMany(ctx, []order{{"tea", 3}}, nil)
		must(t, err)
		brief := typed.QueueEntry[order]{Value: order{"tea", 4}, QueueEntry: fitz.QueueEntry{KeepFinished: &minute}}
		_, err = q.SendEntries(ctx, []typed.QueueEntry[order]{brief}, nil)
		must(t, err)
		if job, err := q.Get(ctx, first, nil); err != nil || job.Result != nil || job.Group != "g" || options.KeepFinished != nil {
			t.Errorf("%+v, %v, with the options %+v", job, err, options)
		}
		_, err = q.Consume(ctx, func(_ context.Context, o order, _ *fitz.QueueMessage) (float64, error) {
			return o.Quantity * 3, nil
		}, nil)
		must(t, err)
		results := func(count uint64) (all []float64) {
			for id := range count {
				job, err := q.Wait(ctx, first+id, time.Second, nil)
				must(t, err)
				if job.Result != nil {
					all = append(all, *job.Result)
				}
			}
			return all
		}
		if got := results(4); !slices.Equal(got, []float64{3, 6, 9, 12}) {
			t.Errorf("results %v", got)
		}
		pass(2 * minute)
		if got := results(3); !slices.Equal(got, []float64{3, 6, 9}) {
			t.Errorf("later results %v", got)
		}
		wantCode(t, ignore(q.Wait(ctx, first+3, time.Second, nil)), fitz.ErrQueueResultDropped)
	})
}

// PL-05
func TestTypedJobThatDoesNotDecodeIsADeadLetter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logBook
		ctx, c := t.Context(), connect(t, fitztest.Start(t), log.option())
		q := typed.NewQueue[order](c, jobs).WithRejectUndecodable().WithCodec(typed.JSON[order]{})
		id, err := c.Queue().Send(ctx, jobs, []byte(badOrder), nil)
		must(t, err)
		_, err = q.Send(ctx, order{"milk", 1}, nil)
		must(t, err)
		var handled []order
		_, err = q.Consume(ctx, func(_ context.Context, o order, _ *fitz.QueueMessage) error {
			handled = append(handled, o)
			return nil
		}, nil)
		must(t, err)
		job, err := q.Wait(ctx, id, time.Second, nil)
		if err != nil || job.State != fitz.QueueJobStateDead || job.LastError != "payload.invalid: "+badOrderCause {
			t.Errorf("%+v, %v", job, err)
		}
		synctest.Wait()
		if !slices.Equal(handled, []order{{"milk", 1}}) {
			t.Errorf("handled %v", handled)
		}
		log.want(t, 1, "expected float64")
	})
}

// what a cancelled handler returns is not its job's result, so it cannot make a dead letter.
func TestTypedJobOfACancelledHandlerIsRedelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logBook
		q := typed.NewResultQueue[int, order](connect(t, fitztest.Start(t), log.option()), jobs)
		id, err := q.Send(t.Context(), 1, nil)
		must(t, err)
		consumer, err := q.Consume(t.Context(), func(ctx context.Context, _ int, _ *fitz.QueueMessage) (order, error) {
			<-ctx.Done()
			return unwritable, nil
		}, nil)
		must(t, err)
		synctest.Wait()
		consumer.Close()
		synctest.Wait()
		if job, err := q.Get(t.Context(), id, nil); err != nil || job.State != fitz.QueueJobStateReady {
			t.Errorf("%+v, %v", job, err)
		}
	})
}

// PL-05, PL-06: a handler runs once, whatever becomes of its result.
func TestTypedResultOutcomes(t *testing.T) {
	type queue = typed.ResultQueue[int, order]
	for name, c := range map[string]struct {
		handle func(context.Context, *queue, *fitz.QueueMessage) (order, error)
		state  fitz.QueueJobState
		want   string // in the reason, or the result's item
	}{
		"no encoding": {func(context.Context, *queue, *fitz.QueueMessage) (order, error) {
			return unwritable, nil
		}, fitz.QueueJobStateDead, `payload.invalid: result: field "quantity"`},
		"too large": {func(context.Context, *queue, *fitz.QueueMessage) (order, error) {
			return order{Item: strings.Repeat("x", bounds.QueueValueBytesMax)}, nil
		}, fitz.QueueJobStateDead, "payload.invalid: result: a result holds at most"},
		"rejected": {func(ctx context.Context, _ *queue, m *fitz.QueueMessage) (order, error) {
			return order{}, m.Reject(ctx, "sold out")
		}, fitz.QueueJobStateDead, "sold out"},
		"committed": {func(ctx context.Context, q *queue, m *fitz.QueueMessage) (order, error) {
			err := q.SetResult(m, order{Item: "stored"})
			_, other := m.Commit(ctx, nil)
			return order{Item: "late"}, errors.Join(err, other)
		}, fitz.QueueJobStateCompleted, "stored"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log logBook
			runs, q := 0, typed.NewResultQueue[int, order](connect(t, fitztest.Start(t), log.option()), jobs)
			id, err := q.Send(t.Context(), 1, nil)
			must(t, err)
			_, err = q.Consume(t.Context(), func(ctx context.Context, _ int, m *fitz.QueueMessage) (order, error) {
				runs++
				return c.handle(ctx, q, m)
			}, nil)
			must(t, err)
			job, err := q.Wait(t.Context(), id, time.Minute, nil)
			must(t, err)
			synctest.Wait()
			got := job.LastError
			if job.Result != nil {
				got = job.Result.Item
			}
			if job.State != c.state || !strings.HasPrefix(got, c.want) || runs != 1 {
				t.Errorf("%s: %+v after %d runs", name, job, runs)
			}
			log.want(t, strings.Count(c.want, "payload.invalid"), "level=ERROR")
		})
	}
}

// PL-04
func TestTypedValueThatDoesNotEncodeIsNotSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent := 0
		ctx, c := t.Context(), connect(t, fitztest.Start(t), fitz.WithHooks(fitz.Hooks{
			Begin: func(ctx context.Context, _ fitz.Operation) (context.Context, func(error)) {
				sent++
				return ctx, func(error) {}
			},
		}))
		check := func(_ any, err error) {
			t.Helper()
			wantInvalid(t, err, `field "quantity"`)
		}
		q, stream, kv := typed.NewQueue[order](c, jobs), typed.NewStream[order](c, events), typed.NewKV[order](c, keyspace)
		check(q.Send(ctx, unwritable, nil))
		check(q.Submit(ctx, unwritable, nil))
		check(q.SendMany(ctx, []order{{}, unwritable}, nil))
		check(stream.Append(ctx, nil, order{}, unwritable))
		check(stream.Encode(unwritable))
		check(kv.Set(ctx, "k", unwritable, nil))
		check(kv.Encode(unwritable))
		check(nil, typed.NewNotice[order](c, "notice://r/a/n").Publish(ctx, unwritable))
		check(typed.NewCall[order, int](c, "rpc://r/a").Call(ctx, unwritable, nil))
		_, err := stream.AppendEntries(ctx, nil, typed.StreamEntry[order]{StreamEntry: fitz.StreamEntry{Body: []byte("x")}})
		wantInvalid(t, err, "entry 0: set Value, not Body")
		if sent != 0 {
			t.Errorf("%d operations began", sent)
		}
		_, err = q.Consume(ctx, nil, nil)
		wantCode(t, err, fitz.ErrConfigInvalid)
	})
}

// PL-05, PL-07
func TestTypedStreamContinuesAfterABadRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), connect(t, fitztest.Start(t), discardLog)
		_, err := typed.NewStream[order](c, events).Append(ctx, nil, order{"tea", 1})
		must(t, err)
		appendBodies(t, c, badOrder)
		last := typed.StreamEntry[order]{Value: order{"milk", 1}, StreamEntry: fitz.StreamEntry{Type: "/last"}}
		_, err = typed.NewStream[order](c, events).AppendEntries(ctx, nil, last)
		must(t, err)
		all := typed.NewStream[order](c, "stream://r/a/*")
		for _, reader := range []*typed.StreamReader[order]{all.Read(nil), all.Follow(nil)} {
			var items []string
			for record, err := range reader.All(ctx) {
				if err != nil {
					wantInvalid(t, err, events, "offset 1: "+badOrderCause)
				}
				items = append(items, record.Value.Item+record.Type)
				if len(items) == 3 {
					break
				}
			}
			if !slices.Equal(items, []string{"tea", "", "milk/last"}) || reader.Position() != 3 {
				t.Errorf("read %q up to %d", items, reader.Position())
			}
		}
		handled := make(chan string)
		_, err = all.Consume(ctx, jobs, func(_ context.Context, o order, _ *fitz.QueueMessage) error {
			handled <- o.Item
			return nil
		}, nil)
		must(t, err)
		if got := <-handled + <-handled; got != "teamilk" {
			t.Errorf("handled %s", got)
		}
	})
}

// PL-07
func TestTypedKVContinuesAfterABadValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), connect(t, fitztest.Start(t))
		kv := typed.NewKV[order](c, keyspace)
		must(t, c.KV().Put(ctx, keyspace, "a", []byte(badOrder), nil))
		version, err := kv.Set(ctx, "b", order{"tea", 1}, nil)
		must(t, err)
		if entry, found, err := kv.GetEntry(ctx, "b"); err != nil || !found || entry.Value.Item != "tea" || entry.Version != version {
			t.Errorf("%+v, %v, %v", entry, found, err)
		}
		if _, found, err := kv.Get(ctx, "absent"); found || err != nil {
			t.Errorf("%v, %v", found, err)
		}
		_, _, err = kv.Get(ctx, "a")
		wantInvalid(t, err, keyspace, `key "a": `+badOrderCause)
		var seen []string
		note := func(key, item string, err error) {
			if err != nil {
				wantInvalid(t, err, keyspace, `key "a": `+badOrderCause)
				item = "invalid"
			}
			seen = append(seen, key+"="+item)
		}
		for pair, err := range kv.Scan(ctx, nil) {
			note(pair.Key, pair.Value.Item, err)
		}
		for changes, err := range kv.WatchPrefix(ctx, "") {
			if len(changes) != 1 {
				t.Fatalf("%+v, %v", changes, err)
			}
			note(changes[0].Key, changes[0].Value.Item, err)
			if changes[0].Deleted {
				break
			}
			if err == nil {
				must(t, kv.Delete(ctx, "b", nil))
			}
		}
		if want := []string{"a=invalid", "b=tea", "a=invalid", "b=tea", "b="}; !slices.Equal(seen, want) {
			t.Errorf("saw %q", seen)
		}
	})
}

// PL-07: a gap is not decoded, and a bad notice fails alone.
func TestTypedSubscriptionContinuesAfterABadNotice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fitztest.Start(t)
		ctx, c := t.Context(), connect(t, b)
		notices := typed.NewNotice[order](c, "notice://r/a/n")
		sub, err := notices.Subscribe(ctx, nil)
		must(t, err)
		b.Network().Cut()
		if item, err := sub.Next(ctx); err != nil || item.Gap == nil {
			t.Fatalf("%+v, %v", item, err)
		}
		must(t, c.Notice().Publish(ctx, notices.Route(), []byte(badOrder)))
		must(t, notices.Publish(ctx, order{"tea", 1}))
		var failures []error
		for item, err := range sub.All(ctx) {
			if item.Value.Item == "tea" {
				break
			}
			failures = append(failures, err)
		}
		if len(failures) != 1 {
			t.Fatal(failures)
		}
		wantInvalid(t, failures[0], notices.Route(), badOrderCause)
	})
}

// PL-08
func TestTypedCallNamesTheFieldToItsCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), connect(t, fitztest.Start(t))
		price := typed.NewCall[order, float64](c, "rpc://r/price")
		_, err := price.Serve(ctx, func(_ context.Context, o order, _ *fitz.RPCRequest) (float64, error) {
			return 6 / o.Quantity, nil
		}, nil)
		must(t, err)
		if got, err := price.Call(ctx, order{"tea", 2}, nil); err != nil || got != 3 {
			t.Errorf("%v, %v", got, err)
		}
		_, request := c.RPC().Call(ctx, price.Route(), []byte(badOrder), nil)
		_, response := price.Call(ctx, order{}, nil)
		for want, err := range map[string]error{"request: " + badOrderCause: request, "response: is not a finite": response} {
			if !errors.Is(err, fitz.ErrRPCBackendError) || !strings.Contains(err.Error(), "payload.invalid: "+want) {
				t.Errorf("%v, want %s", err, want)
			}
		}
		_, err = typed.NewCall[order, string](c, price.Route()).Call(ctx, order{"tea", 2}, nil)
		wantInvalid(t, err, "response: expected string, got a number")
	})
}

type hexCodec struct{}

func (hexCodec) Encode(n int64) ([]byte, error)    { return fmt.Appendf(nil, "%x", n), nil }
func (hexCodec) Decode(body []byte) (int64, error) { return strconv.ParseInt(string(body), 16, 64) }

// PL-01
func TestTypedHandleUsesAnotherCodec(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), connect(t, fitztest.Start(t))
		plain := typed.NewResultQueue[int64, int64](c, jobs)
		q := plain.WithCodecs(hexCodec{}, hexCodec{})
		id, err := q.Send(ctx, 127, nil)
		must(t, err)
		_, err = q.Consume(ctx, func(_ context.Context, n int64, m *fitz.QueueMessage) (int64, error) {
			if string(m.Body) != "7f" {
				t.Errorf("the body is %s", m.Body)
			}
			return 2 * n, nil
		}, nil)
		must(t, err)
		if job, err := q.Wait(ctx, id, time.Second, nil); err != nil || job.Result == nil || *job.Result != 254 {
			t.Errorf("%+v, %v", job, err)
		}
		job, err := plain.Get(ctx, id, nil)
		wantInvalid(t, err, "result of job 1: the body is not JSON")
		if job.State != fitz.QueueJobStateCompleted || job.Result != nil {
			t.Errorf("%+v", job)
		}
		must(t, c.KV().Put(ctx, keyspace, "k", []byte("zz"), nil))
		_, _, err = typed.NewKV[int64](c, keyspace).WithCodec(hexCodec{}).Get(ctx, "k")
		wantInvalid(t, err)
		wantCode(t, err, strconv.ErrSyntax)
	})
}
