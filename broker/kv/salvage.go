package kv

import (
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
)

// Salvage repairs the keyspaces of a salvaged copy (ST-16). The expiry index and the counter of versions are rebuilt from the rows.
func Salvage(r *store.Repair) {
	r.Change(store.Op{Verb: store.DeleteRange, Key: []byte{byte(store.KVExpiries)}, Value: []byte{byte(store.KVExpiries) + 1}})
	var highest uint64
	r.Each(store.KVRows, func(k store.Key, value []byte) {
		stored := decodeRow(value)
		if stored.version <= legacyVersion || !validKey(k, stored.value) {
			r.Discard(store.KVRows, k)
			return
		}
		highest = max(highest, stored.version)
		if key := store.KVRows.Join(k); !stored.files.Any() && domain.SalvagedFiles(r, key).Any() { // its removal is what was lost
			r.Change(store.Op{Verb: store.Delete, Key: store.ReferenceKey(key)})
		} else if stored.files.Any() && stored.files != domain.SalvagedFiles(r, key) {
			r.Lost(k.Family, "%q key %q, whose file is unknown", "kv://"+k.Name, k.Suffix)
			r.Delete(store.KVRows, k)
			return
		}
		if stored.expiresMs != 0 {
			r.Set(expiryKey(k.Family, stored), expiryValue(k.Name, []byte(k.Suffix)))
		}
	})
	r.Each(store.KVPairs, func(k store.Key, value []byte) {
		if _, replaced := r.Get(store.KVRows.Join(k)); replaced {
			r.Delete(store.KVPairs, k)
		} else if !validKey(k, value) {
			r.Discard(store.KVPairs, k)
		}
	})
	r.Each(store.KVHolds, func(k store.Key, value []byte) {
		stored, _ := r.Get(store.KVRows.Join(k))
		if h := decodeHold(k, value); h == nil {
			r.Discard(store.KVHolds, k)
		} else if !marks(h, decodeRow(stored)) { // its key is lost, or its removal is
			r.Delete(store.KVHolds, k)
		}
	})
	r.Each(store.KVVersions, func(k store.Key, value []byte) {
		var limit uint64
		store.ReadNumbers(value, &limit)
		highest = max(highest, limit)
		r.Delete(store.KVVersions, k)
	})
	if highest > 0 {
		r.Set(store.KVVersions.Key(1, "", nil), store.AppendNumbers(nil, highest))
	}
}
