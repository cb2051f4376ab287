package fitzwatermill

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"sync"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

var (
	errNacked     = errors.New("the Watermill handler sent a Nack")
	errUnreadable = errors.New("unreadable Watermill message") // no retry can help
)

// definition returns the options that define the group's consumer.
func (s *subscription) definition() fitz.StreamCreateConsumerOptions {
	var o fitz.StreamCreateConsumerOptions
	if s.config.Unordered {
		o.Order = fitz.StreamConsumerOrderNone
	}
	if s.config.FromEnd {
		o.Start = fitz.StreamConsumerStartEnd
	}
	return o
}

// joinGroup starts to consume the group's queue. The result waits until ctx is cancelled or the consumer fails.
func (s *subscription) joinGroup(ctx context.Context) (run func() error, err error) {
	d, session := s.definition(), s.client.Status().Sessions
	joined, err := s.client.Stream().Locate(ctx, s.stream, nil)
	if err != nil {
		return nil, err
	}
	handle := func(held context.Context, job *fitz.QueueMessage) error { return s.handle(ctx, held, job) }
	consumer, err := s.client.Stream().Consume(ctx, s.stream, s.queue, handle,
		&fitz.StreamConsumeOptions{Order: d.Order, Start: d.Start, Concurrency: s.config.Concurrency})
	if err != nil {
		return nil, err
	}
	return func() error {
		watching, stop := context.WithCancel(ctx)
		var watcher sync.WaitGroup
		watcher.Go(func() { s.keepConsumer(watching, session, joined) })
		_ = consumer.Wait(ctx) // Drain returns the consumer's error too
		stop()
		watcher.Wait()
		return consumer.Drain(context.WithoutCancel(ctx)) // CloseTimeout limits the handlers
	}, nil
}

// keepConsumer creates the consumer again in each later session. A broker that has lost its data, as one with memory
// storage does in a restart, would otherwise leave the subscription idle without an error.
func (s *subscription) keepConsumer(ctx context.Context, session uint64, joined fitz.StreamLocation) {
	for status := range s.client.StatusChanges(ctx) {
		if status.Sessions <= session {
			continue
		}
		session = status.Sessions
		if err := s.recreateConsumer(ctx, joined); err != nil && ctx.Err() == nil && !errors.Is(err, fitz.ErrConnClosed) {
			s.log.Error("Cannot confirm that the group's consumer exists after a reconnect", err, nil)
		}
	}
}

// recreateConsumer creates the consumer unless it exists. If the broker's data was replaced after the subscription
// began, FromEnd would skip the messages of publishers that have reconnected first, so it starts with the oldest.
func (s *subscription) recreateConsumer(ctx context.Context, joined fitz.StreamLocation) error {
	now, err := s.client.Stream().Locate(ctx, s.stream, nil)
	if err != nil {
		return err
	}
	d := s.definition()
	if now.DataID != joined.DataID {
		d.Start = fitz.StreamConsumerStartFirst
	}
	return s.client.Stream().CreateConsumer(ctx, s.queue, s.stream, &d)
}

// handle delivers a job and settles it. subscribed is the subscription's context, and held is the job's.
func (s *subscription) handle(subscribed, held context.Context, job *fitz.QueueMessage) error {
	settling := context.WithoutCancel(held)
	ctx, cancel := context.WithCancel(jobContext{subscribed, settling})
	defer cancel()
	defer context.AfterFunc(held, cancel)()

	m, err := s.messageOf(held, job)
	if errors.Is(err, errUnreadable) {
		return errors.Join(err, job.Reject(settling, err.Error()))
	}
	if err != nil {
		return err
	}
	switch s.deliver(ctx, m) {
	case acked:
		return job.Complete(settling)
	case nacked:
		return errors.Join(errNacked, job.Retry(settling, errNacked.Error(), &fitz.RetryOptions{Delay: s.config.NackDelay}))
	}
	if err := held.Err(); err != nil {
		return err // the SDK releases the job
	}
	return job.Snooze(settling, 0) // which uses no attempt
}

// jobContext is a subscription's context with a job's values, such as its span, on top.
type jobContext struct {
	context.Context
	job context.Context
}

// Value implements context.Context.
func (c jobContext) Value(key any) any {
	if value := c.job.Value(key); value != nil {
		return value
	}
	return c.Context.Value(key)
}

// messageOf returns the message of a job. Only a job with more than 2 KiB of overflow needs a request.
func (s *subscription) messageOf(ctx context.Context, job *fitz.QueueMessage) (*message.Message, error) {
	record := fitz.StreamRecord{Route: job.Headers[streamHeader], Body: job.Body, Headers: job.Headers}
	var err error
	if record.Offset, err = strconv.ParseUint(job.Headers[offsetHeader], 10, 64); err != nil {
		record.Route, record.Offset = job.Route, job.ID // it was sent straight to the queue
	}
	switch {
	case job.Headers[overflowHeader] == "":
	case job.Headers[metadataSizeHeader] != "":
		if record.Metadata, err = s.readOverflow(ctx, record); err != nil {
			return nil, err
		}
	default:
		if record.Metadata, err = base64.StdEncoding.DecodeString(job.Headers[metadataHeader]); err != nil {
			return nil, fmt.Errorf("%w: header %s: %w", errUnreadable, metadataHeader, err)
		}
	}
	return decode(record)
}

// readOverflow reads the metadata of a job's record from its stream.
func (s *subscription) readOverflow(ctx context.Context, job fitz.StreamRecord) ([]byte, error) {
	options := &fitz.ReadOptions{From: job.Offset, PageSize: 1, FailOnRemoved: true}
	for record, err := range s.client.Stream().Read(job.Route, options).All(ctx) {
		if errors.Is(err, fitz.ErrStreamRecordsRemoved) || errors.Is(err, fitz.ErrStreamLogReplaced) {
			break
		}
		if err != nil {
			return nil, err
		}
		if record.Offset == job.Offset && record.Headers[uuidHeader] == job.Headers[uuidHeader] {
			return record.Metadata, nil
		}
		break
	}
	return nil, fmt.Errorf("%w: offset %d of %s, which held its metadata, was removed", errUnreadable, job.Offset, job.Route)
}
