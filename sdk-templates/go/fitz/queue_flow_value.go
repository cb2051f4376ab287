package fitz

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"unicode/utf8"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/strictjson"
)

// Codec turns the values of a flow into bytes and back. Every typed.Codec is one.
type Codec[T any] interface {
	Encode(value T) ([]byte, error)
	Decode(body []byte) (T, error)
}

var errUntypedBytes = errors.New("JSON has no bytes: declare the function's value as []byte")

// flowCodec is the default codec of a flow's values. An empty struct stands for no value.
type flowCodec[T any] struct{}

func (flowCodec[T]) Encode(value T) ([]byte, error) {
	switch typed := any(&value).(type) {
	case *struct{}:
		return nil, nil
	case *[]byte:
		return *typed, nil
	}
	if _, isBytes := any(value).([]byte); isBytes {
		return nil, errUntypedBytes
	}
	return strictjson.Encode(value)
}

func (flowCodec[T]) Decode(body []byte) (value T, err error) {
	switch typed := any(&value).(type) {
	case *struct{}:
		return value, nil
	case *[]byte:
		*typed = body
		return value, nil
	}
	switch kind := reflect.TypeFor[T]().Kind(); {
	case len(body) == 0 && kind != reflect.String:
		body = []byte("null")
	case (kind == reflect.String || kind == reflect.Interface) && utf8.Valid(body) && !json.Valid(body):
		if body, err = strictjson.Encode(string(body)); err != nil {
			return value, err
		}
	}
	return strictjson.Decode[T](body)
}

// decodeStep returns a step's stored value, or ends the scope with payload.invalid.
func decodeStep[T any](f *Flow, step string, codec Codec[T], stored []byte) (none T, _ error) {
	value, err := codec.Decode(stored)
	if err != nil {
		return none, f.failToDecode(step, err)
	}
	return value, nil
}

func (f *Flow) failToDecode(step string, err error) error {
	invalid := local(sdk.CodePayloadInvalid, fmt.Sprintf("step %q: %v", step, err), err)
	return f.fail(step, in(sdk.OpQueueProcess, f.job.route, invalid))
}
