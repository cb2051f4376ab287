package endpoint

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// exchange is one request in flight.
type exchange struct {
	Request
	endpoint *Endpoint
	session  Session
	undo     func(context.Context)
	parsed   any  // the wire request
	inline   bool // the reply is to hold its large bodies
	asFiles  bool // the reply is to name the files of its large values
	own      ownValue
	named    []namedFile
}

// plain is the flow of an endpoint that is one wire request with its reply.
func plain(ctx context.Context, x *exchange) (any, error) {
	request, reply := x.endpoint.newRequest(), x.endpoint.newReply()
	if err := x.parse(ctx, request); err != nil {
		return nil, err
	}
	return reply, x.call(ctx, wire.MessageType(x.endpoint.shape.Type), request, reply)
}

// parse reads the request into a pointer to a struct, checks the files that no domain will see, and uploads the
// bodies and values that do not fit.
func (x *exchange) parse(ctx context.Context, into any) error {
	var p parser
	if err := p.parse(x.endpoint.shape, x.Request, into); err != nil {
		return err
	}
	for _, f := range p.named {
		if !f.isEmptyBody() {
			continue
		}
		if err := x.checkFile(ctx, f.member, f.file); err != nil {
			return err
		}
	}
	x.parsed, x.named, x.inline, x.asFiles = into, p.named, p.inline, p.asFiles
	if err := x.storeValues(ctx); err != nil {
		return err
	}
	return x.moveLargeBodies(ctx, &p, into)
}

// call sends a wire request and decodes its reply.
func (x *exchange) call(ctx context.Context, typ wire.MessageType, request wire.Value, reply wire.View) error {
	value, err := x.encode(request)
	if err != nil {
		return err
	}
	return x.callEncoded(ctx, typ, value, reply)
}

func (x *exchange) callEncoded(ctx context.Context, typ wire.MessageType, value []byte, reply wire.View) error {
	answer, err := x.session.Call(ctx, typ, value)
	if err != nil {
		return err
	}
	return decodeReply(answer, reply)
}

// adjustable is a wire value with a limit that an operator may change.
type adjustable interface {
	AppendValueWithin(dst []byte, limits *bounds.Limits) ([]byte, error)
}

// encode returns the bytes of a request. The codec checks the limits that several members share.
func (x *exchange) encode(request wire.Value) (value []byte, err error) {
	value = make([]byte, 0, min(len(x.Body), 1024))
	if limited, ok := request.(adjustable); ok {
		value, err = limited.AppendValueWithin(value, x.Limits)
	} else {
		value, err = request.AppendValue(value)
	}
	fault, ok := errors.AsType[*codec.Error](err)
	if !ok {
		return value, err
	}
	_, text, _ := strings.Cut(fault.Error(), ": ")
	name := fault.Field.Name[strings.LastIndexByte(fault.Field.Name, '.')+1:]
	if m, _, _ := findMember(x.endpoint.shape.Request, name); m != nil {
		return nil, Invalid(name, "%s", text)
	}
	return nil, Invalid("", "%v", fault)
}

func decodeReply(answer []byte, reply wire.View) error {
	if p := Refused(answer); p != nil {
		return p
	}
	return violation(reply.DecodeValue(answer))
}

// violation returns the problem for a record of the broker that does not decode, or nil.
func violation(err error) error {
	if err == nil {
		return nil
	}
	return &Problem{Status: http.StatusBadGateway, Code: codeViolation, Message: err.Error(), OutcomeUnknown: true}
}

// cleanupContext outlasts a request whose client has gone, for as long as an SDK would wait for a reply.
func cleanupContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), bounds.SDKRequestTimeoutMs*time.Millisecond)
}

// send sends an uncorrelated request.
func (x *exchange) send(typ wire.MessageType, request wire.Value) error {
	value, err := x.encode(request)
	if err != nil {
		return err
	}
	return x.session.Send(typ, value)
}
