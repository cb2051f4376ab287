package driver

import (
	"context"
	"encoding/hex"
	"iter"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func (a *args) writing() *fitz.WriteOptions {
	return &fitz.WriteOptions{Buffered: a.Buffered, Attachment: a.Attachment.value()}
}

// runTransaction runs a transaction with a body that does nothing, until kv.finish.
func runTransaction(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	body := func(tx *fitz.KVTransaction) error {
		c.keep(tx)
		return c.body(ctx, "kv.body", nil)
	}
	if c.Args.ReadOnly {
		return nil, x.KV().View(ctx, c.Args.Route, body)
	}
	return nil, x.KV().Update(ctx, c.Args.Route, c.Args.writing(), body)
}

// onKV makes a command of what a client and a transaction can both do. One of the two is nil.
func onKV(
	do func(context.Context, *call, *fitz.KVClient, *fitz.KVTransaction) (result, error),
) func(context.Context, *call) (result, error) {
	return on(func(ctx context.Context, c *call, handle any) (result, error) {
		switch handle := handle.(type) {
		case *fitz.Client:
			return do(ctx, c, handle.KV(), nil)
		case *fitz.KVTransaction:
			return do(ctx, c, nil, handle)
		}
		return nil, mistake("neither a client nor a transaction: %q", c.Of)
	})
}

func get(ctx context.Context, c *call, kv *fitz.KVClient, tx *fitz.KVTransaction) (_ result, err error) {
	var value []byte
	var found bool
	if tx != nil {
		value, found, err = tx.Get(ctx, string(c.Args.Key))
	} else {
		value, found, err = kv.Get(ctx, c.Args.Route, string(c.Args.Key))
	}
	if !found {
		return nil, err
	}
	return bytesOf(value), err
}

func put(ctx context.Context, c *call, kv *fitz.KVClient, tx *fitz.KVTransaction) (result, error) {
	if a := c.Args.Attachment.value(); tx != nil && a != nil {
		return nil, tx.PutAttachment(ctx, string(c.Args.Key), c.Args.Bytes, *a)
	}
	if tx != nil && c.Args.TTLMs != 0 {
		return nil, tx.PutWithTTL(ctx, string(c.Args.Key), c.Args.Bytes, c.Args.TTLMs.duration())
	}
	if tx != nil {
		return nil, tx.Put(ctx, string(c.Args.Key), c.Args.Bytes)
	}
	return nil, kv.Put(ctx, c.Args.Route, string(c.Args.Key), c.Args.Bytes, c.Args.writing())
}

func insert(ctx context.Context, c *call, kv *fitz.KVClient, tx *fitz.KVTransaction) (result, error) {
	if tx != nil && c.Args.TTLMs != 0 {
		return nil, tx.InsertWithTTL(ctx, string(c.Args.Key), c.Args.Bytes, c.Args.TTLMs.duration())
	}
	if tx != nil {
		return nil, tx.Insert(ctx, string(c.Args.Key), c.Args.Bytes)
	}
	return nil, kv.Insert(ctx, c.Args.Route, string(c.Args.Key), c.Args.Bytes, c.Args.writing())
}

func remove(ctx context.Context, c *call, kv *fitz.KVClient, tx *fitz.KVTransaction) (result, error) {
	if tx != nil {
		return nil, tx.Delete(ctx, string(c.Args.Key))
	}
	return nil, kv.Delete(ctx, c.Args.Route, string(c.Args.Key), c.Args.writing())
}

func getEntry(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	entry, found, err := x.KV().GetEntry(ctx, c.Args.Route, string(c.Args.Key))
	if !found {
		return nil, err
	}
	return kvEntry(&entry), nil
}

func kvEntry(entry *fitz.KVEntry) result {
	if entry == nil {
		return result{}
	}
	out := attached(bytesOf(entry.Value), entry.Attachment)
	out["version"] = entry.Version
	if !entry.ExpiresAt.IsZero() {
		out["expires_at_ms"] = entry.ExpiresAt.UnixMilli()
	}
	return out
}

func getMany(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	var keys []string
	for _, key := range c.Args.Keys {
		keys = append(keys, string(key))
	}
	entries, err := x.KV().GetMany(ctx, c.Args.Route, keys)
	items := []result{}
	for _, entry := range entries {
		items = append(items, kvEntry(entry))
	}
	return result{"items": items}, err
}

func hold(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	a, o := &c.Args, &fitz.HoldOptions{}
	if wait := a.wait(); a.WaitMs != nil {
		o.Wait = &wait
	}
	h, err := x.KV().Hold(ctx, a.Route, string(a.Key), a.Bytes, a.TTLMs.duration(), o)
	if err != nil {
		return nil, err
	}
	c.keepHeld(h, "kv.lost")
	return result{"version": h.Version()}, nil
}

func heldStatus(_ context.Context, c *call, h *fitz.HeldKey) (result, error) {
	return c.withState(result{"version": h.Version()}, h), nil
}

func setHeldValue(ctx context.Context, c *call, h *fitz.HeldKey) (result, error) {
	return nil, h.SetValue(ctx, c.Args.Bytes)
}

func keyAttachment(ctx context.Context, c *call, tx *fitz.KVTransaction) (result, error) {
	a, err := tx.Attachment(ctx, string(c.Args.Key))
	return attached(result{}, a), err
}

func set(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	a := &c.Args
	version, err := x.KV().Set(ctx, a.Route, string(a.Key), a.Bytes, &fitz.SetOptions{
		TTL: a.TTLMs.duration(), IfVersion: (*uint64)(a.IfVersion), Buffered: a.Buffered, Attachment: a.Attachment.value(),
	})
	return result{"version": version}, err
}

func removeIf(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	return nil, x.KV().DeleteIf(ctx, c.Args.Route, string(c.Args.Key), uint64(c.Args.Version), c.Args.writing())
}

func removeRange(ctx context.Context, c *call, tx *fitz.KVTransaction) (result, error) {
	start, err := hex.DecodeString(c.Args.Start)
	if err != nil {
		return nil, mistake("start: %v", err)
	}
	return nil, tx.DeleteRange(ctx, string(start), string(c.Args.End))
}

func scan(ctx context.Context, c *call, kv *fitz.KVClient, tx *fitz.KVTransaction) (result, error) {
	a := &c.Args
	start, err := hex.DecodeString(a.Start)
	if err != nil {
		return nil, mistake("start: %v", err)
	}
	o := &fitz.ScanOptions{
		Prefix: string(a.Prefix), Start: string(start), End: string(a.End), Reverse: a.Reverse, PageSize: a.PageSize,
	}
	write := func(p fitz.KVPair) result { return attached(pair(p.Key, p.Value), p.Attachment) }
	if tx != nil {
		return gather(tx.Scan(ctx, o), a.N, write)
	}
	return gather(kv.Scan(ctx, a.Route, o), a.N, write)
}

func pair(key string, value []byte) result {
	return result{"key": hex.EncodeToString([]byte(key)), "bytes": hex.EncodeToString(value)}
}

// gather returns the items of a loop, and leaves it behind the nth.
func gather[T any](all iter.Seq2[T, error], n *int, write func(T) result) (result, error) {
	items := []result{}
	for item, err := range all {
		if err != nil {
			return nil, err
		}
		if items = append(items, write(item)); n != nil && len(items) == *n {
			break
		}
	}
	return result{"items": items}, nil
}

func watchPrefix(_ context.Context, c *call, x *fitz.Client) (result, error) {
	readSubscription(c, func(ctx context.Context) iter.Seq2[[]fitz.KVChange, error] {
		return x.KV().WatchPrefix(ctx, c.Args.Route, string(c.Args.Prefix))
	}, func(changes []fitz.KVChange) result {
		out := []result{}
		for _, change := range changes {
			item := attached(pair(change.Key, change.Value), change.Attachment)
			if change.Deleted {
				delete(item, "bytes")
			}
			out = append(out, item)
		}
		return result{"changes": out}
	})
	return nil, nil
}
