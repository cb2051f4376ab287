package fitz

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	blockBytes  = bounds.AttachmentBlockBytes
	windowLeast = 2           // blocks that a transfer may always leave unanswered
	slowReply   = time.Second // a reply that takes longer shrinks the window
)

// blockHead is the size of a WRITE's transport message without its data.
var blockHead = codec.RecordHeaderSize(uint16(wire.TypeCorrelate)) + labelBytes +
	codec.RecordHeaderSize(uint16(wire.TypeAttachmentWrite)) + wire.AttachmentWriteRequestMinSize

// block is one WRITE or READ. Its buffer holds the whole transport message of a WRITE, or the reply to a READ, so that
// a source is read straight into what is sent.
type block struct {
	request
	number  uint32
	size    int    // of a WRITE's data
	crc     uint32 // of that data
	buffer  []byte
	session *session // in which it was sent
	place   uint64   // among the messages of that session
}

// blockBuffers holds the buffers of finished transfers. Whole blocks cannot be shared, because a channel must stay in
// the testing/synctest bubble that made it.
var blockBuffers = sync.Pool{New: func() any { return new(make([]byte, blockHead+blockBytes)) }}

func (b *block) data() []byte { return b.buffer[blockHead : blockHead+b.size] }

// transfer moves the blocks of one file or pipe in one direction, with a window of unanswered requests (T-43).
// One goroutine uses it, but any may close it.
type transfer struct {
	engine  *engine
	typ     wire.MessageType // WRITE or READ
	pipe    bool
	isValue bool // of a step, a signal or a result
	id, key uuid
	slots   *slots // of which it holds one; nil for a pipe that needs none

	// The link's lock guards these.
	lane   *lane // nil until the transfer needs a session
	parted bool

	session  atomic.Pointer[session]
	window   int
	sent     []*block      // whose replies are not taken yet, oldest first
	spent    []*block      // answered, but the session's writer may still hold them
	failures int           // since the last success
	giveUpAt time.Duration // after the first of them

	sourceEnded bool // it is not read again, because a terminal would wait for more

	droppable atomic.Bool // the broker holds something that DROP would free
	closing   sync.Once
}

// newTransfer returns a transfer, which must be closed.
func (c *engine) newTransfer(typ wire.MessageType, pipe bool) *transfer {
	t := &transfer{engine: c, typ: typ, pipe: pipe, window: windowLeast}
	c.link().join(t)
	return t
}

// close cancels an unfinished transfer in the broker, without waiting for the reply.
func (t *transfer) close() {
	t.closing.Do(func() {
		if s := t.session.Load(); s != nil && t.droppable.Load() {
			s.drop(t.id)
		}
		t.engine.link().part(t, t.engine.clock.Now())
	})
}

func (s *session) drop(id uuid) {
	s.insist(step{typ: wire.TypeAttachmentDrop, message: &wire.AttachmentDropRequest{ID: id}}, 0)
}

// connect gives the transfer a session, within the request timeout.
func (t *transfer) connect(ctx context.Context) error {
	for {
		s, err := t.engine.linkSession(ctx, t)
		if err == nil {
			t.session.Store(s)
			return nil
		}
		if err = t.backOff(ctx, err); err != nil {
			return err
		}
	}
}

// backOff waits before another attempt. It returns an error if the cause is permanent, or if a request timeout has
// passed without a success.
func (t *transfer) backOff(ctx context.Context, cause error) error {
	c, backoff := t.engine, sdk.DefaultRetryBackoff
	switch CodeOf(cause) {
	case sdk.CodeConnLost, sdk.CodeConnRefused:
	case sdk.CodeAttachmentBusy:
		backoff = sdk.DefaultContentionBackoff
	default:
		return cause
	}
	t.failures++
	if t.failures == 1 {
		t.giveUpAt = c.clock.Now() + c.options.limits.RequestTimeout
		return ctx.Err()
	}
	left := t.giveUpAt - c.clock.Now()
	switch {
	case left > 0:
		return c.pause(ctx, min(c.delay(backoff, t.failures-2), left))
	case CodeOf(cause) == sdk.CodeAttachmentBusy:
		return cause
	}
	return local(sdk.CodeRequestTimeout, "the transfer has no connection: "+cause.Error(), cause)
}

// newBlock returns a block to fill, if possible one that this transfer has used.
func (t *transfer) newBlock(number uint32) *block {
	var b *block
	if len(t.spent) > 0 && t.spent[0].session.hasWritten(t.spent[0].place) {
		b, t.spent = shift(t.spent)
	} else {
		b = &block{request: request{answer: make(chan answer, 1)}, buffer: *blockBuffers.Get().(*[]byte)}
	}
	b.request, b.number, b.size = request{typ: t.typ, answer: b.answer}, number, 0
	return b
}

// shift removes the first block of a short list, and keeps the list's capacity.
func shift(list []*block) (first *block, rest []*block) {
	first = list[0]
	return first, list[:copy(list, list[1:])]
}

// hasWritten reports whether the writer is done with a message.
func (s *session) hasWritten(place uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.flushed >= place
}

// send sends the request of a block. A failure becomes the block's answer.
func (t *transfer) send(b *block) {
	s := t.session.Load()
	b.session = s
	t.sent = append(t.sent, b)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.label++
	message := t.message(b, s.label)
	if err := s.accepts(message); err != nil {
		if s.err != nil {
			err = s.err
		}
		b.answer <- answer{err: err}
		return
	}
	b.label, b.sent = s.label, s.engine.clock.Now()
	s.pending[b.label] = &b.request
	s.enqueue(message)
	b.place = s.enqueued
}

// message returns the transport message of a block. Its fields are numbers and a checked length, so it cannot fail.
func (t *transfer) message(b *block, label uint64) []byte {
	if t.typ == wire.TypeAttachmentWrite {
		head := codec.AppendRecordHeader(appendLabel(b.buffer[:0], label), uint16(t.typ), wire.AttachmentWriteRequestMinSize+b.size)
		// The data is already where the codec puts it.
		message, _ := (&wire.AttachmentWriteRequest{Key: t.key, Block: b.number, Crc: b.crc, Data: b.data()}).AppendValue(head)
		return message
	}
	b.into = b.buffer
	head := appendLabel(make([]byte, 0, requestOverhead+wire.AttachmentReadRequestMaxSize), label)
	head = codec.AppendRecordHeader(head, uint16(t.typ), wire.AttachmentReadRequestMaxSize)
	message, _ := (&wire.AttachmentReadRequest{ID: t.id, Block: b.number}).AppendValue(head)
	return message
}

// receive reads the reply to the oldest unanswered block. A file's blocks are sent again after a lost connection. The
// reply is valid until the next newBlock.
func (t *transfer) receive(ctx context.Context, reply sdk.Reply) error {
	for {
		err := t.await(ctx, t.sent[0], reply)
		if err == nil {
			break
		}
		if t.pipe {
			return err
		}
		if err = t.backOff(ctx, err); err == nil {
			err = t.connect(ctx)
		}
		if err != nil {
			return err
		}
		t.resend()
	}
	var b *block
	b, t.sent = shift(t.sent)
	t.spent, t.failures = append(t.spent, b), 0
	now := t.engine.clock.Now()
	if t.slots != nil {
		t.slots.noteProgress(now)
	}
	if now-b.sent < slowReply {
		t.window++
	} else {
		t.window /= 2
	}
	t.window = max(min(t.window, t.engine.link().share()), windowLeast)
	return nil
}

// await waits for the reply to a block. In a pipe that takes as long as the other end does.
func (t *transfer) await(ctx context.Context, b *block, reply sdk.Reply) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	var overdue <-chan struct{}
	if !t.pipe && len(b.answer) == 0 {
		passed, stop := after(t.engine.clock, t.engine.options.limits.RequestTimeout)
		defer stop()
		overdue = passed
	}
	value, err := b.session.await(ctx, &b.request, overdue)
	if err != nil {
		return err
	}
	return b.session.decode(t.typ, value, reply)
}

// resend sends copies of the unanswered blocks. The session that had them may still use the originals.
func (t *transfer) resend() {
	unanswered := t.sent
	t.sent = nil
	for _, old := range unanswered {
		old.session.giveUp(&old.request)
		b := t.newBlock(old.number)
		b.size, b.crc = old.size, old.crc
		copy(b.data(), old.data())
		t.send(b)
	}
}

// releaseBlocks abandons the unanswered blocks, and lets other transfers use the rest.
func (t *transfer) releaseBlocks() {
	for _, b := range t.sent {
		b.session.giveUp(&b.request)
	}
	for _, b := range t.spent {
		if b.session.hasWritten(b.place) {
			blockBuffers.Put(new(b.buffer))
		}
	}
	t.sent, t.spent = nil, nil
}
