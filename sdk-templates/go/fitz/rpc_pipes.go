package fitz

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"sync"
	"sync/atomic"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// pipe is a large body or an attachment that a call or a frame sends while its receiver reads it.
type pipe struct {
	*transfer
	route  string
	source io.Reader
	file   wire.RPCFile
}

// openPipe creates a pipe, which must be closed. If source is nil, it carries body.
func (c *engine) openPipe(ctx context.Context, route string, body []byte, source io.Reader) (*pipe, error) {
	p := &pipe{route: route, source: source}
	if source == nil {
		if err := c.checkBodySize(body); err != nil {
			return nil, err
		}
		p.source, p.file = bytes.NewReader(body), wire.RPCFile{IsBody: true, Size: uint64(len(body))}
	}
	p.transfer = c.newTransfer(wire.TypeAttachmentWrite, true)
	if err := p.create(ctx, route); err != nil {
		p.close()
		if e, ok := err.(*Error); ok {
			err = e.but(sdk.OutcomeRejected)
		}
		return nil, err
	}
	p.file.ID = p.id
	return p, nil
}

// run writes the source, and returns when the receiver has read it.
func (p *pipe) run(ctx context.Context) (err error) {
	ctx, done := p.engine.begin(ctx, uploadOperation, p.route)
	defer func() { done(err) }()
	first, err := p.fill(ctx, 0, p.source)
	if err == nil {
		_, err = p.write(ctx, first, p.source)
	}
	return err
}

// callPipes are the pipes that a call sends (T-47).
type callPipes struct {
	pipes   []*pipe
	release func() // of the slot; nil without one
	stop    func() // of the writers; nil before they start
}

// open creates the pipes that a call needs, and names them in its request.
func (cp *callPipes) open(ctx context.Context, c *engine, m *wire.RPCCallRequest, o *CallOptions) error {
	limit := bounds.RPCRequestBodyMax - len(m.Route) - headersSize(m.Headers)
	if o.streams() {
		limit -= bounds.AttachmentListBytes
	}
	m.Attachments, m.HasAttachments = o.Download != nil, o.Download != nil
	var sources []io.Reader
	if len(m.Body) > limit {
		sources = append(sources, nil)
	}
	what := bodyContent
	if o.Upload != nil {
		sources, what = append(sources, o.Upload), attachmentContent
	}
	if len(sources) == 0 {
		return nil
	}
	if err := sdk.RPCCallOperation.Check(m.Route); err != nil {
		return invalid(err)
	}
	slots, err := c.takeSlot(ctx, callSlot, what)
	if err != nil {
		return err
	}
	cp.release = sync.OnceFunc(slots.release)
	for _, source := range sources {
		p, err := c.openPipe(ctx, m.Route, m.Body, source)
		if err != nil {
			return err
		}
		p.slots = slots
		if p.file.IsBody {
			m.Body = nil
		}
		cp.pipes, m.Files, m.HasFiles = append(cp.pipes, p), append(m.Files, p.file), true
	}
	return nil
}

// start writes the pipes in the background. A failure cancels the call, unless the broker has ended the pipe: a worker
// may answer without reading it, and otherwise the call's own error says more.
func (cp *callPipes) start(ctx context.Context, s *session, call *outgoing) {
	ctx, cp.stop = context.WithCancel(ctx)
	var written atomic.Int64
	for _, p := range cp.pipes {
		go func() {
			defer func() {
				p.close()
				if written.Add(1) == int64(len(cp.pipes)) { // the answer may take long, or need another call
					cp.release()
				}
			}()
			err := p.run(ctx)
			code := CodeOf(err)
			ended := meaningOf(err).fromBroker && (code == sdk.CodeAttachmentAborted || code == sdk.CodeAttachmentNotFound)
			if err != nil && !ended && ctx.Err() == nil {
				s.abandon(call, afterSending(err))
			}
		}()
	}
}

// close ends the pipes. It does not wait for a writer, which may be blocked in its source.
func (cp *callPipes) close() {
	if cp.stop != nil {
		cp.stop()
	}
	for _, p := range cp.pipes {
		p.close()
	}
	if cp.release != nil {
		cp.release()
	}
}

// readFrame returns the large body of a frame, if it has one, and copies its attachment to the sink.
func (c *engine) readFrame(ctx context.Context, route string, call *outgoing, f frame, sink io.Writer) (_ []byte, err error) {
	if large := f.files.body; large != nil {
		if call.joined {
			call.fetched += large.Size
		}
		if most := c.options.limits.BodyMax; call.fetched > uint64(most) {
			return nil, errBodyTooLarge(call.fetched, most)
		}
		if f.body, err = c.fetchBody(ctx, route, large, true); err != nil {
			return nil, err
		}
	}
	switch {
	case f.files.attachment == nil:
		return f.body, nil
	case sink == nil:
		return nil, violation("an attachment that the call did not ask for", nil)
	}
	return f.body, c.download(ctx, route, attachmentContent, f.files.attachment, true, sink)
}

// failCall cancels a call because one of its frames cannot be read, and returns the call's error. If the call has
// failed first, that is why the frame is gone.
func (s *session) failCall(call *outgoing, err error) error {
	err = afterSending(err)
	s.abandon(call, err)
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(call.err, err)
}

// Upload sends everything that source yields as an attachment of the answer, and returns when the caller has read it.
// The caller must have set CallOptions.Download. Its pace is the caller's, and nothing is stored.
//
// Once the context of the handler has ended, Upload returns that context's error, though not before a blocked Read of
// source has returned.
func (r *RPCRequest) Upload(source io.Reader) error {
	if source == nil {
		return in(sdk.OpRPCSend, r.Route, local(sdk.CodeConfigInvalid, "the source is nil", nil))
	}
	return r.sendPipe(r.ctx, nil, source)
}

// sendPipe sends a frame with a large body or an attachment, and writes that (T-48).
func (r *RPCRequest) sendPipe(ctx context.Context, body []byte, source io.Reader) error {
	if err := ctx.Err(); err != nil {
		return in(sdk.OpRPCSend, r.Route, err)
	}
	p, err := r.session.engine.openPipe(ctx, r.Route, body, source)
	if err != nil {
		return in(sdk.OpRPCSend, r.Route, err)
	}
	defer p.close()
	if err := r.sendFrame(wire.RPCResponse{Files: []wire.RPCFile{p.file}, HasFiles: true}); err != nil {
		return err
	}
	return in(sdk.OpRPCSend, r.Route, p.run(ctx))
}

// needsPipe reports whether the body of a frame travels in a pipe.
func needsPipe(body []byte) bool { return len(body) > bounds.RPCResponseBodyMax }

// serve runs a handler between fetching a large request and sending a large result, so that its slot covers both.
func (r *RPCRequest) serve(handler RPCHandler) (result []byte, err error) {
	if r.largeBody != nil {
		if r.Body, err = r.session.engine.fetchBody(inBackground(r.ctx), r.Route, r.largeBody, true); err != nil {
			return nil, err
		}
	}
	ctx := r.ctx
	if extract := r.session.engine.options.hooks.Extract; extract != nil {
		if r.Headers == nil {
			r.Headers = map[string]string{} // the hook never gets nil
		}
		ctx = extract(ctx, r.Headers)
	}
	ctx, r.processed = r.session.engine.beginProcess(ctx, ProcessInfo{
		Name: sdk.OpRPCProcess, Route: r.Route, Headers: r.Headers,
	})
	r.hooked = ctx
	result, err = handler(ctx, r)
	if err == nil && needsPipe(result) {
		return nil, r.sendPipe(inBackground(r.ctx), result, nil)
	}
	return result, err
}
