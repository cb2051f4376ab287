package endpoint

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"reflect"
	"unicode/utf8"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/httpshape"
)

// This file puts large bodies into a reply, for a request with the member inline.

// content is a large body as a JSON string, with the suffix of its member.
type content struct {
	suffix string
	quoted []byte
}

func contentOf(data []byte) content {
	if !utf8.Valid(data) {
		return content{httpshape.Base64Suffix, append(base64.StdEncoding.AppendEncode([]byte{'"'}, data), '"')}
	}
	var quoted bytes.Buffer
	encoder := json.NewEncoder(&quoted)
	encoder.SetEscapeHTML(false)     // otherwise each <, > and & takes six bytes of the reply's room
	_ = encoder.Encode(string(data)) // a string cannot fail
	return content{"", bytes.TrimSuffix(quoted.Bytes(), []byte("\n"))}
}

// readBodies returns, by item, the large bodies for which a reply of replyBytes has room within http_body_bytes_max.
func (x *exchange) readBodies(ctx context.Context, reply any, replyBytes int) (map[int]content, error) {
	contents := map[int]content{}
	room := x.Limits.HTTPBodyBytesMax - int64(replyBytes)
	for _, f := range filesOf(reflect.ValueOf(reply).Elem()) {
		size := int64(f.Size)
		if !f.IsBody || size > room {
			continue
		}
		if err := x.Reserve(size); err != nil {
			return nil, err
		}
		data, err := x.download(ctx, f)
		if p, ok := err.(*Problem); ok && p.Code == FromCode(wire.CodeAttachmentCorrupt, "").Code {
			continue // its URL reports that. Failing here would keep a worker from the jobs behind it
		}
		if err != nil {
			return nil, err
		}
		body := contentOf(data)
		quotedSize := int64(len(body.quoted))
		if quotedSize > room {
			break // trying the others could read many files for nothing
		}
		if err := x.Reserve(quotedSize - size); err != nil {
			return nil, err
		}
		contents[int(f.Index)] = body
		room -= quotedSize
	}
	return contents, nil
}

// download reads a whole file.
func (x *exchange) download(ctx context.Context, f file) ([]byte, error) {
	data := make([]byte, 0, f.Size)
	for block := uint32(0); uint64(len(data)) < f.Size; block++ {
		var read wire.AttachmentReadReplyView
		if err := x.call(ctx, wire.TypeAttachmentRead, &wire.AttachmentReadRequest{ID: f.ID, Block: block}, &read); err != nil {
			return nil, err
		}
		expected := min(f.Size-uint64(len(data)), bounds.AttachmentBlockBytes)
		if uint64(len(read.Data)) != expected || read.Crc != crc32.Update(block, crc32.IEEETable, read.Data) {
			return nil, FromCode(wire.CodeAttachmentCorrupt, fmt.Sprintf("block %d does not match its size or checksum", block))
		}
		data = append(data, read.Data...)
	}
	return data, nil
}
