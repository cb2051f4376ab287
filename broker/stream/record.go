package stream

import (
	"encoding/binary"
	"iter"
	"math/bits"
	"strings"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// axis is an order of records. Its number is that of the segments which the routes on it share.
type axis int

const (
	global axis = iota
	inRealm
	inArea
	inResource
)

// axisFor returns the axis on which the offsets of a selector count.
func axisFor(sel pattern.Selector) axis {
	return min(axis(bits.TrailingZeros8(sel.Masks()[0].Wild)), inResource)
}

// scopeOf returns the axis of a selector and the name of its scope or resource.
func scopeOf(sel pattern.Selector) (axis, string) {
	a := axisFor(sel)
	if a == inResource {
		return a, sel.Path()
	}
	return a, strings.Join(sel.Masks()[0].Segments[:a], "/")
}

// offsets are those of one record, by axis.
type offsets [inResource + 1]uint64

func (o offsets) plus(n uint64) offsets {
	for a := range o {
		o[a] += n
	}
	return o
}

// name returns what the routes of a scope begin with.
func (a axis) name(path string) string {
	if a == global {
		return ""
	}
	for range inResource - a {
		path = path[:strings.LastIndexByte(path, '/')]
	}
	return path
}

// record is a value of store.StreamRecords: a fixed header, its files if it has any, the size and bytes of its headers if it has any,
// the discriminator, the metadata and the body. COMMIT fills in the fixed header without a copy of the rest.
type record []byte

// The parts of the header. It begins with the offsets on the three wider axes.
const (
	createdAt         = 8 * int(inResource) // u64, Unix ms
	agesFrom          = createdAt + 8       // the same, but never before that of the record in front of it, whatever the clock does (S-29)
	discriminatorSize = agesFrom + 8        // u16, with hasFiles and hasHeaders
	metadataSize      = discriminatorSize + 2
	endsCommit        = metadataSize + 2 // 1 in the record to which the references point
	headerSize        = endsCommit + 1
)

// Flags in the first byte of discriminatorSize, for the optional parts after the fixed header.
const (
	hasFiles   = 0x80
	hasHeaders = 0x40
)

// headersSizeBytes is the width of the size that precedes a record's headers.
const headersSizeBytes = 2

func newRecord(discriminator, metadata, body []byte, files store.Files, headers ...wire.StreamHeader) record {
	size, headerBytes := headerSize+len(discriminator)+len(metadata)+len(body), domain.HeaderBytes(headers)
	if headerBytes > 0 {
		size += headersSizeBytes + headerBytes
	}
	r := make(record, headerSize, size)
	binary.BigEndian.PutUint16(r[discriminatorSize:], uint16(len(discriminator)))
	binary.BigEndian.PutUint16(r[metadataSize:], uint16(len(metadata)))
	if files.Any() {
		r[discriminatorSize] |= hasFiles
		r = domain.AppendStoredFiles(r, files)
	}
	if headerBytes > 0 {
		r[discriminatorSize] |= hasHeaders
		r = domain.AppendHeaders(binary.BigEndian.AppendUint16(r, uint16(headerBytes)), headers)
	}
	return append(append(append(r, discriminator...), metadata...), body...)
}

func (r record) stamp(at offsets, createdMs, agesFromMs uint64) {
	for a := range inResource {
		binary.BigEndian.PutUint64(r[8*a:], at[a])
	}
	binary.BigEndian.PutUint64(r[createdAt:], createdMs)
	binary.BigEndian.PutUint64(r[agesFrom:], agesFromMs)
}

// offsets returns those of the record with that key.
func (r record) offsets(key []byte) (at offsets) {
	for a := range inResource {
		at[a] = binary.BigEndian.Uint64(r[8*a:])
	}
	at[inResource] = binary.BigEndian.Uint64(key[len(key)-8:])
	return at
}

func (r record) createdMs() uint64 { return binary.BigEndian.Uint64(r[createdAt:]) }

// before reports whether the record and all in front of it are older than a Unix time in milliseconds.
func (r record) before(ms uint64) bool { return r.agesFromMs() < ms }

func (r record) agesFromMs() uint64 { return binary.BigEndian.Uint64(r[agesFrom:]) }

func (r record) hasFiles() bool { return r[discriminatorSize]&hasFiles != 0 }

func (r record) hasHeaders() bool { return r[discriminatorSize]&hasHeaders != 0 }

func (r record) files() store.Files {
	if !r.hasFiles() {
		return store.Files{}
	}
	return domain.StoredFiles(r[headerSize:])
}

// size returns the bytes that count for a batch.
func (r record) size() uint64 { return uint64(len(r) - r.start()) }

// sizeWithFiles returns the bytes that count for retention.
func (r record) sizeWithFiles() uint64 { return r.size() + domain.FileBytes(r.files()) }

// start returns where the writer's bytes begin: the headers, or else the discriminator.
func (r record) start() int {
	at := headerSize
	if r.hasFiles() {
		at += domain.StoredFilesSize
	}
	if r.hasHeaders() {
		at += headersSizeBytes
	}
	return at
}

func (r record) cuts() (discriminator, metadata, body int) {
	discriminator = r.start()
	if r.hasHeaders() {
		discriminator += int(binary.BigEndian.Uint16(r[discriminator-headersSizeBytes:]))
	}
	metadata = discriminator + int(binary.BigEndian.Uint16(r[discriminatorSize:])&^((hasFiles|hasHeaders)<<8))
	return discriminator, metadata, metadata + int(binary.BigEndian.Uint16(r[metadataSize:]))
}

func (r record) parts() (discriminator, metadata, body []byte) {
	i, j, k := r.cuts()
	return r[i:j], r[j:k], r[k:]
}

// storedHeaders returns the headers as they are encoded.
func (r record) storedHeaders() []byte {
	if !r.hasHeaders() {
		return nil
	}
	end, _, _ := r.cuts()
	return r[r.start():end]
}

func (r record) whole() bool {
	if len(r) < headerSize || len(r) < r.start() {
		return false
	}
	_, _, body := r.cuts()
	return body <= len(r) && (!r.hasHeaders() || validHeaders(r.storedHeaders()))
}

// record reads one record, without the lock. An error is corruption (ST-13).
func (f *family) record(key []byte) (rec record, found bool, err error) {
	if rec, found, err = f.Store.Get(key); found && !rec.whole() {
		return nil, false, f.Store.Corrupt(key)
	}
	return rec, found, err
}

// records is store.Reader.Scan for records.
func (f *family) records(low, high []byte, failed *error) iter.Seq2[[]byte, record] {
	return func(yield func([]byte, record) bool) {
		for key, value := range f.Store.Scan(low, high, false, failed) {
			if !record(value).whole() {
				*failed = f.Store.Corrupt(key)
				return
			}
			if !yield(key, value) {
				return
			}
		}
	}
}

// reference is a value of store.StreamCommits. Its key has the offset of the last record, so that the first key from an offset on is that of
// the commit with the offset.
type reference struct {
	last  offsets
	count uint64
	path  string
}

func (c reference) key(family uint32, a axis) []byte {
	return store.StreamCommits.At(family, a.name(c.path), c.last[a])
}

// follows reports whether a commit begins where an earlier one of its resource ends. After a salvage there can be a gap.
func (c reference) follows(earlier reference) bool {
	return c.last[inResource] == earlier.last[inResource]+c.count
}

func (c reference) encode() []byte {
	return append(store.AppendNumbers(store.AppendNumbers(make([]byte, 0, 24+len(c.path)), c.last[:]...), c.count), c.path...)
}

func (c *reference) decode(value []byte) bool {
	path, ok := store.ReadNumbers(value, &c.last[global], &c.last[inRealm], &c.last[inArea], &c.last[inResource], &c.count)
	if c.path != string(path) {
		c.path = string(path)
	}
	return ok && c.count > 0
}

// head is a value of store.StreamHeads and store.StreamTombstones. It outlasts all records, so that no offset is used again (S-18, S-34).
type head struct {
	next               offsets // behind its last record
	first, bytes       uint64  // of the records that are stored
	oldestMs, newestMs uint64  // from which the first and the last of them age; oldestMs may be too early

	deleted, deletedBytes uint64 // the offset at which the last DELETE ends, and the part of bytes that is before it
}

// exists reports whether the resource has been written since it was last deleted.
func (h *head) exists() bool { return h.deleted < h.next[inResource] }

// start returns the first offset that is neither removed nor deleted.
func (h *head) start() uint64 { return max(h.first, h.deleted) }

func (h *head) encode() []byte {
	value := store.AppendNumbers(store.AppendNumbers(make([]byte, 0, 48), h.next[:]...), h.first, h.bytes, h.oldestMs, h.newestMs)
	if h.deleted > h.first || !h.exists() {
		value = store.AppendNumbers(value, h.deleted, h.deletedBytes)
	}
	return value
}

func (h *head) decode(value []byte) bool {
	rest, ok := store.ReadNumbers(value, &h.next[global], &h.next[inRealm], &h.next[inArea], &h.next[inResource], &h.first, &h.bytes, &h.oldestMs, &h.newestMs)
	if len(rest) > 0 {
		rest, ok = store.ReadNumbers(rest, &h.deleted, &h.deletedBytes)
		ok = ok && h.deleted >= max(h.first, 1) && h.deletedBytes <= h.bytes
	}
	return ok && len(rest) == 0 && h.next[inResource] > 0 && h.start() <= h.next[inResource]
}

func (h *head) decodeTombstone(value []byte) bool {
	return h.decode(value) && h.first == h.next[inResource]
}
