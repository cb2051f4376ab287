package store

import (
	"cmp"
	"context"
	"io"

	"github.com/fitzwire/fitz/broker/store/filestore"
)

// StreamFile writes a file block by block, so it needs no memory for the whole. It waits for the
// disk. The error of a corrupt or missing file is a *Corruption.
func (t Tenant) StreamFile(ctx context.Context, w io.Writer, f File) error {
	buffer := make([]byte, filestore.BlockBytes)
	for number := range uint32(filestore.Blocks(f.Size)) {
		block, err := t.readBlock(ctx, t.nameOf(f.ID), number, buffer)
		if err == nil {
			_, err = w.Write(block.Data())
		}
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}
