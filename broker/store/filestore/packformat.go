package filestore

import (
	"encoding/binary"
	"errors"
	"io"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// A pack is a series of records, each padded with zeros to whole pages, so that a write never
// touches a page of an earlier record:
//
//	header  family (4), ID (16), size (4), offset (4), and the CRC-32 of these, started from the pack's number (4)
//	blocks  as in a file of its own
//
// A sealed pack ends with a copy of the headers and their count (4), so that a start need not read
// the records.
const (
	pageBytes   = 4096
	headerBytes = 32
	countBytes  = 4
)

// Packs holds the files that medium payloads share. Each is either open for more records, or
// sealed. It is safe for concurrent use with different numbers.
type Packs interface {
	// List returns each pack once, by ascending number.
	List() ([]PackInfo, error)
	// Writable reports whether packs may be created and sealed. Once it is true, it stays so.
	Writable() bool
	// Space returns the free bytes of the file system, and its reserve (ST-06). Without a known
	// size the reserve is 0.
	Space() (free, reserve uint64)
	// Create makes an empty pack whose name survives a loss of power.
	Create(number uint32) (File, error)
	// Open opens a pack for reading, and with write for writing too.
	Open(number uint32, sealed, write bool) (File, error)
	// Seal marks a closed and synced pack as sealed.
	Seal(number uint32) error
	// Remove removes a closed pack, if it exists.
	Remove(number uint32) error
	// Path names a pack for an operator.
	Path(number uint32, sealed bool) string
}

// OlderPacks are Packs that a program of data format 13 or older may have to read. It takes a record of up to
// olderPackedBytesMin for corruption.
type OlderPacks interface {
	// TakesSmallRecords reports whether no such program will. Once it is true, it stays so.
	TakesSmallRecords() bool
}

const olderPackedBytesMin = 32 << 10

// PackInfo describes a pack in a directory.
type PackInfo struct {
	Number uint32
	Sealed bool
	Length int64
}

// isMedium reports whether a payload of that size belongs in a pack. The lower limit bounds the
// number of records by their bytes.
func isMedium(size uint64) bool {
	return size > bounds.AttachmentPackedBytesMin && size <= bounds.AttachmentPackedBytesMax
}

// record is where a payload lies. A store has one for each packed payload, so it is small and has
// no pointer.
type record struct {
	name   Name
	size   uint32
	pack   uint32
	offset uint32 // of the header
	owners uint32 // while the payload has no entry in Store.files
}

// storedLength returns the length of the blocks of a payload.
func storedLength(size uint64) int64 { return int64(size + crcBytes*Blocks(size)) }

func wholePages(length int64) int64 { return (length + pageBytes - 1) / pageBytes * pageBytes }

// length returns the bytes that the record takes in its pack.
func (r *record) length() int64 { return wholePages(headerBytes + storedLength(uint64(r.size))) }

// blocksAt returns the offset of the first block.
func (r *record) blocksAt() int64 { return int64(r.offset) + headerBytes }

func (r *record) appendHeader(dst []byte) []byte {
	start := len(dst)
	dst = append(binary.BigEndian.AppendUint32(dst, r.name.Family), r.name.ID[:]...)
	dst = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(dst, r.size), r.offset)
	return binary.BigEndian.AppendUint32(dst, Checksum(r.pack, dst[start:]))
}

func decodeHeader(pack uint32, header []byte) (r record, ok bool) {
	number := binary.BigEndian.Uint32
	name := Name{number(header), [16]byte(header[4:])}
	r = record{name: name, size: number(header[20:]), offset: number(header[24:]), pack: pack}
	return r, number(header[28:]) == Checksum(pack, header[:28]) && isMedium(uint64(r.size))
}

// encodeFooter returns the end of a sealed pack with those headers.
func encodeFooter(headers []byte) []byte {
	return binary.BigEndian.AppendUint32(headers, uint32(len(headers)/headerBytes))
}

// readFooter returns the records of a sealed pack, or none if its footer is corrupt.
func readFooter(from io.ReaderAt, p PackInfo) (records []record, err error) {
	count := make([]byte, countBytes)
	if ok, err := readIntact(from, count, max(p.Length-countBytes, 0)); !ok {
		return nil, err
	}
	n := int64(binary.BigEndian.Uint32(count))
	start := p.Length - countBytes - n*headerBytes
	if start < n*pageBytes || start%pageBytes != 0 {
		return nil, nil
	}
	headers := make([]byte, n*headerBytes)
	if ok, err := readIntact(from, headers, start); !ok {
		return nil, err
	}
	for ; len(headers) > 0; headers = headers[headerBytes:] {
		r, ok := decodeHeader(p.Number, headers)
		if !ok {
			return nil, nil
		}
		records = append(records, r)
	}
	return records, nil
}

// scanRecords returns the intact records of a pack. It passes over the others, which a crash has
// torn or the disk has lost.
func scanRecords(from io.ReaderAt, p PackInfo) (records []record, err error) {
	header, buffer := make([]byte, headerBytes), make([]byte, BlockBytes)
	for offset := int64(0); offset < p.Length; {
		read, err := readIntact(from, header, offset)
		if err != nil {
			return nil, err
		}
		r, ok := decodeHeader(p.Number, header)
		if !read || !ok || int64(r.offset) != offset {
			offset += pageBytes
			continue
		}
		for number := uint32(0); ok && uint64(number) < Blocks(uint64(r.size)); number++ {
			block := Block(buffer[:crcBytes+DataLength(uint64(r.size), number)])
			if read, err = readIntact(from, block, r.blocksAt()+int64(number)*BlockBytes); err != nil {
				return nil, err
			}
			ok = read && block.Valid(number)
		}
		if ok {
			records = append(records, r)
		}
		offset += r.length()
	}
	return records, nil
}

// readIntact fills a buffer. It reports false without an error if the bytes are lost.
func readIntact(from io.ReaderAt, into []byte, offset int64) (bool, error) {
	err := readFull(from, into, offset)
	if errors.Is(err, io.EOF) || IsBadBlock(err) {
		return false, nil
	}
	return err == nil, err
}
