package domain

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// header is a header of a message, record or call. Each domain has its own type for it.
type header interface {
	~struct{ Key, Value string }
}

// lengthBytes precede each name and value of a header, on the wire and in the store.
const lengthBytes = 4

// HeaderBytes returns the encoded size of headers, without their count.
func HeaderBytes[H header](headers []H) (n int) {
	for _, entry := range headers {
		h := wire.QueueHeader(entry)
		n += lengthBytes + len(h.Key) + lengthBytes + len(h.Value)
	}
	return n
}

// CheckHeaderNames returns an error if a name is empty or repeated.
func CheckHeaderNames[H header](headers []H) error {
	for i, entry := range headers {
		name := wire.QueueHeader(entry).Key
		if name == "" {
			return errors.New("a header name is empty")
		}
		if slices.ContainsFunc(headers[:i], func(earlier H) bool { return wire.QueueHeader(earlier).Key == name }) {
			return fmt.Errorf("the header name %q occurs twice", name)
		}
	}
	return nil
}

// AppendHeaders appends the stored form of headers, which has HeaderBytes bytes.
func AppendHeaders[H header](dst []byte, headers []H) []byte {
	for _, entry := range headers {
		h := wire.QueueHeader(entry)
		dst = append(binary.BigEndian.AppendUint32(dst, uint32(len(h.Key))), h.Key...)
		dst = append(binary.BigEndian.AppendUint32(dst, uint32(len(h.Value))), h.Value...)
	}
	return dst
}

// CutHeader returns the first of the stored headers, and the bytes after it.
func CutHeader(stored []byte) (name, value, rest []byte, ok bool) {
	if name, rest, ok = cutSized(stored); ok {
		value, rest, ok = cutSized(rest)
	}
	return name, value, rest, ok
}

func cutSized(stored []byte) (text, rest []byte, ok bool) {
	if len(stored) < lengthBytes {
		return nil, nil, false
	}
	n, rest := binary.BigEndian.Uint32(stored), stored[lengthBytes:]
	if uint64(n) > uint64(len(rest)) {
		return nil, nil, false
	}
	return rest[:n], rest[n:], true
}
