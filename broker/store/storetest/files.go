package storetest

import (
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Block returns the WRITE of one block of a payload.
func Block(key [16]byte, payload []byte, number uint32) *wire.AttachmentWriteRequest {
	data := payload[min(int(number)*bounds.AttachmentBlockBytes, len(payload)):][:filestore.DataLength(uint64(len(payload)), number)]
	return &wire.AttachmentWriteRequest{Key: key, Block: number, Crc: filestore.Checksum(number, data), Data: data}
}

// Upload stores a file, and fails the test if that fails.
func (s *Session) Upload(payload []byte) store.File {
	s.world.tb.Helper()
	file, code := s.TryUpload(payload)
	if code != 0 {
		s.world.tb.Fatalf("upload: %v", code)
	}
	return file
}

// TryUpload stores a file, or returns the code of the first request that fails.
func (s *Session) TryUpload(payload []byte) (store.File, wire.Code) {
	var created wire.AttachmentCreateReply
	code := s.Send(wire.TypeAttachmentCreate, &wire.AttachmentCreateRequest{Route: "queue://r/a/q"}).Wait(&created)
	for n := uint32(0); code == 0 && uint64(n) < filestore.Blocks(uint64(len(payload))); n++ {
		code = s.Send(wire.TypeAttachmentWrite, Block(created.Key, payload, n)).Wait(nil)
	}
	return store.File{ID: created.ID, Size: uint64(len(payload))}, code
}

// Download reads a file and checks its blocks, or returns the code of the first READ that fails.
func (s *Session) Download(id [16]byte) (payload []byte, code wire.Code) {
	s.world.tb.Helper()
	for n := uint32(0); ; n++ {
		var block wire.AttachmentReadReply
		if code := s.Send(wire.TypeAttachmentRead, &wire.AttachmentReadRequest{ID: id, Block: n}).Wait(&block); code != 0 {
			return nil, code
		}
		if block.Crc != filestore.Checksum(n, block.Data) {
			s.world.tb.Fatalf("block %d does not match its checksum", n)
		}
		payload = append(payload, block.Data...)
		if len(block.Data) < bounds.AttachmentBlockBytes {
			return payload, 0
		}
	}
}
