package store

import (
	"context"

	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// FileSize returns the size of one of the family's files. It does not wait.
func (t Tenant) FileSize(id [16]byte) (size uint64, found bool) { return t.files.Size(t.nameOf(id)) }

// ReadStart returns the first block of a file. It waits and fails as ReadBlock does.
func (t Tenant) ReadStart(ctx context.Context, f File) ([]byte, wire.Code, string) {
	block, code, text := t.ReadBlock(ctx, f.ID, 0, make([]byte, filestore.BlockBytes))
	if code != 0 {
		return nil, code, text
	}
	return block.Data(), 0, ""
}

// FileBytes returns what the family's files count for attachment_family_bytes_max. It does not wait.
func (t Tenant) FileBytes() int64 { return t.files.Usage(t.family).CountedBytes() }

// ReadFile returns a whole file, whose size the caller has limited. It waits and fails as ReadBlock does.
func (t Tenant) ReadFile(ctx context.Context, f File) ([]byte, wire.Code, string) {
	data, buffer := make([]byte, 0, f.Size), make([]byte, filestore.BlockBytes)
	for number := range uint32(filestore.Blocks(f.Size)) {
		block, code, text := t.ReadBlock(ctx, f.ID, number, buffer)
		if code != 0 {
			return nil, code, text
		}
		data = append(data, block.Data()...)
	}
	return data, 0, ""
}
