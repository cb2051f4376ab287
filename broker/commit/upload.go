package commit

import (
	"errors"
	"fmt"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// applyUploaded executes a commit whose parts are in an upload.
func (d *Domain) applyUploaded(s peer.Session, call peer.Call, req wire.CommitApplyRequestView) {
	end := d.BeginUpload(s.Family())
	defer end()
	var lists []wire.CommitPartList
	count := 0
	code, text := d.ReadUpload(s.Family(), req.Upload, wire.CodeCommitBadRequest, func(value []byte) error {
		var piece wire.CommitApplyRequestView
		switch err := piece.DecodeValue(value); {
		case err != nil:
			return err
		case piece.HasFence || piece.HasFiles || piece.HasUpload:
			return errors.New("only the request itself can have a fence, files or an upload")
		case piece.Parts.Len() == 0:
			return errors.New("it has no parts")
		case count+piece.Parts.Len() > bounds.CommitPartsMax:
			return fmt.Errorf("the commit has more than commit_parts_max (%d) parts", bounds.CommitPartsMax)
		}
		lists = append(lists, piece.Parts)
		count += piece.Parts.Len()
		return nil
	})
	switch {
	case code != 0:
		d.ReplyDispatchError(s, call, code, text)
	case count == 0:
		d.ReplyDispatchError(s, call, wire.CodeCommitBadRequest, "the upload is empty")
	default:
		d.applyParts(s, call, req, count, lists...)
	}
}
