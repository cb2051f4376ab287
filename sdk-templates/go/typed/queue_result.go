package typed

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// ResultHandler is a Handler that returns the job's result.
//
// If the result does not encode or exceeds 16 MiB (queue_value_bytes_max), the job becomes a dead letter, because a
// retry would only repeat its effects. If the handler has settled the message itself, what it returns is not stored:
// call ResultQueue.SetResult before the message's Commit or Complete.
type ResultHandler[T, R any] func(ctx context.Context, job T, message *fitz.QueueMessage) (R, error)

// ResultQueue is a queue of jobs of the type T that have a result of the type R. A job that it sends is kept
// for a day after it has finished (fitz.DefaultResultKeep), unless the job or the queue's policy has KeepFinished. For
// the same with a job that goes through Encode, set its DefaultKeepFinished.
type ResultQueue[T, R any] struct {
	sender[T]
	results Codec[R]
}

// NewResultQueue returns a handle for a queue such as queue://acme/shop/orders.
func NewResultQueue[T, R any](client *fitz.Client, route string) *ResultQueue[T, R] {
	return &ResultQueue[T, R]{sender[T]{newHandle[T](client, route), fitz.DefaultResultKeep}, JSON[R]{}}
}

// WithCodecs returns a copy of the handle that uses other codecs. A result that encodes to no bytes counts as none.
func (q *ResultQueue[T, R]) WithCodecs(jobs Codec[T], results Codec[R]) *ResultQueue[T, R] {
	return &ResultQueue[T, R]{sender[T]{q.with(jobs), q.keep}, results}
}

// WithRejectUndecodable returns a copy of the handle whose consumers make a dead letter of a job that does not decode
// at once, instead of leaving it to a newer worker.
func (q *ResultQueue[T, R]) WithRejectUndecodable() *ResultQueue[T, R] {
	rejecting := *q
	rejecting.rejectsUndecodable = true
	return &rejecting
}

// WithConsumerCheck is Queue.WithConsumerCheck for jobs that have a result.
func (q *ResultQueue[T, R]) WithConsumerCheck() *ResultQueue[T, R] {
	checking := *q
	checking.checksConsumer = true
	return &checking
}

// Consume starts a consumer, as fitz.QueueClient.Consume does.
func (q *ResultQueue[T, R]) Consume(
	ctx context.Context, handler ResultHandler[T, R], o *fitz.ConsumeOptions,
) (*fitz.QueueConsumer, error) {
	return q.consume(ctx, q.storingResult(handler), o)
}

// storingResult returns a handler that stores what the given one returns. It keeps nil, which Consume rejects.
func (q *ResultQueue[T, R]) storingResult(handler ResultHandler[T, R]) Handler[T] {
	if handler == nil {
		return nil
	}
	return func(ctx context.Context, job T, m *fitz.QueueMessage) error {
		result, err := handler(ctx, job, m)
		if err != nil {
			return err
		}
		err = q.SetResult(m, result)
		// A cancelled handler may have returned early with a placeholder, so the consumer redelivers its job.
		invalid, ok := errors.AsType[*fitz.Error](err)
		if ok && invalid.Code == fitz.CodePayloadInvalid && ctx.Err() == nil {
			return reject(ctx, m, invalid)
		}
		if errors.Is(err, fitz.ErrHandleStale) { // the handler has settled the message
			return nil
		}
		return err
	}
}

// SetResult sets the result that the message's Commit or Complete stores. A result that is too large fails with
// payload.invalid.
func (q *ResultQueue[T, R]) SetResult(message *fitz.QueueMessage, result R) error {
	about := subject{fitz.OpQueueProcess, message.Route, "result"}
	body, err := encode(q.results, result, about)
	if err != nil {
		return err
	}
	err = message.SetResult(body)
	if tooLarge, ok := errors.AsType[*fitz.Error](err); ok && tooLarge.Code == fitz.CodeConfigInvalid {
		return about.invalid(errors.New(tooLarge.Text))
	}
	return err
}

// JobRecord is a job's record with its decoded result.
type JobRecord[R any] struct {
	// Result is nil unless the job was completed with a result.
	Result *R
	fitz.QueueJobRecord
}

// Get returns a job's record. If the result does not decode, it returns the rest of the record with the error. A
// result that the broker could not keep fails with queue.result_dropped.
func (q *ResultQueue[T, R]) Get(ctx context.Context, id uint64, o *fitz.QueueGetOptions) (JobRecord[R], error) {
	record, err := q.client.Queue().Get(ctx, q.route, id, o)
	if err != nil {
		return JobRecord[R]{}, err
	}
	return q.withResult(fitz.OpQueueGet, record)
}

// GetUnique is Get for the job that fitz.QueueClient.GetUnique finds by its unique key.
func (q *ResultQueue[T, R]) GetUnique(
	ctx context.Context, unique string, o *fitz.QueueGetUniqueOptions,
) (JobRecord[R], error) {
	record, err := q.client.Queue().GetUnique(ctx, q.route, unique, o)
	if err != nil {
		return JobRecord[R]{}, err
	}
	return q.withResult(fitz.OpQueueGetUnique, record)
}

// Wait is Get once the job has finished, or when the wait is over. Check the record's State.
func (q *ResultQueue[T, R]) Wait(
	ctx context.Context, id uint64, wait time.Duration, o *fitz.QueueWaitOptions,
) (JobRecord[R], error) {
	record, err := q.client.Queue().Wait(ctx, q.route, id, wait, o)
	if err != nil {
		return JobRecord[R]{}, err
	}
	return q.withResult(fitz.OpQueueWait, record)
}

func (q *ResultQueue[T, R]) withResult(op string, record fitz.QueueJobRecord) (JobRecord[R], error) {
	result, err := q.decodeResult(record.State, record.Result, subject{op, q.route, fmt.Sprint("result of job ", record.ID)})
	return JobRecord[R]{result, record}, err
}

// decodeResult returns nil unless a job was completed with a result.
func (q *ResultQueue[T, R]) decodeResult(state fitz.QueueJobState, body []byte, about subject) (*R, error) {
	if state != fitz.QueueJobStateCompleted || len(body) == 0 {
		return nil, nil
	}
	result, err := decode(q.results, body, about)
	if err != nil {
		return nil, err
	}
	return &result, nil
}
