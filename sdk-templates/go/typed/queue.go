package typed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

// Handler is fitz.QueueHandler with the decoded job.
//
// A job that does not decode never reaches the handler. It is logged and retried like a handler's failure, with a
// reason that names the field, so that a newer worker can take it. Without a limit of attempts it becomes a dead letter
// after an hour of that (queue_undecodable_ms).
type Handler[T any] func(ctx context.Context, job T, message *fitz.QueueMessage) error

// Queue is a queue of jobs of the type T. For jobs that have a result, use ResultQueue.
type Queue[T any] struct{ sender[T] }

// NewQueue returns a handle for a queue such as queue://acme/shop/orders.
func NewQueue[T any](client *fitz.Client, route string) *Queue[T] {
	return &Queue[T]{sender[T]{handle: newHandle[T](client, route)}}
}

// WithCodec returns a copy of the handle that uses another codec.
func (q *Queue[T]) WithCodec(codec Codec[T]) *Queue[T] {
	return &Queue[T]{sender[T]{handle: q.with(codec)}}
}

// WithRejectUndecodable returns a copy of the handle whose consumers make a dead letter of a job that does not decode
// at once, instead of leaving it to a newer worker.
func (q *Queue[T]) WithRejectUndecodable() *Queue[T] {
	rejecting := *q
	rejecting.rejectsUndecodable = true
	return &rejecting
}

// WithConsumerCheck returns a copy of the handle for a queue that a stream consumer feeds. While that consumer does not
// exist, the handle's workers log a warning every 30 seconds (stream_consumer_check_interval). The check needs read
// access to the queue. The generated handles of a contract's consumers have it.
func (q *Queue[T]) WithConsumerCheck() *Queue[T] {
	checking := *q
	checking.checksConsumer = true
	return &checking
}

// Consume starts a consumer, as fitz.QueueClient.Consume does.
func (q *Queue[T]) Consume(
	ctx context.Context, handler Handler[T], o *fitz.ConsumeOptions,
) (*fitz.QueueConsumer, error) {
	return q.consume(ctx, handler, o)
}

// consume starts a worker of the handle's queue.
func (h handle[T]) consume(ctx context.Context, handler Handler[T], o *fitz.ConsumeOptions) (*fitz.QueueConsumer, error) {
	if h.checksConsumer {
		ctx = sdk.WithConsumerCheck(ctx)
	}
	return h.client.Queue().Consume(sdk.WithBodyEncoder(ctx, h.encodeRestart), h.route, handler.untyped(h), o)
}

// encodeRestart returns the body with which a flow of the handle's queue restarts.
func (h handle[T]) encodeRestart(value any) ([]byte, error) {
	job, ok := value.(T)
	if !ok && value != any(job) { // nil is the zero value of an interface
		return nil, fmt.Errorf("the queue's jobs have the type %v, not %T", reflect.TypeFor[T](), value)
	}
	return h.codec.Encode(job)
}

// Get returns a job's record.
func (q *Queue[T]) Get(ctx context.Context, id uint64, o *fitz.QueueGetOptions) (fitz.QueueJobRecord, error) {
	return q.client.Queue().Get(ctx, q.route, id, o)
}

// GetUnique is Get for the job that fitz.QueueClient.GetUnique finds by its unique key.
func (q *Queue[T]) GetUnique(
	ctx context.Context, unique string, o *fitz.QueueGetUniqueOptions,
) (fitz.QueueJobRecord, error) {
	return q.client.Queue().GetUnique(ctx, q.route, unique, o)
}

// Wait returns a job's record once the job has finished, or when the wait is over. A job that finished long before the
// call is unknown, unless it has a result or KeepFinished.
func (q *Queue[T]) Wait(
	ctx context.Context, id uint64, wait time.Duration, o *fitz.QueueWaitOptions,
) (fitz.QueueJobRecord, error) {
	return q.client.Queue().Wait(ctx, q.route, id, wait, o)
}

// untyped returns the handler that decodes for h. It keeps nil, which Consume rejects.
func (h Handler[T]) untyped(of handle[T]) fitz.QueueHandler {
	if h == nil {
		return nil
	}
	return func(ctx context.Context, m *fitz.QueueMessage) error {
		job, err := of.codec.Decode(m.Body)
		if err == nil {
			return h(ctx, job, m)
		}
		cause := subject{op: fitz.OpQueueProcess, route: m.Route}.invalid(err)
		if of.rejectsUndecodable {
			return reject(ctx, m, cause)
		}
		ctx = sdk.WithFailure(ctx, cause)
		return errors.Join(cause, m.Retry(ctx, reasonOf(cause), &fitz.RetryOptions{Undecodable: true}))
	}
}

// reject makes a job a dead letter. The handler returns the error, which the consumer logs without a second outcome.
func reject(ctx context.Context, m *fitz.QueueMessage, cause *fitz.Error) error {
	return errors.Join(cause, m.Reject(sdk.WithFailure(ctx, cause), reasonOf(cause)))
}

func reasonOf(cause *fitz.Error) string { return string(cause.Code) + ": " + cause.Text }

// sender is the part of a queue's handle that sends.
type sender[T any] struct {
	handle[T]
	keep time.Duration // the DefaultKeepFinished of a job without one, or 0
}

// keepByDefault gives a job the handle's default for keeping its record, unless its own options have a time.
func (s sender[T]) keepByDefault(own *time.Duration, byDefault *time.Duration) {
	if own == nil {
		*byDefault = cmp.Or(*byDefault, s.keep)
	}
}

// Encode returns the body of a job, for a commit or an outbox.
func (s sender[T]) Encode(job T) ([]byte, error) {
	return encode(s.codec, job, subject{op: fitz.OpQueueSend, route: s.route})
}

// Send stores a job, and returns its ID once it is durable.
func (s sender[T]) Send(ctx context.Context, job T, o *fitz.SendOptions) (uint64, error) {
	body, err := s.Encode(job)
	if err != nil {
		return 0, err
	}
	options := *cmp.Or(o, &fitz.SendOptions{})
	s.keepByDefault(options.KeepFinished, &options.DefaultKeepFinished)
	return s.client.Queue().Send(ctx, s.route, body, &options)
}

// Submit is Send with the reply of fitz.QueueClient.Submit, which says whether the job was stored.
func (s sender[T]) Submit(ctx context.Context, job T, o *fitz.QueueSubmitOptions) (fitz.QueueSubmission, error) {
	body, err := encode(s.codec, job, subject{op: fitz.OpQueueSubmit, route: s.route})
	if err != nil {
		return fitz.QueueSubmission{}, err
	}
	options := *cmp.Or(o, &fitz.QueueSubmitOptions{})
	s.keepByDefault(options.KeepFinished, &options.DefaultKeepFinished)
	return s.client.Queue().Submit(ctx, s.route, body, &options)
}

// SendMany stores jobs, all or none, and returns once they are durable.
func (s sender[T]) SendMany(ctx context.Context, jobs []T, o *fitz.SendManyOptions) (fitz.QueueReceipt, error) {
	entries := make([]QueueEntry[T], len(jobs))
	for i, job := range jobs {
		entries[i].Value = job
	}
	return s.SendEntries(ctx, entries, o)
}

// QueueEntry is a job with its own options. Its Body must be empty.
type QueueEntry[T any] struct {
	Value T
	fitz.QueueEntry
}

// SendEntries is SendMany for jobs that have options, such as a group or a delay.
func (s sender[T]) SendEntries(
	ctx context.Context, entries []QueueEntry[T], o *fitz.SendManyOptions,
) (_ fitz.QueueReceipt, err error) {
	encoded := make([]fitz.QueueEntry, len(entries))
	for i, entry := range entries {
		if entry.Body, err = s.encodeEntry(fitz.OpQueueSendMany, i, entry.Value, entry.Body); err != nil {
			return fitz.QueueReceipt{}, err
		}
		s.keepByDefault(entry.KeepFinished, &entry.DefaultKeepFinished)
		encoded[i] = entry.QueueEntry
	}
	return s.client.Queue().SendMany(ctx, s.route, encoded, o)
}

// Cancel cancels a job, as fitz.QueueClient.Cancel does. With the option Graceful, its flow cleans up first.
func (s sender[T]) Cancel(ctx context.Context, id uint64, o *fitz.QueueCancelOptions) error {
	return s.client.Queue().Cancel(ctx, s.route, id, o)
}

// RetryDead requeues a dead letter, as fitz.QueueClient.RetryDead does.
func (s sender[T]) RetryDead(ctx context.Context, id uint64, o *fitz.QueueRetryDeadOptions) error {
	return s.client.Queue().RetryDead(ctx, s.route, id, o)
}

// DropDead removes a dead letter, as fitz.QueueClient.DropDead does.
func (s sender[T]) DropDead(ctx context.Context, id uint64, o *fitz.QueueDropDeadOptions) error {
	return s.client.Queue().DropDead(ctx, s.route, id, o)
}
