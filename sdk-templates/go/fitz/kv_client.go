package fitz

import (
	"context"
	"iter"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// KVClient reads and changes keyspaces, one for each route such as kv://acme/config/web. Keys are any bytes, and are
// ordered by them.
type KVClient struct {
	baseService
	claims *claimSet
}

// KVTransaction is a transaction while its function runs. Its operations run one after the other.
//
// Put, Delete and DeleteRange return when the request is sent, so that many of them cost one round trip. When a write
// fails, the later operations and the transaction fail with its error, and nothing is committed.
type KVTransaction struct {
	t         *transaction
	op, route string
	id        uint64
}

// View runs f in a read-only transaction, which sees the keyspace as it was at one moment. It returns the error of f.
func (k *KVClient) View(ctx context.Context, route string, f func(*KVTransaction) error) error {
	return k.transact(ctx, wire.KVTxModeReadOnly, route, func(ctx context.Context, tx *KVTransaction) error {
		if err := f(tx); err != nil {
			return err
		}
		tx.t.mu.Lock()
		defer tx.t.mu.Unlock()
		return tx.t.confirm(ctx, 0) // the refusal of a write
	})
}

// Update runs f in a read-write transaction, and commits it unless f returns an error. A route has one such
// transaction at a time: Update waits in the broker, first come, first served, at most for the request timeout. It runs
// f at most once.
//
// After an error with the outcome unknown, and after the error of ctx, the transaction may have been committed. After
// any other it was not.
func (k *KVClient) Update(ctx context.Context, route string, o *WriteOptions, f func(*KVTransaction) error) error {
	if o.attachment() != nil {
		return in(sdk.OpKVUpdate, route, errStrayAttachment)
	}
	return k.transact(ctx, wire.KVTxModeReadWrite, route, func(ctx context.Context, tx *KVTransaction) error {
		if err := f(tx); err != nil {
			return err
		}
		commit := &wire.KVCommitRequest{Tx: tx.id, Route: route, HasExt: true}
		if o.sync() {
			commit.Ext.Persistence = wire.KVPersistenceSync
		}
		return tx.t.commit(ctx, step{wire.TypeKVCommit, commit, &wire.KVCommitReply{}})
	})
}

var (
	kvViewOperation   = sdk.KVBeginOperation.Named(sdk.OpKVView)
	kvUpdateOperation = sdk.KVBeginWaitOperation.Named(sdk.OpKVUpdate)
)

func (k *KVClient) transact(
	ctx context.Context, mode wire.KVTxMode, route string, body func(context.Context, *KVTransaction) error,
) (err error) {
	c := k.engine
	var viewing wire.KVBeginReply
	var updating wire.KVBeginWaitReply
	op, id := kvViewOperation, &viewing.Tx
	begin := step{wire.TypeKVBegin, &wire.KVBeginRequest{Route: route, Mode: mode}, &viewing}
	if mode == wire.KVTxModeReadWrite {
		op, id = kvUpdateOperation, &updating.Tx
		begin = step{wire.TypeKVBeginWait, &wire.KVBeginWaitRequest{Route: route, Wait: c.writerWaitMs()}, &updating}
	}
	ctx, done := c.begin(ctx, op, route)
	defer func() {
		err = in(op.Name, route, err)
		done(err)
	}()
	rollback := func() step {
		return step{typ: wire.TypeKVRollback, message: &wire.KVRollbackRequest{Tx: *id, Route: route}}
	}
	return c.transact(ctx, op, route, begin, rollback, func(ctx context.Context, t *transaction) error {
		return body(ctx, &KVTransaction{t, op.Name, route, *id})
	})
}

// Get returns the value of a key, and whether the key is present.
func (tx *KVTransaction) Get(ctx context.Context, key string) (value []byte, found bool, err error) {
	reply, err := tx.get(ctx, key)
	if err == nil {
		value, err = tx.t.session.engine.storedBody(ctx, tx.route, reply.Value, payloadsOf(reply.Files, 0))
	}
	return value, reply.HasValue && err == nil, err
}

// Attachment returns the attachment of a key, or nil if the key is absent or has none.
func (tx *KVTransaction) Attachment(ctx context.Context, key string) (*Attachment, error) {
	reply, err := tx.get(ctx, key)
	return payloadsOf(reply.Files, 0).attachment, err
}

func (tx *KVTransaction) get(ctx context.Context, key string) (reply wire.KVGetReply, err error) {
	err = tx.t.read(ctx, step{wire.TypeKVGet, &wire.KVGetRequest{Tx: tx.id, Route: tx.route, Key: []byte(key)}, &reply})
	return reply, in(tx.op, tx.route, err)
}

// Put sets the value of a key. The value is copied.
func (tx *KVTransaction) Put(ctx context.Context, key string, value []byte) error {
	return tx.put(ctx, key, value, 0, nil)
}

// PutWithTTL is Put for a key that expires after ttl, counted from the commit and rounded up to milliseconds. Zero means
// forever.
func (tx *KVTransaction) PutWithTTL(ctx context.Context, key string, value []byte, ttl time.Duration) error {
	return tx.put(ctx, key, value, ttl, nil)
}

// PutAttachment is Put with an attachment.
func (tx *KVTransaction) PutAttachment(ctx context.Context, key string, value []byte, attachment Attachment) error {
	return tx.put(ctx, key, value, 0, &attachment)
}

func (tx *KVTransaction) put(
	ctx context.Context, key string, value []byte, ttl time.Duration, attachment *Attachment,
) error {
	put, err := tx.newPut(ctx, key, value, ttl, attachment)
	if err == nil {
		err = tx.t.write(ctx, step{wire.TypeKVPut, put, &wire.KVPutReply{}})
	}
	return in(tx.op, tx.route, err)
}

// newPut returns a PUT, after uploading a large value. Like any failed write, a failed upload fails the transaction.
func (tx *KVTransaction) newPut(
	ctx context.Context, key string, value []byte, ttl time.Duration, attachment *Attachment,
) (*wire.KVPutRequest, error) {
	t, put := tx.t, &wire.KVPutRequest{Tx: tx.id, Route: tx.route, Key: []byte(key), Value: value}
	if ttl == 0 && !mayNeedFiles(value, attachment) {
		return put, nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.err != nil {
		return nil, t.err
	}
	if ttl != 0 {
		if err := checkMinimum("ttl", ttl, 0); err != nil {
			return nil, t.fail(invalid(err))
		}
		put.TTL, put.HasTTL = ceilMs(ttl), true
	}
	if !mayNeedFiles(value, attachment) {
		return put, nil
	}
	parcels := []parcel{kvParcel(tx.route, put.Key, &put.Value, attachment)}
	err := t.session.engine.uploadLargeBodies(ctx, parcels, func(files []file) error {
		put.Files, put.HasFiles = listFiles[wire.KVFile](files)
		if _, err := put.AppendValue(nil); err != nil {
			return invalid(err)
		}
		return nil
	})
	if err != nil {
		return nil, t.fail(err)
	}
	return put, nil
}

// Insert sets the value of a key that is absent. Otherwise it fails with kv.key_exists, and the transaction continues.
func (tx *KVTransaction) Insert(ctx context.Context, key string, value []byte) error {
	return tx.InsertWithTTL(ctx, key, value, 0)
}

// InsertWithTTL is Insert for a key that expires, as with PutWithTTL.
func (tx *KVTransaction) InsertWithTTL(ctx context.Context, key string, value []byte, ttl time.Duration) error {
	put, err := tx.newPut(ctx, key, value, ttl, nil)
	if err != nil {
		return in(tx.op, tx.route, err)
	}
	t, insert := tx.t, (*wire.KVInsertRequest)(put)
	t.mu.Lock()
	defer t.mu.Unlock()
	err = t.ask(ctx, step{wire.TypeKVInsert, insert, &wire.KVInsertReply{}})
	if err != nil && CodeOf(err) != sdk.CodeKVKeyExists {
		err = t.fail(err)
	}
	return in(tx.op, tx.route, err)
}

// Delete removes a key, if it is present.
func (tx *KVTransaction) Delete(ctx context.Context, key string) error {
	remove := &wire.KVDeleteRequest{Tx: tx.id, Route: tx.route, Key: []byte(key)}
	return in(tx.op, tx.route, tx.t.write(ctx, step{wire.TypeKVDelete, remove, &wire.KVDeleteReply{}}))
}

// DeleteRange removes the keys with start <= key < end. The broker rejects a start that is not below the end.
func (tx *KVTransaction) DeleteRange(ctx context.Context, start, end string) error {
	remove := &wire.KVDeleteRangeRequest{Tx: tx.id, Route: tx.route, Start: []byte(start), End: []byte(end)}
	return in(tx.op, tx.route, tx.t.write(ctx, step{wire.TypeKVDeleteRange, remove, &wire.KVDeleteRangeReply{}}))
}

// KVPair is a key with its value.
type KVPair struct {
	Key        string
	Value      []byte
	Attachment *Attachment // nil unless the key has one
}

// limits returns the keys as low <= key < high. An empty high is no limit.
func (o *ScanOptions) limits() (low, high string) {
	behind := []byte(o.Prefix)
	for len(behind) > 0 && behind[len(behind)-1] == 0xff {
		behind = behind[:len(behind)-1]
	}
	if len(behind) > 0 {
		behind[len(behind)-1]++
	}
	if high = o.End; high == "" || len(behind) > 0 && string(behind) < high {
		high = string(behind)
	}
	return max(o.Start, o.Prefix), high
}

// Scan yields pairs, and asks for them page by page. An error is yielded once, last.
func (tx *KVTransaction) Scan(ctx context.Context, o *ScanOptions) iter.Seq2[KVPair, error] {
	return sequence(func(yield func(KVPair) bool) error {
		return in(tx.op, tx.route, tx.scan(ctx, o, yield))
	})
}

// scan is K-33.
func (tx *KVTransaction) scan(ctx context.Context, options *ScanOptions, yield func(KVPair) bool) error {
	o, err := options.complete()
	if err != nil {
		return invalid(err)
	}
	if tx.t.session.hello.Capabilities&wire.CapKVScanExclusive == 0 {
		return local(sdk.CodeConnUnsupported, "the broker cannot resume a scan after a key", nil)
	}
	low, high := o.limits()
	page := &wire.KVScanRequest{Tx: tx.id, Route: tx.route, Limit: uint32(o.PageSize), HasLimit: o.PageSize > 0}
	if page.Reverse = o.Reverse; o.Reverse { // without an end, which would leave out low itself
		page.Start, page.HasStart, page.StartExclusive = []byte(high), high != "", high != ""
	} else {
		page.Start, page.HasStart, page.End, page.HasEnd = []byte(low), low != "", []byte(high), high != ""
	}
	for {
		var reply wire.KVScanReply
		if err := tx.t.read(ctx, step{wire.TypeKVScan, page, &reply}); err != nil {
			return err
		}
		for i, pair := range reply.Pairs {
			if string(pair.Key) < low {
				return nil
			}
			files := payloadsOf(reply.Files, i)
			value, err := tx.t.session.engine.storedBody(ctx, tx.route, pair.Value, files)
			if err != nil || !yield(KVPair{string(pair.Key), value, files.attachment}) {
				return err
			}
		}
		if !reply.HasMore {
			return nil
		}
		if len(reply.Pairs) == 0 {
			return violation("an empty page that is not the last", nil)
		}
		page.Start, page.HasStart, page.StartExclusive = reply.Pairs[len(reply.Pairs)-1].Key, true, true
	}
}

// Scan is KVTransaction.Scan in a View of its own: what others write meanwhile is not seen. The loop has
// kv_tx_age_ms.
func (k *KVClient) Scan(ctx context.Context, route string, o *ScanOptions) iter.Seq2[KVPair, error] {
	return sequence(func(yield func(KVPair) bool) error {
		return k.View(ctx, route, func(tx *KVTransaction) error { return tx.scan(ctx, o, yield) })
	})
}
