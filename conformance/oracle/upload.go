package oracle

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// Items returns the items of a batch or commit: those of its list, or those of the file that it names as its upload (T-44).
func (s *Spec) Items(message string, request Value, file func(id []byte) []byte) ([]any, error) {
	m := s.named(message, Request)
	if m == nil {
		return nil, fmt.Errorf("%s is no request", message)
	}
	at := slices.IndexFunc(m.layout.fields, func(f *field) bool { return f.kind == listKind && f.presence == always })
	upload := slices.IndexFunc(m.layout.fields, func(f *field) bool { return f.format == "upload" })
	if at < 0 || upload < 0 {
		return nil, fmt.Errorf("%s has no list that can be uploaded", message)
	}
	list := m.layout.fields[at].name
	items, _ := request[list].([]any)
	id, uploaded := request[m.layout.fields[upload].name].([]byte)
	if !uploaded {
		return items, nil
	}
	if len(items) > 0 {
		return nil, fmt.Errorf("%s has both items and an upload", message)
	}
	const prefix = 4
	for rest := file(id); len(rest) > 0; {
		if len(rest) < prefix || int(binary.BigEndian.Uint32(rest)) > min(len(rest)-prefix, s.wire.recordMax) {
			return nil, fmt.Errorf("after %d items, the upload has a value that is cut off or exceeds a record", len(items))
		}
		end := prefix + int(binary.BigEndian.Uint32(rest))
		piece, mistake := s.Decode(Up, s.record(m.number, rest[prefix:end]))
		if mistake != nil && mistake.Class != BadRoute { // the broker ignores the route
			return nil, fmt.Errorf("after %d items, the upload has a malformed value: %w", len(items), mistake)
		}
		more, _ := piece.Value[list].([]any)
		items, rest = append(items, more...), rest[end:]
	}
	return items, nil
}
