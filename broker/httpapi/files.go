package httpapi

import (
	"encoding/hex"
	"fmt"
	"net/http"
	"strconv"

	"github.com/fitzwire/fitz/broker/httpapi/endpoint"
	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/httpshape"
)

// This file moves large bodies, large values and attachments as raw bytes, one block at a time (invariants 2 and 3).

const (
	blockBytes = bounds.AttachmentBlockBytes
	// transferBytes is what a transfer counts for http_bodies_total_bytes_max: a block and its encoded copies.
	transferBytes = 3 * blockBytes
)

// reserveTransfer counts a transfer's memory until the request ends. Transfers last long, so they leave room for
// the requests that complete jobs.
func (x *exchange) reserveTransfer() error {
	x.transfers = x.server.Transfers.Take(x.session.short.Family(), transferBytes)
	if !x.transfers {
		return transient(http.StatusServiceUnavailable, sdk.CodeRequestOverload, "transfers have reached half of http_bodies_total_bytes_max")
	}
	return x.reserve(transferBytes)
}

// upload stores the request's body as a file, and answers with the reference that other requests take.
func upload(x *exchange) error {
	target, err := x.routeParameter("route")
	if err != nil {
		return err
	}
	isValue, err := x.flagParameter("value")
	if err != nil {
		return err
	}
	limit, name := x.server.Limits.AttachmentBytesMax, "attachment_bytes_max"
	if isValue {
		limit, name = bounds.QueueValueBytesMax, httpshape.ValueLimit
	}
	if x.request.ContentLength > limit {
		return endpoint.FromCode(wire.CodeAttachmentTooLarge, fmt.Sprintf("the body exceeds %d bytes (%s)", limit, name))
	}
	if err := x.reserveTransfer(); err != nil {
		return err
	}
	ctx := x.request.Context()
	var file wire.AttachmentCreateReply
	create := &wire.AttachmentCreateRequest{Route: target, Value: isValue, HasValue: isValue}
	if err := x.session.ask(ctx, wire.TypeAttachmentCreate, create, &file); err != nil {
		return err
	}
	size, err := writeBlocks(x, file.Key)
	if err != nil {
		// If this fails too, the upload is removed after attachment_idle_ms (T-08).
		_ = x.session.ask(ctx, wire.TypeAttachmentDrop, &wire.AttachmentDropRequest{ID: file.ID}, new(wire.AttachmentDropReply))
		return err
	}
	return x.answer(http.StatusOK, typeJSON, line(fmt.Appendf(nil, `{"id":"%x","size":"%d"}`, file.ID, size)))
}

// writeBlocks copies the body. It writes the short block that completes the file only at the body's real end (T-02).
func writeBlocks(x *exchange, key [16]byte) (size int64, _ error) {
	buffer := make([]byte, blockBytes)
	for block := uint32(0); ; block++ {
		x.startReadTimeout()
		n, err := x.fill(buffer)
		if err != nil {
			return 0, err
		}
		write := &wire.AttachmentWriteRequest{Key: key, Block: block, Crc: filestore.Checksum(block, buffer[:n]), Data: buffer[:n]}
		if err := x.session.ask(x.request.Context(), wire.TypeAttachmentWrite, write, new(wire.AttachmentWriteReply)); err != nil {
			return 0, err
		}
		size += int64(n)
		if n < blockBytes {
			return size, nil
		}
	}
}

// download writes a file. With the parameter size, the response has a Content-Length.
func download(x *exchange) error {
	decoded, err := hex.DecodeString(x.query["id"])
	if err != nil || len(decoded) != 16 {
		return endpoint.Invalid("id", "must be 32 hexadecimal digits")
	}
	id := [16]byte(decoded)
	if err := x.reserveTransfer(); err != nil {
		return err
	}
	if text, given := x.query["size"]; given {
		size, err := checkSize(x, id, text)
		if err != nil {
			return err
		}
		x.response.Header().Set("Content-Length", strconv.FormatUint(size, 10))
	}
	for block := uint32(0); ; block++ {
		data, err := readBlock(x, id, block)
		if err != nil {
			return err
		}
		if block == 0 {
			x.beginStream(typeBytes)
		}
		if err := x.writePart(data); err != nil || len(data) < blockBytes {
			return err
		}
	}
}

// checkSize parses a size and checks that the file ends there, because a wrong Content-Length would cut it.
func checkSize(x *exchange, id [16]byte, text string) (uint64, error) {
	wrong := endpoint.Invalid("size", "must be the file's length in bytes")
	size, err := strconv.ParseUint(text, 10, 47) // so that a block's number has 32 bits
	if err != nil {
		return 0, wrong
	}
	for block := (max(size, 1) - 1) / blockBytes; block <= size/blockBytes; block++ {
		data, err := readBlock(x, id, uint32(block))
		if err != nil {
			return 0, err
		}
		if uint64(len(data)) != size-block*blockBytes {
			return 0, wrong
		}
	}
	return size, nil
}

func readBlock(x *exchange, id [16]byte, block uint32) ([]byte, error) {
	var reply wire.AttachmentReadReplyView
	if err := x.session.ask(x.request.Context(), wire.TypeAttachmentRead, &wire.AttachmentReadRequest{ID: id, Block: block}, &reply); err != nil {
		return nil, err
	}
	if reply.Crc != filestore.Checksum(block, reply.Data) {
		return nil, endpoint.FromCode(wire.CodeAttachmentCorrupt, fmt.Sprintf("block %d does not match its checksum", block))
	}
	return reply.Data, nil
}
