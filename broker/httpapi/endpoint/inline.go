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

// content is a large body or value as a JSON string, with the suffix of its member.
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
		if !f.IsBody || int64(f.Size) > room {
			continue
		}
		body, fits, err := x.readContent(ctx, f, room)
		if hasCode(err, wire.CodeAttachmentCorrupt) {
			continue // its URL reports that. Failing here would keep a worker from the jobs behind it
		}
		if err != nil {
			return nil, err
		}
		if !fits {
			break // trying the others could read many files for nothing
		}
		contents[int(f.Index)] = body
		room -= int64(len(body.quoted))
	}
	return contents, nil
}

// readContent reads a file, and reserves its memory, if it fits room bytes as a JSON string.
func (x *exchange) readContent(ctx context.Context, f file, room int64) (_ content, fits bool, _ error) {
	size := int64(f.Size)
	if size > room {
		return content{}, false, nil
	}
	if err := x.Reserve(size); err != nil {
		return content{}, false, err
	}
	data, err := x.download(ctx, f)
	if err != nil {
		return content{}, false, err
	}
	c := contentOf(data)
	if int64(len(c.quoted)) > room {
		return content{}, false, nil
	}
	return c, true, x.Reserve(int64(len(c.quoted)) - size)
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
