package driver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"reflect"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/cmd/fitz-driver/methods"
)

// commands are what the driver can do.
var commands map[string]func(context.Context, *call) (result, error)

func init() {
	commands = map[string]func(context.Context, *call) (result, error){
		"hello":         func(_ context.Context, c *call) (result, error) { return c.greeting(), nil },
		"cancel":        cancelCall,
		"stats":         stats,
		"clock.set":     setClock,
		"clock.advance": advanceClock,
		"clock.settle":  settleClock,
		"rng.seed":      seed,
		"vector.read":   readVector,

		"telemetry.read": readTelemetry,

		"client.connect": connect,
		"client.status": on(func(_ context.Context, _ *call, x *fitz.Client) (result, error) {
			return connStatus(x.Status()), nil
		}),
		"client.drain": on(act((*fitz.Client).Drain)),
		"client.sync":  on(syncWrites),
		"client.close": on(closing[*fitz.Client]),

		"lease.acquire":     on(acquire),
		"lease.try_acquire": on(tryAcquire),
		"lease.run":         on(runScoped),
		"lease.finish":      finishScoped,
		"lease.query":       on(query),
		"lease.status":      on(leaseStatus),
		"lease.release":     on(act((*fitz.Lease).Release)),
		"lease.extend": on(func(ctx context.Context, c *call, l *fitz.Lease) (result, error) {
			err := l.Extend(ctx, c.Args.TTLMs.duration())
			return lease(l), err
		}),

		"method.call": on(func(ctx context.Context, c *call, x *fitz.Client) (result, error) {
			values, err := methods.CallNamed(ctx, x, c.Args.Method, c.Args.Values)
			return result{"values": values}, err
		}),

		"list.open":      on(openList),
		"list.next_page": on(nextPage),
		"list.collect":   on(collect),

		"sub.open":  on(openSubscription),
		"sub.read":  on(reading("items")),
		"sub.close": on(closeStream),

		"notice.publish":   on(publish),
		"notice.flush":     on(flush),
		"notice.subscribe": on(subscribe),

		"rpc.call":   on(callWorker),
		"rpc.stream": on(streamAnswer),
		"rpc.serve":  on(serve),
		"rpc.send":   on(handling((*handler).send)),
		"rpc.upload": on(handling((*handler).upload)),
		"rpc.finish": on(handling((*handler).finish)),
		"rpc.drain":  on(act((*worker).Drain)),
		"rpc.close":  on(closing[*worker]),

		"kv.run":          on(runTransaction),
		"kv.finish":       finishScoped,
		"kv.get":          onKV(get),
		"kv.put":          onKV(put),
		"kv.insert":       onKV(insert),
		"kv.delete":       onKV(remove),
		"kv.get_entry":    on(getEntry),
		"kv.attachment":   on(keyAttachment),
		"kv.set":          on(set),
		"kv.delete_if":    on(removeIf),
		"kv.delete_range": on(removeRange),
		"kv.scan":         onKV(scan),
		"kv.watch":        on(subscribe),
		"kv.watch_prefix": on(watchPrefix),
		"kv.get_many":     on(getMany),
		"kv.hold":         on(hold),
		"kv.held":         on(heldStatus),
		"kv.set_value":    on(setHeldValue),
		"kv.release":      on(act((*fitz.HeldKey).Release)),

		"commit.apply": on(applyCommit),

		"queue.send":       on(send),
		"queue.receive":    on(receive),
		"queue.extend":     onMessage(extendMessage),
		"queue.complete":   onMessage(completeMessage),
		"queue.retry":      retryMessage,
		"queue.reject":     onMessage(rejectMessage),
		"queue.snooze":     onMessage(snoozeMessage),
		"queue.pause":      pauseMessage,
		"queue.set_result": onMessage(setResult),
		"queue.progress":   onMessage(reportProgress),
		"queue.step":       askMessage(runStep),
		"queue.wait_step":  askMessage(waitForStep),
		"queue.sleep":      askMessage(sleepInStep),
		"queue.results":    askMessage(stepResults),
		"queue.send_child": on(sendChild),
		"queue.subscribe":  on(subscribe),
		"queue.consume":    on(consume),
		"queue.finish":     on(finishMessage),
		"queue.wait":       on(act((*consumer).Wait)),
		"queue.drain":      on(act((*consumer).Drain)),
		"queue.close":      on(closing[*consumer]),

		"outbox.open":  on(openOutbox),
		"outbox.put":   on(putMessage),
		"outbox.wait":  on(awaitLevel),
		"outbox.drain": on(drainOutbox),

		"source.open":         openSource,
		"source.end":          on(endSource),
		"attachment.upload":   on(upload),
		"attachment.download": on(download),

		"stream.append":   on(appendRecords),
		"stream.writer":   on(openWriter),
		"stream.read":     on(openReader),
		"stream.position": on(position),
		"stream.last":     on(lastRecord),
		"stream.info":     on(streamInfo),
		"stream.consume":  on(consumeStream),

		"schedule.create":      on(createSchedule),
		"schedule.create_many": on(createSchedules),
		"schedule.cancel":      on(cancelSchedule),
		"schedule.list":        on(listSchedules),
		"schedule.subscribe":   on(subscribe),

		"obs.open":     on(openObserver),
		"obs.ready":    on(act((*fitz.InventoryObserver).Ready)),
		"obs.refresh":  on(act((*fitz.InventoryObserver).Refresh)),
		"obs.close":    on(closing[*fitz.InventoryObserver]),
		"obs.snapshot": on(snapshot),
		"obs.status":   on(observerStatus),

		"obs.changes.open":  on(openChanges),
		"obs.changes.read":  on(reading("changes")),
		"obs.changes.close": on(closeStream),
	}
	for name := range methods.Subscriptions {
		commands[name] = on(subscribeGenerated)
	}
}

// act is a method of a handle that returns nothing.
func act[T any](do func(T, context.Context) error) func(context.Context, *call, T) (result, error) {
	return func(ctx context.Context, _ *call, handle T) (result, error) { return nil, do(handle, ctx) }
}

func closing[T io.Closer](_ context.Context, _ *call, handle T) (result, error) {
	return nil, handle.Close()
}

// stats reports what is left: work that has not ended.
func stats(_ context.Context, c *call) (result, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := fields(fitz.ClientStats{})
	for _, h := range c.handles {
		x, ok := h.(*fitz.Client)
		if !ok {
			continue
		}
		for name, n := range fields(x.Stats()) {
			switch n := n.(type) {
			case int:
				out[name] = out[name].(int) + n
			case uint64:
				out[name] = out[name].(uint64) + n
			}
		}
	}
	out["commands"], out["timers"] = len(c.calls)-1, c.time.clock().Pending()
	out["tasks"] = max(0, runtime.NumGoroutine()-c.started-len(c.calls))
	return out, nil
}

var wordEnd = regexp.MustCompile(`([a-z])([A-Z])`)

// fields are the fields of a struct by the names that the specification has for them.
func fields(of any) result {
	out, value := result{}, reflect.ValueOf(of)
	for i := range value.NumField() {
		name := wordEnd.ReplaceAllString(value.Type().Field(i).Name, "${1}_$2")
		out[strings.ToLower(name)] = value.Field(i).Interface()
	}
	return out
}

// connect opens a client. Its states are reported from then on.
func connect(ctx context.Context, c *call) (result, error) {
	a := &c.Args
	options := append(c.time.options(),
		fitz.WithLogger(slog.New(slog.NewTextHandler(c.log, &slog.HandlerOptions{Level: slog.LevelWarn}))),
		fitz.WithLimits(fitz.Limits{
			ConnectTimeout: a.ConnectTimeoutMs.duration(), RequestTimeout: a.RequestTimeoutMs.duration(),
			CloseTimeout: a.CloseTimeoutMs.duration(),
			InFlight:     a.InFlight, Queue: a.Queue.limit, QueueBytes: a.QueueBytes, MaxFrame: a.MaxFrame,
			StatusEvents: a.StatusEvents, BodyMax: a.BodyMax, Transfers: a.Transfers,
		}))
	given := func(is bool, option func() fitz.Option) {
		if is {
			options = append(options, option())
		}
	}
	given(a.OwnerID != nil, func() fitz.Option { return fitz.WithOwnerID(*a.OwnerID) })
	given(a.WaitForBroker, fitz.WithWaitForBroker)
	given(a.Token != nil, func() fitz.Option { return fitz.WithToken(*a.Token) })
	given(len(a.Tokens) > 0, func() fitz.Option { return fitz.WithTokenSource(tokens(a.Tokens)) })
	given(a.TokenFile != "", func() fitz.Option { return fitz.WithTokenFile(a.TokenFile) })
	given(a.CAFile != "", func() fitz.Option { return fitz.WithCAFile(a.CAFile) })
	given(a.ServerName != "", func() fitz.Option { return fitz.WithServerName(a.ServerName) })
	given(a.ClientCert+a.ClientKey != "",
		func() fitz.Option { return fitz.WithClientCertificate(a.ClientCert, a.ClientKey) })
	given(a.OpenTelemetry && c.recorder != nil, func() fitz.Option { return c.recorder.Instrument() })
	options = append(options, fitz.WithServiceName(a.ServiceName), fitz.WithHooks(c.hooks()))
	x, err := fitz.Connect(ctx, a.URL, options...)
	if err != nil {
		return nil, err
	}
	c.keep(x)
	c.group.Go(func() {
		for s := range x.StatusChanges(context.Background()) { // until the client ends
			c.emit(c.As, "client.state", connStatus(s))
		}
	})
	return connStatus(x.Status()), nil
}

// hooks returns the telemetry hooks that client.connect asks for.
func (c *call) hooks() (hooks fitz.Hooks) {
	if len(c.Args.Headers) > 0 {
		hooks.Inject = func(_ context.Context, headers map[string]string) { maps.Copy(headers, c.Args.Headers) }
	}
	if c.Args.Events {
		hooks.Event = func(e fitz.Event) {
			if strings.HasPrefix(e.Name, "fitz.queue.") || strings.HasPrefix(e.Name, "fitz.outbox.") ||
				strings.HasPrefix(e.Name, "fitz.kv.") {
				c.emit(c.As, "client.event", result{"name": e.Name, "count": e.Count})
			}
		}
	}
	return hooks
}

// tokens is a source of tokens: each question gets the next one, the last one again and again. An entry {error: text}
// is a source that fails.
func tokens(list []any) func(context.Context) (string, error) {
	var mu sync.Mutex
	return func(context.Context) (string, error) {
		mu.Lock()
		defer mu.Unlock()
		entry := list[0]
		if len(list) > 1 {
			list = list[1:]
		}
		if token, ok := entry.(string); ok {
			return token, nil
		}
		return "", fmt.Errorf("%v", entry)
	}
}

func connStatus(s fitz.ConnStatus) result {
	out := result{"state": s.State, "sessions": s.Sessions}
	if s.Missed > 0 {
		out["missed"] = s.Missed
	}
	if s.BrokerLifetime != "" {
		out["lifetime"] = s.BrokerLifetime
	}
	if s.Reason != nil {
		out["reason"] = fitz.CodeOf(s.Reason)
	}
	return out
}

// Leases.

func (a *args) terms() (route string, ttl time.Duration, o *fitz.AcquireOptions) {
	o = &fitz.AcquireOptions{Wait: a.wait(), ManualRenew: a.ManualRenew}
	if a.OwnerID != nil {
		o.OwnerID = *a.OwnerID
	}
	return a.Route, a.TTLMs.duration(), o
}

func acquire(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	route, ttl, o := c.Args.terms()
	l, err := x.Lease().Acquire(ctx, route, ttl, o)
	if err != nil {
		return nil, err
	}
	return c.keepBareLease(l), nil
}

func tryAcquire(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	route, ttl, o := c.Args.terms()
	l, ok, err := x.Lease().TryAcquire(ctx, route, ttl, o)
	if err != nil || !ok {
		return result{"acquired": false}, err
	}
	out := c.keepBareLease(l)
	out["acquired"] = true
	return out, nil
}

// keepBareLease is keepLease for a lease without a body. It releases the lease when a GOAWAY waits for that.
func (c *call) keepBareLease(l *fitz.Lease) result {
	c.group.Go(func() {
		<-l.Done()
		if errors.Is(l.Err(), fitz.ErrConnGoaway) {
			_ = l.Release(context.Background()) // a failure is an event
		}
	})
	return c.keepLease(l)
}

// keepLease keeps a lease and reports its loss.
func (c *call) keepLease(l *fitz.Lease) result {
	c.keepHeld(l, "lease.lost")
	return lease(l)
}

// held is a lease or a held key.
type held interface {
	Done() <-chan struct{}
	Err() error
	State() fitz.LeaseState
	Deadline() time.Time
}

// keepHeld keeps a handle, and reports its loss as an event.
func (c *call) keepHeld(h held, event string) {
	c.keep(h)
	c.group.Go(func() {
		<-h.Done()
		if err := h.Err(); !errors.Is(err, fitz.ErrReleased) {
			c.emit(c.As, event, describe(err))
		}
	})
}

func lease(l *fitz.Lease) result {
	return result{"route": l.Route(), "owner_id": l.OwnerID(), "fencing_token": l.FencingToken(),
		"lifetime": l.BrokerLifetime()}
}

func leaseStatus(_ context.Context, c *call, l *fitz.Lease) (result, error) {
	return c.withState(lease(l), l), nil
}

// withState adds the state of a handle to a result.
func (c *call) withState(out result, l held) result {
	state := l.State()
	out["state"] = state
	switch state {
	case fitz.LeaseStateHeld:
		out["deadline_ms"] = l.Deadline().Sub(c.time.wall()).Milliseconds()
	case fitz.LeaseStateLost:
		out["why"] = describe(l.Err())
	}
	return out
}

func query(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	info, err := x.Lease().Query(ctx, c.Args.Route)
	out := result{"held": info.Held, "pending_waiters": info.PendingWaiters}
	if info.Held {
		out["owner_id"], out["ttl_remaining_ms"] = info.OwnerID, info.TTLRemaining.Milliseconds()
	}
	return out, err
}

// runScoped runs the scoped form with a body that does nothing. It ends when lease.finish asks for it, or with its
// context when it heeds that.
func runScoped(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	route, ttl, o := c.Args.terms()
	return nil, x.Lease().Run(ctx, route, ttl, o, func(ctx context.Context, l *fitz.Lease) error {
		if !c.Args.Heed {
			ctx = c.context
		}
		return c.body(ctx, "lease.body", c.keepLease(l))
	})
}

// body reports that a body has begun, and waits until the runner finishes it or ctx ends.
func (c *call) body(ctx context.Context, event string, fields result) error {
	end := make(chan error, 1)
	c.mu.Lock()
	c.bodies[c.As] = end
	c.mu.Unlock()
	c.emit(c.As, event, fields)
	select {
	case err := <-end:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func finishScoped(_ context.Context, c *call) (result, error) {
	c.mu.Lock()
	end := c.bodies[c.Of]
	delete(c.bodies, c.Of)
	c.mu.Unlock()
	if end == nil {
		return nil, mistake("no body runs: %q", c.Of)
	}
	var err error
	if c.Args.Fail != "" {
		err = errors.New(c.Args.Fail)
	}
	end <- err
	return nil, nil
}
