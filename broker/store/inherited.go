package store

import (
	"context"
	"crypto/rand"

	"github.com/fitzwire/fitz/broker/store/filestore"
)

// A file is inherited if it was uploaded to an earlier leader of the cluster, and no row names it. No row may begin to
// name it, because this leader does not know which nodes have it, or are about to remove it (CL-14, CL-17). A copy with
// a new ID is an ordinary upload, and has neither problem.

// MayBeInherited reports whether this is a cluster's leader that would not let a row name a file.
func (t Tenant) MayBeInherited(file File) bool {
	if t.replicator == nil {
		return false
	}
	_, confirmed := t.files.Confirmed(t.nameOf(file.ID))
	return !confirmed
}

// CopyInherited uploads the inherited file of a large value again, and returns the copy. If no reachable node has the
// file intact, it returns the file itself, which Hold rejects. A message says why no copy can be stored at present. It
// waits for the disk and for other nodes.
func (t Tenant) CopyInherited(ctx context.Context, file File) (_ File, refusal string) {
	name := t.nameOf(file.ID)
	defer t.files.Keep(name)()
	if _, present := t.files.Size(name); !present {
		if err := t.replicator.FetchUnnamed(ctx, name); filestore.IsFull(err) {
			return file, textReserve
		}
	}
	if size, present := t.files.Size(name); !present || size != file.Size {
		return file, ""
	}
	copied := File{Size: file.Size}
	_, _ = rand.Read(copied.ID[:]) // it never fails
	upload, err := t.Upload(copied.ID)
	if err != nil {
		return file, err.Error()
	}
	upload.MarkValue()
	buffer := make([]byte, filestore.BlockBytes)
	for number := uint32(0); ; number++ {
		block, code, _ := t.ReadBlock(ctx, file.ID, number, buffer)
		if code != 0 {
			upload.Abort()
			return file, ""
		}
		if code, refusal = upload.Append(ctx, block); code != 0 {
			upload.Abort()
			return file, refusal
		}
		if block.Last() {
			return copied, ""
		}
	}
}
