package endpoint

import (
	"context"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/httpshape"
)

// This file puts large values into a reply, for a request without the member as_files. Its client may know no files,
// and would take one for an empty value.

// readValues returns the large values of a reply by item. For one that exceeds the room within http_body_bytes_max, it
// ends the page in front of it, or else fails.
func (x *exchange) readValues(ctx context.Context, reply any) (contents map[int]content, _ error) {
	var room int64
	for _, slot := range slotsOf(x.endpoint.shape.Reply, reply) {
		f := slot.file()
		switch {
		case f == nil, f.ID == x.own.id && !x.own.uploaded:
			continue
		case f.ID == x.own.id:
			return map[int]content{slot.item: x.own.content}, nil // a reply to a request with a value has only one
		case contents == nil:
			contents = map[int]content{}
			room = x.Limits.HTTPBodyBytesMax - int64(len(appendJSON(nil, x.endpoint.shape.Reply, reply)))
		}
		// The content replaces the file's object. The name's suffix may grow, and the response ends with a line break.
		room += int64(len(appendFile(nil, f)) + len(httpshape.FileSuffix) - len(httpshape.Base64Suffix) - 1)
		value, fits, err := x.readContent(ctx, *f, room)
		switch {
		case err != nil:
			return nil, err
		case fits:
			contents[slot.item] = value
			room -= int64(len(value.quoted))
		case !endPage(x.parsed, reply, max(slot.item, 1)):
			const format = "must be true, because a value of %d bytes does not fit a reply of %d bytes (http_body_bytes_max)"
			return nil, FromCode(wire.CodeAttachmentUnsupported, fmt.Sprintf(format, f.Size, x.Limits.HTTPBodyBytesMax)).at("as_files")
		case slot.item == 0: // it may fit without the other items
			return x.readValues(ctx, reply)
		default:
			return contents, nil
		}
	}
	return contents, nil
}

// endPage shortens a page to count items, and sets its cursor. It reports false unless the reply is a page with more items.
func endPage(request, reply any, count int) bool {
	switch page := reply.(type) {
	case *wire.QueueStepsReply:
		if len(page.Steps) > count {
			page.Steps, page.Next, page.HasNext = page.Steps[:count], page.Steps[count-1].Name, true
			return true
		}
	case *wire.QueueStepJobsReply:
		if len(page.Jobs) > count {
			page.Jobs, page.Next, page.HasNext = page.Jobs[:count], request.(*wire.QueueStepJobsRequest).Start+uint32(count), true
			return true
		}
	}
	return false
}
