package fitz

import (
	"context"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// GetMany returns one entry for each key, in their order, with nil for an absent key. All come from one snapshot. It
// takes one request if the keys and their values fit 64 KiB, and otherwise a read-only transaction.
func (k *KVClient) GetMany(ctx context.Context, route string, keys []string) (entries []*KVEntry, err error) {
	c, op := k.engine, &sdk.KVGetManyOperation
	ctx, done := c.begin(ctx, op, route)
	defer func() {
		err = in(op.Name, route, err)
		done(err)
	}()
	named := make([]wire.KVNamedKey, len(keys))
	for i, key := range keys {
		named[i].Key = []byte(key)
		if err := checkKey(route, named[i].Key); err != nil {
			return nil, invalid(err)
		}
	}
	if request := firstKeys(c.latestSession(), route, named); len(request.Keys) == len(keys) {
		var reply wire.KVGetManyReply
		if err := c.exchange(ctx, op, route, request, &reply, 0); err != nil {
			return nil, err
		}
		if len(reply.Entries) >= len(keys) {
			return k.appendEntries(ctx, make([]*KVEntry, 0, len(keys)), request, &reply)
		}
	}
	err = k.View(ctx, route, func(tx *KVTransaction) (err error) {
		entries, err = k.getManyIn(ctx, tx, named)
		return err
	})
	return entries, err
}

// getManyIn reads keys page by page from the snapshot of a transaction (K-38).
func (k *KVClient) getManyIn(ctx context.Context, tx *KVTransaction, keys []wire.KVNamedKey) ([]*KVEntry, error) {
	var err error
	entries := make([]*KVEntry, 0, len(keys))
	for err == nil && len(entries) < len(keys) {
		request := firstKeys(tx.t.session, tx.route, keys[len(entries):])
		request.Tx, request.HasTx = tx.id, true
		var reply wire.KVGetManyReply
		if err = tx.t.read(ctx, step{wire.TypeKVGetMany, request, &reply}); err == nil {
			entries, err = k.appendEntries(ctx, entries, request, &reply)
		}
	}
	if err != nil {
		return nil, in(sdk.KVGetManyOperation.Name, tx.route, err)
	}
	return entries, nil
}

// firstKeys returns a request for as many keys as fit one record, and at least one if there is any.
func firstKeys(s *session, route string, keys []wire.KVNamedKey) *wire.KVGetManyRequest {
	const txBytes = 8
	room := s.valueMax() - wire.KVGetManyRequestMinSize - txBytes - len(route)
	count := 0
	for ; count < min(len(keys), bounds.KVScanPageMax); count++ {
		room -= wire.KVNamedKeyMinSize + len(keys[count].Key)
		if room < 0 && count > 0 {
			break
		}
	}
	return &wire.KVGetManyRequest{Route: route, Keys: keys[:count]}
}

// appendEntries appends the entries of a reply.
func (k *KVClient) appendEntries(
	ctx context.Context, entries []*KVEntry, request *wire.KVGetManyRequest, reply *wire.KVGetManyReply,
) ([]*KVEntry, error) {
	if n := len(reply.Entries); n > len(request.Keys) || n == 0 && len(request.Keys) > 0 {
		return nil, violation("the entries do not match the keys", nil)
	}
	for i, row := range reply.Entries {
		if row.Version == 0 {
			entries = append(entries, nil)
			continue
		}
		entry, err := k.wholeEntry(ctx, request.Route, row, payloadsOf(reply.Files, i))
		if err != nil {
			return nil, err
		}
		entries = append(entries, &entry)
	}
	return entries, nil
}
