package driver

import (
	"bytes"
	"context"
	"errors"
	"io"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// attachment is an attachment as the runner writes it.
type attachment struct {
	ID   string
	Size u64
}

// value returns nil for nil.
func (a *attachment) value() *fitz.Attachment {
	if a == nil {
		return nil
	}
	return &fitz.Attachment{ID: a.ID, Size: uint64(a.Size)}
}

// attached adds an attachment to a result, if there is one.
func attached(out result, a *fitz.Attachment) result {
	if a != nil {
		out["attachment"] = result{"id": a.ID, "size": a.Size}
	}
	return out
}

// source is what an upload reads.
type source struct {
	zeros uint64 // bytes that come first
	first []byte
	end   chan *args // how it ends
}

func openSource(_ context.Context, c *call) (result, error) {
	s := &source{zeros: uint64(c.Args.Zeros), first: c.Args.Bytes, end: make(chan *args, 1)}
	if !c.Args.Hold {
		s.end <- &args{}
	}
	c.keep(s)
	return nil, nil
}

func endSource(_ context.Context, c *call, s *source) (result, error) {
	select {
	case s.end <- &c.Args:
		return nil, nil
	default:
		return nil, mistake("the source has ended: %q", c.Of)
	}
}

// reader returns the source that the command names. It stops waiting when ctx ends.
func (c *call) reader(ctx context.Context) (io.Reader, error) {
	c.mu.Lock()
	s, ok := c.handles[c.Args.Source].(*source)
	c.mu.Unlock()
	if !ok {
		return nil, mistake("there is no such source: %q", c.Args.Source)
	}
	return &sourceReader{ctx: ctx, end: s.end, zeros: s.zeros, left: s.first}, nil
}

type sourceReader struct {
	ctx   context.Context
	end   <-chan *args
	zeros uint64
	left  []byte
	err   error // after left
}

// Read is part of io.Reader.
func (r *sourceReader) Read(p []byte) (int, error) {
	if n := min(uint64(len(p)), r.zeros); n > 0 {
		clear(p[:n])
		r.zeros -= n
		return int(n), nil
	}
	if len(r.left) == 0 && r.err == nil {
		select {
		case how := <-r.end:
			r.left, r.err = how.Bytes, io.EOF
			if how.Fail != "" {
				r.err = errors.New(how.Fail)
			}
		case <-r.ctx.Done():
			r.err = r.ctx.Err()
		}
	}
	if len(r.left) == 0 {
		return 0, r.err
	}
	n := copy(p, r.left)
	r.left = r.left[n:]
	return n, nil
}

func upload(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	from, err := c.reader(ctx)
	if err != nil {
		return nil, err
	}
	a, err := x.Upload(ctx, c.Args.Route, from)
	return attached(result{}, &a), err
}

// counter is a sink that keeps only the number of bytes.
type counter uint64

// Write is part of io.Writer.
func (n *counter) Write(p []byte) (int, error) {
	*n += counter(len(p))
	return len(p), nil
}

func download(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	if c.Args.Attachment == nil {
		return nil, mistake("the attachment is missing")
	}
	if c.Args.Discard {
		var size counter
		err := x.Download(ctx, *c.Args.Attachment.value(), &size)
		return result{"size": size}, err
	}
	var whole bytes.Buffer
	err := x.Download(ctx, *c.Args.Attachment.value(), &whole)
	return bytesOf(whole.Bytes()), err
}
