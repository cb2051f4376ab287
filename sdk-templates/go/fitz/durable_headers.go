package fitz

import (
	"maps"
	"slices"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Headers is the type of SendOptions.Headers and CallOptions.Headers. Write &Headers{"name": "value"}.
type Headers map[string]string

// header is one header. Every domain has its own wire type of this shape.
type header = struct{ Key, Value string }

// listHeaders returns the two fields of a request that hold its headers, which are sorted by name.
func listHeaders[H ~header](headers map[string]string) (list []H, present bool) {
	if len(headers) == 0 {
		return nil, false
	}
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		list = append(list, H{name, headers[name]})
	}
	return list, true
}

// mapHeaders returns received headers by name, or nil if there are none.
func mapHeaders[H ~header](list []H) map[string]string {
	if len(list) == 0 {
		return nil
	}
	return decodePairs(list, func(h H) (string, string) { return header(h).Key, header(h).Value })
}

// headersSize returns at least the bytes that headers add to a request.
func headersSize[H ~header](list []H) int {
	if len(list) == 0 {
		return 0
	}
	const framing = 3 + 4 // the flags of the trailing fields, and the count
	size := framing
	for _, h := range list {
		size += wire.StreamHeaderMinSize + len(header(h).Key) + len(header(h).Value)
	}
	return size
}

// checkRecordHeaders reports headers that exceed the limits of a stream's record.
func checkRecordHeaders[H ~header](list []H) error {
	if len(list) == 0 {
		return nil
	}
	headers := sdk.Convert(list, func(h H) wire.StreamHeader { return wire.StreamHeader(header(h)) })
	_, err := (&wire.StreamAppendRequest{Headers: headers, HasHeaders: true}).AppendValue(nil)
	return err
}

// recordBodyMax returns the size up to which the body of a record without headers travels inside its request.
func recordBodyMax(route string, metadata []byte, typ string) int {
	const optionalLengths = 4 + 4 // of the metadata and the type in an APPEND
	room := bounds.RecordValueMax - wire.StreamAppendRequestMinSize - optionalLengths - len(typ)
	return min(bounds.StreamRecordBytesMax-len(route), room) - len(metadata)
}
