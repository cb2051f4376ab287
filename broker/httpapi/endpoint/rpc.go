package endpoint

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"net/http"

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

// response is the reply of rpc.call.
type response struct{ Body []byte }

// awaitResponse joins the frames of the response, as the SDKs' call does (P-40).
func (x *exchange) awaitResponse(ctx context.Context) (*response, error) {
	reply := &response{}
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
		if p := failure(frame); p != nil {
			return nil, p
		}
		if err := x.join(ctx, reply, frame); err != nil || frame.Last {
			return reply, err
		}
	}
}

// join appends the body of a frame. A large one is a pipe, which its worker waits for and which no later request could
// read (T-48), so it is read here.
func (x *exchange) join(ctx context.Context, reply *response, frame *wire.RPCResponse) error {
	part := frame.Body
	for block, more := uint32(0), len(frame.Files) > 0; ; block++ {
		if err := x.extend(reply, part); err != nil || !more {
			return err
		}
		var read wire.AttachmentReadReply
		err := x.call(ctx, wire.TypeAttachmentRead, &wire.AttachmentReadRequest{ID: frame.Files[0].ID, Block: block}, &read)
		if err == nil && read.Crc != crc32.Update(block, crc32.IEEETable, read.Data) {
			err = errors.New("a block does not match its checksum")
		}
		if err != nil {
			return FromCode(wire.CodeRPCBackendError, "reading the worker's reply: "+err.Error())
		}
		part, more = read.Data, len(read.Data) == bounds.AttachmentBlockBytes
	}
}

// extend appends to a reply within the limits on bodies.
func (x *exchange) extend(reply *response, part []byte) error {
	if most := x.Limits.HTTPBodyBytesMax; int64(len(reply.Body)+len(part)) > most {
		text := fmt.Sprintf("the worker's reply exceeds %d bytes (http_body_bytes_max), so it needs an SDK", most)
		return &Problem{Status: http.StatusBadGateway, Code: codeOverload, Message: text, OutcomeUnknown: true}
	}
	if x.Reserve(int64(len(part))) != nil {
		const text = "http_bodies_total_bytes_max leaves no room for the worker's reply"
		return &Problem{Status: http.StatusServiceUnavailable, Code: codeOverload, Message: text, OutcomeUnknown: true}
	}
	reply.Body = append(reply.Body, part...)
	return nil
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
