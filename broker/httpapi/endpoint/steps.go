package endpoint

import (
	"context"
	"reflect"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// stepsRequest can give its scope_token as a receipt, because a worker over HTTP never sees a reservation token.
type stepsRequest struct {
	wire.QueueStepsRequest
	Receipt string
}

// readSteps reads one page of a job's steps.
func readSteps(ctx context.Context, x *exchange) (any, error) {
	request, reply := &stepsRequest{}, &wire.QueueStepsReply{}
	if err := x.parse(ctx, request); err != nil {
		return nil, err
	}
	if request.Receipt == "" {
		return reply, x.call(ctx, wire.TypeQueueSteps, &request.QueueStepsRequest, reply)
	}
	var receipt struct{ MessageID, Token uint64 }
	switch err := parseReceipt(request.Receipt, reflect.ValueOf(&receipt).Elem()); {
	case err != nil:
		return nil, Invalid("receipt", "%v", err)
	case request.HasScopeToken:
		return nil, Invalid("receipt", "cannot be combined with scope_token")
	case receipt.MessageID != request.MessageID:
		return nil, Invalid("receipt", "belongs to another job than id")
	}
	request.ScopeToken, request.HasScopeToken = receipt.Token, true
	err := x.call(ctx, wire.TypeQueueSteps, &request.QueueStepsRequest, reply)
	if lost := lostJob(err); lost != nil {
		return nil, lost
	}
	return reply, err
}
