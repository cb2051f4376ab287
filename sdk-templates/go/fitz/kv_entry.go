package fitz

import (
	"cmp"
	"context"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var (
	kvGetOperation    = sdk.KVReadOperation.Named(sdk.OpKVGet)
	kvPutOperation    = sdk.KVWriteOperation.Named(sdk.OpKVPut)
	kvInsertOperation = sdk.KVWriteOperation.Named(sdk.OpKVInsert)
	kvDeleteOperation = sdk.KVWriteOperation.Named(sdk.OpKVDelete)
)

// KVEntry is the value of a key with its version.
type KVEntry struct {
	Value []byte
	// Version changes with every write of the key and never repeats, not even after a delete. It is 0 for an absent key.
	Version uint64
	// ExpiresAt is when the key expires, by the broker's clock. It is zero for a key without a TTL.
	ExpiresAt time.Time
	// Attachment is nil unless the key has one.
	Attachment *Attachment
}

// Get returns the value of a key, and whether the key is present.
func (k *KVClient) Get(ctx context.Context, route, key string) (value []byte, found bool, err error) {
	entry, found, err := k.GetEntry(ctx, route, key)
	return entry.Value, found, err
}

// GetEntry is Get with the key's version and expiry.
func (k *KVClient) GetEntry(ctx context.Context, route, key string) (entry KVEntry, found bool, err error) {
	var reply wire.KVReadReply
	err = k.engine.ask(ctx, kvGetOperation, route, &wire.KVReadRequest{Route: route, Key: []byte(key)}, &reply)
	if err != nil || !reply.HasRow {
		return entry, false, err
	}
	row := wire.KVFoundEntry{Version: reply.Row.Version, Value: reply.Row.Value, ExpiresAt: reply.ExpiresAt}
	entry, err = k.wholeEntry(ctx, route, row, payloadsOf(reply.Files, 0))
	return entry, err == nil, err
}

// wholeEntry returns an entry as programs see it, after fetching a large value.
func (k *KVClient) wholeEntry(ctx context.Context, route string, row wire.KVFoundEntry, files payloads) (KVEntry, error) {
	value, err := k.engine.storedBody(ctx, route, row.Value, files)
	if err != nil {
		return KVEntry{}, err
	}
	entry := KVEntry{Value: value, Version: row.Version, Attachment: files.attachment}
	if row.ExpiresAt != 0 {
		entry.ExpiresAt = decodeInstant(row.ExpiresAt)
	}
	return entry, nil
}

// Put sets the value of a key, and clears its TTL. It also ends the hold of a held key, which HeldKey.SetValue keeps.
// While the keyspace has an open Update, it waits as an Update does.
//
// After an error with the outcome unknown, and after the error of ctx, the value may have been stored. After any other
// it was not. The same holds for Set, Insert, Delete and DeleteIf.
func (k *KVClient) Put(ctx context.Context, route, key string, value []byte, o *WriteOptions) error {
	_, err := k.write(ctx, kvPutOperation, o.attachment(), &wire.KVWriteRequest{
		Route: route, Key: []byte(key), Value: value, Verb: wire.KVVerbPut, Sync: o.sync(),
	})
	return err
}

// Set is Put with a TTL or a condition. It returns the key's new version.
func (k *KVClient) Set(ctx context.Context, route, key string, value []byte, o *SetOptions) (uint64, error) {
	options, err := o.complete()
	if err != nil {
		return 0, in(sdk.OpKVPut, route, invalid(err))
	}
	request := &wire.KVWriteRequest{
		Route: route, Key: []byte(key), Value: value, Verb: wire.KVVerbPut, Sync: !options.Buffered,
		TTL: ceilMs(options.TTL), HasTTL: options.TTL > 0,
	}
	request.IfVersion, request.HasIfVersion = optional(options.IfVersion)
	return k.write(ctx, kvPutOperation, options.Attachment, request)
}

// Insert sets the value of a key that is absent. Otherwise it fails with kv.key_exists.
func (k *KVClient) Insert(ctx context.Context, route, key string, value []byte, o *WriteOptions) error {
	_, err := k.write(ctx, kvInsertOperation, o.attachment(), &wire.KVWriteRequest{
		Route: route, Key: []byte(key), Value: value, Verb: wire.KVVerbInsert, Sync: o.sync(),
	})
	return err
}

// Delete removes a key, if it is present.
func (k *KVClient) Delete(ctx context.Context, route, key string, o *WriteOptions) error {
	_, err := k.write(ctx, kvDeleteOperation, o.attachment(), &wire.KVWriteRequest{
		Route: route, Key: []byte(key), Verb: wire.KVVerbRemove, Sync: o.sync(),
	})
	return err
}

// DeleteIf removes a key that has the given version. Otherwise it fails with kv.version_conflict.
func (k *KVClient) DeleteIf(ctx context.Context, route, key string, version uint64, o *WriteOptions) error {
	_, err := k.write(ctx, kvDeleteOperation, o.attachment(), &wire.KVWriteRequest{
		Route: route, Key: []byte(key), Verb: wire.KVVerbRemove, Sync: o.sync(), IfVersion: version, HasIfVersion: true,
	})
	return err
}

// write sends one WRITE, and returns the key's new version.
func (k *KVClient) write(
	ctx context.Context, op *sdk.Operation, attachment *Attachment, m *wire.KVWriteRequest,
) (_ uint64, err error) {
	c := k.engine
	ctx, done := c.begin(ctx, op, m.Route)
	defer func() {
		err = in(op.Name, m.Route, err)
		done(err)
	}()
	m.Wait = c.writerWaitMs()
	if attachment != nil && m.Verb == wire.KVVerbRemove {
		return 0, errStrayAttachment
	}
	if mayNeedFiles(m.Value, attachment) {
		parcels := []parcel{kvParcel(m.Route, m.Key, &m.Value, attachment)}
		err := c.uploadLargeBodies(ctx, parcels, func(files []file) error {
			m.Files, m.HasFiles = listFiles[wire.KVFile](files)
			_, err := encode(op, m.Route, m)
			return err
		})
		if err != nil {
			return 0, err
		}
	}
	d, err := newDraft(op, m.Route, m)
	if err != nil {
		// The codec of PUT names the limit of a value, which that of WRITE knows only as the limit of a record.
		_, sized := encode(op, m.Route, &wire.KVPutRequest{Route: m.Route, Key: m.Key, Value: m.Value})
		return 0, cmp.Or(sized, err)
	}
	var reply wire.KVWriteReply
	err = c.resend(ctx, op.NeedsOf(m), d.size, func(s *session) error { return s.write(ctx, op.Type, d, &reply) })
	return reply.Version, err
}

// checkKey reports what a put of its own would be rejected for.
func checkKey(route string, key []byte) error {
	_, err := (&wire.KVPutRequest{Route: route, Key: key}).AppendValue(nil)
	return cmp.Or(sdk.KVWriteOperation.Check(route), err)
}

func kvParcel(route string, key []byte, value *[]byte, attachment *Attachment) parcel {
	return parcel{route: route, body: value, limit: bounds.KVValueBytesMax - len(route) - len(key), attachment: attachment}
}
