package kv

import (
	"bytes"
	"encoding/binary"
	"iter"
	"math"
	"slices"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Bytes of a page beside its keys and values.
var (
	pageFrame = len(domain.Encode(&wire.KVScanReply{}))
	pairFrame = len(domain.Encode(&wire.KVPair{}))
)

// page is K-11. A page ends in front of corruption or a large value that its session cannot fetch, and fails only if it begins there.
func (t *transaction) page(req *wire.KVScanRequestView) (*wire.KVScanReply, error) {
	limit := bounds.KVScanPageMax
	if req.Limit > 0 {
		limit = int(min(req.Limit, bounds.KVScanPageMax))
	}
	page, room, prefix := &wire.KVScanReply{}, bounds.ReplyValueMax-pageFrame, len(t.key(nil))
	low, high := t.rangeOf(req)
	err := t.scan(low, high, req.Reverse, func(key []byte, r row) bool {
		key = key[prefix:]
		room -= pairFrame + len(key) + len(r.value)
		files, fetchable := t.family.FilesFor(t.session, r.files)
		if files.Any() {
			room -= domain.ListedBytes
		}
		if page.HasMore = room < 0 || len(page.Pairs) == limit || !fetchable; !page.HasMore {
			page.Files = domain.ListFiles(page.Files, len(page.Pairs), files)
			both := slices.Concat(key, r.value)
			page.Pairs = append(page.Pairs, wire.KVPair{Key: both[:len(key)], Value: both[len(key):]})
		}
		return !page.HasMore
	})
	if err != nil && len(page.Pairs) == 0 {
		return nil, err
	}
	if page.HasMore && len(page.Pairs) == 0 { // the first pair always fits
		return nil, domain.ErrUnfetchable
	}
	page.HasMore, page.HasFiles = page.HasMore || err != nil, len(page.Files) > 0
	return page, nil
}

// rangeOf returns the keys of K-10 as low <= key < high.
func (t *transaction) rangeOf(req *wire.KVScanRequestView) (low, high []byte) {
	bound := func(given bool, key []byte, behind bool, open []byte) []byte {
		if !given {
			return open
		} else if behind {
			return append(t.key(key), 0)
		}
		return t.key(key)
	}
	low, high = t.key(nil), store.KVRows.End(t.family.Number, t.route.Path())
	if req.Reverse {
		return bound(req.HasEnd, req.End, true, low), bound(req.HasStart, req.Start, !req.StartExclusive, high)
	}
	return bound(req.HasStart, req.Start, req.StartExclusive, low), bound(req.HasEnd, req.End, false, high)
}

// scan yields the writes of the transaction over the committed pairs (K-04).
func (t *transaction) scan(low, high []byte, reverse bool, yield func(key []byte, r row) bool) (err error) {
	own := t.writes.Iter()
	more, next, later := false, own.Next, 1
	if !reverse {
		more = own.Seek(string(low))
	} else if next, later = own.Prev, -1; own.Seek(string(high)) {
		more = own.Prev()
	} else {
		more = own.Last()
	}
	// upTo yields the writes up to a committed key, or all for nil.
	upTo := func(key []byte) (replaced, wanted bool) {
		for ; more && own.Key() >= codec.Alias(low) && own.Key() < codec.Alias(high); more = next() {
			op := own.Value()
			if key != nil && bytes.Compare(op.Key, key) == later {
				break
			}
			if replaced = bytes.Equal(op.Key, key); op.Verb == store.Set && !yield(op.Key, decodeRow(op.Value)) {
				return false, false
			}
		}
		return replaced, true
	}
	for key, r := range t.uncleared(low, high, reverse, &err) {
		if replaced, wanted := upTo(key); !wanted || !replaced && !yield(key, r) {
			return nil
		}
	}
	if err == nil {
		upTo(nil)
	}
	return err
}

// uncleared yields the committed pairs that have not expired and are outside the deleted ranges, and jumps over those.
func (t *transaction) uncleared(low, high []byte, reverse bool, failed *error) iter.Seq2[[]byte, row] {
	return func(yield func([]byte, row) bool) {
	jump:
		for {
			for key, found := range t.committed.scan(low, high, reverse, failed) {
				switch start, end, inside := t.clearedAround(key); {
				case inside && reverse:
					high = []byte(start)
					continue jump
				case inside:
					low = []byte(end)
					continue jump
				case t.family.domain.live(found).present() && !yield(key, found):
					return
				}
			}
			return
		}
	}
}

// NarrowLimit returns the value of a SCAN with a limit of eight bytes in the form of the specification, and any other as it is (K-13).
func NarrowLimit(value []byte) []byte {
	var field codec.Field
	r := codec.NewReader(value, 0)
	r.U64(&field)
	r.Bytes(&field, len(value))
	for range 2 { // start and end
		if r.Bool(&field) {
			r.Bytes(&field, len(value))
		}
	}
	limited := r.Bool(&field)
	if left := len(value) - r.Offset(); !limited || r.Failed() || left != 9 && left != 10 {
		return value
	}
	narrow := slices.Clone(value[:r.Offset()])
	narrow = binary.BigEndian.AppendUint32(narrow, uint32(min(r.U64(&field), math.MaxUint32)))
	return append(narrow, value[r.Offset():]...)
}
