package stream

import (
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// checkHeaders returns why a record cannot have these headers, or nil (S-81). The codec has checked
// their number and size.
func checkHeaders(headers []wire.StreamHeader) *domain.Rejection {
	if err := domain.CheckHeaderNames(headers); err != nil {
		return &domain.Rejection{Code: wire.CodeStreamInvalidSelector, Text: err.Error()}
	}
	return nil
}

// appendHeaders appends the headers of a whole record to a list. Their strings alias the record.
func (r record) appendHeaders(list []wire.StreamHeader) []wire.StreamHeader {
	for rest := r.storedHeaders(); len(rest) > 0; {
		var name, value []byte
		name, value, rest, _ = domain.CutHeader(rest)
		list = append(list, wire.StreamHeader{Key: codec.Alias(name), Value: codec.Alias(value)})
	}
	return list
}

// validHeaders reports whether a reply could carry the stored headers.
func validHeaders(stored []byte) bool {
	for n, rest := 0, stored; len(rest) > 0; n++ {
		name, value, next, ok := domain.CutHeader(rest)
		if !ok || n == bounds.StreamHeadersMax || len(name) == 0 || len(name) > bounds.QueueHeaderNameBytesMax ||
			!utf8.Valid(name) || !utf8.Valid(value) {
			return false
		}
		rest = next
	}
	return len(stored) > 0 && len(stored) <= bounds.StreamHeadersBytesMax
}
