package disk

import (
	"encoding/binary"
	"errors"
	"io"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/batchrepr"

	"github.com/fitzwire/fitz/broker/store/filestore"
)

// A log of Pebble is a row of blocks, each a row of chunks: checksum (4 bytes), length (2), type (1), number of the log (4), for the later types a
// synced offset (8), and a part of a write. Pebble's own reader stops at the first bad chunk.
const (
	logBlockBytes = 32 << 10
	chunkHeader   = 11
	offsetBytes   = 8

	firstChunkType, firstTypeWithOffset, lastChunkType = 5, 9, 12
)

// The position of a chunk in its write, which is its type's distance from firstChunkType or firstTypeWithOffset.
const (
	wholeChunk = iota
	firstChunk
	_
	lastChunk
)

// eachWriteOfPebble calls take for the intact writes of Pebble's own logs, which older formats have.
func (s *salvaging) eachWriteOfPebble(take func(number uint64, write []byte) error) error {
	for _, name := range s.source.files(".log") {
		log, err := strconv.ParseUint(strings.TrimSuffix(s.source.FS.PathBase(name), ".log"), 10, 64)
		if err != nil {
			continue // not a file of Pebble
		}
		f, err := s.source.FS.Open(name)
		if err != nil {
			return refused(err)
		}
		r := logReader{number: uint32(log), take: func(write []byte) error {
			ops := batchrepr.Read(write)
			var counted tally
			if _, _, value, _, _ := ops.Next(); counted.MergeNewer(value) != nil { // every write begins with the tally
				return nil
			}
			return take(counted.last, write)
		}}
		if err := errors.Join(r.read(f), f.Close()); err != nil {
			return err
		}
	}
	return nil
}

type logReader struct {
	number uint32
	take   func(write []byte) error
	write  []byte // its chunks so far; nil after a bad one
}

func (r *logReader) read(f io.ReaderAt) error {
	block := make([]byte, logBlockBytes)
	for offset := int64(0); ; offset += logBlockBytes {
		n, err := f.ReadAt(block, offset)
		end := errors.Is(err, io.EOF)
		if err != nil && !end && !filestore.IsBadBlock(err) {
			return refused(err)
		}
		if failed := r.readBlock(block[:n]); failed != nil || end {
			return failed
		}
		if err != nil {
			r.write = nil
		}
	}
}

// readBlock steps over a bad chunk by its length. It does not search for the next, because a client's value could look like one.
func (r *logReader) readBlock(block []byte) error {
	for len(block) >= chunkHeader+offsetBytes || len(block) >= chunkHeader && block[6] != 0 { // what remains is padding
		kind, header := int(block[6]), chunkHeader
		if kind < firstChunkType || kind >= firstTypeWithOffset {
			header += offsetBytes
		}
		size := header + int(binary.LittleEndian.Uint16(block[4:]))
		if size > len(block) {
			r.write = nil
			return nil
		}
		chunk := block[:size]
		block = block[size:]
		if kind < firstChunkType || kind > lastChunkType || binary.LittleEndian.Uint32(chunk[7:]) != r.number ||
			binary.LittleEndian.Uint32(chunk) != checksum(chunk[6:]) {
			r.write = nil
			continue
		}
		position := (kind - firstChunkType) % (lastChunk + 1)
		if position == wholeChunk || position == firstChunk {
			r.write = make([]byte, 0, size)
		}
		if r.write == nil {
			continue
		}
		r.write = append(r.write, chunk[header:]...)
		if position == wholeChunk || position == lastChunk {
			if err := r.take(r.write); err != nil {
				return err
			}
			r.write = nil
		}
	}
	return nil
}
