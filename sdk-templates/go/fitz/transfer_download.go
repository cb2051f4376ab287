package fitz

import (
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"math"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// download copies a file or a pipe to a sink (T-42). The route only names the transfer in errors and spans.
func (c *engine) download(
	ctx context.Context, route string, what content, a *Attachment, pipe bool, sink io.Writer,
) (err error) {
	ctx, done := c.begin(ctx, downloadOperation, route)
	defer func() {
		err = in(downloadOperation.Name, route, err)
		done(err)
	}()
	id, err := a.id()
	if err != nil {
		return err
	}
	t := c.newTransfer(wire.TypeAttachmentRead, pipe)
	t.id = id
	t.droppable.Store(pipe)
	defer t.close()
	if !pipe {
		if t.slots, err = c.takeSlot(ctx, downloadSlot, what); err != nil {
			return err
		}
		defer t.slots.release()
	}
	if err := t.connect(ctx); err != nil {
		return err
	}
	return t.read(ctx, a.Size, sink)
}

// read asks for blocks ahead, and writes them to the sink in order. A size of 0 is unknown.
func (t *transfer) read(ctx context.Context, size uint64, sink io.Writer) error {
	defer t.releaseBlocks()
	last := uint64(math.MaxUint32)
	if size > 0 {
		last = min(size/blockBytes, last)
	}
	var reply wire.AttachmentReadReplyView
	for number, asked := uint64(0), uint64(0); ; number++ {
		if len(t.sent) < t.window-t.window/4 { // several requests then share one write
			for ; len(t.sent) < t.window && asked <= last; asked++ {
				t.send(t.newBlock(uint32(asked)))
			}
		}
		if err := t.receive(ctx, &reply); err != nil {
			return err
		}
		if err := checkBlock(&reply, number, size); err != nil {
			return err
		}
		if err := writeBlock(sink, reply.Data); err != nil {
			return streamFailed("sink", err)
		}
		if len(reply.Data) < blockBytes {
			t.droppable.Store(false)
			return nil
		}
		if number == last {
			return ownRefusal(wire.CodeAttachmentTooLarge, "the payload has more blocks than can be numbered")
		}
	}
}

// checkBlock verifies a block's checksum, and its length if the payload's size is known.
func checkBlock(reply *wire.AttachmentReadReplyView, number, size uint64) error {
	if crc32.Update(uint32(number), crc32.IEEETable, reply.Data) != reply.Crc {
		return ownRefusal(wire.CodeAttachmentCorrupt, fmt.Sprintf("block %d does not match its checksum", number))
	}
	if size > 0 && uint64(len(reply.Data)) != min(size-number*blockBytes, blockBytes) {
		text := fmt.Sprintf("block %d has %d bytes, which does not fit a size of %d", number, len(reply.Data), size)
		return ownRefusal(wire.CodeAttachmentCorrupt, text)
	}
	return nil
}

func writeBlock(sink io.Writer, data []byte) error {
	if len(data) == 0 {
		return nil
	}
	n, err := sink.Write(data)
	if err == nil && n < len(data) {
		return io.ErrShortWrite
	}
	return err
}
