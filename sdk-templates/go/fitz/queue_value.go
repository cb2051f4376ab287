package fitz

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"iter"
	"slices"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// valueFields are the fields of a wire record for a step's value, a signal or a result. A large value is in a file,
// and its inline field is empty.
type valueFields struct {
	inline  *[]byte
	file    *wire.QueueValueFile
	hasFile *bool
}

func (v valueFields) setFile(file wire.QueueValueFile) {
	*v.inline, *v.file, *v.hasFile = nil, file, true
}

// isLarge reports whether a value must travel as a file.
func isLarge(value []byte) bool { return len(value) > bounds.QueueResultBytesMax }

// checkValueSize fails if a value is too large. The message lacks its subject.
func checkValueSize(value []byte) error {
	if len(value) > bounds.QueueValueBytesMax {
		return fmt.Errorf("holds at most %d bytes (queue_value_bytes_max), not %d", bounds.QueueValueBytesMax, len(value))
	}
	return nil
}

// uploadValue stores a large value as a file.
func (c *engine) uploadValue(ctx context.Context, route string, value []byte) (wire.QueueValueFile, error) {
	if err := checkValueSize(value); err != nil {
		return wire.QueueValueFile{}, invalid(fmt.Errorf("a value %w", err))
	}
	stored, err := c.upload(ctx, route, valueContent, bytes.NewReader(value))
	if err != nil {
		return wire.QueueValueFile{}, err
	}
	id, _ := stored.id() // as the broker sent it
	return wire.QueueValueFile{ID: id, Size: stored.Size}, nil
}

// rejectsFile reports whether a request has failed for the file that it names, so that another upload may help.
func rejectsFile(err error) bool {
	code := CodeOf(err)
	return code == sdk.CodeAttachmentNotFound || code == sdk.CodeAttachmentFull
}

// pauseBeforeUpload returns nil when a value whose file was rejected may be uploaded again outside a handler. Otherwise
// it returns the error of the call.
func (c *engine) pauseBeforeUpload(ctx context.Context, attempt int, cause error) error {
	if attempt+1 >= sdk.DefaultRetryAttempts {
		return cause
	}
	return c.pause(ctx, c.delay(sdk.DefaultRetryBackoff, attempt))
}

// askWithValue is ask for a request with a value. It uploads a large one first.
func (q *QueueClient) askWithValue(
	ctx context.Context, e *encoder, request sdk.Message, reply sdk.Reply, fields valueFields,
) error {
	c, value := q.engine, *fields.inline
	if e.err != nil || !isLarge(value) {
		return q.ask(ctx, e, request, reply)
	}
	*fields.inline = nil
	if _, err := encode(e.op, e.route, request); err != nil { // an invalid request uploads nothing
		return err
	}
	for attempt := 0; ; attempt++ {
		file, err := c.uploadValue(ctx, e.route, value)
		if err != nil {
			return in(e.op.Name, e.route, err)
		}
		fields.setFile(file)
		if err = q.ask(ctx, e, request, reply); !rejectsFile(err) {
			return err
		}
		if err := c.pauseBeforeUpload(ctx, attempt, err); err != nil {
			return in(e.op.Name, e.route, err)
		}
	}
}

// reuseUpload spares the fetch of a reply's value if its file is the one that the request has uploaded.
func (v valueFields) reuseUpload(uploaded wire.QueueValueFile, value []byte) {
	if *v.hasFile && *v.file == uploaded {
		*v.inline, *v.hasFile = slices.Clone(value), false
	}
}

// fetchValue puts a large value into its inline field. The client's body_max does not apply.
func (c *engine) fetchValue(ctx context.Context, route string, v valueFields) error {
	if !*v.hasFile {
		return nil
	}
	size := v.file.Size
	if size == 0 || size > bounds.QueueValueBytesMax { // download would read a size of 0 without a limit
		return in(downloadOperation.Name, route, violation(fmt.Sprintf("a value's file has %d bytes", size), nil))
	}
	whole := bytes.NewBuffer(make([]byte, 0, size))
	file := &Attachment{ID: hex.EncodeToString(v.file.ID[:]), Size: size}
	if err := c.download(ctx, route, bodyContent, file, false, whole); err != nil {
		return err
	}
	*v.inline = whole.Bytes()
	return nil
}

// isFailedFetch reports whether the error of a read is that of fetchValue, and not of the read's own request.
func isFailedFetch(err error) bool { return meaningOf(err).Op == downloadOperation.Name }

// withValues completes each item of a listing when the loop reaches it. An error is yielded once, last.
func withValues[Listed, Item any](
	listing iter.Seq2[Listed, error], complete func(Listed) (Item, error),
) iter.Seq2[Item, error] {
	return sequence(func(yield func(Item) bool) error {
		for listed, err := range listing {
			if err != nil {
				return err
			}
			item, err := complete(listed)
			if err != nil || !yield(item) {
				return err
			}
		}
		return nil
	})
}
