package fitz

import (
	"context"
	"encoding/hex"
	"hash/crc32"
	"io"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// upload stores a file (T-41).
func (c *engine) upload(ctx context.Context, route string, what content, source io.Reader) (_ Attachment, err error) {
	ctx, done := c.begin(ctx, uploadOperation, route)
	defer func() {
		if e, ok := err.(*Error); ok { // nothing names the file, whatever the broker has of it
			err = in(uploadOperation.Name, route, e.but(sdk.OutcomeRejected))
		}
		done(err)
	}()
	if _, _, err := c.usable(); err != nil && !sendsWhileClosing(ctx) {
		return Attachment{}, err
	}
	t := c.newTransfer(wire.TypeAttachmentWrite, false)
	t.isValue = what == valueContent
	defer t.close()
	first, err := t.fill(ctx, 0, source) // before the slot, which a source that never starts must not hold
	if err != nil {
		return Attachment{}, err
	}
	if t.slots, err = c.takeSlot(ctx, uploadSlot, what); err != nil {
		return Attachment{}, err
	}
	defer t.slots.release()
	if err := t.create(ctx, route); err != nil {
		return Attachment{}, err
	}
	size, err := t.write(ctx, first, source)
	if err != nil {
		return Attachment{}, err
	}
	return Attachment{ID: hex.EncodeToString(t.id[:]), Size: size}, nil
}

// create starts the file or pipe in the broker.
func (t *transfer) create(ctx context.Context, route string) error {
	request := &wire.AttachmentCreateRequest{Route: route, Pipe: t.pipe, Value: t.isValue, HasValue: t.isValue}
	value, err := encode(uploadOperation, route, request)
	for err == nil {
		if err = t.connect(ctx); err != nil {
			break
		}
		var reply wire.AttachmentCreateReply
		if err = t.session.Load().create(ctx, value, &reply); err == nil {
			t.id, t.key, t.failures = reply.ID, reply.Key, 0
			t.droppable.Store(true)
			break
		}
		err = t.backOff(ctx, err)
	}
	return err
}

// create sends one CREATE, and drops what an abandoned one has created.
func (s *session) create(ctx context.Context, value []byte, reply *wire.AttachmentCreateReply) error {
	r := &request{typ: wire.TypeAttachmentCreate, value: value}
	r.arrived = func(value []byte, late bool) {
		var created wire.AttachmentCreateReply
		if late && created.DecodeValue(value) == nil {
			s.drop(created.ID)
		}
	}
	return s.askAhead(ctx, r, reply)
}

// askAhead is exchange for a request that takes no slot, and so waits for no other.
func (s *session) askAhead(ctx context.Context, r *request, reply sdk.Reply) error {
	r.answer = make(chan answer, 1)
	s.endIfSilent(s.engine.clock.Now())
	s.mu.Lock()
	err := s.post(r)
	if err == errOver {
		err = s.err
	}
	s.mu.Unlock()
	if err != nil {
		return err
	}
	overdue, stop := after(s.engine.clock, s.engine.options.limits.RequestTimeout)
	defer stop()
	value, err := s.await(ctx, r, overdue)
	if err != nil {
		return err
	}
	return s.decode(r.typ, value, reply)
}

// fill reads a block from the source. A short block ends the payload, so only io.EOF may cause one: io.ReadFull would
// report that end as io.ErrUnexpectedEOF, which is also how a truncated source fails.
func (t *transfer) fill(ctx context.Context, number uint32, source io.Reader) (*block, error) {
	const emptyReadsMax = 100 // as in bufio
	b := t.newBlock(number)
	for empty := 0; b.size < blockBytes && !t.sourceEnded; {
		n, err := source.Read(b.buffer[blockHead+b.size:])
		b.size += n
		empty++
		if n > 0 {
			empty = 0
		}
		if err == nil && empty == emptyReadsMax {
			err = io.ErrNoProgress
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		t.sourceEnded = err == io.EOF
		if err != nil && !t.sourceEnded {
			return nil, streamFailed("source", err)
		}
	}
	b.crc = crc32.Update(number, crc32.IEEETable, b.data())
	return b, nil
}

// write sends a block and the rest of the source, and returns their size when the broker has answered the last block.
func (t *transfer) write(ctx context.Context, b *block, source io.Reader) (size uint64, err error) {
	defer t.releaseBlocks()
	var reply wire.AttachmentWriteReply
	for {
		number, full := b.number, b.size == blockBytes
		size += uint64(b.size)
		t.send(b)
		for len(t.sent) > 0 && (!full || len(t.sent) >= t.window || len(t.sent[0].answer) > 0) {
			if err := t.receive(ctx, &reply); err != nil {
				return 0, err
			}
		}
		if !full {
			t.droppable.Store(false)
			return size, nil
		}
		if b, err = t.fill(ctx, number+1, source); err != nil {
			return 0, err
		}
	}
}
