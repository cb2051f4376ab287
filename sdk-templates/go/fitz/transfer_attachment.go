package fitz

import (
	"encoding/hex"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

type uuid = [16]byte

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
	uploadOperation   = sdk.AttachmentWriteOperation.Named(sdk.OpAttachmentUpload)
	downloadOperation = sdk.AttachmentReadOperation.Named(sdk.OpAttachmentDownload)
)

// streamFailed is the error of a transfer whose source or sink has failed.
func streamFailed(what string, cause error) error {
	e := ownRefusal(wire.CodeAttachmentAborted, fmt.Sprintf("the %s failed: %v", what, cause))
	e.Err = cause
	return e
}
