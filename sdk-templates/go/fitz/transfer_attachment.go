package fitz

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Attachment names a payload of any size that the broker holds for a message, a key, a record or a call. A received
// attachment can be sent on without a copy. Its ID permits reading it, so treat the ID like the payload.
type Attachment struct {
	ID   string // 32 hexadecimal digits
	Size uint64 // in bytes; 0 for the attachment of a call, whose size is not known in advance
}

// id returns the wire form of the ID.
func (a *Attachment) id() (id uuid, err error) {
	raw, err := hex.DecodeString(a.ID)
	if err != nil || len(raw) != len(id) {
		return id, invalid(fmt.Errorf("the ID of an attachment must be %d hexadecimal digits", 2*len(id)))
	}
	return uuid(raw), nil
}

var (
	uploadOperation   = variant(sdk.AttachmentWriteOperation, sdk.OpAttachmentUpload, wire.CapTransfer)
	downloadOperation = variant(sdk.AttachmentReadOperation, sdk.OpAttachmentDownload, wire.CapTransfer)
)

// Upload stores everything that source yields, and returns the attachment once it is durable. It needs write access to
// route, which is the queue, keyspace or stream that the attachment is for. The broker removes an attachment that no
// write names within a minute (attachment_idle_ms).
//
// Upload has no overall timeout, and resumes after a lost connection. It fails with attachment.not_found after a broker
// restart, and with attachment.aborted, which wraps the cause, if source fails. Cancelling ctx does not interrupt a
// Read of source.
func (c *Client) Upload(ctx context.Context, route string, source io.Reader) (Attachment, error) {
	if source == nil {
		return Attachment{}, in(sdk.OpAttachmentUpload, route, local(sdk.CodeConfigInvalid, "the source is nil", nil))
	}
	return c.upload(ctx, route, attachmentContent, source)
}

// Download writes an attachment to sink. Every block is checked before it is written. After an error, sink has only
// the beginning of the payload.
//
// Download has no overall timeout. A stored attachment resumes after a lost connection. The attachment of a call can
// be read only once, and fails with conn.lost instead. If sink fails, the error is attachment.aborted and wraps the
// cause.
func (c *Client) Download(ctx context.Context, attachment Attachment, sink io.Writer) error {
	_, _, err := c.usable()
	if sink == nil {
		err = local(sdk.CodeConfigInvalid, "the sink is nil", nil)
	}
	if err != nil {
		return in(sdk.OpAttachmentDownload, "", err)
	}
	return c.download(ctx, "", attachmentContent, &attachment, attachment.Size == 0, sink)
}

// requires fails with conn.unsupported unless the broker of the latest session has the capabilities. It does not wait.
func (c *Client) requires(capabilities wire.Capabilities) error {
	return c.latestSession().require(capabilities)
}

func (c *Client) latestSession() *session {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.latest
}

// streamFailed is the error of a transfer whose source or sink has failed.
func streamFailed(what string, cause error) error {
	e := ownRefusal(wire.CodeAttachmentAborted, fmt.Sprintf("the %s failed: %v", what, cause))
	e.Err = cause
	return e
}
