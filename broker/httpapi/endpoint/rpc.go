package endpoint

import (
	"context"
	"crypto/rand"
	"math"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// callWorker makes a call. The broker enforces its timeout, and cancels it when the session ends.
func callWorker(ctx context.Context, x *exchange) (any, error) {
	var request wire.RPCCallRequest
	if err := x.parse(&request); err != nil {
		return nil, err
	}
	if request.Ext.Budget == 0 {
		return nil, Invalid("timeout", "must be above zero")
	}
	for _, f := range request.Files {
		if err := x.checkFile(ctx, f); err != nil {
			return nil, err
		}
	}
	rand.Read(request.CallID[:])
	if err := x.send(wire.TypeRPCCall, &request); err != nil {
		return nil, err
	}
	return x.awaitResponse(ctx)
}

// checkFile rejects an unknown file or a wrong size, which the broker would report like a failed handler (T-30).
func (x *exchange) checkFile(ctx context.Context, f wire.RPCFile) error {
	member := "attachment"
	if f.IsBody {
		member = "body_file"
	}
	const blockBytes = bounds.AttachmentBlockBytes
	// These are the block with the last byte and, if that one is full, the empty block after it.
	for block := (max(f.Size, 1) - 1) / blockBytes; block <= f.Size/blockBytes; block++ {
		var reply wire.AttachmentReadReply
		request := wire.AttachmentReadRequest{ID: f.ID, Block: uint32(min(block, math.MaxUint32))}
		err := x.call(ctx, wire.TypeAttachmentRead, &request, &reply)
		if err != nil {
			return err
		}
		if uint64(len(reply.Data)) != min(f.Size-block*blockBytes, blockBytes) {
			return Invalid(member+".size", "must be the size that attachment.upload returned")
		}
	}
	return nil
}

// awaitResponse returns the only frame with content. An empty last frame may follow it (P-45).
func (x *exchange) awaitResponse(ctx context.Context) (*wire.RPCResponse, error) {
	hasContent := func(frame *wire.RPCResponse) bool { return len(frame.Body) > 0 || len(frame.Files) > 0 }
	reply := &wire.RPCResponse{}
	for {
		typ, value, err := x.session.Next(ctx)
		if err != nil {
			return nil, err
		}
		if typ != wire.TypeRPCResponse {
			continue
		}
		frame := &wire.RPCResponse{}
		if err := violation(frame.DecodeValue(value)); err != nil {
			return nil, err
		}
		switch p := failure(frame); {
		case p != nil:
			return nil, p
		case hasContent(frame) && hasContent(reply):
			return nil, FromCode(wire.CodeRPCInvalidSequence, "the worker sent several replies, which only an SDK can receive")
		case hasContent(frame):
			reply = frame
		}
		if frame.Last {
			return reply, nil
		}
	}
}

// failure returns the problem of a last frame that is a coded error of the RPC domain, or nil (P-11).
func failure(frame *wire.RPCResponse) *Problem {
	const statusCoded = 1
	refusal, _ := wire.DecodeRefusal(frame.Body)
	if info, _ := refusal.Code.Info(); !frame.Last || info.Domain != "rpc" || frame.Body[0] != statusCoded {
		return nil
	}
	return FromCode(refusal.Code, refusal.Message)
}
