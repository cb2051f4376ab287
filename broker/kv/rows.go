package kv

import (
	"bytes"
	"encoding/binary"
	"iter"
	"math"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/internal/poison"
)

// row is the state of a key. The zero value is an absent key.
type row struct {
	version   uint64
	expiresMs uint64 // Unix time; 0 without a time to live
	value     []byte // empty if files has the body
	files     store.Files
}

// legacyVersion is the version of every key in store.KVPairs. The counter starts above it.
const legacyVersion = 1

// versionSize is the length of the version at the start of a stored row. It is fixed, so that stamp can fill it in.
const versionSize = 8

// unstamped represents the version of a row that is not committed yet.
const unstamped = math.MaxUint64

// hasFiles is set in the stored expiry of a row whose value is preceded by its files.
const hasFiles = 1 << 63

// encodeRow returns a stored row that awaits its version.
func encodeRow(expiresMs uint64, value []byte, files store.Files) []byte {
	stored := binary.BigEndian.AppendUint64(make([]byte, 0, versionSize+binary.MaxVarintLen64+len(value)), unstamped)
	if files.Any() {
		return append(domain.AppendStoredFiles(binary.AppendUvarint(stored, expiresMs|hasFiles), files), value...)
	}
	return append(binary.AppendUvarint(stored, expiresMs), value...)
}

func stamp(stored []byte, version uint64) { binary.BigEndian.PutUint64(stored, version) }

// decodeRow returns a row that shares the bytes. It is absent if they are malformed, which Check reports.
func decodeRow(stored []byte) (r row) {
	if len(stored) <= versionSize {
		return row{}
	}
	value, ok := store.ReadNumbers(stored[versionSize:], &r.expiresMs)
	if !ok || r.expiresMs&hasFiles != 0 && len(value) < domain.StoredFilesSize {
		return row{}
	}
	if r.expiresMs&hasFiles != 0 {
		r.expiresMs &^= hasFiles
		r.files, value = domain.StoredFiles(value), value[domain.StoredFilesSize:]
	}
	r.version, r.value = binary.BigEndian.Uint64(stored), value
	return r
}

func (r row) present() bool { return r.version != 0 }

// keyIn returns the key in another table for one in store.KVRows.
func keyIn(t store.Table, key []byte) []byte {
	key = bytes.Clone(key)
	key[0] = byte(t)
	return key
}

func legacyKey(key []byte) []byte { return keyIn(store.KVPairs, key) }

// rows reads the keys of one family, expired ones included. All keys are those of store.KVRows.
type rows struct {
	reader store.Reader
	legacy bool // the family had keys in store.KVPairs at the start
}

func (x rows) get(key []byte) (row, error) {
	stored, found, err := x.reader.Get(key)
	if found || err != nil || !x.legacy {
		return decodeRow(stored), err
	}
	value, found, err := x.reader.Get(legacyKey(key))
	if found {
		return row{version: legacyVersion, value: value}, nil
	} else if err != nil {
		return row{}, err
	}
	stored, _, err = x.reader.Get(key) // a write may have moved the key between the two reads
	return decodeRow(stored), err
}

// scan yields the rows with low <= key < high, each valid until the next. Corruption ends it and sets *failed.
// The range must not change meanwhile, except by deletes.
func (x rows) scan(low, high []byte, reverse bool, failed *error) iter.Seq2[[]byte, row] {
	return func(yield func([]byte, row) bool) {
		var legacyKeys func() (key, value []byte, ok bool)
		var oldKey, oldValue, key []byte
		var more bool
		var oldErr error
		if x.legacy {
			var stop func()
			legacyKeys, stop = iter.Pull2(x.reader.Scan(legacyKey(low), legacyKey(high), reverse, &oldErr))
			defer stop()
			oldKey, oldValue, more = legacyKeys()
		}
		// legacyBefore yields the legacy rows in front of a key, or all for nil. No key is in both tables.
		legacyBefore := func(limit []byte) bool {
			for ; more && (limit == nil || bytes.Compare(oldKey[1:], limit[1:]) < 0 != reverse); oldKey, oldValue, more = legacyKeys() {
				key = append(append(key[:0], byte(store.KVRows)), oldKey[1:]...)
				if !yield(key, row{version: legacyVersion, value: oldValue}) {
					return false
				}
				poison.Overwrite(key)
			}
			if oldErr != nil {
				*failed = oldErr
			}
			return oldErr == nil
		}
		for key, stored := range x.reader.Scan(low, high, reverse, failed) {
			if !legacyBefore(key) || !yield(key, decodeRow(stored)) {
				return
			}
		}
		if *failed == nil {
			legacyBefore(nil)
		}
	}
}

// change adds an operation on store.KVRows to a batch, and removes what it replaces in store.KVPairs.
func (x rows) change(batch *store.Batch, op store.Op) {
	*batch = append(*batch, op)
	switch {
	case !x.legacy:
	case op.Verb == store.DeleteRange:
		batch.DeleteRange(legacyKey(op.Key), legacyKey(op.Value))
	default:
		batch.Delete(legacyKey(op.Key))
	}
}

// changeFiles adds to a batch what an operation on store.KVRows does to the references. It adds nothing in a family without files.
func (f *family) changeFiles(batch *store.Batch, op store.Op) {
	switch op.Verb {
	case store.Set:
		f.Store.SetFiles(batch, op.Key, decodeRow(op.Value).files)
	case store.Delete:
		f.Store.DeleteFiles(batch, op.Key)
	case store.DeleteRange:
		f.Store.DeleteFilesRange(batch, op.Key, op.Value)
	}
}
