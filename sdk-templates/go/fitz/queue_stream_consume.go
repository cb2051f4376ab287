package fitz

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// StreamConsumeOptions are the options of StreamClient.Consume. Nil and zero fields mean the defaults.
type StreamConsumeOptions struct {
	// Order says whether the records of each stream are handled one at a time and in order, which is the default.
	Order StreamConsumerOrder
	// Start says whether a new consumer begins with the oldest record that is kept, which is the default, or after the
	// latest one. An existing consumer keeps its position.
	Start StreamConsumerStart
	// Since begins a new consumer with the first record that was stored at or after this time, instead of Start.
	Since time.Time
	// Types lets only records of these types make a job.
	Types []string
	// ExceptTypes lets no record of these types make a job.
	ExceptTypes []string
	// TypePrefix lets only records whose type starts with it make a job.
	TypePrefix string
	// Window is the number of unfinished jobs at which the consumer stops reading. The default is 10,000.
	Window uint32

	// Concurrency is how many handlers of this client run at a time, as in ConsumeOptions. The default is 1.
	Concurrency int
	// Prefetch is how many jobs are reserved ahead of a free slot, as in ConsumeOptions. The default is 0.
	Prefetch int
	// Reservation is for how long a job is reserved at a time, as in ConsumeOptions. The default is 30 s.
	Reservation time.Duration
	// Timeout is how long a handler may run, as in ConsumeOptions. The default is no limit.
	Timeout time.Duration
	// NoTraces sends only the message of a handler's error, as in ConsumeOptions.
	NoTraces bool
}

// Consume handles the records of the streams that match a selector, sharing them with every client that consumes the
// same queue. It creates the queue's consumer unless that exists, and then is QueueClient.Consume of that queue, with
// attachments. The consumer and its position stay in the broker when the result is closed.
//
// A job has its record's body, attachment and headers. The broker adds the headers fitz-stream (the route), fitz-offset,
// fitz-time and, if the record has them, fitz-type and fitz-metadata (in base64). Metadata above 2 KiB is replaced by
// fitz-metadata-size.
//
// If the broker's data is replaced, as by a restore, the consumer is created again. If it is deleted, the result stops
// with stream.consumer_not_found.
//
// In a rolling deploy, a replica may declare more types than the consumer has, which adds them. A job of a type
// that this replica does not declare never reaches its handler: it is retried, so that another can take it.
//
// It fails with stream.consumer_conflict if the consumer's selector, filter or order differs in any other way. For other
// options, call CreateConsumer and QueueClient.Consume.
func (s *StreamClient) Consume(
	ctx context.Context, selector, queue string, handler QueueHandler, o *StreamConsumeOptions,
) (*QueueConsumer, error) {
	o = cmp.Or(o, &StreamConsumeOptions{})
	if err := sdk.QueueEnqueueOperation.Check(queue); err != nil {
		return nil, in(sdk.OpStreamCreateConsumer, queue, invalid(err))
	}
	handler = onlyDeclared(slices.Clone(o.Types), handler)
	k, err := serviceOf[*QueueClient](s.engine).newConsumer(ctx, queue, handler, &ConsumeOptions{
		Concurrency: o.Concurrency, Prefetch: o.Prefetch, Reservation: o.Reservation, Timeout: o.Timeout, Attachments: true,
		NoTraces: o.NoTraces,
	})
	if err != nil {
		return nil, err
	}
	watch := &StreamWatchConsumerOptions{
		Order: o.Order, Start: o.Start, Since: o.Since, Window: o.Window,
		Types: slices.Clone(o.Types), ExceptTypes: slices.Clone(o.ExceptTypes), TypePrefix: o.TypePrefix,
	}
	if watch.Receipt, err = s.ensureConsumer(ctx, queue, selector, watch); err != nil {
		return nil, err
	}
	if _, err := k.start(ctx); err != nil {
		return nil, err
	}
	k.whileServing(func() { s.watch(k, selector, watch) })
	return k, nil
}

// onlyDeclared returns a handler that leaves jobs of other types to a replica that declares them (S-101). It keeps nil,
// which the consumer rejects.
func onlyDeclared(types []string, handler QueueHandler) QueueHandler {
	if len(types) == 0 || handler == nil {
		return handler
	}
	return func(ctx context.Context, m *QueueMessage) error {
		kind, typed := m.Headers["fitz-type"]
		if !typed || slices.Contains(types, kind) {
			return handler(ctx, m)
		}
		reason := `this worker does not declare the type "` + kind + `"`
		logged := in(sdk.OpQueueProcess, m.Route, local(sdk.CodePayloadInvalid, reason, nil))
		return errors.Join(logged, m.Retry(ctx, reason, &RetryOptions{Undecodable: true}))
	}
}

// ensureConsumer creates the consumer and returns its first receipt. It starts over after transient errors, and if the
// consumer is gone between the two requests, until the request timeout (S-95).
func (s *StreamClient) ensureConsumer(
	ctx context.Context, queue, selector string, o *StreamWatchConsumerOptions,
) (receipt []byte, err error) {
	c := s.engine
	until := c.clock.Now() + c.options.limits.RequestTimeout
	for attempt := 0; ; attempt++ {
		err = s.CreateConsumer(ctx, queue, selector, &StreamCreateConsumerOptions{
			Order: o.Order, Start: o.Start, Since: o.Since, Window: o.Window,
			Types: o.Types, ExceptTypes: o.ExceptTypes, TypePrefix: o.TypePrefix,
		})
		if err == nil {
			receipt, err = s.WatchConsumer(ctx, queue, selector, 0, o)
		}
		again := worthResending(err) || CodeOf(err) == sdk.CodeStreamConsumerNotFound
		if !again || c.clock.Now() >= until {
			return receipt, err
		}
		if err := c.pause(ctx, c.delay(sdk.DefaultRetryBackoff, attempt)); err != nil {
			return nil, in(sdk.OpStreamCreateConsumer, selector, err)
		}
	}
}
