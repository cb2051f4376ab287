package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/fitzwire/fitz/broker/store"
)

// pile takes versions of keys in any order, and keeps the newest of each. It is a temporary database inside the new directory.
type pile struct {
	to     *engine
	dir    string
	db     *pebble.DB
	batch  *pebble.Batch
	ranges []deletedRange
}

type deletedRange struct {
	low, high []byte // low <= key < high
	rank      rank
}

// rank orders the versions of a key: by Pebble's sequence number, and then by their order in the logs.
type rank struct{ sequence, order uint64 }

// aboveTables exceeds Pebble's sequence numbers.
const aboveTables = math.MaxUint64

// tableRank is the rank of a version with a sequence number of its own.
func tableRank(sequence uint64) rank { return rank{sequence, math.MaxUint64} }

func (r rank) below(other rank) bool {
	return r.sequence < other.sequence || r.sequence == other.sequence && r.order < other.order
}

// kindOf has Pebble's operation for each verb.
var kindOf = map[store.Verb]pebble.InternalKeyKind{
	store.Set: pebble.InternalKeyKindSet, store.Delete: pebble.InternalKeyKindDelete,
	store.DeleteRange: pebble.InternalKeyKindRangeDelete,
}

const pileBatchBytes = 1 << 20

// A version is its rank in 16 bytes, one byte that is 1 unless it is a delete, and its value. So the newest compares highest.
const versionHeader = 17

// newest implements pebble.ValueMerger.
type newest struct{ version []byte }

func (n *newest) MergeNewer(version []byte) error {
	if bytes.Compare(version, n.version) > 0 {
		n.version = bytes.Clone(version)
	}
	return nil
}

func (n *newest) MergeOlder(version []byte) error        { return n.MergeNewer(version) }
func (n *newest) Finish(bool) ([]byte, io.Closer, error) { return n.version, nil, nil }

func openPile(to *engine) (p *pile, err error) {
	p = &pile{to: to, dir: to.FS.PathJoin(to.Dir, "salvage.tmp")}
	if err := to.FS.RemoveAll(p.dir); err != nil { // of an interrupted salvage
		return nil, err
	}
	merge := func(_, version []byte) (pebble.ValueMerger, error) { return &newest{bytes.Clone(version)}, nil }
	p.db, err = pebble.Open(p.dir, &pebble.Options{
		FS: to.FS, DisableWAL: true, MemTableSize: uint64(to.Limits.StorageMemtableBytes), Merger: &pebble.Merger{Name: "fitz.newest", Merge: merge},
		Logger: logger{to}, EventListener: &pebble.EventListener{BackgroundError: to.Fail},
	})
	if err != nil {
		return nil, refused(err)
	}
	p.batch = p.db.NewBatch()
	return p, nil
}

// add takes one operation of Pebble. For a range, value is its end.
func (p *pile) add(kind pebble.InternalKeyKind, key, value []byte, r rank) error {
	version := binary.BigEndian.AppendUint64(make([]byte, 0, versionHeader+len(value)), r.sequence)
	version = binary.BigEndian.AppendUint64(version, r.order)
	switch kind {
	case pebble.InternalKeyKindRangeDelete:
		p.ranges = append(p.ranges, deletedRange{bytes.Clone(key), bytes.Clone(value), r})
		return nil
	case pebble.InternalKeyKindSet, pebble.InternalKeyKindSetWithDelete:
		version = append(append(version, 1), value...)
	default:
		version = append(version, 0)
	}
	if err := p.batch.Merge(key, version, nil); err != nil || p.batch.Len() < pileBatchBytes {
		return err
	}
	return p.commit()
}

func (p *pile) commit() error {
	full := p.batch
	p.batch = p.db.NewBatch()
	return errors.Join(full.Commit(pebble.NoSync), full.Close())
}

// each calls take in key order with the newest version of every key that is not deleted.
func (p *pile) each(take func(key, value []byte, r rank) error) (err error) {
	if err := p.commit(); err != nil {
		return err
	}
	slices.SortFunc(p.ranges, func(a, b deletedRange) int { return bytes.Compare(a.low, b.low) })
	ahead := p.ranges
	var around []deletedRange
	scanErr := source{p.db}.Scan(nil, nil, false, func(key, version []byte) bool {
		for len(ahead) > 0 && bytes.Compare(ahead[0].low, key) <= 0 {
			around, ahead = append(around, ahead[0]), ahead[1:]
		}
		around = slices.DeleteFunc(around, func(r deletedRange) bool { return bytes.Compare(r.high, key) <= 0 })
		own := rank{binary.BigEndian.Uint64(version), binary.BigEndian.Uint64(version[8:])}
		if version[versionHeader-1] == 1 && !slices.ContainsFunc(around, func(r deletedRange) bool { return own.below(r.rank) }) {
			err = take(key, version[versionHeader:], own)
		}
		return err == nil
	})
	return errors.Join(err, scanErr)
}

func (p *pile) remove() error {
	return errors.Join(p.batch.Close(), p.db.Close(), p.to.FS.RemoveAll(p.dir))
}
