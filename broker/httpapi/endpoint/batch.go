package endpoint

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// batch is a request whose items travel in a file if they exceed one record (T-44).
type batch struct {
	request wire.Value
	member  string // the array of its items
	count   int
	route   func() string        // one that the request writes
	item    func(int) wire.Value // a request with only one of the items
	replace func(id [16]byte)    // puts the file in place of the request's items
}

// encodeBatch returns the bytes of the request, and uploads its items if necessary.
func (x *exchange) encodeBatch(ctx context.Context, b batch) ([]byte, error) {
	if b.count == 0 {
		return nil, Invalid(b.member, "must have at least one item")
	}
	if value, err := x.encode(b.request); err == nil {
		return value, nil
	}
	var packed []byte
	for i := range b.count {
		value, err := x.encode(b.item(i))
		if p, ok := err.(*Problem); ok {
			_, reason, _ := strings.Cut(p.Message, ": ")
			err = Invalid(fmt.Sprintf("%s[%d]", b.member, i), "%s", reason)
		}
		if err != nil {
			return nil, err
		}
		packed = append(binary.BigEndian.AppendUint32(packed, uint32(len(value))), value...)
		if len(packed) > bounds.BatchUploadBytesMax {
			return nil, Invalid(b.member, "only %d items fit %d bytes (batch_upload_bytes_max)", i, bounds.BatchUploadBytesMax)
		}
	}
	id, err := x.upload(ctx, &wire.AttachmentCreateRequest{Route: b.route()}, packed)
	if err != nil {
		return nil, err
	}
	b.replace(id)
	return x.encode(b.request)
}

// upload stores data as a file. The broker removes a file that no message names.
func (x *exchange) upload(ctx context.Context, create *wire.AttachmentCreateRequest, data []byte) (id [16]byte, err error) {
	var created wire.AttachmentCreateReply
	if err := x.call(ctx, wire.TypeAttachmentCreate, create, &created); err != nil {
		return id, err
	}
	for number := uint32(0); ; number++ {
		block := data[:min(len(data), bounds.AttachmentBlockBytes)]
		data = data[len(block):]
		request := wire.AttachmentWriteRequest{
			Key: created.Key, Block: number, Crc: crc32.Update(number, crc32.IEEETable, block), Data: block,
		}
		err := x.call(ctx, wire.TypeAttachmentWrite, &request, &wire.AttachmentWriteReply{})
		if err != nil || len(block) < bounds.AttachmentBlockBytes {
			return created.ID, err
		}
	}
}
