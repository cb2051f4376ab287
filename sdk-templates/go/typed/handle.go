package typed

import (
	"errors"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// Codec turns values into bodies and back. It is called from several goroutines at once. Its errors should name the
// field, and not quote the value, because they reach logs and dead letters.
type Codec[T any] interface {
	Encode(value T) ([]byte, error)
	Decode(body []byte) (T, error)
}

// handle is what all handles have.
type handle[T any] struct {
	client *fitz.Client
	route  string
	codec  Codec[T]

	rejectsUndecodable bool // a job that does not decode becomes a dead letter at once
	checksConsumer     bool // its workers report if no stream consumer feeds the queue
}

func newHandle[T any](client *fitz.Client, route string) handle[T] {
	return handle[T]{client: client, route: route, codec: JSON[T]{}}
}

// Route returns the route or selector that the handle was made with.
func (h handle[T]) Route() string { return h.route }

func (h handle[T]) with(codec Codec[T]) handle[T] {
	h.codec = codec
	return h
}

// subject says what an error is about.
type subject struct {
	op, route string
	item      string // such as "offset 7"; empty if the route says enough
}

// invalid returns payload.invalid because of err.
func (s subject) invalid(err error) *fitz.Error {
	text := err.Error()
	if s.item != "" {
		text = s.item + ": " + text
	}
	return &fitz.Error{
		Code: fitz.CodePayloadInvalid, Retry: fitz.RetryNever, Op: s.op, Route: s.route, Text: text, Err: err,
	}
}

func encode[T any](codec Codec[T], value T, about subject) ([]byte, error) {
	body, err := codec.Encode(value)
	if err != nil {
		return nil, about.invalid(err)
	}
	return body, nil
}

// decode returns the zero value with an error, never a value that is partly filled.
func decode[T any](codec Codec[T], body []byte, about subject) (none T, _ error) {
	value, err := codec.Decode(body)
	if err != nil {
		return none, about.invalid(err)
	}
	return value, nil
}

var errOwnBody = errors.New("set Value, not Body")

// encodeEntry encodes the value of a batch's entry. own is the entry's untyped body, which must be empty.
func (h handle[T]) encodeEntry(op string, index int, value T, own []byte) ([]byte, error) {
	about := subject{op, h.route, fmt.Sprint("entry ", index)}
	if len(own) > 0 {
		return nil, about.invalid(errOwnBody)
	}
	return encode(h.codec, value, about)
}
