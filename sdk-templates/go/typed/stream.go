package typed

import (
	"context"
	"fmt"
	"iter"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// Stream is a log of records of the type T, or the logs that match a selector.
type Stream[T any] struct{ handle[T] }

// NewStream returns a handle for a log such as stream://acme/orders/17.
func NewStream[T any](client *fitz.Client, route string) *Stream[T] {
	return &Stream[T]{newHandle[T](client, route)}
}

// WithCodec returns a copy of the handle that uses another codec.
func (s *Stream[T]) WithCodec(codec Codec[T]) *Stream[T] { return &Stream[T]{s.with(codec)} }

// WithRejectUndecodable returns a copy of the handle whose consumers make a dead letter of a record that does not decode
// at once, instead of leaving it to a newer worker.
func (s *Stream[T]) WithRejectUndecodable() *Stream[T] {
	rejecting := *s
	rejecting.rejectsUndecodable = true
	return &rejecting
}

// Encode returns the body of a record, for a commit.
func (s *Stream[T]) Encode(value T) ([]byte, error) {
	return encode(s.codec, value, subject{op: fitz.OpStreamAppend, route: s.route})
}

// Append stores records at the end of the log, all or none, and returns the offset of the first.
func (s *Stream[T]) Append(ctx context.Context, o *fitz.WriteOptions, values ...T) (uint64, error) {
	entries := make([]StreamEntry[T], len(values))
	for i, value := range values {
		entries[i].Value = value
	}
	return s.AppendEntries(ctx, o, entries...)
}

// StreamEntry is a value with the other fields of its record. Its Body must be empty.
type StreamEntry[T any] struct {
	Value T
	fitz.StreamEntry
}

// AppendEntries is Append for records that have a type, headers or metadata.
func (s *Stream[T]) AppendEntries(
	ctx context.Context, o *fitz.WriteOptions, entries ...StreamEntry[T],
) (_ uint64, err error) {
	encoded := make([]fitz.StreamEntry, len(entries))
	for i, entry := range entries {
		if entry.Body, err = s.encodeEntry(fitz.OpStreamAppend, i, entry.Value, entry.Body); err != nil {
			return 0, err
		}
		encoded[i] = entry.StreamEntry
	}
	return s.client.Stream().Append(ctx, s.route, o, encoded...)
}

// Read returns a reader that ends after the last record.
func (s *Stream[T]) Read(o *fitz.ReadOptions) *StreamReader[T] {
	return &StreamReader[T]{s.client.Stream().Read(s.route, o), s.codec}
}

// Follow returns a reader that waits for further records.
func (s *Stream[T]) Follow(o *fitz.ReadOptions) *StreamReader[T] {
	return &StreamReader[T]{s.client.Stream().Follow(s.route, o), s.codec}
}

// Consume handles the records as jobs of a queue, as fitz.StreamClient.Consume does. A record that does not decode
// fails as Handler describes, and meanwhile delays the records that are ordered after it.
func (s *Stream[T]) Consume(
	ctx context.Context, queue string, handler Handler[T], o *fitz.StreamConsumeOptions,
) (*fitz.QueueConsumer, error) {
	return s.client.Stream().Consume(ctx, s.route, queue, handler.untyped(s.handle), o)
}

// StreamRecord is a record with its decoded body.
type StreamRecord[T any] struct {
	Value T
	fitz.StreamRecord
}

// StreamReader is a fitz.StreamReader that decodes.
type StreamReader[T any] struct {
	*fitz.StreamReader
	codec Codec[T]
}

// All yields the records from the position on. A record that does not decode is yielded without its Value and with
// payload.invalid, and the loop may continue. Any other error is yielded once, last.
func (r *StreamReader[T]) All(ctx context.Context) iter.Seq2[StreamRecord[T], error] {
	return func(yield func(StreamRecord[T], error) bool) {
		for raw, err := range r.StreamReader.All(ctx) {
			record := StreamRecord[T]{StreamRecord: raw}
			if err == nil {
				about := subject{fitz.OpStreamRead, raw.Route, fmt.Sprint("offset ", raw.Offset)}
				record.Value, err = decode(r.codec, raw.Body, about)
			}
			if !yield(record, err) {
				return
			}
		}
	}
}
