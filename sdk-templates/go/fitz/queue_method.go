package fitz

import (
	"context"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// ask sends the request of a generated method, unless an argument was invalid. It moves large bodies in both directions.
func (q *QueueClient) ask(ctx context.Context, e *encoder, request sdk.Message, reply sdk.Reply) error {
	return q.askWith(ctx, e, request, reply, nil)
}

// askWith is ask for a method that sends one body, and so may have an attachment.
func (q *QueueClient) askWith(
	ctx context.Context, e *encoder, request sdk.Message, reply sdk.Reply, attachment *Attachment,
) error {
	if e.err != nil {
		return e.err
	}
	c := q.engine
	switch m := request.(type) {
	case *wire.QueueEnqueueRequest:
		return c.enqueue(ctx, e, m, attachment, m.HasKey || m.HasParent, reply)
	case *wire.QueueEnqueueBatchRequest:
		return c.enqueue(ctx, e, m, nil, m.HasKey || m.HasParent, reply)
	case *wire.QueueSetStepRequest, *wire.QueueAwaitStepRequest:
		return c.askAcrossSessions(ctx, e.op, e.route, m, reply)
	}
	err := c.poll(ctx, e.op, e.route, request, reply, e.wait)
	if read, ok := reply.(*wire.QueueReadBodyReply); ok && err == nil {
		read.Body, err = c.storedBody(ctx, e.route, read.Body, payloadsOf(read.Files, 0))
	}
	if page, ok := reply.(*wire.QueueStepsReply); ok {
		markEmptyValues(page.Steps)
	}
	return err
}

// markEmptyValues makes a step's value nil only if it has none. The codec decodes an empty value as nil too.
func markEmptyValues(steps []wire.QueueStep) {
	for i := range steps {
		if step := &steps[i]; step.HasValue && step.Value == nil {
			step.Value = []byte{}
		}
	}
}
