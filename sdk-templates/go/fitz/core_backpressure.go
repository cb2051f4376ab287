package fitz

import (
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var errQueueFull error = local(sdk.CodeRequestOverload, "too many requests are queued to be sent", nil)

// whileQueued calls wait for a request of a connected client, which counts as queued meanwhile. If the queue is full,
// the request waits all the same, after shrink has freed its memory, and its timeout is request.overload (W-57).
func (c *engine) whileQueued(bytes int, shrink func(), wait func() error) error {
	leave, full := c.queue(bytes)
	if full == nil {
		defer leave()
		return wait()
	}
	if c.options.strictQueue {
		return full
	}
	shrink()
	err := wait()
	if CodeOf(err) == sdk.CodeRequestTimeout {
		return full
	}
	return err
}

// draft is a valid request whose encoding can be freed and made again. It belongs to the goroutine of its call.
type draft struct {
	message sdk.Message
	size    int
	value   []byte // nil while it is freed
}

// newDraft checks and encodes a request.
func newDraft(op *sdk.Operation, route string, message sdk.Message) (*draft, error) {
	value, err := encode(op, route, message)
	return &draft{message, len(value), value}, err
}

func (d *draft) encoded() []byte {
	if d.value == nil {
		d.value, _ = d.message.AppendValue(make([]byte, 0, d.size)) // it has succeeded before
	}
	return d.value
}

// request returns one attempt to send the draft.
func (d *draft) request(typ wire.MessageType) *request {
	return &request{typ: typ, value: d.encoded(), draft: d}
}

// forgetValue frees the encoding of a request that has a draft.
func (r *request) forgetValue() {
	if r.draft != nil {
		r.value, r.draft.value = nil, nil
	}
}
