package endpoint

import (
	"context"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/httpshape"
)

// This file gives a request's values the form that the wire requires: a file above queue_result_bytes_max, and bytes up
// to it. A client may use either form for any size.

// ownValue is the latest large value of a request. A reply that returns it keeps the form that the client has used, so
// that it cannot fail after the value is stored.
type ownValue struct {
	id       [16]byte
	uploaded bool    // the client has sent bytes, and not a file
	content  content // those bytes, if the reply can have them
}

// storeValues uploads the large values of the parsed request, and reads its files that are not large.
func (x *exchange) storeValues(ctx context.Context) error {
	if !x.endpoint.takesValues {
		return nil
	}
	for _, slot := range slotsOf(x.endpoint.shape.Request, x.parsed) {
		if err := x.storeValue(ctx, slot); err != nil {
			return err
		}
	}
	return nil
}

func (x *exchange) storeValue(ctx context.Context, slot valueSlot) error {
	named := slot.file()
	switch {
	case named == nil && len(slot.bytes()) <= bounds.QueueResultBytesMax:
		return nil
	case named != nil && named.Size <= bounds.QueueResultBytesMax:
		return x.readSmallFile(ctx, slot, *named)
	case named != nil:
		x.own = ownValue{id: named.ID}
		return nil
	}
	return x.uploadValue(ctx, slot)
}

func (x *exchange) readSmallFile(ctx context.Context, slot valueSlot, f file) error {
	if err := x.checkValueFile(ctx, slot.name()+httpshape.FileSuffix, f); err != nil {
		return err
	}
	if err := x.Reserve(int64(f.Size)); err != nil {
		return err
	}
	data, err := x.download(ctx, f)
	slot.setBytes(data)
	return err
}

// checkValueFile is checkFile that also names the member of an unknown file.
func (x *exchange) checkValueFile(ctx context.Context, member string, f file) error {
	err := x.checkFile(ctx, member, f)
	if hasCode(err, wire.CodeAttachmentNotFound) {
		return err.(*Problem).at(member)
	}
	return err
}

// uploadValue replaces the bytes of a slot with a file.
func (x *exchange) uploadValue(ctx context.Context, slot valueSlot) (err error) {
	data, own := slot.bytes(), ownValue{uploaded: true}
	if x.endpoint.returnsValues && !x.asFiles {
		own.content = contentOf(data)
		if err := x.Reserve(int64(len(own.content.quoted))); err != nil {
			return err
		}
	}
	create := &wire.AttachmentCreateRequest{Route: slot.owner.FieldByName("Route").String(), Value: true, HasValue: true}
	if own.id, err = x.upload(ctx, create, data); err != nil {
		return err
	}
	x.own = own
	slot.setFile(file{ID: own.id, Size: uint64(len(data))})
	return nil
}
