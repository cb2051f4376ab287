package deploy_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/typed"
)

// large is a payload that needs an attachment, which has permissions of its own.
var large = strings.Repeat("x", 100_000)

type queue = typed.ResultQueue[string, string]

// trial uses the handles of a service, with an unrestricted client as the other side.
type trial struct {
	ctx            context.Context
	service, other *fitz.Client
}

func (x trial) queue(c *fitz.Client, region string) *queue {
	return typed.NewResultQueue[string, string](c, "queue://shop/mail/"+region)
}

// work completes one job as a worker, and returns its ID.
func (x trial) work(worker *fitz.Client) (uint64, error) {
	id := must(x.queue(x.other, "eu").Send(x.ctx, large, nil))
	consumer, err := x.queue(worker, "*").Consume(x.ctx, func(context.Context, string, *fitz.QueueMessage) (string, error) {
		return "done", nil
	}, nil)
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithCancel(x.ctx)
	defer cancel()
	go func() { // a consumer that the broker rejects stops
		_ = consumer.Wait(ctx)
		cancel()
	}()
	_, err = x.queue(x.other, "eu").Wait(ctx, id, time.Minute, nil)
	return id, err
}

func (x trial) call(caller, server *fitz.Client) error {
	const route = "rpc://shop/reserve"
	_, err := typed.NewCall[string, string](server, route).Serve(x.ctx,
		func(context.Context, string, *fitz.RPCRequest) (string, error) {
			return large, nil
		}, nil)
	if err != nil {
		return err
	}
	return errOf(typed.NewCall[string, string](caller, route).Call(x.ctx, large, nil))
}

func (x trial) readKeys() error {
	must(typed.NewKV[string](x.other, "kv://shop/stock/items").Set(x.ctx, "k", large, nil))
	kv := typed.NewKV[string](x.service, "kv://shop/stock/items")
	_, _, getErr := kv.Get(x.ctx, "k")
	_, _, entryErr := kv.GetEntry(x.ctx, "k")
	return errors.Join(getErr, entryErr, first(kv.Scan(x.ctx, nil)), first(kv.WatchPrefix(x.ctx, "")))
}

// controls returns the result of each control of a queue, on jobs that the other side has sent.
func (x trial) controls(route string) map[string]error {
	q, other := x.service.Queue(), x.other.Queue()
	waiting := func(key string) uint64 {
		return must(other.Submit(x.ctx, route, nil, &fitz.QueueSubmitOptions{Unique: key, Delay: time.Hour})).MessageID
	}
	dead := func(key string) uint64 {
		id := waiting(key)
		return must(id, other.DeadLetter(x.ctx, route, id, nil))
	}
	waiting("replaced")
	waiting("cancelled")
	return map[string]error{
		"replace":       errOf(q.Submit(x.ctx, route, []byte(large), &fitz.QueueSubmitOptions{Unique: "replaced", Replace: true})),
		"cancel":        q.Cancel(x.ctx, route, waiting("a"), nil),
		"cancel_unique": errOf(q.CancelUnique(x.ctx, route, "cancelled", nil)),
		"cancel_group":  errOf(q.CancelGroup(x.ctx, route, "g", nil)),
		"reschedule":    q.Reschedule(x.ctx, route, waiting("b"), nil),
		"retry_dead":    q.RetryDead(x.ctx, route, dead("c"), nil),
		"drop_dead":     q.DropDead(x.ctx, route, dead("d"), nil),
	}
}

// manage uses every control of a queue, and finds a job by its unique key.
func (x trial) manage(route string) (err error) {
	for _, failure := range x.controls(route) {
		err = errors.Join(err, failure)
	}
	return errors.Join(err, errOf(x.service.Queue().GetUnique(x.ctx, route, "replaced", nil)))
}

// first returns the error of a sequence's first item.
func first[T any](items func(func(T, error) bool)) error {
	for _, err := range items {
		return err
	}
	return errors.New("no item")
}

// trials has, for each use of a service, the methods that it implies.
var trials = map[string]func(trial) error{
	"sends: [mail]": func(x trial) error {
		q := x.queue(x.service, "us")
		return errors.Join(errOf(q.Send(x.ctx, large, nil)), errOf(q.SendMany(x.ctx, []string{"a", large}, nil)),
			errOf(q.Submit(x.ctx, "a", &fitz.QueueSubmitOptions{Unique: "u"})))
	},
	"consumes: [mail]": func(x trial) error { return errOf(x.work(x.service)) },
	"consumes: [invoices]": func(x trial) error {
		const route = "queue://shop/billing/invoices"
		if _, err := x.service.Stream().ConsumerInfo(x.ctx, route, nil); fitz.CodeOf(err) != fitz.CodeStreamConsumerNotFound {
			return errors.Join(err, errors.New("the worker cannot see that its consumer is missing"))
		}
		return errOf(x.service.Queue().Receive(x.ctx, route, nil))
	},
	"awaits: [mail]": func(x trial) error {
		id, q := must(x.work(x.other)), x.queue(x.service, "eu")
		return errors.Join(errOf(q.Get(x.ctx, id, nil)), errOf(q.Wait(x.ctx, id, time.Minute, nil)))
	},
	"manages: [mail]":     func(x trial) error { return x.manage("queue://shop/mail/eu") },
	"manages: [invoices]": func(x trial) error { return x.manage("queue://shop/billing/invoices") },
	"appends: [orders]": func(x trial) error {
		return errOf(typed.NewStream[string](x.service, "stream://shop/orders/1").Append(x.ctx, nil, "a", large))
	},
	"reads: [orders]": func(x trial) error {
		must(typed.NewStream[string](x.other, "stream://shop/orders/1").Append(x.ctx, nil, large))
		return errors.Join(first(typed.NewStream[string](x.service, "stream://shop/orders/1").Read(nil).All(x.ctx)),
			first(typed.NewStream[string](x.service, "stream://shop/orders/*").Follow(nil).All(x.ctx)))
	},
	"reads: [stock]": trial.readKeys,
	"writes: [stock]": func(x trial) error {
		kv := typed.NewKV[string](x.service, "kv://shop/stock/items")
		return errors.Join(x.readKeys(), errOf(kv.Set(x.ctx, "k", large, nil)), kv.Delete(x.ctx, "k", nil))
	},
	"calls: [reserve]":  func(x trial) error { return x.call(x.service, x.other) },
	"serves: [reserve]": func(x trial) error { return x.call(x.other, x.service) },
	"reads: [low_stock]": func(x trial) error {
		return errOf(typed.NewNotice[string](x.service, "notice://shop/stock/low").Subscribe(x.ctx, nil))
	},
	"publishes: [low_stock]": func(x trial) error {
		err := typed.NewNotice[string](x.service, "notice://shop/stock/low").Publish(x.ctx, "a")
		rejected, flushErr := x.service.Notice().Flush(x.ctx)
		if len(rejected) > 0 {
			return errors.New("the notice was rejected")
		}
		return errors.Join(err, flushErr)
	},
}

// startTrial starts a broker, and connects a service that has the grants.
func startTrial(t *testing.T, grants []string) trial {
	b := fitztest.Start(t, fitztest.WithTokens())
	token := b.Token(append(grants, "lease://a/b/c#read")...) // a JWT needs some permission
	return trial{t.Context(), b.ConnectTo(b.TokenURL(), fitz.WithToken(token)),
		b.ConnectTo(b.TokenURL(), fitz.WithToken(b.Token(everything...)))}
}

func TestOnlyManagesGrantsTheControlsOfAQueue(t *testing.T) {
	const route = "queue://shop/mail/eu"
	with := func(uses string) trial {
		return startTrial(t, shop(t, "services:\n", "services:\n  s: {"+uses+"}\n").Service("s").Grants())
	}
	results := with("sends: [mail], awaits: [mail], consumes: [mail]").controls(route)
	manager := with("manages: [mail]")
	results["pause by a manager"] = manager.service.Queue().Pause(t.Context(), route, nil)
	results["purge by a manager"] = errOf(manager.service.Queue().Purge(t.Context(), route, nil))
	for name, err := range results {
		if fitz.CodeOf(err) != fitz.CodeQueueUnauthorized {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestGrantsOfEachVerbAreSufficientAndNecessary(t *testing.T) {
	for use, try := range trials {
		t.Run(use, func(t *testing.T) {
			grants := shop(t, "services:\n", "services:\n  s: {"+use+"}\n").Service("s").Grants()
			with := func(grants []string) error {
				return try(startTrial(t, grants))
			}
			check(t, with(grants))
			for i, grant := range grants {
				if with(slices.Concat(grants[:i], grants[i+1:])) == nil {
					t.Errorf("%s is not needed", grant)
				}
			}
		})
	}
}

var everything = []string{"queue://**#*", "stream://**#*", "kv://**#*", "rpc://**#*"}
