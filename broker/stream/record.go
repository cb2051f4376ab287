package stream

import (
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
)

// axis is an order of records. Its number is that of the segments which the routes on it share.
type axis int

const (
	global axis = iota
	inRealm
	inArea
	inResource
)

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
	end := 0
	for range a {
		end += strings.IndexByte(path[end:]+"/", '/') + 1
	}
	return path[:max(end-1, 0)]
}

// record is a value of store.StreamRecords: a header, the discriminator, the metadata and the body. The header has a fixed size, so that
// COMMIT fills it in without a copy of the rest.
type record []byte

// The parts of the header. It begins with the offsets on the three wider axes.
const (
	createdAt         = 8 * int(inResource) // u64, Unix ms
	discriminatorSize = createdAt + 8       // u16
	metadataSize      = discriminatorSize + 2
	endsCommit        = metadataSize + 2 // 1 in the record to which the references point
	headerSize        = endsCommit + 1
)

func newRecord(discriminator, metadata, body []byte) record {
	r := make(record, headerSize, headerSize+len(discriminator)+len(metadata)+len(body))
	binary.BigEndian.PutUint16(r[discriminatorSize:], uint16(len(discriminator)))
	binary.BigEndian.PutUint16(r[metadataSize:], uint16(len(metadata)))
	return append(append(append(r, discriminator...), metadata...), body...)
}

func (r record) stamp(at offsets, ms uint64) {
	for a := range inResource {
		binary.BigEndian.PutUint64(r[8*a:], at[a])
	}
	binary.BigEndian.PutUint64(r[createdAt:], ms)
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

// size returns the bytes that count for a batch and for retention.
func (r record) size() uint64 { return uint64(len(r) - headerSize) }

func (r record) cuts() (metadata, body int) {
	metadata = headerSize + int(binary.BigEndian.Uint16(r[discriminatorSize:]))
	return metadata, metadata + int(binary.BigEndian.Uint16(r[metadataSize:]))
}

func (r record) parts() (discriminator, metadata, body []byte) {
	i, j := r.cuts()
	return r[headerSize:i], r[i:j], r[j:]
}

func (r record) whole() bool {
	if len(r) < headerSize {
		return false
	}
	_, body := r.cuts()
	return body <= len(r)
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

func (c reference) encode() []byte {
	return append(store.AppendNumbers(store.AppendNumbers(make([]byte, 0, 24+len(c.path)), c.last[:]...), c.count), c.path...)
}

func (c *reference) decode(value []byte) bool {
	path, ok := store.ReadNumbers(value, &c.last[global], &c.last[inRealm], &c.last[inArea], &c.last[inResource], &c.count)
	c.path = string(path)
	return ok && c.count > 0
}

// head is a value of store.StreamHeads. It stays when all records are gone, so that no offset is used again (S-18, S-34).
type head struct {
	next         offsets // behind its last record
	first, bytes uint64  // of the records that are kept
	oldestMs     uint64  // not later than the time of the first
}

func (h *head) encode() []byte {
	return store.AppendNumbers(store.AppendNumbers(make([]byte, 0, 32), h.next[:]...), h.first, h.bytes, h.oldestMs)
}

func (h *head) decode(value []byte) bool {
	_, ok := store.ReadNumbers(value, &h.next[global], &h.next[inRealm], &h.next[inArea], &h.next[inResource], &h.first, &h.bytes, &h.oldestMs)
	return ok && h.first <= h.next[inResource]
}

// Load is part of domain.Stored.
func (d *Domain) Load() error {
	return d.Store.Each(store.StreamHeads, func(k store.Key, value []byte) bool {
		var h head
		r, valid := domain.RouteOf(&route.Stream, k.Name)
		if !valid || !h.decode(value) {
			return false
		}
		b := d.Mailbox(k.Family)
		b.Do(func() { b.Family.load(r, h) })
		return true
	})
}

func (f *family) load(r pattern.Route, h head) {
	res := f.create(r)
	res.head, res.readable = h, h.next[inResource]
	for a, s := range res.scopes {
		s.next = max(s.next, h.next[a])
		s.readable = s.next
	}
	f.plan(res)
}

// Check is part of domain.Stored. It proves S-18: every scope has as many offsets as its resources have, its commits do not overlap, and
// each commit has consecutive records and its three references.
func (d *Domain) Check() (string, error) {
	var resources, records, commits uint64
	for number, b := range d.All {
		given := map[*scope]uint64{}
		for _, r := range b.Family.resources.Scan {
			n, err := b.Family.check(r)
			if err != nil {
				return "", err
			}
			resources, records, commits = resources+1, records+r.readable-r.first, commits+n
			for _, s := range r.scopes {
				given[s] += r.readable
			}
		}
		for name, s := range b.Family.scopes {
			if given[s] != s.next {
				return "", store.Damage(store.StreamCommits.Key(number, name, nil))
			}
		}
	}
	summary := fmt.Sprintf("stream: %d records in %d resources", records, resources)
	// What the walks above have not met belongs to no resource.
	if err := d.Store.Each(store.StreamRecords, func(k store.Key, _ []byte) bool { return d.keeps(k) }); err != nil {
		return "", err
	}
	return summary, d.checkReferences(commits * uint64(inResource))
}

// keeps reports whether a key is that of a record between the ends of its resource.
func (d *Domain) keeps(k store.Key) bool {
	r, known := d.Mailbox(k.Family).Family.resources.Get(k.Name)
	offset, ok := k.Number()
	return known && ok && r.first <= offset && offset < r.readable
}

// check walks the records of a resource, and returns the number of its commits.
func (f *family) check(r *resource) (commits uint64, err error) {
	var want offsets // of the next record
	var bytes, open uint64
	want[inResource] = r.first
	for key, value := range f.Store.Scan(r.key(f, r.first), r.key(f, r.readable), false) {
		rec := record(value)
		if !rec.whole() {
			return 0, store.Damage(key)
		}
		at := rec.offsets(key)
		if at[inResource] != want[inResource] || open > 0 && at != want {
			return 0, store.Damage(r.key(f, want[inResource]))
		}
		if want, bytes, open = at.plus(1), bytes+rec.size(), open+1; rec[endsCommit] == 0 {
			continue
		}
		for a := range inResource {
			var c reference
			key := reference{last: at, path: r.route.Path()}.key(f.Number, a)
			value, _ := f.Store.Get(key)
			if !c.decode(value) || c.last != at || c.path != r.route.Path() || c.count < open || c.count > open && commits > 0 {
				return 0, store.Damage(key)
			}
		}
		commits, open = commits+1, 0
	}
	if open > 0 || bytes != r.bytes || r.first < r.readable && want != r.next {
		return 0, store.Damage(store.StreamHeads.Key(f.Number, r.route.Path(), nil))
	}
	return commits, nil
}

func (d *Domain) checkReferences(expected uint64) error {
	var before store.Key
	var next, found uint64
	err := d.Store.Each(store.StreamCommits, func(k store.Key, value []byte) bool {
		if k.Family != before.Family || k.Name != before.Name {
			before, next = k, 0
		}
		var c reference
		last, ok := k.Number()
		apart := ok && c.decode(value) && last+1 >= next+c.count
		next, found = last+1, found+1
		return apart && found <= expected
	})
	return err
}
