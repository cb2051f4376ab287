package fitz

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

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
	options := o.toConsumeOptions()
	options.Attachments = true
	k, err := serviceOf[*QueueClient](s.engine).newConsumer(ctx, queue, handler, options)
	if err != nil {
		return nil, err
	}
	create, watch := o.toStreamCreateConsumerOptions(), o.toStreamWatchConsumerOptions()
	if watch.Receipt, err = s.ensureConsumer(ctx, queue, selector, create, watch); err != nil {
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
	ctx context.Context, queue, selector string, create *StreamCreateConsumerOptions, watch *StreamWatchConsumerOptions,
) (receipt []byte, err error) {
	c := s.engine
	until := c.clock.Now() + c.options.limits.RequestTimeout
	for attempt := 0; ; attempt++ {
		err = s.CreateConsumer(ctx, queue, selector, create)
		if err == nil {
			receipt, err = s.WatchConsumer(ctx, queue, selector, 0, watch)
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
