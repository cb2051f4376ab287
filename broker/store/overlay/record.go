package overlay

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"iter"
)

// A log file is a sequence of records, one for each write, followed by zeros or by records of the file's earlier use.
// A record has a header of five big-endian numbers, and then the write:
//
//	salt      8 bytes  that of the file's name
//	number    8        of the write
//	synced    8        the last write that was durable when this one was appended
//	length    8        of the write
//	checksum  4        CRC-32C of the four numbers and the write
//
// Each use of a file has a new random salt. So neither a stale record nor a client's value passes for a record, and a
// reader finds the records that follow a corrupt one.
const (
	checksumOffset = 32
	headerBytes    = 36
)

// logName identifies one use of a log file.
type logName struct {
	first uint64 // the number of its first write
	salt  uint64
}

const nameLayout = "writes-%020d-%016x.log"

func (n logName) String() string { return fmt.Sprintf(nameLayout, n.first, n.salt) }

func parseName(name string) (n logName, ok bool) {
	_, err := fmt.Sscanf(name, nameLayout, &n.first, &n.salt)
	return n, err == nil && n.first > 0 && n.String() == name
}

type record struct {
	number, synced uint64
	write          []byte
	end            int // the offset after it, in a file that is read
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(numbers, write []byte) uint32 {
	return crc32.Update(crc32.Checksum(numbers, castagnoli), castagnoli, write)
}

func (r record) appendHeader(to []byte, salt uint64) []byte {
	for _, n := range [...]uint64{salt, r.number, r.synced, uint64(len(r.write))} {
		to = binary.BigEndian.AppendUint64(to, n)
	}
	return binary.BigEndian.AppendUint32(to, checksum(to[len(to)-checksumOffset:], r.write))
}

// parseRecord returns the record with which data begins, if it is intact.
func parseRecord(data []byte) (r record, intact bool) {
	field := func(i int) uint64 { return binary.BigEndian.Uint64(data[8*i:]) }
	if len(data) < headerBytes || field(3) > uint64(len(data)-headerBytes) {
		return r, false
	}
	r = record{number: field(1), synced: field(2), write: data[headerBytes:][:field(3)]}
	return r, checksum(data[:checksumOffset], r.write) == binary.BigEndian.Uint32(data[checksumOffset:]) && wellFormed(r.write)
}

// records yields all intact records of a file's content.
func records(content []byte, salt uint64) iter.Seq[record] {
	return func(yield func(record) bool) {
		mark := binary.BigEndian.AppendUint64(nil, salt)
		size := len(content)
		for at := bytes.Index(content, mark); at >= 0; at = bytes.Index(content, mark) {
			r, intact := parseRecord(content[at:])
			if !intact {
				content = content[at+1:]
				continue
			}
			content = content[at+headerBytes+len(r.write):]
			r.end = size - len(content)
			if !yield(r) {
				return
			}
		}
	}
}

// hasTraceOfRecord reports whether the bytes after a record contain another, or a part of one. Only the salt tells that
// from the file's earlier use, so a record that has lost most of its salt leaves no trace.
func hasTraceOfRecord(rest []byte, salt uint64) bool {
	mark := binary.BigEndian.AppendUint64(nil, salt)
	if unpadded := bytes.TrimRight(rest, "\x00"); len(unpadded) > 0 && bytes.HasPrefix(mark, unpadded) {
		return true
	}
	equal := 0
	for i := range min(len(mark), len(rest)) {
		if rest[i] == mark[i] {
			equal++
		}
	}
	return equal > len(mark)/2 || bytes.Contains(rest, mark)
}
