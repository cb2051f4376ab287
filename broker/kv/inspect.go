package kv

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"strconv"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// Holdings is part of domain.Inspected.
func (d *Domain) Holdings(s peer.Session, h *domain.Holdings) {
	d.Look(s.Family(), func(f *family) {
		for _, t := range f.sessions[s.Number()] {
			mode := "read-write"
			if t.readOnly {
				mode = "read-only"
			}
			h.Transactions++
			h.Add(adminapi.HoldingKindTransaction, t.route.Canonical(), mode)
		}
		f.ListSubscriptions(s, h)
	})
}

// Usage is part of domain.Inspected.
func (d *Domain) Usage(number uint32, use domain.Use) {
	d.Look(number, func(f *family) {
		use("kv_tx_per_family_max", int64(f.open.Len()), d.Limits.KVTxPerFamilyMax)
		use("kv_held_bytes_max", f.holds.bytes, d.Limits.KVHeldBytesMax)
		use("kv_watched_bytes_max", f.journals.prefixBytes, d.Limits.KVWatchedBytesMax)
		use("kv_parked_bytes_max", f.waiters.bytes, d.Limits.KVParkedBytesMax)
		f.Registrations.Usage(use)
	})
}

// Keys lists the keys of a keyspace that have a prefix and are not before from, with the first maxBytes of each value.
func (d *Domain) Keys(ctx context.Context, number uint32, r pattern.Route, prefix, from []byte, maxBytes int, yield func(adminapi.KVKey) bool) error {
	err := d.Available(store.Reading)
	if err != nil {
		return err
	}
	snapshot, err := d.Store.FlushedSnapshot()
	if err != nil {
		return err
	}
	defer snapshot.Close()
	if bytes.Compare(from, prefix) < 0 {
		from = prefix
	}
	all, start := rows{reader: snapshot.Reader, legacy: true}, len(store.KVRows.Key(number, r.Path(), nil))
	for key, found := range all.scan(store.KVRows.Key(number, r.Path(), from), store.KVRows.End(number, r.Path()), false, &err) {
		key = key[start:]
		if ctx.Err() != nil || !bytes.HasPrefix(key, prefix) || d.live(found).present() && !yield(describeKey(key, found, maxBytes)) {
			break
		}
	}
	return cmp.Or(err, ctx.Err())
}

func describeKey(key []byte, r row, maxBytes int) adminapi.KVKey {
	item := adminapi.KVKey{
		Key: base64.StdEncoding.EncodeToString(key), Value: domain.Excerpt(r.value, maxBytes), Size: uint64(len(r.value)) + r.files.Body.Size,
		LargeValue: r.files.Body.Present(), HasAttachment: r.files.Attachment.Present(), AttachmentSize: r.files.Attachment.Size,
		Version: strconv.FormatUint(r.version, 10),
	}
	if r.expiresMs != 0 {
		item.ExpiresAt = domain.FormatMs(int64(r.expiresMs))
	}
	return item
}
